from collections import Counter
from pathlib import Path
from shutil import copytree

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, run

HERE = Path(__file__).parent


class Programs:
    """Runs the programs beside this file. Those in `site-packages` count as libraries."""

    def __init__(self, sink, folder):
        self.sink, self.folder = sink, copytree(HERE / "programs", folder / "programs")
        self.bin_directory = create_environment(HERE / "requirements.txt")

    def run(self, *command, **variables):
        variables |= {"PYTHONPATH": str(self.folder / "site-packages"), "SPANHOUSE_OTEL_EXIT_TIMEOUT": "60s"}
        variables = environment(self.sink, OTEL_SERVICE_NAME="shop", PATH=str(self.bin_directory), **variables)
        process = run(command, self.folder, variables, self.bin_directory / "spanhouse-run")
        assert process.returncode == 0, process.stderr
        return process

    @property
    def jobs(self):
        return [own for own in self.sink.spans if own.span.kind == Span.SPAN_KIND_CONSUMER]

    def count_jobs(self):
        """Return the number of spans for each name and error."""
        return Counter((job.span.name, job.attributes.get("error.type")) for job in self.jobs)

    def name_parents(self, name):
        """Return the names of the parents of the spans with a name, with None for a root."""
        names = {own.span.span_id: own.span.name for own in self.sink.spans} | {b"": None}
        return [names[own.span.parent_span_id] for own in self.sink.spans if own.span.name == name]


@pytest.fixture
def programs(tmp_path):
    with otlp_sink() as sink:
        yield Programs(sink, tmp_path)

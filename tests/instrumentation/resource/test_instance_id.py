from pathlib import Path
from uuid import UUID

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).parent / "programs" / "family.py"
FORK = """
import os
from opentelemetry import trace
if os.fork():
    os.wait()
trace.get_tracer("family").start_span("work").end()
"""
ID = "service.instance.id"


def test_forked_processes_add_their_process_id_to_the_configured_id(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_RESOURCE_ATTRIBUTES=f"{ID}=pod-7", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["--logs", "python", str(PROGRAM)], tmp_path, variables)

    assert process.returncode == 0, process.stderr
    resources = {entry.span.name: entry.resource for entry in sink.spans}
    forks = ("child", "grandchild", "fork", "forkserver")
    ids = {name: f"pod-7:{resources[name]['process.pid']}" for name in forks} | {"parent": "pod-7"}
    assert {name: resource[ID] for name, resource in resources.items()} == ids
    assert {log.body: log.resource[ID] for log in sink.logs if log.logger == "family"} == ids
    metric_ids = {
        attribute.value.string_value
        for request in sink.metrics
        for group in request.resource_metrics
        for attribute in group.resource.attributes
        if attribute.key == ID
    }
    assert metric_ids == set(ids.values())


def test_forked_process_has_random_id_if_none_is_configured(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_METRICS_EXPORTER="none", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        run(["python", "-c", FORK], tmp_path, variables)

    assert len({UUID(entry.resource[ID]) for entry in sink.spans}) == 2

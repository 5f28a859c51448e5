from pathlib import Path

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, run
from tests.instrumentation.servers.traffic import REQUIREMENTS, count_requests

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

PROGRAM = Path(__file__).parent / "programs" / "originals.py"


def test_frameworks_keep_their_classes_and_settings_and_are_traced(tmp_path):
    programs = create_environment(REQUIREMENTS)
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run([programs / "python", PROGRAM], tmp_path, variables, programs / "spanhouse-run")

    assert process.returncode == 0, process.stderr
    routes = [entry.span.name.removeprefix("GET ") for entry in sink.spans if entry.span.kind == Span.SPAN_KIND_SERVER]
    assert routes == ["/flask", "/fastapi", "/starlette", "/falcon", "django", "/aiohttp/inner", "/tornado{path}"]
    assert count_requests(sink) == len(routes)

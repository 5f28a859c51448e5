"""A request that fails after its view has returned has one span, with the exception."""

from pathlib import Path

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).with_name("programs") / "latecomers.py"


def run_program(arguments, folder, **variables):
    """Return the process and its server spans, in the order of the requests."""
    with otlp_sink() as sink:
        process = run(["python", *arguments], folder, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m", **variables))
    assert process.returncode == 0, process.stderr
    assert "Failed to detach" not in process.stderr
    spans = [entry for entry in sink.spans if entry.span.kind == Span.SPAN_KIND_SERVER]
    return process, sorted(spans, key=lambda entry: entry.span.start_time_unix_nano)


def describe(entry):
    pairs = [pair for event in entry.span.events for pair in event.attributes if pair.key == "exception.message"]
    messages = [pair.value.string_value for pair in pairs]
    return entry.attributes["http.response.status_code"], bool(entry.span.status.code), messages


@pytest.mark.parametrize("place", ["teardown", "context", "inner", "outer"])
def test_flask_span_has_exception_of_teardown_or_middleware(place, tmp_path):
    _, spans = run_program([PROGRAM, f"/ok?{place}", f"/crash?{place}", f"/stream?{place}", "/ok"], tmp_path)

    failure = (500, True, [place])
    assert list(map(describe, spans)) == [failure, (500, True, ["view", place]), failure, (200, False, [])]

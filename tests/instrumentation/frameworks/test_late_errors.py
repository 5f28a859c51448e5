"""A request that fails after its view has returned has one span, with the exception."""

from collections import Counter
from pathlib import Path

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run
from tests.instrumentation.servers.traffic import count_statuses

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).with_name("programs") / "latecomers.py"


def run_program(arguments, folder, **variables):
    """Return the process and its server spans, in the order of the requests. The metric must agree with them."""
    with otlp_sink() as sink:
        process = run(["python", *arguments], folder, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m", **variables))
    assert process.returncode == 0, process.stderr
    assert "Failed to detach" not in process.stderr
    spans = [entry for entry in sink.spans if entry.span.kind == Span.SPAN_KIND_SERVER]
    assert count_statuses(sink) == Counter(entry.attributes["http.response.status_code"] for entry in spans)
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


FASTAPI = """
import fastapi, fastapi.responses, fastapi.testclient

def print_lines(count):
    yield from ["line"] * count
    raise ValueError("out of ink")

async def pass_on(request, call_next):
    return await call_next(request)

def view(count: int):
    return fastapi.responses.StreamingResponse(print_lines(count))

for middlewares in range(3):
    app = fastapi.FastAPI()
    app.get("/{count}")(view)
    for _ in range(middlewares):
        app.middleware("http")(pass_on)
    for path in ("/0", "/1"):
        fastapi.testclient.TestClient(app, raise_server_exceptions=False).get(path)
"""


def test_fastapi_span_has_exception_of_stream_once_with_any_middleware(tmp_path):
    _, spans = run_program(["-c", FASTAPI], tmp_path)

    assert list(map(describe, spans)) == [(200, True, ["out of ink"])] * 6


def test_failed_flask_stream_releases_its_variables_without_garbage_collection(tmp_path):
    process, _ = run_program([PROGRAM, "/stream"], tmp_path)

    assert process.stdout.split() == ["released", "done"]


def test_flask_span_follows_generator_that_is_passed_through_or_rejects(tmp_path):
    _, spans = run_program([PROGRAM, "/direct", "/rejection", "/direct?complete", "/rejection?complete"], tmp_path)

    failures = [(200, True, ["out of ink"]), (400, True, ["out of ink"])]
    assert list(map(describe, spans)) == [*failures, (200, False, []), (400, False, [])]

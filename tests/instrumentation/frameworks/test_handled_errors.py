from pathlib import Path

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("framework", ["django", "django-asgi", "flask", "fastapi"])]

PROGRAM = Path(__file__).parent / "programs" / "kiosk.py"


@pytest.fixture(scope="module")
def outcomes(tmp_path_factory):
    """Return the status code, whether the span has failed, and the names of its events, by path."""
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="kiosk", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", str(PROGRAM)], tmp_path_factory.mktemp("kiosk"), variables)
    assert process.returncode == 0, process.stderr
    return {
        entry.attributes["url.path"]: (
            entry.attributes["http.response.status_code"],
            entry.span.status.code == Status.STATUS_CODE_ERROR,
            [event.name for event in entry.span.events],
        )
        for entry in sink.spans
        if entry.span.kind == Span.SPAN_KIND_SERVER
    }


@pytest.mark.parametrize("code", [400, 403, 404])
def test_exception_for_client_error_is_no_error(outcomes, framework, code):
    assert outcomes[f"/{framework}/rejected/{code}"] == (code, False, [])


def test_crash_answered_below_500_is_only_an_event(outcomes, framework):
    assert outcomes[f"/{framework}/crashed/409"] == (409, False, ["exception"])


def test_crash_answered_with_500_is_an_error(outcomes, framework):
    assert outcomes[f"/{framework}/crashed/500"] == (500, True, ["exception"])


def test_error_status_of_the_program_remains(outcomes, framework):
    assert outcomes[f"/{framework}/marked/409"] == (409, True, [])

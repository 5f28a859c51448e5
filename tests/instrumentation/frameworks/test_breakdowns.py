"""The exception that fails a request is on its span once, wherever it was raised, and whoever has answered it."""

from pathlib import Path

import pytest

from tests.instrumentation.environments import create_environment
from tests.instrumentation.servers.traffic import REQUIREMENTS, count_statuses, serve
from tests.support.polling import eventually

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

PROGRAMS = Path(__file__).with_name("programs")
GUNICORN = "gunicorn --no-control-socket -b 127.0.0.1:PORT breakdowns"
SERVERS = {
    GUNICORN: ["django", "falcon", "flask", "pyramid"],
    "uvicorn --port PORT breakdowns:asgi": ["django", "fastapi", "starlette"],
    "python breakdowns.py aiohttp PORT": ["aiohttp"],
    "python breakdowns.py tornado PORT": ["tornado"],
}
WITHOUT_INSTRUMENTATION = {GUNICORN: ["bottle"], "uvicorn --port PORT breakdowns:asgi": ["litestar", "quart"]}
WITHOUT_HANDLERS = ("aiohttp", "bottle", "django", "tornado")
WRONG_RESULTS = {"django": "ValueError", "flask": "TypeError", "starlette": "TypeError"}


def list_exceptions(client, path):
    trace_id, _ = client.get(path)
    (entry,) = eventually(lambda: client.spans(trace_id))
    pairs = [pair for event in entry.span.events for pair in event.attributes if pair.key == "exception.type"]
    return bool(entry.span.status.code), [pair.value.string_value.rpartition(".")[2] for pair in pairs]


@pytest.mark.parametrize("finds_jobs", ["auto", "false"])  # the latter as with Python 3.11
@pytest.mark.parametrize("command", SERVERS)
def test_span_has_the_exception_that_has_failed_its_request(command, finds_jobs, tmp_path):
    expected = {}
    for framework in SERVERS[command] + (WITHOUT_INSTRUMENTATION.get(command, []) if finds_jobs == "auto" else []):
        expected |= {f"/{framework}/{place}": (True, ["LookupError"]) for place in ("view", "middleware")}
        if framework in WRONG_RESULTS:
            expected[f"/{framework}/result"] = True, [WRONG_RESULTS[framework]]
        if framework not in WITHOUT_HANDLERS:
            expected |= {f"/{framework}/handled": (True, ["OutageError"]), f"/{framework}/rejected": (False, [])}

    programs = create_environment(REQUIREMENTS)
    with serve(programs, command, tmp_path, source=PROGRAMS, SPANHOUSE_OTEL_FIND_JOBS=finds_jobs) as client:
        assert {path: list_exceptions(client, path) for path in expected} == expected
    assert len(client.sink.spans) == len(expected)  # and no jobs


def test_middleware_around_a_framework_fails_the_span_and_the_duration(tmp_path):
    paths = [f"/{framework}/no/such/page?late" for framework in SERVERS[GUNICORN]]

    with serve(create_environment(REQUIREMENTS), GUNICORN, tmp_path, source=PROGRAMS) as client:
        assert [list_exceptions(client, path) for path in paths] == [(True, ["PermissionError"])] * len(paths)

    assert {entry.attributes["http.response.status_code"] for entry in client.sink.spans} == {500}
    assert count_statuses(client.sink) == {500: len(paths)}


def test_empty_route_of_django_is_named_by_its_path(tmp_path):
    with serve(create_environment(REQUIREMENTS), GUNICORN, tmp_path, source=PROGRAMS) as client:
        client.get("/")

    assert [(entry.span.name, entry.attributes["http.route"]) for entry in client.sink.spans] == [("GET /", "/")]

from contextlib import contextmanager
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from websockets.sync.client import connect

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, serving
from tests.support.polling import eventually
from tests.support.ports import free_port
from tests.support.programs import require_program

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

HERE = Path(__file__).parent
WSGI_ROUTES = {
    "/runs/7": "/runs/<int:id>",
    "/v1/runs/7": "/v1/runs/<int:id>",
    "/v1/django/books/7": "/v1/django/books/<int:number>",
    "/api/items/7": "/api/items/{number}",
}
ASGI_ROUTES = {
    "/runs/7": "/runs/<int:id>",
    "/crashes/7": "/crashes/<int:id>",
    "/teams/red/runs/7": "/teams/{team}/runs/<int:id>",
    "/teams/red/nothing/7": "/teams/{team}",
    "/django/books/7": "/django/books/<int:number>",
    "/old/books/7": "/old/books/<int:number>",
    "/zipped/items/7": "/zipped/items/{number}",
} | {f"/dispatcher{path}": f"/dispatcher{route}" for path, route in WSGI_ROUTES.items()}


@contextmanager
def serve(command, folder, redis_port=1):
    bin_directory = create_environment(HERE / "requirements.txt")
    port = free_port()
    program, *arguments = command.format(port=port).split()
    with otlp_sink() as sink:
        variables = environment(sink, PYTHONPATH=str(HERE / "programs"), REDIS_PORT=str(redis_port))
        with serving([bin_directory / program, *arguments], port, folder, variables, bin_directory / "spanhouse-run"):
            yield sink, f"127.0.0.1:{port}"


def wait_for_requests(sink, count):
    def find_requests():
        return [entry for entry in sink.spans if entry.span.kind == Span.SPAN_KIND_SERVER]

    eventually(lambda: len(find_requests()) >= count)
    return sorted(find_requests(), key=lambda entry: entry.span.start_time_unix_nano)


@pytest.mark.parametrize(
    ("command", "routes"),
    [
        ("uvicorn --port {port} arcade:asgi", ASGI_ROUTES),
        ("waitress-serve --listen 127.0.0.1:{port} arcade:wsgi", WSGI_ROUTES),
    ],
    ids=["asgi", "wsgi"],
)
def test_request_has_route_of_mounted_application(command, routes, tmp_path):
    with serve(command, tmp_path) as (sink, address):
        for path in routes:
            try:
                urlopen(f"http://{address}{path}").read()
            except HTTPError as error:
                error.close()
        requests = wait_for_requests(sink, len(routes))

    assert [entry.span.name for entry in requests] == [f"GET {route}" for route in routes.values()]
    assert [entry.attributes["http.route"] for entry in requests] == list(routes.values())


def test_websocket_of_channels_has_its_route_and_no_polls(tmp_path):
    port = free_port()
    arguments = ["--bind", "127.0.0.1", "--port", str(port), "--save", ""]
    with (
        serving(arguments, port, tmp_path, environment(), launcher=require_program("redis-server")),
        serve("uvicorn --port {port} arcade:chat", tmp_path, port) as (sink, address),
    ):
        for path in ("/ws/rooms/red/", "/ws/halls/red/"):
            with connect(f"ws://{address}{path}") as websocket:
                websocket.send("hello")
                websocket.recv()
        requests = wait_for_requests(sink, 2)

    assert [entry.span.name for entry in requests] == ["GET /ws/rooms/<name>/", "GET /ws/halls/{name}/"]
    commands = {entry.span.name for entry in sink.spans if entry.span.kind == Span.SPAN_KIND_CLIENT}
    assert commands == {"ZREMRANGEBYSCORE", "ZCOUNT", "ZADD", "EXPIRE"}  # those of `send`

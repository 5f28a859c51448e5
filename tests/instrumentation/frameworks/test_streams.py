import shutil
import socket
from contextlib import suppress
from http.client import HTTPException
from pathlib import Path
from typing import NamedTuple
from urllib.request import Request, urlopen

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status

from tests.demo.otlp_sink import OtlpSink, otlp_sink
from tests.instrumentation.running import environment, run, serving
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).parent / "programs" / "gazette.py"
SERVERS = {
    "Django, WSGI": ["gunicorn", "--bind", "127.0.0.1:{port}", "gazette:wsgi"],
    "Django, ASGI": ["uvicorn", "--port", "{port}", "gazette:asgi"],
    "Flask": ["gunicorn", "--bind", "127.0.0.1:{port}", "gazette:app"],
}
# An additional stream of each server.
LINES = {"Django, WSGI": "lines-async", "Django, ASGI": "lines-async", "Flask": "lines-with-context"}


class Server(NamedTuple):
    name: str
    port: int
    sink: OtlpSink

    def request(self, path, method="GET"):
        """Send a request, and return the spans of its trace, the server span first."""
        before = len(self.sink.spans)
        with suppress(HTTPException):
            urlopen(Request(f"http://127.0.0.1:{self.port}/{path}", method=method), timeout=MAX_SECONDS).read()
        return self.trace(before)

    def trace(self, before):
        """Wait for the server span, and return all spans after the first `before` ones."""
        spans = eventually(lambda: self._with_server_span(self.sink.spans[before:]))
        assert len({entry.span.trace_id for entry in spans}) == 1
        return sorted(spans, key=lambda entry: entry.span.kind != Span.SPAN_KIND_SERVER)

    @staticmethod
    def _with_server_span(spans):
        return spans if any(entry.span.kind == Span.SPAN_KIND_SERVER for entry in spans) else None


@pytest.fixture(scope="module", params=SERVERS)
def server(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("gazette")
    shutil.copy(PROGRAM, folder)
    port = free_port()
    command = [part.format(port=port) for part in SERVERS[request.param]]
    with otlp_sink() as sink, serving(command, port, folder, environment(sink)):
        yield Server(request.param, port, sink)


@pytest.mark.parametrize("is_common", [True, False])
def test_stream_parts_are_children_of_request(server, is_common):
    request, *parts = server.request("lines" if is_common else LINES[server.name])
    assert [entry.span.name for entry in parts] == ["first", "second"]
    assert {entry.span.parent_span_id for entry in parts} == {request.span.span_id}
    assert all(entry.span.end_time_unix_nano <= request.span.end_time_unix_nano for entry in parts)
    assert request.attributes["http.response.status_code"] == 200


def test_failing_stream_marks_request_as_error(server):
    request, part = server.request("failing")
    assert (request.span.status.code, request.span.status.message) == (
        Status.STATUS_CODE_ERROR,
        "ValueError: out of ink",
    )
    assert part.span.parent_span_id == request.span.span_id


def test_head_request_ends(server):
    request, *_ = server.request("lines", "HEAD")
    assert request.span.name.startswith("HEAD ")


def test_disconnected_client_ends_request(server):
    # By ASGI, Django reads a synchronous stream to its end before it sends anything.
    path = "endless-async" if server.name == "Django, ASGI" else "endless"
    before = len(server.sink.spans)
    with socket.create_connection(("127.0.0.1", server.port)) as connection:
        connection.sendall(f"GET /{path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        connection.recv(100)
    request, *parts = server.trace(before)
    assert request.span.status.code == Status.STATUS_CODE_UNSET
    assert parts[-1].span.name == "last"


def test_failed_requests_of_flask_test_client_have_spans(tmp_path):
    program = """
import flask
client = flask.Flask("gazette").test_client()
responses = [client.get("/missing"), client.post("/static/missing")]
"""
    with otlp_sink() as sink:
        process = run(["python", "-c", program], tmp_path, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m"))

    assert process.returncode == 0, process.stderr
    assert sorted(entry.attributes["http.response.status_code"] for entry in sink.spans) == [404, 405]

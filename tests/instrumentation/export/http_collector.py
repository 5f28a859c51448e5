"""An OTLP/HTTP collector in a thread, whose responses the test chooses."""

import threading
from collections.abc import Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.instrumentation.export.otlp import read_compressed_span_ids
from tests.support.polling import MAX_SECONDS


@dataclass(frozen=True)
class Reply:
    """closes: whether the server closes the connection without announcing that in a header."""

    status: int = 200
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    closes: bool = False


@dataclass(frozen=True)
class Request:
    target: str
    headers: Mapping[str, str]
    body: bytes
    client_port: int


class HttpCollector:
    """replies: for the next requests in this order; all others get `default_reply`.

    is_responding: while this event is not set, requests are read but not answered. max_spans: larger requests get a
    413. crashing_span: a request with this span id ends the connection without a response.
    """

    def __init__(self):
        self.requests = []
        self.replies = []
        self.default_reply = Reply()
        self.is_responding = threading.Event()
        self.is_responding.set()
        self.max_spans = None
        self.crashing_span = None
        self.port = 0

    @property
    def url(self):
        return f"http://127.0.0.1:{self.port}"

    @property
    def span_ids(self):
        return sorted(span_id for request in self.requests for span_id in read_compressed_span_ids(request.body))

    def reply(self, request):
        self.requests.append(request)
        self.is_responding.wait(MAX_SECONDS)
        if self.max_spans is not None and len(read_compressed_span_ids(request.body)) > self.max_spans:
            return Reply(413)
        return self.replies.pop(0) if self.replies else self.default_reply


@contextmanager
def running_http_collector(port=0, tls=None):
    collector = HttpCollector()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            headers = {name.lower(): value for name, value in self.headers.items()}
            if collector.crashing_span is not None and collector.crashing_span in read_compressed_span_ids(body):
                self.close_connection = True
                return
            reply = collector.reply(Request(self.path, headers, body, self.client_address[1]))
            self.send_response(reply.status)
            for name, value in {**reply.headers, "Content-Length": str(len(reply.body))}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(reply.body)
            self.close_connection = reply.closes

        def log_message(self, format, *args):
            pass

    class Server(ThreadingHTTPServer):
        daemon_threads = True
        block_on_close = False

        def handle_error(self, request, client_address):
            """Ignore clients that disconnect, which is part of the tests."""

    with Server(("127.0.0.1", port), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        collector.port = server.server_address[1]
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05})
        thread.start()
        try:
            yield collector
        finally:
            collector.is_responding.set()
            server.shutdown()
            thread.join()

"""A collector for agents in a thread, whose responses the test chooses."""

import gzip
import json
import threading
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from tests.support.polling import MAX_SECONDS


def decode_points(body):
    """Return the name of the metric, the point, and the attributes of the resource for each point of a request."""
    return [
        (metric.name, point, attributes_of(resource.resource))
        for resource in ExportMetricsServiceRequest.FromString(body).resource_metrics
        for scope in resource.scope_metrics
        for metric in scope.metrics
        for point in getattr(metric, metric.WhichOneof("data")).data_points
    ]


def attributes_of(message, field="attributes"):
    return {pair.key: getattr(pair.value, pair.value.WhichOneof("value")) for pair in getattr(message, field)}


class Collector:
    """status, error: of all responses. key: the only one that is accepted. assignment: None if there is no `/checks`.

    is_responding: while this event is not set, requests are read but neither accepted nor answered.
    clock_offset: seconds by which its time is ahead; None if it sends none.
    """

    def __init__(self):
        self.url = ""
        self.status = 200
        self.error = b""
        self.key = None
        self.max_points = None
        self.assignment = None
        self.headers = {}
        self.clock_offset = None
        self.requests = []
        self.points = []
        self.spans = []
        self.is_responding = threading.Event()
        self.is_responding.set()

    def series(self, metric):
        return [point for name, point, _ in list(self.points) if name == metric]

    def respond(self, path, headers, body):
        self.requests.append((path, headers))
        if not self.is_responding.is_set():
            self.is_responding.wait(MAX_SECONDS)
            return 503, {}, b""
        if self.key and headers["authorization"] != f"Bearer {self.key}":
            return 401, {}, b""
        if self.status != 200:
            return self.status, {}, self.error
        if path == "/v1/metrics":
            points = decode_points(gzip.decompress(body))
            if self.max_points and len(points) > self.max_points:
                return 413, {}, b""
            self.points.extend(points)
        elif path == "/v1/traces":
            for resource in ExportTraceServiceRequest.FromString(gzip.decompress(body)).resource_spans:
                self.spans.extend(span for scope in resource.scope_spans for span in scope.spans)
        elif self.assignment is None:
            return 404, {}, b""
        else:
            if self.clock_offset is not None:
                self.headers["X-Spanhouse-Time"] = str(round((time.time() + self.clock_offset) * 1000))
            etag = f'"{self.assignment.get("version")}"'
            if headers["if-none-match"] == etag:
                return 304, {"ETag": etag, **self.headers}, b""
            return 200, {"ETag": etag, **self.headers}, json.dumps(self.assignment).encode()
        return 200, {}, b""


@contextmanager
def running_collector(tls=None):
    collector = Collector()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_POST(self):
            request = self.rfile.read(int(self.headers["Content-Length"] or 0))
            status, headers, body = collector.respond(self.path, self.headers, request)
            self.send_response(status)
            for name, value in {**headers, "Content-Length": str(len(body))}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST

        def log_message(self, format, *args):
            pass

    class Server(ThreadingHTTPServer):
        block_on_close = False

        def handle_error(self, request, client_address):
            """Ignore agents that disconnect, which is part of the tests."""

    with Server(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        collector.url = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_address[1]}"
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            yield collector
        finally:
            collector.is_responding.set()
            server.shutdown()
            thread.join()

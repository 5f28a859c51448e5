"""The requests of one tenant."""

from __future__ import annotations

import json
import os
import socket
import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode
from urllib.request import Request, urlopen

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from benchmarks.spanhouse_process import Spanhouse
from benchmarks.workloads.remote_write import HEADERS, compress, encode_series

_TIMEOUT = 30


def create_spans(count: int) -> ExportTraceServiceRequest:
    """Return a request with tiny spans, each in its own trace."""
    request, now = ExportTraceServiceRequest(), time.time_ns()
    resource_spans = request.resource_spans.add()
    resource_spans.resource.attributes.add(key="service.name").value.string_value = "web"
    spans = resource_spans.scope_spans.add().spans
    for _ in range(count):
        span = spans.add(trace_id=os.urandom(16), span_id=os.urandom(8), name="GET")
        span.kind, span.start_time_unix_nano, span.end_time_unix_nano = span.SPAN_KIND_SERVER, now - 1000, now
    return request


@dataclass(frozen=True)
class Client:
    """Its methods raise OSError for an error response."""

    server: Spanhouse
    tenant: str

    def get(self, path: str, **parameters: str | int) -> Any:
        return json.loads(self._send("http", f"{path}?{urlencode(parameters)}", None, {}))

    def export(self, request: ExportTraceServiceRequest) -> None:
        self._send("otlp_http", "/v1/traces", request.SerializeToString(), {"Content-Type": "application/x-protobuf"})

    def write_series(self, count: int, samples: int = 1, label_length: int = 0) -> None:
        """Store series of the gauge `queue_length`."""
        now = int(time.time() * 1000)
        points = [(now - 15_000 * age, float(age)) for age in reversed(range(samples))]
        names = (f"q{number}".ljust(label_length, "-") for number in range(count))
        series = (encode_series({"__name__": "queue_length", "job": "web", "queue": name}, points) for name in names)
        self._send("otlp_http", "/v1/prometheus/write", compress(*series), HEADERS)
        while not self.get("/prometheus/api/v1/query", query="count(queue_length)")["data"]["result"]:
            time.sleep(0.2)

    def begin_request(self, listener: str, method_and_path: str, rest: str = "\r\n") -> socket.socket:
        """Return a connection on which a request was begun. rest: further headers, an empty line, and the body."""
        host, _, port = self.server.addresses[listener].rpartition(":")
        connection = socket.socket()
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)  # so that unread data stays in the server
        connection.settimeout(_TIMEOUT)
        connection.connect((host, int(port)))
        head = f"{method_and_path} HTTP/1.1\r\nHost: {host}\r\nX-Scope-OrgID: {self.tenant}\r\n"
        connection.sendall((head + rest).encode())
        return connection

    def _send(self, listener: str, path: str, body: bytes | None, headers: Mapping[str, str]) -> bytes:
        url = f"http://{self.server.addresses[listener]}{path}"
        with urlopen(Request(url, body, {**headers, "X-Scope-OrgID": self.tenant}), timeout=_TIMEOUT) as response:
            return bytes(response.read())

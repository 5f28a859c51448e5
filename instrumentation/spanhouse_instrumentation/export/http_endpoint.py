"""An OTLP/HTTP endpoint, with persistent connections."""

from __future__ import annotations

import gzip
from collections import deque
from http.client import HTTPException
from ssl import SSLError

from spanhouse_instrumentation.export.connection import Connection, connect
from spanhouse_instrumentation.export.destination import Destination
from spanhouse_instrumentation.export.response import (
    ExportResponse,
    ExportResult,
    explain_wrong_port,
    parse_http_response,
)

_HEADERS = {"content-type": "application/x-protobuf", "user-agent": "spanhouse-instrumentation"}


class HttpEndpoint:
    """An OTLP/HTTP endpoint. Several threads can send export requests at once, each over its own connection."""

    def __init__(self, destination: Destination) -> None:
        self.name = destination.name
        self._destination = destination
        self._idle_connections: deque[Connection] = deque()
        self._headers = {**_HEADERS, **({"content-encoding": "gzip"} if destination.gzip else {})}

    def send(self, compressed_body: bytes) -> ExportResponse:
        body = compressed_body if self._destination.gzip else gzip.decompress(compressed_body)
        try:
            try:
                return self._post(self._idle_connections.pop(), body)
            except (IndexError, ConnectionError, SSLError):  # no idle connection, or the server has closed it
                return self._post(connect(self._destination), body)
        except (OSError, HTTPException) as error:
            reason = explain_wrong_port(str(error)) or type(error).__name__
            timed_out = isinstance(error, TimeoutError)
            return ExportResponse(ExportResult.RETRYABLE_ERROR, reason=reason, timed_out=timed_out)
        except ValueError:  # its message can contain a header, or the password of a proxy
            return ExportResponse(ExportResult.RETRYABLE_ERROR, reason="its URL or that of the proxy is invalid")

    def close(self) -> None:
        while self._idle_connections:
            self._idle_connections.pop().http.close()

    def _post(self, connection: Connection, body: bytes) -> ExportResponse:
        response = connection.request("POST", body, self._headers)
        if connection.is_open:
            self._idle_connections.append(connection)
        return parse_http_response(response.status, response.body, response.headers.get("Retry-After", ""))

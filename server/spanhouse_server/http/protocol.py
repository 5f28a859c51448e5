"""HTTP/1.1 connections that limit the size of headers, and ignore requests to switch to another protocol."""

import asyncio
import time
from collections.abc import Collection
from email.utils import formatdate
from typing import Any, cast

import httptools
import uvicorn
from spanhouse_query.http_api.adapter import ERROR_FORMAT
from spanhouse_query.http_api.admission import CLIENT_CERTIFICATE
from uvicorn.protocols.http.flow_control import FlowControl
from uvicorn.protocols.http.httptools_impl import STATUS_LINE, HttpToolsProtocol, RequestResponseCycle

from spanhouse_server.http.response_writer import ResponseWriter

MAX_HEADER_BYTES = 64 << 10
# Added to the length of each header, as in HTTP/2 (RFC 9113, 6.5.2), so that their number is limited too.
_BYTES_PER_HEADER = 32
_MAX_URL_BYTES = (1 << 16) - 1  # limit of httptools
# A single read contains fewer requests of usual length, and reading pauses until they are answered.
_MAX_PIPELINED = 1000
_HEADER_TIMEOUT = 60.0
_REJECTION_READ_SECONDS = 2.0
_TLS_CLOSE_TIMEOUT = 0.3
# Less than the time after which uvicorn cancels the requests at a shutdown, and logs a traceback for each.
_LAST_RESPONSE_TIMEOUT = 0.8

type _Rejection = tuple[int, str]
_INVALID: _Rejection = 400, "this is not a valid HTTP/1.1 request"
# By the first bytes of the connection.
_OTHER_PROTOCOLS: dict[bytes, _Rejection] = {
    b"PRI * HTTP/2": (400, "this address speaks HTTP/1.1; OTLP over gRPC is received at the address of otlp_grpc"),
    b"\x16\x03": (400, "this address does not speak TLS; use http:// or set tls_cert"),
}
_HEADERS_TOO_LARGE: _Rejection = 431, f"the headers of the request are larger than {MAX_HEADER_BYTES >> 10} KiB"
_TOO_MANY_REQUESTS: _Rejection = 503, f"more than {_MAX_PIPELINED} pipelined requests"
_URL_TOO_LONG: _Rejection = 414, f"the URL is longer than {_MAX_URL_BYTES} bytes; send long parameters as a form"


def _common_name(certificate: dict[str, Any] | None) -> str | None:
    if not certificate:
        return None
    attributes = (attribute for part in certificate.get("subject", ()) for attribute in part)
    return next((value for name, value in attributes if name == "commonName"), "")


class ServerState(uvicorn.server.ServerState):
    """State of all connections of a server. is_draining: whether they are closed after their next response."""

    is_draining = False
    _second = 0

    def update_date(self) -> None:
        """Set the header `Date` of the next responses."""
        if (second := int(time.time())) != self._second:
            self._second = second
            self.default_headers = [(b"date", formatdate(second, usegmt=True).encode())]


class _PipelineFlow(FlowControl):
    """Flow control of an HTTP connection that stops reading while earlier requests wait for their response."""

    def __init__(self, transport: asyncio.Transport, pipeline: Collection[object]) -> None:
        super().__init__(transport)
        self._pipeline = pipeline

    def resume_reading(self) -> None:
        if not self._pipeline:
            super().resume_reading()


class HttpProtocol(HttpToolsProtocol):
    """An HTTP/1.1 connection that limits the size of headers and the time to receive them.

    The header `Upgrade` is ignored. The state of each request contains `client_certificate`: the common name of
    the client's TLS certificate, or None if it presented none.
    """

    server_state: ServerState
    _answering: RequestResponseCycle | None = None
    _header_timer: asyncio.TimerHandle | None = None
    _header_bytes = 0
    _in_headers = False
    _in_message = False
    # Bytes since the last callback of the parser: an incomplete header or a chunk extension.
    _pending_bytes = 0
    _rejection: _Rejection | None = None

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]  # as in its base
        super().connection_made(transport)
        self.flow = _PipelineFlow(transport, self.pipeline)
        self._writer = ResponseWriter(transport, self.flow)
        # The first request may take as long as the next ones.
        self.timeout_keep_alive_task = self.loop.call_later(self.timeout_keep_alive, self.timeout_keep_alive_handler)
        if connection := transport.get_extra_info("ssl_object"):
            self.app_state = {**self.app_state, CLIENT_CERTIFICATE: _common_name(connection.getpeercert())}

    def data_received(self, data: bytes | memoryview) -> None:
        if self._rejection:
            return  # keep the connection open, so that the client can read the response
        if self._in_message:
            self._pending_bytes += len(data)
        try:
            self._parse(memoryview(data))
            if self._pending_bytes > MAX_HEADER_BYTES:
                self._rejection = _HEADERS_TOO_LARGE
        except httptools.HttpParserError:
            others = (rejection for start, rejection in _OTHER_PROTOCOLS.items() if data[: len(start)] == start)
            self._rejection = self._rejection or next(others, _INVALID)
        if self._rejection:
            self._reject(*self._rejection)
        elif self._in_headers and self._header_timer is None:
            self._header_timer = self.loop.call_later(_HEADER_TIMEOUT, self.transport.close)

    def _parse(self, data: memoryview) -> None:
        """Parse received data. After a request with `Upgrade`, a new parser gets the same one without this header."""
        while data:
            try:
                self.parser.feed_data(data)
                return
            except httptools.HttpParserUpgrade as upgrade:
                data = data[upgrade.args[0] :]
                head = self._head_without_upgrade()
                self.parser = httptools.HttpRequestParser(self)
                self.parser.set_dangerous_leniencies(lenient_data_after_close=True)
                self.parser.feed_data(head)

    def _head_without_upgrade(self) -> bytes:
        version = self.parser.get_http_version().encode()
        headers = [b"%s: %s" % (name, value) for name, value in self.headers if name != b"upgrade"]
        return b"\r\n".join((b"%s %s HTTP/%s" % (self.parser.get_method(), self.url, version), *headers, b"", b""))

    def _requests_upgrade(self) -> bool:
        return self.parser.should_upgrade() and self.parser.get_method() != b"CONNECT"

    def on_message_begin(self) -> None:
        if len(self.pipeline) >= _MAX_PIPELINED:
            raise self._error(_TOO_MANY_REQUESTS)
        super().on_message_begin()
        self._unset_keepalive_if_required()
        self._in_message = self._in_headers = True
        self._pending_bytes = self._header_bytes = 0

    def on_url(self, url: bytes) -> None:
        super().on_url(url)
        self._pending_bytes = 0
        if len(self.url) > _MAX_URL_BYTES:
            raise self._error(_URL_TOO_LONG)

    def on_header(self, name: bytes, value: bytes) -> None:
        self._pending_bytes = 0
        self._header_bytes += len(name) + len(value) + _BYTES_PER_HEADER
        if self._header_bytes > MAX_HEADER_BYTES:
            raise self._error(_HEADERS_TOO_LARGE)
        if self._in_headers:  # trailers are ignored
            super().on_header(name, value)

    def on_headers_complete(self) -> None:
        self._pending_bytes = 0
        if not self._requests_upgrade():  # otherwise a new parser gets these headers
            self._in_headers = False
            self._stop_timers()
            self.server_state.update_date()
            # uvicorn insists on one header `Host`, which simple senders omit. The scope keeps the real headers.
            headers, self.headers = self.headers, [(b"host", b"")]
            super().on_headers_complete()
            self.headers = headers

    def on_body(self, body: bytes) -> None:
        self._pending_bytes = 0
        super().on_body(body)

    def on_message_complete(self) -> None:
        self._pending_bytes = 0
        if not self._requests_upgrade():  # otherwise the body follows
            self._in_message = False
            super().on_message_complete()
            if self.server_state.is_draining:  # only after the whole body, or the client may miss the response
                self.cycle.keep_alive = False

    def connection_lost(self, exc: Exception | None) -> None:
        self._stop_timers()
        if self._answering is not None:  # uvicorn tells only the last of several pipelined requests
            self._answering.disconnected = True
            self._answering.message_event.set()
        super().connection_lost(exc)
        self._writer.resume()

    def _start_asgi_task(self, cycle: RequestResponseCycle, app: Any) -> None:
        async def answer(scope: Any, receive: Any, send: Any) -> None:
            await self._writer.run(app, scope, receive, send)
            cycle.disconnected |= self.transport.is_closing()  # or uvicorn would log that the response is incomplete

        self._answering = cycle
        super()._start_asgi_task(cycle, answer)

    def pause_writing(self) -> None:
        super().pause_writing()
        self._writer.pause()

    def resume_writing(self) -> None:
        super().resume_writing()
        self._writer.resume()

    def drain(self) -> None:
        """Limit the time of a running query, which would take the CPU from the last inserts of the collector."""
        cycle = self._answering

        def stop_query() -> None:
            if cycle and ERROR_FORMAT in cycle.scope["state"] and not cycle.response_started:
                self._writer.stop()

        self.loop.call_later(_LAST_RESPONSE_TIMEOUT, stop_query)

    def shutdown(self) -> None:
        super().shutdown()
        if self.transport.is_closing():  # an idle TLS client may never close its side
            self.loop.call_later(_TLS_CLOSE_TIMEOUT, self.transport.abort)
        else:
            self.loop.call_later(_LAST_RESPONSE_TIMEOUT, self._writer.stop)

    def _stop_timers(self) -> None:
        self._unset_keepalive_if_required()
        if self._header_timer is not None:
            self._header_timer.cancel()
            self._header_timer = None

    def _error(self, rejection: _Rejection) -> httptools.HttpParserError:
        """Return an exception that stops the parser, and remember the response to send."""
        self._rejection = rejection
        return httptools.HttpParserError(rejection[1])

    def _reject(self, status: int, reason: str) -> None:
        """Answer an invalid request after all earlier ones, and close the connection."""
        self.logger.warning("rejected an HTTP request with status %d: %s", status, reason)
        self._stop_timers()
        cycle = cast("RequestResponseCycle | None", self.cycle)
        if cycle is not None and not cycle.response_complete:
            cycle.keep_alive = False
            if not cycle.more_body:
                return
            cycle.disconnected = True
            cycle.message_event.set()
            if cycle.response_started:
                self.transport.close()
                return
        head = b"content-type: text/plain; charset=utf-8\r\nconnection: close\r\ncontent-length: %d\r\n\r\n"
        self.transport.write(STATUS_LINE[status] + head % (len(reason) + 1) + reason.encode() + b"\n")
        # Closing at once would reset the connection if more data arrives, and the client might miss the response.
        self.loop.call_later(_REJECTION_READ_SECONDS, self.transport.close)

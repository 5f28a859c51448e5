"""Sending of responses in small pieces, so that a connection never has its own copy of a large body."""

import asyncio
import fcntl
import termios
from collections.abc import Callable
from contextlib import suppress

import anyio
from spanhouse_query.http_api.adapter import ERROR_FORMAT
from spanhouse_query.http_api.problems import Problem, problem_from_error
from spanhouse_query.http_api.unsent_responses import FREE_BYTES, LARGE_BYTES, UNSENT, Recipient, no_room
from spanhouse_storage import QueryCancelled
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send
from uvicorn.protocols.http.flow_control import FlowControl


class ResponseWriter:
    """Writes the responses of a connection within the bound of `UNSENT`.

    The connection calls `pause` when the socket takes no more, and `resume` when it has taken everything.
    """

    def __init__(self, transport: asyncio.Transport, flow: FlowControl) -> None:
        self._transport = transport
        self._flow = flow
        self._recipient = Recipient(self._progress, transport.abort)
        self._request: anyio.CancelScope | None = None
        self._pieces = 0
        self._is_sending = False
        transport.set_write_buffer_limits(high=1, low=0)

    def pause(self) -> None:
        self._recipient.watch()

    def resume(self) -> None:
        if not self._is_sending:
            self._recipient.rest()

    def stop(self) -> None:
        """End the current response at a shutdown. A request that is still running gets 503."""
        if self._request:
            self._request.cancel()
        if self._flow.write_paused:
            self._transport.abort()

    async def run(self, app: ASGIApp, scope: Scope, receive: Receive, send: Send) -> None:
        """Run the application for a request. If there is no room for its response, the client gets 503."""
        has_started = is_event_stream = is_refused = False

        async def send_within_bound(message: Message) -> None:
            nonlocal has_started, is_event_stream, is_refused
            if message["type"] == "http.response.start":
                headers = dict(message.get("headers", ()))
                has_started = True
                is_event_stream = headers.get(b"content-type", b"").startswith(b"text/event-stream")
                is_long_stream = message["status"] == 200 and not is_event_stream
                size = int(headers.get(b"content-length", LARGE_BYTES * is_long_stream))
                is_refused = not UNSENT.make_room(size, self._recipient.tenant)
                await (_error_response(no_room(), scope)(scope, receive, send) if is_refused else send(message))
            elif not is_refused:
                await self._send_body(message, send, is_event_stream=is_event_stream)

        with anyio.CancelScope() as request:
            self._request = request
            await self._flow.drain()  # a client that has not taken the previous response gets no further work
            self._recipient.await_response()
            await app(scope, receive, send_within_bound)
        if request.cancelled_caught and has_started:
            self._transport.abort()
        elif request.cancelled_caught:
            await _error_response(problem_from_error(QueryCancelled(), ""), scope)(scope, receive, send)

    async def _send_body(self, message: Message, send: Send, *, is_event_stream: bool) -> None:
        body = message.get("body", b"")
        if len(body) <= FREE_BYTES:
            await send(message)
            return
        has_room = UNSENT.is_held(body) or UNSENT.make_room(len(body), self._recipient.tenant)
        # Other responses were admitted at their start. A stream of events has no end, and its client connects again.
        if is_event_stream and not has_room:
            self._recipient.abort(no_room().detail)
        self._is_sending = True
        try:
            # Whatever follows a cancelled stream must not continue half of an event.
            with UNSENT.hold(self._recipient, body), anyio.CancelScope(shield=True):
                await self._send_pieces(body, message.get("more_body", False), send)
        finally:
            self._is_sending = False
            if not self._flow.write_paused:
                self.resume()

    async def _send_pieces(self, body: bytes, has_more: bool, send: Send) -> None:
        for start in range(0, len(body), FREE_BYTES):
            if self._transport.is_closing():
                await asyncio.sleep(0)  # lets the connection notice its end, which cancels the request
                return
            end = start + FREE_BYTES
            await send(
                {"type": "http.response.body", "body": body[start:end], "more_body": has_more or end < len(body)}
            )
            self._pieces += 1

    def _progress(self) -> object:
        """Return the state of all buffers. That of the kernel can take minutes until it has room for the next piece."""
        in_kernel = b""
        with suppress(OSError, ValueError, AttributeError):  # not Linux, or the socket is closed
            in_kernel = fcntl.ioctl(self._transport.get_extra_info("socket").fileno(), termios.TIOCOUTQ, bytes(4))
        return self._pieces, self._transport.get_write_buffer_size(), in_kernel


def _error_response(problem: Problem, scope: Scope) -> Response:
    convert: Callable[[Problem, Request], Response] | None = scope["state"].get(ERROR_FORMAT)
    return convert(problem, Request(scope)) if convert else problem.response(scope["path"])

"""Responses with server-sent events, which last until their client leaves or may not read any more."""

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from dataclasses import replace

import anyio
from pydantic import Field
from spanhouse_runtime.background import wait_shielded
from starlette.responses import StreamingResponse
from starlette.types import Receive, Scope, Send

from spanhouse_query.http_api.admission import Admission
from spanhouse_query.http_api.parameters import Duration, LinkParameters
from spanhouse_query.http_api.shared_work import SharedWork

# Waits for some seconds, and returns whether the service is stopping.
type StopsWithin = Callable[[float], Awaitable[bool]]

MEDIA_TYPES = {"text/event-stream": {"type": "string"}}
# Proxies close connections that are silent for a minute, or for less.
KEEP_ALIVE_SECONDS = 15.0
KEEP_ALIVE = b": nothing new\n\n"
_CHECK_SECONDS = 1.0
_LAST_EVENT_SECONDS = 15.0
_HEADERS = {"Cache-Control": "no-store", "X-Accel-Buffering": "no"}

# Streams with the same credentials share their check, which would otherwise cost more than their events.
_checks: SharedWork[asyncio.Task[None]] = SharedWork()


class StreamParameters(LinkParameters):
    lasting: Duration = Field(
        "1h",
        validate_default=True,
        description="Duration of the stream, at most a day. An EventSource then reconnects by itself.",
    )

    def deadline(self) -> float:
        """Return the end of a stream that begins now, by the monotonic clock."""
        return time.monotonic() + min(self.lasting / 1e9, 86_400)


class EventStream(StreamingResponse):
    """Stream that ends when its client may not read any more, also while the next event waits for a query.

    end: when the events end, by the monotonic clock. If the client has stopped reading, they are closed soon after.
    revoked_event: the last one for a client that may not read any more.
    """

    def __init__(
        self, events: AsyncGenerator[bytes], admission: Admission | None, end: float, revoked_event: bytes = b""
    ) -> None:
        super().__init__(events, media_type="text/event-stream", headers=_HEADERS)
        self._events = events
        self._admission = admission
        self._end = end
        self._revoked_event = revoked_event

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["method"] == "HEAD":  # the next request of the connection would wait for the end of the events
            await self._events.aclose()
        await super().__call__(scope, receive, send)

    async def stream_response(self, send: Send) -> None:
        permitted = anyio.CancelScope()
        async with aclosing(self._events), anyio.create_task_group() as tasks:
            if self._admission and self._admission.access.config.is_required:
                tasks.start_soon(_cancel_when_revoked, self._admission, permitted)
            with anyio.move_on_after(self._end + _LAST_EVENT_SECONDS - time.monotonic()) as in_time, permitted:
                await super().stream_response(send)
            tasks.cancel_scope.cancel()
        if permitted.cancelled_caught or in_time.cancelled_caught:
            await send({"type": "http.response.body", "body": self._revoked_event if permitted.cancel_called else b""})


def format_event(name: str, json: bytes | memoryview) -> bytes:
    data = bytes(json)
    for character in "\x85\u2028\u2029":  # clients such as httpx also end a line at these
        data = data.replace(character.encode(), b"\\u%04x" % ord(character))
    return b"event: %b\ndata: %b\n\n" % (name.encode(), data)


async def runs_on(seconds: float) -> bool:
    """Wait for some seconds, and return False, which means that the service is not stopping."""
    await anyio.sleep(seconds)
    return False


async def _cancel_when_revoked(admission: Admission, sending: anyio.CancelScope) -> None:
    key = (id(admission.access), replace(admission.identity, address=""), admission.tenant)
    with _checks.join(key, lambda: asyncio.create_task(_wait_until_revoked(admission))) as check:
        await wait_shielded(check)
    sending.cancel()


async def _wait_until_revoked(admission: Admission) -> None:
    while await admission.may_still_read():  # noqa: ASYNC110 - other processes revoke through the store
        await anyio.sleep(_CHECK_SECONDS - time.monotonic() % _CHECK_SECONDS)  # all checks wake the process together

"""Middleware that tells the collector about open pages, for which it stores new data more often."""

from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, nullcontext

from starlette.requests import Request
from starlette.types import ASGIApp, Receive, Scope, Send

_STREAM_PATH = "/api/v1/stream"


class OpenPageMiddleware:
    """Counts each stream of live updates as an open page.

    may_read: function that returns False for clients that will be refused. They must not cause inserts.
    """

    def __init__(
        self,
        app: ASGIApp,
        track_page: Callable[[], AbstractContextManager[None]],
        may_read: Callable[[Request], Awaitable[bool]],
    ) -> None:
        self._app = app
        self._track_page = track_page
        self._may_read = may_read

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        is_page = scope["type"] == "http" and scope["path"] == _STREAM_PATH and await self._may_read(Request(scope))
        with self._track_page() if is_page else nullcontext():
            await self._app(scope, receive, send)

"""Middleware that tells the collector about queries, without which it stores new data less often."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager, nullcontext
from typing import Any

import grpc
from grpc import aio
from starlette.types import ASGIApp, Receive, Scope, Send

# Polled by machines, and without stored data in the response.
_IGNORED_PATHS = ("/healthz", "/readyz", "/metrics", "/api/v1/status", "/api/v1/alerts/summary")
_IGNORED_PREFIX = "/alertmanager/"
_STREAM_PATH = "/api/v1/stream"
# The web UI sends it when it loads data again by itself.
_REFRESH_HEADER = (b"x-spanhouse-refresh", b"1")

TrackQuery = Callable[[], AbstractAsyncContextManager[None]]
TrackPage = Callable[[], AbstractContextManager[None]]


class QueryActivityMiddleware:
    """Middleware that tells the collector about each HTTP query, and about open pages, which follow live updates."""

    def __init__(self, app: ASGIApp, track_query: TrackQuery, track_page: TrackPage = nullcontext) -> None:
        self._app = app
        self._track_query = track_query
        self._track_page = track_page

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or _is_ignored(scope["path"]) or _REFRESH_HEADER in scope["headers"]:
            await self._app(scope, receive, send)
        elif scope["path"] == _STREAM_PATH:
            async with self._track_query():
                pass  # only the start of a stream counts as a query
            with self._track_page():
                await self._app(scope, receive, send)
        else:
            async with self._track_query():
                await self._app(scope, receive, send)


def _is_ignored(path: str) -> bool:
    return path in _IGNORED_PATHS or path.startswith(_IGNORED_PREFIX)


class QueryActivityInterceptor(aio.ServerInterceptor):
    """gRPC interceptor that tells the collector when a query starts, with `Collector.track_query`."""

    def __init__(self, track_query: TrackQuery) -> None:
        self._track_query = track_query

    async def intercept_service(
        self, continuation: Callable[[grpc.HandlerCallDetails], Awaitable[Any]], handler_call_details: Any
    ) -> Any:
        async with self._track_query():
            return await continuation(handler_call_details)

"""ASGI middleware: cancellation of abandoned requests, and headers for caches and browsers."""

import anyio
from spanhouse_runtime.resources import own_resources
from spanhouse_storage.tenant import TENANT_HEADER
from starlette.datastructures import MutableHeaders
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from spanhouse_query.http_api.admission import IS_IDENTIFIED
from spanhouse_query.http_api.problems import Problem, body_too_large

MAX_BODY = 1 << 20
MAX_TRACE_FILE = own_resources().scale(32 << 20, full_memory=1 << 30)
_LARGER_BODIES = {
    "/alertmanager/api/v2/alerts": 16 << 20,
    "/api/v1/alerts/replay": 4 << 20,
    "/api/v1/trace-file": MAX_TRACE_FILE,
}
SPLIT_DASHBOARD = "remove panels or long text, or split it into several dashboards"
# By a part of the path.
_ADVICE = {
    "/dashboards/import": f"remove the white space from the file, {SPLIT_DASHBOARD}",
    "/dashboards": SPLIT_DASHBOARD,
    "/alerts/groups/": "split the rules into several groups",
    "/trace-file": "split the file",
    "/prometheus/": "write a shorter query",
}


class DisconnectMiddleware:
    """Middleware that cancels a request and its ClickHouse query when the client disconnects.

    Web servers do not cancel request handlers themselves. To notice a disconnect, this middleware first reads the whole
    body of the request. The body is a form with a query, JSON or a file, and its size is limited.
    """

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self._app(scope, receive, send)
            return
        try:
            body = await _read_body(receive, scope["path"])
        except Problem as problem:
            await problem.response(scope["path"])(scope, receive, send)
            return
        if body is None:
            return
        messages: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]

        async def receive_body() -> Message:
            if not messages:
                await anyio.sleep_forever()
            return messages.pop()

        async with anyio.create_task_group() as tasks:

            async def cancel_on_disconnect() -> None:
                while (await receive())["type"] != "http.disconnect":
                    pass
                tasks.cancel_scope.cancel()

            tasks.start_soon(cancel_on_disconnect)
            await self._app(scope, receive_body, send)
            tasks.cancel_scope.cancel()


async def _read_body(receive: Receive, path: str) -> bytes | None:
    """Return the body of a request, or None if the client disconnected. Raises Problem if the body is too large."""
    body, limit = bytearray(), _LARGER_BODIES.get(path, MAX_BODY)
    while (message := await receive())["type"] == "http.request":
        body += message.get("body", b"")
        if len(body) > limit:
            advice = next((text for part, text in _ADVICE.items() if part in path), "send less at once")
            raise body_too_large(f"the body is larger than {limit:,} bytes; {advice}")
        if not message.get("more_body", False):
            return bytes(body)
    return None


class ResponseHeadersMiddleware:
    """Middleware whose response headers keep caches from mixing up tenants, and browsers from guessing media types."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                if scope.get(IS_IDENTIFIED):
                    headers["Cache-Control"] = "private, no-store"
                headers.setdefault("Cache-Control", "no-store")
                headers["X-Content-Type-Options"] = "nosniff"
                headers.add_vary_header(TENANT_HEADER)
            await send(message)

        await self._app(scope, receive, send_with_headers)

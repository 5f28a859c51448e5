"""A simulated reverse proxy, which limits the size of URLs and request bodies."""

from dataclasses import dataclass

from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Receive, Scope, Send


@dataclass(frozen=True)
class ProxyLimits:
    """Middleware that rejects large requests. url, body: limits in bytes, or None.

    With a limit for bodies, chunked requests are rejected.
    """

    app: ASGIApp
    url: int | None
    body: int | None

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http" and (status := self._error_status(scope)):
            await PlainTextResponse("refused by the proxy\n", status)(scope, receive, send)
        else:
            await self.app(scope, receive, send)

    def _error_status(self, scope: Scope) -> int | None:
        headers = dict(scope["headers"])
        if self.url is not None and len(scope["raw_path"]) + 1 + len(scope["query_string"]) > self.url:
            return 414
        if self.body is None:
            return None
        if b"transfer-encoding" in headers:
            return 411
        return 413 if int(headers.get(b"content-length", 0)) > self.body else None

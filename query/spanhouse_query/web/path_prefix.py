"""Serving below the path of `public_url`. Routes and handlers only know paths without this prefix."""

import re
from collections.abc import Sequence
from urllib.parse import unquote

from starlette.datastructures import Headers, MutableHeaders
from starlette.routing import BaseRoute, Route
from starlette.types import ASGIApp, Message, Receive, Scope, Send

PAGE_ROUTE = "page"
"""The name of the routes that return the document of the web page."""


def add_prefix(html: str, prefix: str) -> str:
    """Return a document whose links begin with a prefix, and that names it for ui/src/state/path-prefix.ts."""
    html = re.sub(r' (href|src)="\.?/', rf' \1="{prefix}/', html)
    return html.replace("<html", f'<html data-path-prefix="{prefix}"', 1) if prefix else html


class PathPrefixMiddleware:
    """Middleware that removes a prefix from requests that have it, and adds it to redirects.

    Some proxies remove the prefix themselves, and probes and commands never send it.
    """

    def __init__(self, app: ASGIApp, prefix: str, routes: Sequence[BaseRoute]) -> None:
        self._app = app
        self._prefix = prefix
        self._routes = [route for route in routes if isinstance(route, Route)]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def send_with_prefix(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                if headers.get("Location", "").startswith("/"):
                    headers["Location"] = self._prefix + headers["Location"]
            await send(message)

        if (scope["raw_path"] + b"/").startswith(f"{self._prefix}/".encode()):
            raw_path = b"/" + scope["raw_path"][len(self._prefix) :].lstrip(b"/")
            path = unquote(raw_path.decode("ascii"))
            if self._has_prefix(scope, path):
                scope = {**scope, "raw_path": raw_path, "path": path}
        await self._app(scope, receive, send_with_prefix)

    def _has_prefix(self, scope: Scope, rest: str) -> bool:
        """Tell a prefix such as `/api` from the equal start of a route. rest: the path after it."""
        if self._find_route(scope["path"]) is None:
            return True
        route = self._find_route(rest)
        # `/api/services` is the page `/services` for browsers, and Jaeger's API for other clients.
        return route is not None and (route.name != PAGE_ROUTE or "text/html" in Headers(scope=scope).get("Accept", ""))

    def _find_route(self, path: str) -> Route | None:
        return next((route for route in self._routes if route.path_regex.match(path)), None)

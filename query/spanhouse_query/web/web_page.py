"""Routes of the web page, which is built from ui into static files."""

import base64
import hashlib
import re
from collections.abc import Awaitable, Callable
from pathlib import Path

from starlette.requests import Request
from starlette.responses import FileResponse, Response
from starlette.routing import BaseRoute, Route

from spanhouse_query.web.assets import Assets
from spanhouse_query.web.manual import manual_routes
from spanhouse_query.web.path_prefix import PAGE_ROUTE, add_prefix

type ErrorHandler = Callable[[Request, Exception], Awaitable[Response]]

BUILD_DIRECTORY = Path(__file__).parents[1] / "static"
# Paths that the page handles itself (ui/src/app.tsx). All return the same document.
PAGE_PATHS = (
    "/",
    "/services",
    "/services/{service:path}",
    "/map",
    "/traces",
    "/traces/{trace_id}",
    "/logs",
    "/dashboards",
    "/dashboards/{dashboard_id}",
    "/errors",
    "/errors/{error_id}",
    "/explain",
    "/databases",
    "/queues",
    "/alerts",
    "/incidents",
    "/incidents/{incident_id}",
    "/checks",
    "/network",
    "/metric",
    "/start",
    "/insights",
    "/rules",
    "/slos",
    "/slos/{name:path}",
    "/report",
    "/receivers",
    "/links",
    "/privacy",
    "/status",
    "/access",
    "/sign-in",
    # Titles in the menu, which lead to their pages. /metrics belongs to Prometheus.
    *("/overview", "/hosts", "/alert-rules", "/add-data"),
    *("/settings", "/users", "/tokens", "/audit-log", "/system-status"),
)
_API_PREFIXES = ("/api/", "/v1/")


def web_page_routes(directory: Path = BUILD_DIRECTORY, prefix: str = "") -> list[BaseRoute]:
    template, assets = (directory / "index.html").read_text("utf-8"), Assets(directory)
    headers = _document_headers(template)

    def page_route(path: str) -> Route:
        html = assets.add_preload_links(template, path)

        async def page(request: Request) -> Response:
            links = (f'<link rel="preload" as="fetch" crossorigin href="{url}">' for url in _first_requests(request))
            content = html.replace("</head>", "".join([*links, "</head>"]))
            return Response(add_prefix(content, prefix), headers=headers, media_type="text/html")

        return Route(path, page, name=PAGE_ROUTE)

    async def icon(request: Request) -> Response:
        return FileResponse(directory / "icon.svg", headers={"Cache-Control": "no-cache"})

    return [
        *map(page_route, PAGE_PATHS),
        Route("/icon.svg", icon),
        Route("/assets/{name}", assets.respond),
        *manual_routes(directory / "manual", headers),
    ]


def _document_headers(html: str) -> dict[str, str]:
    """Return the headers of the page. Its policy allows the inline script that selects the theme, and no other."""
    inline_scripts = re.findall("<script>(.*?)</script>", html, re.DOTALL)
    digests = [hashlib.sha256(script.encode()).digest() for script in inline_scripts]
    scripts = "".join(f" 'sha256-{base64.b64encode(digest).decode()}'" for digest in digests)
    return {
        "Content-Security-Policy": f"default-src 'none'; script-src 'self'{scripts}; style-src 'self'; "
        "font-src 'self'; img-src 'self' data: blob:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        "frame-ancestors 'none'",
        "Cache-Control": "no-cache",
        "X-Content-Type-Options": "nosniff",
        "Referrer-Policy": "no-referrer",
    }


def _first_requests(request: Request) -> list[str]:
    """Return the data that a browser can request while it loads the scripts (ui/src/prefetch-page.ts).

    A link cannot send the headers with which the page selects a tenant and marks live data.
    """
    if request.url.path == "/" and not request.query_params:
        return ["/api/v1/incidents?"]
    trace_id = request.path_params.get("trace_id", "")
    if re.fullmatch("[0-9a-f]{32}", trace_id) and not request.query_params.get("tenant"):
        return [f"/api/v1/traces/{trace_id}?view=columns"]
    return []


def with_not_found_page(
    handle_error: ErrorHandler, directory: Path = BUILD_DIRECTORY, prefix: str = ""
) -> ErrorHandler:
    """Extend a handler of HTTP errors: browsers that open an unknown path outside the API get the web page."""
    html = add_prefix((directory / "index.html").read_text("utf-8"), prefix)
    headers = _document_headers(html)

    async def handle(request: Request, error: Exception) -> Response:
        response = await handle_error(request, error)
        accepts_html = request.method == "GET" and "text/html" in request.headers.get("Accept", "")
        if response.status_code == 404 and accepts_html and not request.url.path.startswith(_API_PREFIXES):
            return Response(html, 404, headers, "text/html")
        return response

    return handle

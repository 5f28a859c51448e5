"""Routes of the web page, which is built from query/ui into static files."""

from __future__ import annotations

from pathlib import Path

from starlette.requests import Request
from starlette.responses import FileResponse, Response
from starlette.routing import BaseRoute, Mount, Route
from starlette.staticfiles import StaticFiles

BUILD_DIRECTORY = Path(__file__).parents[1] / "static"
# Paths that the page handles itself (query/ui/src/app.tsx). All return the same document.
PAGE_PATHS = (
    "/",
    "/services/{service:path}",
    "/map",
    "/traces",
    "/traces/{trace_id}",
    "/errors",
    "/alerts",
    "/checks",
    "/network",
    "/metric",
    "/status",
)
_HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; "
    "img-src 'self' data: blob:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "Cache-Control": "no-cache",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
}


def web_page_routes(directory: Path = BUILD_DIRECTORY) -> list[BaseRoute]:
    """Return the routes of the web page, or an empty list if its static files are not built."""
    document = directory / "index.html"
    if not document.exists():
        return []
    html = document.read_bytes()

    async def page(request: Request) -> Response:
        return Response(html, headers=_HEADERS, media_type="text/html")

    async def icon(request: Request) -> Response:
        return FileResponse(directory / "icon.svg", headers={"Cache-Control": "no-cache"})

    return [
        *(Route(path, page) for path in PAGE_PATHS),
        Route("/icon.svg", icon),
        Mount("/assets", _Assets(directory=directory / "assets")),
    ]


class _Assets(StaticFiles):
    """Static files that browsers may cache for ever, because their names contain a hash of the content."""

    def file_response(self, *args: object, **kwargs: object) -> Response:
        response = super().file_response(*args, **kwargs)  # type: ignore[arg-type]
        response.headers["Cache-Control"] = "public, max-age=31536000, immutable"
        return response

"""Routes of the manual, which ui/manual builds into static files. Like the scripts of the page, they need no login."""

from pathlib import Path
from urllib.parse import quote

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import Route
from starlette.staticfiles import StaticFiles


def manual_routes(directory: Path, headers: dict[str, str]) -> list[Route]:
    """Return the routes that serve the files of a directory below /manual, with the given headers."""
    # uv can install each file as a symbolic link into its cache.
    files = StaticFiles(directory=directory, check_dir=False, follow_symlink=True)

    async def index(request: Request) -> Response:
        return RedirectResponse("/manual/docs/README.html")

    async def file(request: Request) -> Response:
        path = request.path_params["path"]
        if path.endswith("/"):  # the relative links of the page would resolve below it
            return RedirectResponse(f"/manual/{quote(path.rstrip('/'))}")
        response = await files.get_response(path, request.scope)
        response.headers.update(headers)
        return response

    index_routes = [Route(path, index) for path in ("/manual", "/manual/", "/manual/docs")]
    return [*index_routes, Route("/manual/{path:path}", file)]

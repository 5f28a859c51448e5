"""Scripts, styles and fonts of the web page, and links that let browsers load them all at once."""

import gzip
import json
from collections.abc import Iterator
from pathlib import Path, PurePath
from typing import Any

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

# The names of assets contain a hash of their content.
_HEADERS = {"Cache-Control": "public, max-age=31536000, immutable"}
_MEDIA_TYPES = {".js": "text/javascript", ".css": "text/css", ".woff2": "font/woff2"}
# The module of each path, if it is not `<first segment>/page.tsx`.
_PAGE_MODULES = {
    "/": "overview/page.tsx",
    "/alerts": "incidents/page.tsx",
    "/incidents/{incident_id}": "incident/page.tsx",
    "/services/{service:path}": "service/page.tsx",
    "/traces": "traces/search.tsx",
    "/traces/{trace_id}": "trace/page.tsx",
    "/metric": "metrics/page.tsx",
}


class Assets:
    """The files of a build, in memory. Each script and style sheet is compressed only once."""

    def __init__(self, directory: Path) -> None:
        self._files = {path.name: path.read_bytes() for path in directory.glob("assets/*")}
        self._compressed: dict[str, bytes] = {}
        manifest = directory / "manifest.json"
        self._modules: dict[str, Any] = json.loads(manifest.read_bytes()) if manifest.exists() else {}

    async def respond(self, request: Request) -> Response:
        name = request.path_params["name"]
        if name not in self._files:
            raise HTTPException(404)
        media_type = _MEDIA_TYPES.get(PurePath(name).suffix, "application/octet-stream")
        if not media_type.startswith("text/") or "gzip" not in request.headers.get("Accept-Encoding", ""):
            return Response(self._files[name], headers=_HEADERS, media_type=media_type)
        if name not in self._compressed:
            self._compressed[name] = gzip.compress(self._files[name])
        headers = _HEADERS | {"Content-Encoding": "gzip", "Vary": "Accept-Encoding"}
        return Response(self._compressed[name], headers=headers, media_type=media_type)

    def add_preload_links(self, html: str, path: str) -> str:
        """Add links to the font and the scripts that a path of the page needs.

        Without them, a browser finds these files only after it has run the first script.
        """
        module = "src/pages/" + _PAGE_MODULES.get(path, f"{path.split('/')[1]}/page.tsx")
        scripts = [file for file in self._list_scripts(module) if file not in html]
        fonts = [name for name in self._files if name.endswith(".woff2")]
        links = [
            *(f'<link rel="modulepreload" crossorigin href="/{file}">' for file in scripts),
            *(f'<link rel="preload" as="font" crossorigin href="/assets/{name}">' for name in fonts),
        ]
        return html.replace("</head>", "".join([*links, "</head>"]))

    def _list_scripts(self, module: str) -> Iterator[str]:
        """Yield the file of a module in Vite's manifest, and the files of everything that it imports."""
        names = [module] if module in self._modules else []
        for name in names:
            names += [imported for imported in self._modules[name].get("imports", ()) if imported not in names]
            yield self._modules[name]["file"]

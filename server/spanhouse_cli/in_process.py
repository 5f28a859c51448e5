"""The API of the query service inside a command, for stores that the command has opened itself."""

from __future__ import annotations

from collections.abc import Mapping
from urllib.parse import unquote

import anyio
from prometheus_client import CollectorRegistry
from spanhouse_access.control import AccessControl
from spanhouse_query import create_app
from spanhouse_server.component_config import access_config
from spanhouse_server.configuration.settings import Settings
from spanhouse_storage import Store
from starlette.types import Message, Scope


class InProcess:
    """Answers requests as a server would for its owner. Whoever can open the store can change it anyway."""

    url = ""

    def __init__(self, store: Store, settings: Settings) -> None:
        self._access = AccessControl(store, access_config(settings))
        self._app = create_app(store, registry=CollectorRegistry(), access=self._access)

    def request(
        self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], timeout: float
    ) -> tuple[int, bytes]:
        """Return status code and body of a response. Each query has its own time limit instead of `timeout`."""
        headers = {**headers, "Authorization": f"Bearer {self._access.authentication.owner_token}"}
        path, _, query = path.partition("?")
        scope = {
            "type": "http",
            "method": method,
            "path": unquote(path),
            "raw_path": path.encode(),
            "query_string": query.encode(),
            "headers": [(name.lower().encode(), value.encode()) for name, value in headers.items()],
        }
        start, *parts = anyio.run(self._call, scope, body or b"")
        return start["status"], b"".join(part.get("body", b"") for part in parts)

    async def _call(self, scope: Scope, body: bytes) -> list[Message]:
        request: list[Message] = [{"type": "http.request", "body": body}]
        response: list[Message] = []

        async def receive() -> Message:
            if not request:
                await anyio.sleep_forever()  # this client never disconnects
            return request.pop()

        async def send(message: Message) -> None:
            response.append(message)

        await self._app(scope, receive, send)
        return response

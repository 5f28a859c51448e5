"""The API of the query service inside a command, for stores that the command has opened itself."""

from collections.abc import Callable, Mapping
from urllib.parse import unquote

import anyio
from prometheus_client import CollectorRegistry
from spanhouse_access.control import AccessControl
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query import QueryConfig
from spanhouse_query.app import assemble_app
from spanhouse_query.http_api.endpoint import bind
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.internal_telemetry.endpoints import Process
from spanhouse_server.component_config import access_config, retention
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.maintenance import endpoints as maintenance_api
from spanhouse_server.maintenance.maintenance import Maintenance
from spanhouse_server.stored_retention import keep_longer_periods
from spanhouse_storage import DataDirectory, Store
from starlette.types import Message, Scope


class InProcess:
    """Answers requests as a server would for its owner. Whoever can open the store can change it anyway.

    data: the data directory, if the command has locked it.
    """

    url = ""

    def __init__(self, store: Store, settings: Settings, data: DataDirectory | None) -> None:
        settings = keep_longer_periods(store, settings)
        self._access = AccessControl(store, access_config(settings))
        config = QueryConfig(retention=retention(settings), computed_metrics=COMPUTED_METRICS)
        operations = Operations(store, config, self._access)
        endpoints = bind(maintenance_api.ENDPOINTS, Maintenance(settings, store, data))
        self._app = assemble_app(operations, Process(CollectorRegistry()), endpoints)

    def request(
        self,
        method: str,
        path: str,
        body: bytes | None,
        headers: Mapping[str, str],
        timeout: float,
        *,
        on_event: Callable[[bytes], None] | None = None,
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
        start, *parts = anyio.run(self._call, scope, body or b"", on_event)
        return start["status"], b"".join(part.get("body", b"") for part in parts)

    async def _call(self, scope: Scope, body: bytes, on_event: Callable[[bytes], None] | None) -> list[Message]:
        request: list[Message] = [{"type": "http.request", "body": body}]
        response: list[Message] = []

        async def receive() -> Message:
            if not request:
                await anyio.sleep_forever()  # this client never disconnects
            return request.pop()

        async def send(message: Message) -> None:
            if on_event and response and response[0]["status"] == 200:
                on_event(message.get("body", b""))
            else:
                response.append(message)

        await self._app(scope, receive, send)
        return response

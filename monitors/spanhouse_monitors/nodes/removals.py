"""The hosts that users have removed before they expired."""

import orjson
from spanhouse_query.interface.tenant_data import Documents
from spanhouse_runtime.units import DAY_MS
from spanhouse_storage import Store

from spanhouse_monitors.nodes.agent import Agent

_DOCUMENT = "removed"


class Removals:
    """One document for each tenant, with the time of each removal. Raises Problem and StoreError."""

    def __init__(self, store: Store) -> None:
        self._store = store

    @property
    def _documents(self) -> Documents:
        return Documents(self._store.queries, "host list")

    async def read(self, tenant: str) -> dict[str, int]:
        document = await self._documents.latest(tenant, _DOCUMENT)
        return dict(orjson.loads(document.content or "{}"))

    async def add(self, tenant: str, agent: Agent, now: int) -> None:
        document = await self._documents.latest(tenant, _DOCUMENT)
        reports = {key: at for key, at in orjson.loads(document.content or "{}").items() if at >= now - DAY_MS}
        content = orjson.dumps(reports | {agent.id: agent.last_report}).decode()
        await self._documents.replace(tenant, _DOCUMENT, document.revision, content)

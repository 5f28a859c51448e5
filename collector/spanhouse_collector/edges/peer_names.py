"""What the rollup learns about peers, so that queries give them the same names in each time range."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

import numpy as np
from spanhouse_calls import EdgeTable, MatchedEdges
from spanhouse_calls.addresses import ServiceAddress
from spanhouse_calls.qualified_names import is_qualified
from spanhouse_runtime.units import DAY_S
from spanhouse_storage import QueryLimits, Store
from spanhouse_storage.rows import encode_rows

_MAX_KNOWN_ROWS = 100_000


class _QualifiedName(NamedTuple):
    name: str
    day: int


class PeerNames:
    """Stores addresses of services and qualified names. Most minutes add nothing to those of their day."""

    def __init__(self, store: Store, limits: QueryLimits) -> None:
        self._store, self._limits = store, limits
        self._known: set[tuple[str, ServiceAddress | _QualifiedName]] = set()

    async def save(self, tenant: str, matched: MatchedEdges) -> None:
        await self._insert("service_addresses", tenant, matched.addresses)
        # A view adds the names of databases to this table, for the same purpose.
        await self._insert("database_names", tenant, set(_list_qualified_names(matched.edges)))

    async def _insert(self, table: str, tenant: str, entries: Iterable[ServiceAddress | _QualifiedName]) -> None:
        new = [entry for entry in entries if (tenant, entry) not in self._known]
        if not new:
            return
        rows = [{"tenant": tenant, **entry._asdict()} for entry in new]
        block = encode_rows(rows, {"day": "Date", "is_messaging": "Bool"})
        await self._store.queries.insert(table, tuple(rows[0]), block, limits=self._limits)
        if len(self._known) > _MAX_KNOWN_ROWS:
            self._known.clear()
        self._known.update((tenant, entry) for entry in new)


def _list_qualified_names(tables: Iterable[EdgeTable]) -> Iterator[_QualifiedName]:
    for edges in filter(len, tables):
        day = int(edges.start.max()) // DAY_S
        names = (edges.names[index] for index in np.union1d(edges.client, edges.server))
        yield from (_QualifiedName(name, day) for name in names if is_qualified(name))

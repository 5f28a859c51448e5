"""A store as one process sees it, with the faults of a network and of a lagging replica."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from typing import Any

from spanhouse_storage import QueryLimits, QueryPool, Rows, Store, StoreUnavailable
from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.schema.definitions import table_statements

Statement = Callable[[], Awaitable[None]]


def create_alerting_tables(store: Store) -> None:
    """Create only the tables of leases and alerting, which is much faster than the whole schema."""
    statements = table_statements({})
    for table in ("leases", "alert_changes", "alert_acts"):
        store.command(statements[table])


async def lose_response(statement: Statement) -> None:
    await statement()
    raise StoreUnavailable("the response was lost")


async def lose_request(_: Statement) -> None:
    raise StoreUnavailable("the request was lost")


class Replica:
    """Stand-in for a Store and its pools.

    missing: for each table, the SQL condition of rows that reads do not see. on_write: for each table, a function
    that gets the next insert into it and decides when it runs. statements: all that were started.
    """

    def __init__(self, store: Store, pool: QueryPool) -> None:
        self.queries = store.queries
        self.layout = Layout(store.layout.database, is_cluster=True)
        self.deletions = store.deletions
        self.expiry_hold = store.expiry_hold
        self.secret_keys = store.secret_keys
        self.missing: dict[str, str] = {}
        self.on_write: dict[str, Callable[[Statement], Awaitable[None]]] = {}
        self.statements: list[str] = []
        self._pool = pool

    def open_pool(self, size: int, limits: QueryLimits) -> Replica:
        return self

    async def rows(self, sql: str, parameters: dict[str, Any] | None = None) -> Rows:
        self.statements.append(sql)
        for table, condition in self.missing.items():
            sql = re.sub(rf"FROM {table}\b", f"FROM (SELECT * FROM {table} WHERE NOT ({condition}))", sql)
        return await self._pool.rows(sql, parameters)

    async def execute(self, sql: str, *arguments: Any, **options: Any) -> None:
        self.statements.append(sql)
        match = re.match(r"\s*INSERT INTO (\w+)", sql)
        await self._write(match[1] if match else "", lambda: self._pool.execute(sql, *arguments, **options))

    async def insert(self, table: str, *arguments: Any, **options: Any) -> None:
        self.statements.append(f"INSERT INTO {table}")
        await self._write(table, lambda: self._pool.insert(table, *arguments, **options))

    async def _write(self, table: str, statement: Statement) -> None:
        await (self.on_write.pop(table)(statement) if table in self.on_write else statement())

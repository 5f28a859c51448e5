"""Statements that change tables. On a cluster, replicas apply them one after the other."""

import time
from collections.abc import Callable
from typing import Any

import anyio

from spanhouse_storage.cluster.replicas import wait_for_replicas
from spanhouse_storage.errors import StoreUnavailable, code_of
from spanhouse_storage.store import Store

_CANNOT_ASSIGN_ALTER = 517  # the replica has not finished an earlier change of the table
_WAIT_SECONDS = 60.0
_RETRY_SECONDS = 0.2


def change_schema(store: Store, statement: str, before_attempt: Callable[[], None] = lambda: None) -> None:
    """Run an idempotent statement, and repeat it while the table is still busy with an earlier one."""
    deadline = time.monotonic() + _WAIT_SECONDS
    while True:
        before_attempt()
        try:
            return store.command(statement)
        except StoreUnavailable as error:
            if code_of(error.__cause__ or error) != _CANNOT_ASSIGN_ALTER or time.monotonic() > deadline:
                raise
        time.sleep(_RETRY_SECONDS)


def wait_for_table(store: Store, table: str) -> None:
    """Block until the replicas that respond have all rows of a table. Raises StoreError."""

    async def read(sql: str, parameters: dict[str, str]) -> list[dict[str, Any]]:
        return store.rows(sql, parameters)

    if store.layout.is_cluster and not anyio.run(wait_for_replicas, read, store.layout, table, _WAIT_SECONDS):
        raise StoreUnavailable(f"a replica of the table {table} lags; see `system.replication_queue`")

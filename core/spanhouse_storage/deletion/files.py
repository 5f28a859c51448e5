"""Removal of deleted rows from the disk."""

import asyncio
import time
from collections.abc import Callable, Collection

from spanhouse_storage.deletion.mutations import Mutations
from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_rows

_OF_TABLES = "database IN {databases:Array(String)} AND table IN {tables:Array(String)}"
_MASKED = f"SELECT DISTINCT table, partition_id FROM %s WHERE {_OF_TABLES} AND active AND has_lightweight_delete"
# With the column `_state`, the table also lists the parts that are being removed.
_REPLACED = (
    "SELECT table, name FROM system.parts WHERE database = currentDatabase() AND _state IN ('Outdated', 'Deleting')"
)
_PROJECTIONS = {"resources": "by_time", "metric_series": "by_metric"}
_POLL_SECONDS = 0.25
_MAX_SECONDS = 600.0


async def rewrite_parts(mutations: Mutations, tables: Collection[str], report: Callable[[str], None]) -> None:
    """Replace the parts that have hidden rows, also those of an interrupted deletion."""
    layout = mutations.pool.layout
    databases = [layout.database, layout.shard_database]
    rows = await mutations.select(_MASKED % layout.system_table("parts"), databases=databases, tables=list(tables))
    for number, row in enumerate(rows, 1):
        report(f"Rewriting files, {number} of {len(rows)}: the table {row['table']}, partition {row['partition_id']}.")
        await mutations.rewrite(row["table"], row["partition_id"])
    for table in {row["table"] for row in rows} & _PROJECTIONS.keys():  # hiding rows has dropped them
        await mutations.restore_projection(table, _PROJECTIONS[table])


async def remove_replaced_parts(pool: QueryPool, tables: Collection[str]) -> None:
    """Make the embedded engine clean up now. By itself it takes minutes, and it does not do so when it is closed."""

    async def find() -> set[tuple[str, str]]:
        return {(row["table"], row["name"]) for row in await select_rows(pool, _REPLACED)}

    for table in tables:  # after a start, it loads them in the background
        await pool.command(f"SYSTEM WAIT LOADING PARTS {table}")
    parts, deadline = await find(), time.monotonic() + _MAX_SECONDS
    while parts:
        if time.monotonic() > deadline:
            raise StoreUnavailable("queries or merges still use the old files; repeat the deletion to remove them")
        for table in {table for table, _ in parts}:
            await pool.command(f"SYSTEM START CLEANUP {table}")
        await asyncio.sleep(_POLL_SECONDS)
        parts &= await find()

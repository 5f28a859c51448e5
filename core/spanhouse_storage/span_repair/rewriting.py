"""The repair in the embedded engine, whose table has the stable key since its start: foreign parts are written again.

A mutation replaces each part in one step, continues after a kill, and leaves the other parts and all inserts alone.
"""

import asyncio
import logging

from spanhouse_storage.config import MIB
from spanhouse_storage.errors import StoreError
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_row, select_rows
from spanhouse_storage.span_key import TABLE, RepairBlocked
from spanhouse_storage.span_repair.definitions import read_span_tables
from spanhouse_storage.span_repair.indexes import find_foreign_partitions, is_foreign_partition
from spanhouse_storage.sql import literal
from spanhouse_storage.store import Store

logger = logging.getLogger(__name__)

_POLL_SECONDS = 0.2
_NO_WAIT = "SETTINGS mutations_sync = 0"  # a statement that waits would delay the shutdown
_SPACE = """
SELECT sum(bytes_on_disk) AS bytes, filesystemAvailable() AS available FROM system.parts
WHERE database = currentDatabase() AND table = {table:String} AND partition_id = {partition:String} AND active
"""
_IS_REWRITE = f"database = currentDatabase() AND table = '{TABLE}' AND position(command, 'REWRITE PARTS') > 0"
_UNFINISHED = f"SELECT latest_fail_reason AS failure FROM system.mutations WHERE {_IS_REWRITE} AND NOT is_done"  # noqa: S608


async def rewrite_foreign_parts(store: Store, pool: QueryPool) -> None:
    """Rewrite one day after the other, and then remove the comment `UNCHECKED`. Raises StoreError."""
    state = store.span_key
    if not (await read_span_tables(pool, pool.layout)).is_stable:
        raise RepairBlocked("the start could not change the table", "free some disk space, and restart Spanhouse")
    await _wait_for_rewrite(pool)  # of a process that has ended
    partitions = await find_foreign_partitions(pool)
    for number, partition in enumerate(partitions, 1):
        await _require_space(pool, partition)
        logger.info("repairing the stored spans: rewriting day %d of %d (%s)", number, len(partitions), partition)
        await pool.command(f"ALTER TABLE {TABLE} REWRITE PARTS IN PARTITION ID {literal(partition)} {_NO_WAIT}")
        await _wait_for_rewrite(pool)
        if await is_foreign_partition(pool, partition):
            raise StoreError(f"the spans of the day {partition} still have a foreign index")
    if store.is_embedded:  # otherwise `spanhouse promote` has switched the pool to a server meanwhile
        state.avoids_index = False
        await pool.command(f"ALTER TABLE {TABLE} MODIFY COMMENT ''")
        state.is_pending = False


async def _require_space(pool: QueryPool, partition: str) -> None:
    space = await select_row(pool, _SPACE, {"table": TABLE, "partition": partition})
    needed = 2 * space["bytes"]  # the second half is for new data
    if space["available"] < needed:
        raise RepairBlocked(f"it needs {needed // MIB + 1:,} MiB of free disk space", "free some disk space")


async def _wait_for_rewrite(pool: QueryPool) -> None:
    while mutations := await select_rows(pool, _UNFINISHED):
        if failure := max(mutation["failure"] for mutation in mutations):
            # It would be repeated forever, and block all later mutations, such as deletions.
            await pool.command(f"KILL MUTATION WHERE {_IS_REWRITE}")
            raise StoreError(failure)
        await asyncio.sleep(_POLL_SECONDS)

"""How the processes of a store learn of deletions, and take turns with them."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from spanhouse_runtime.periodic import Job

from spanhouse_storage.errors import StoreError
from spanhouse_storage.leases.keepers import DELETION_LEASE, LEASE_LIMITS, holding
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import insert_rows, select_row
from spanhouse_storage.running_inserts import wait_for_inserts
from spanhouse_storage.store import Store

FOLLOW_SECONDS = 5.0


async def follow_deletions(store: Store) -> None:
    """Raise `Store.deletions` when another process has deleted data, until the task is cancelled."""
    pool, known = store.open_pool(1, LEASE_LIMITS), 0

    async def read() -> None:
        nonlocal known
        if not store.is_embedded:
            count = (await select_row(pool, "SELECT count() AS count FROM deletions"))["count"]
            store.deletions += count != known
            known = count

    await Job("look for deletions", read, silent_errors=(StoreError,)).repeat(FOLLOW_SECONDS)


async def announce_deletion(store: Store, pool: QueryPool) -> None:
    """Make all processes stop using what they have read so far, and give the others the time to notice it."""
    store.deletions += 1
    if not store.is_embedded:
        await insert_rows(pool, "deletions", [{"at": time.time_ns()}])
        await asyncio.sleep(FOLLOW_SECONDS * 1.2)


async def wait_for_copies(store: Store, pool: QueryPool) -> None:
    """Wait for the running statements of all processes that copy important traces."""
    async with store.hold_writes():
        pass
    if store.layout.is_cluster:  # a statement that begins meanwhile may read a replica that lags
        await asyncio.sleep(FOLLOW_SECONDS)
    await wait_for_inserts(pool, "important_")


@asynccontextmanager
async def only_deletion(store: Store, pool: QueryPool, report: Callable[[str], None]) -> AsyncIterator[None]:
    """Wait until no other process deletes. Two at a time could both index the remaining spans of a trace."""
    if store.is_embedded:
        yield
        return
    async with holding(pool, DELETION_LEASE, lambda: report("Waiting for the deletion of another process.")):
        yield

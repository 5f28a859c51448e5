"""The repair on a server or cluster, where no statement can change a key: a copy takes the place of the table.

1. A copy with the stable key and the same settings and TTL rules gets the spans, day by day. All processes, also those
   of earlier versions, still use only the table.
2. The two exchange their names in one step. Grants, row policies and views stay with the name.
3. The spans that arrived in the last moments are copied too, and the former table is dropped.

The keys of the two tables tell which step is next, so any collector can continue after a kill.
"""

import asyncio

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.config import MIB, QueryLimits
from spanhouse_storage.errors import DiskFull, StoreError, StoreUnavailable
from spanhouse_storage.lease_keepers import DELETION_LEASE, LEASE_LIMITS, POLL_SECONDS, LeaseKeeper, holding, renewing
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.running_inserts import wait_for_inserts
from spanhouse_storage.span_key import COPY, LEASE, TABLE, RepairBlocked, with_stable_key
from spanhouse_storage.span_repair.copying import SpanCopy
from spanhouse_storage.span_repair.definitions import (
    Definition,
    local_name,
    read_agreed_span_tables,
    read_span_tables,
)
from spanhouse_storage.span_repair.obstacles import NoSpace, has_space_now, require_repairable, require_visible_rows
from spanhouse_storage.store import Store

LIMITS = QueryLimits(seconds=3600, memory=1024 * MIB, threads=1)
# The first pass copies nearly everything. The second checks this, and copies what has arrived during the first.
_EARLY_PASSES = 2
_LAST_PASSES = 3


class TableExchange:
    """The repair of one database, by default the store's. Methods raise StoreError.

    Deletions must not miss the copy, and copying must not bring deleted spans back. So the steps that create and
    exchange the copy hold the lease of deletions, and each deletion begins with `remove_copy`.
    """

    def __init__(self, store: Store, layout: Layout | None = None) -> None:
        self._layout = layout or store.layout
        self._pool = store.open_pool(1, LIMITS)
        self._lease_pool = store.open_pool(2, LEASE_LIMITS)
        self._lease = LeaseKeeper(self._lease_pool, LEASE, checks_clock=False)

    async def run(self) -> bool:
        """Complete the repair, unless another process is working on it. Return whether it is complete."""
        tables = await read_span_tables(self._pool, self._layout)
        if tables.is_repaired:
            return True
        if tables.copy is None:
            await require_repairable(self._pool, self._layout)
            await require_visible_rows(self._pool, self._layout)
        try:
            return await self._repair_with_lease()
        except DiskFull as error:
            tables = await read_span_tables(self._pool, self._layout)
            if tables.is_stable or tables.copy is None:
                raise
            # No lease can be written on a full disk, and without one, another collector might exchange the tables.
            remedy = f"free some disk space, or stop the collectors and drop the table {COPY}"
            raise RepairBlocked("the disk is full", remedy) from error

    async def _repair_with_lease(self) -> bool:
        if not await self._lease.keep():
            return False
        async with renewing(self._lease):
            try:
                await self._repair()
            except NoSpace, DiskFull:
                async with holding(self._lease_pool, DELETION_LEASE):
                    await _drop_unused_copy(self._pool, self._layout)
                raise
        return True

    async def _repair(self) -> None:
        pool, layout = self._pool, self._layout
        async with holding(self._lease_pool, DELETION_LEASE):
            tables = await read_agreed_span_tables(pool, layout)
            if tables.table is None or tables.is_stable:
                return await remove_copy(pool, layout)
            if not (tables.copy and tables.copy.is_copy_of(tables.table)):  # such as after a change of the retention
                await _drop_unused_copy(pool, layout)
                await self._create_copy(tables.table)
        await self._require_current_copy()
        await wait_for_inserts(pool, COPY)  # of a process that was killed
        copy = SpanCopy(pool, layout, tables.table.expiry)
        for _ in range(_EARLY_PASSES):
            await copy.update_copy(self._require_lease_and_space)
        async with holding(self._lease_pool, DELETION_LEASE):
            await require_repairable(pool, layout)
            await require_visible_rows(pool, layout)
            await self._require_current_copy()
            await copy.update_copy(self._require_lease_and_space)
            await self._require_lease()
            await pool.command(f"EXCHANGE TABLES {local_name(layout, TABLE)} AND {local_name(layout, COPY)}")
            return await _drop_former_table(pool, layout, copy)

    async def _create_copy(self, table: Definition) -> None:
        names = f"{local_name(self._layout, COPY)} AS {local_name(self._layout, TABLE)}"
        await self._require_lease()
        await self._pool.command(f"CREATE TABLE {names} ENGINE = {with_stable_key(table.engine)}")

    async def _require_current_copy(self) -> None:
        tables = await read_agreed_span_tables(self._pool, self._layout)
        if tables.is_stable or not (tables.table and tables.copy and tables.copy.is_copy_of(tables.table)):
            raise StoreUnavailable(f"a deletion or a change of {TABLE} has made its copy outdated")

    async def _require_lease(self) -> None:
        if not self._lease.is_leading:
            raise StoreUnavailable("the lease has expired, so another collector may continue")

    async def _require_lease_and_space(self) -> None:
        if not await has_space_now(self._pool, self._layout):
            raise StoreUnavailable("copied days must first move to the cold storage")
        await self._require_lease()


async def align_keys(store: Store, source: Layout) -> None:
    """Repair a store and another database of its server, whose parts it can only take with an equal key.

    Raises StoreError. If both have the former key, an obstacle does not matter.
    """
    layouts = (source, store.layout)
    store.span_key.avoids_index = True  # either may have foreign parts
    try:
        for layout in layouts:
            exchange = TableExchange(store, layout)
            while not await exchange.run():  # noqa: ASYNC110 - another process
                await asyncio.sleep(POLL_SECONDS)
    except RepairBlocked:
        if any([(await read_span_tables(store.queries, layout)).is_stable for layout in layouts]):
            raise
    finally:
        store.span_key.avoids_index = False


async def remove_copy(pool: QueryPool, layout: Layout) -> None:
    """Leave only one table, with all spans. The caller must hold the lease of deletions. Raises StoreError."""
    tables = await read_span_tables(pool, layout)
    if tables.copy and tables.is_stable:
        await _drop_former_table(pool, layout, SpanCopy(pool, layout, tables.copy.expiry))
    elif tables.copy:
        await _drop_unused_copy(pool, layout)


async def _drop_unused_copy(pool: QueryPool, layout: Layout) -> None:
    if not (await read_agreed_span_tables(pool, layout)).is_stable:  # otherwise it is the former table
        await _drop_copy(pool, layout)


async def _drop_former_table(pool: QueryPool, layout: Layout, copy: SpanCopy) -> None:
    await read_agreed_span_tables(pool, layout)
    await wait_for_inserts(pool, TABLE)  # those that began before the exchange write to the former table
    for _ in range(_LAST_PASSES):
        if await copy.complete_table():
            return await _drop_copy(pool, layout)
    raise StoreError(f"{TABLE} still lacks spans of the former table {COPY}")


async def _drop_copy(pool: QueryPool, layout: Layout) -> None:
    await pool.command(f"DROP TABLE IF EXISTS {local_name(layout, COPY)} SETTINGS max_table_size_to_drop = 0")

"""What any process can find out about the repair by reading. Functions raise StoreError."""

from dataclasses import replace

from spanhouse_storage.errors import StoreError, is_denied
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.span_key import COPY, TABLE, KeyState, RepairBlocked
from spanhouse_storage.span_repair.definitions import local_name, read_span_tables
from spanhouse_storage.span_repair.indexes import find_foreign_tables, has_foreign_index
from spanhouse_storage.span_repair.obstacles import is_granted, require_repairable
from spanhouse_storage.store import Store


async def examine_server(pool: QueryPool, state: KeyState) -> None:
    """Update the state of a server or cluster, apart from its obstacle."""
    tables = await read_span_tables(pool, pool.layout)
    state.is_pending = not tables.is_repaired
    with_former_key = COPY if tables.is_stable else TABLE
    state.avoids_index = state.is_pending and await has_foreign_index(pool, with_former_key)


async def find_obstacle(pool: QueryPool) -> RepairBlocked | None:
    """Return what keeps a collector with the same user from repairing a server or cluster."""
    if not await is_granted(pool, "INSERT", local_name(pool.layout, TABLE)):  # no collector has this user
        return None
    try:
        await require_repairable(pool, pool.layout)
    except RepairBlocked as obstacle:
        return obstacle
    return None


async def find_format_problems(store: Store, pool: QueryPool) -> list[str]:
    """Return a sentence with a remedy for each table that another version of ClickHouse has written, or cannot read."""
    state = replace(store.span_key)
    if not store.is_embedded:
        await examine_server(pool, state)
        if state.is_pending and not state.obstacle:
            state.obstacle = await find_obstacle(pool)
    problems = [state.warning] if state.warning else []
    try:
        tables = [] if store.layout.is_cluster else await find_foreign_tables(pool)
    except StoreError as error:
        if not is_denied(error):  # such as for a table with a row policy
            raise
        tables = []
    return problems + [
        f"ClickHouse cannot read the index of some parts of the table {table}. If another version or profile wrote "
        f"them, run `ALTER TABLE {table} REWRITE PARTS`."
        for table in tables
        if not (table == TABLE and state.is_pending)
    ]

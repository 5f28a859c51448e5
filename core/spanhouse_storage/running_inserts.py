"""Waiting for the inserts of all processes, which a change of their table does not wait for."""

import asyncio

from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_rows

_POLL_SECONDS = 0.5
_INSERTS = "SELECT query_id FROM %s WHERE query_kind = 'Insert' AND position(query, {table:String}) > 0"


async def wait_for_inserts(pool: QueryPool, table: str) -> None:
    """Wait for the running inserts that mention a table, or this part of its name. Raises StoreError."""

    async def find() -> set[str]:
        rows = await select_rows(pool, _INSERTS % pool.layout.system_table("processes"), {"table": table})
        return {row["query_id"] for row in rows}

    statements = await find()
    while statements:
        await asyncio.sleep(_POLL_SECONDS)
        statements &= await find()

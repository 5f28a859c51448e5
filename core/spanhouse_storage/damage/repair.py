"""Setting damaged parts aside, and discarding them. All functions update the register, and raise StoreError."""

import asyncio
from collections.abc import Collection
from dataclasses import replace

from spanhouse_storage.damage.checks import read_parts
from spanhouse_storage.damage.inventory import write_access_parts
from spanhouse_storage.damage.parts import Damage, detached_parts_sql, name_of_detached
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_rows
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.store import Store


async def set_aside(store: Store, pool: QueryPool) -> None:
    """Move the unreadable parts to the directory `detached` of their tables, so that no statement meets them."""
    detached_sql = detached_parts_sql(pool.layout)
    for damage in [damage for damage in store.damage.entries if damage.state == "unreadable"]:
        table, name = damage.part.table, damage.part.name
        earlier = await select_rows(pool, detached_sql)
        await pool.execute(f"ALTER TABLE {identifier(table)} DETACH PART {literal(name)}")
        store.deletions += 1
        rows = [row for row in await select_rows(pool, detached_sql) if row not in earlier]
        directories = [row["name"] for row in rows if (row["table"], name_of_detached(row["name"])) == (table, name)]
        added = [replace(damage, state="set_aside", directory=directory) for directory in directories]
        await asyncio.to_thread(store.damage.change, removed=[damage], added=added)


async def remove_files(store: Store, pool: QueryPool, entries: Collection[Damage]) -> None:
    """Delete the files of parts that are set aside. Their rows are still reported as missing."""
    for damage in entries:
        if damage.directory:
            table = pool.layout.local_table(identifier(damage.part.table))
            sql = f"ALTER TABLE {table} DROP DETACHED PART {literal(damage.directory)}"
            await pool.execute(sql, settings={"allow_drop_detached": 1})
            added = [Damage(damage.part, "missing")] if damage.is_loss else []
            await asyncio.to_thread(store.damage.change, removed=[damage], added=added)


async def discard(store: Store, pool: QueryPool, entries: Collection[Damage]) -> None:
    """Delete the files of parts that are set aside, and stop reporting them and missing ones."""
    await remove_files(store, pool, entries)
    await record_access_parts(store, pool)  # otherwise a start after a crash would miss them again
    removed = [*entries, *(Damage(damage.part, "missing") for damage in entries)]
    await asyncio.to_thread(store.damage.change, removed=removed)


async def record_access_parts(store: Store, pool: QueryPool) -> None:
    if engine := store.damage.engine:
        await asyncio.to_thread(write_access_parts, engine, await read_parts(pool))

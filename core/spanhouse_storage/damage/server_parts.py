"""The damaged parts that a ClickHouse server has set aside. It can do so at any time, such as at its own start."""

import logging
import time
from collections.abc import Mapping
from typing import Any

from spanhouse_storage.cluster.layout import RESPONDING_SERVERS
from spanhouse_storage.damage.parts import Damage, Part, detached_parts_sql, name_of_detached
from spanhouse_storage.errors import StoreError, is_denied
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_rows
from spanhouse_storage.store import Store

logger = logging.getLogger(__name__)

# A replica fetches a damaged part again. It only loses rows if no other replica has them.
_RESTORED_TABLES = """
SELECT table FROM %s WHERE database IN {databases:Array(String)} AND table IN {tables:Array(String)}
GROUP BY table HAVING max(lost_part_count) = 0
"""
_MAX_AGE = 1.0  # a server needs longer to restart


async def read_server_damage(store: Store, pool: QueryPool) -> None:
    """Update the register of a store on a ClickHouse server. Raises StoreError."""
    register, layout, now = store.damage, pool.layout, time.monotonic()
    settings = RESPONDING_SERVERS if layout.is_cluster else None
    try:
        rows = (await pool.rows(detached_parts_sql(layout), settings=settings)).rows
        restored = []
        if rows and layout.is_cluster:
            names = {"databases": [layout.database, layout.shard_database], "tables": [row["table"] for row in rows]}
            sql = _RESTORED_TABLES % layout.system_table("replicas")
            restored = (await pool.rows(sql, names, settings=settings)).rows
    except StoreError as error:
        if not is_denied(error):
            raise
        if register.read_at < 0:
            logger.warning("cannot look for damaged parts, so they stay unnoticed: %s", error)
        register.read_at = now
        return
    earlier = {(damage.part.table, damage.directory): damage for damage in register.entries}
    entries = [damage for damage in register.entries if not damage.directory]
    for row in rows:
        table, directory = row["table"], row["name"]
        part = known.part if (known := earlier.get((table, directory))) else Part(table, name_of_detached(directory))
        entries.append(Damage(part, "replaced" if {"table": table} in restored else "set_aside", directory))
    register.replace(entries)
    register.read_at = now


async def select_intact_rows(
    store: Store, pool: QueryPool, sql: str, parameters: Mapping[str, Any] | None = None
) -> list[dict[str, Any]]:
    """Read users or tokens. Raises AccessDamaged if their tables may have lost a change, and StoreError."""
    rows = await select_rows(pool, sql, parameters)
    if not (store.is_embedded or pool.layout.is_cluster) and time.monotonic() - store.damage.read_at > _MAX_AGE:
        await read_server_damage(store, pool)
    store.damage.require_intact_access()
    return rows

"""What a server needs for a second copy of its spans. The checks only read, so each process can name the remedy."""

# ruff: noqa: S608 - only constants, and quoted names are inserted into statements

from collections import Counter, defaultdict
from dataclasses import dataclass, field

from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.config import MIB
from spanhouse_storage.errors import StoreError, is_denied
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_row, select_rows
from spanhouse_storage.span_key import COPY, TABLE, RepairBlocked
from spanhouse_storage.span_repair.definitions import local_name, on_all_servers
from spanhouse_storage.sql import literal

_GRANT_REMEDY = "give the collectors' `store_user` the privileges in docs/reference/configuration.md"
_PRIVILEGES = ("CREATE TABLE", "DROP TABLE", "ALTER DELETE", "INSERT", "SELECT")
_DATABASE = "SELECT any(engine) AS engine FROM system.databases WHERE name = {database:String}"
_ROWS = "SELECT sum(total_rows) AS count FROM system.tables WHERE database = {database} AND name = {table}"
_PARTITIONS = f"""
SELECT {{server}} AS server, disk_name AS disk, filesystemAvailable(disk) AS available, table, partition_id AS id,
    sum(bytes_on_disk) AS bytes
FROM system.parts WHERE database = {{database}} AND table IN ('{TABLE}', '{COPY}') AND active GROUP BY disk, table, id
"""


class NoSpace(RepairBlocked):
    """A disk cannot hold the whole copy."""


@dataclass(slots=True)
class _Disk:
    """available: free bytes. used: bytes by table."""

    available: int = 0
    used: Counter[str] = field(default_factory=Counter)


async def require_repairable(pool: QueryPool, layout: Layout) -> None:
    """Raise RepairBlocked if the repair could not be completed, and StoreError."""
    try:
        await _require_privileges(pool, layout)
        await _require_exchange(pool, layout)
        await has_space_now(pool, layout)
    except StoreError as error:
        if not is_denied(error):
            raise
        raise RepairBlocked(str(error), _GRANT_REMEDY) from error


async def has_space_now(pool: QueryPool, layout: Layout) -> bool:
    """Return whether each disk has room for two more days: one to copy, and one of new spans.

    If not, copied days are still on their way to cold storage. Raises NoSpace if waiting for this would not help.
    """
    server = "getMacro('shard') || '/' || getMacro('replica')" if layout.is_cluster else "hostName()"
    sql = _PARTITIONS.format(server=server, database=literal(layout.shard_database))
    disks: dict[tuple[str, str], _Disk] = defaultdict(_Disk)
    largest_day = 0
    for row in await select_rows(pool, on_all_servers(layout, sql)):
        disk = disks[row["server"], row["disk"]]
        disk.available = row["available"]
        disk.used[row["table"]] += row["bytes"]
        largest_day = max(largest_day, row["bytes"])
    for (server, name), disk in disks.items():
        needed = disk.used[TABLE] + 2 * largest_day
        if disk.available + disk.used[COPY] < needed:
            raise NoSpace(
                f"a copy of the spans needs {needed // MIB + 1:,} MiB on the disk {name} of the server {server}",
                "free that much disk space, or shorten `retention_spans` for a while",
            )
    return all(disk.available >= 2 * largest_day for disk in disks.values())


async def require_visible_rows(pool: QueryPool, layout: Layout) -> None:
    """Raise RepairBlocked if a row policy hides spans from the user, because the copy would lack them."""
    stored = _ROWS.format(database=literal(layout.shard_database), table=literal(TABLE))
    visible = f"SELECT count() AS count FROM {local_name(layout, TABLE)} SETTINGS apply_deleted_mask = 0"

    async def count(sql: str) -> int:
        return sum(row["count"] for row in await select_rows(pool, on_all_servers(layout, sql)))

    # Inserts and expiry can change the number between two statements.
    stored_before, visible_rows, stored_after = await count(stored), await count(visible), await count(stored)
    if visible_rows < min(stored_before, stored_after):
        raise RepairBlocked(f"a row policy hides rows of {TABLE}", "exempt the collectors' `store_user` from it")


async def is_granted(pool: QueryPool, privilege: str, table: str) -> bool:
    return str(await pool.command(f"CHECK GRANT {privilege} ON {table}")) == "1"


async def _require_privileges(pool: QueryPool, layout: Layout) -> None:
    for table in (local_name(layout, TABLE), local_name(layout, COPY)):
        if missing := [privilege for privilege in _PRIVILEGES if not await is_granted(pool, privilege, table)]:
            remedy = f"give the collectors' `store_user` all privileges on the database {layout.shard_database}"
            raise RepairBlocked(f"the ClickHouse user lacks {', '.join(missing)} on {table}", remedy)
    await pool.rows("SELECT count() FROM system.processes")


async def _require_exchange(pool: QueryPool, layout: Layout) -> None:
    if (await select_row(pool, _DATABASE, {"database": layout.shard_database}))["engine"] == "Ordinary":
        raise RepairBlocked("a database with the engine Ordinary cannot exchange tables", "convert it to Atomic")

"""What a migration checks before it changes anything. Functions raise StoreError, whose message has the remedy."""

# ruff: noqa: S608 - only constants and quoted names are inserted into statements

import re
from collections import Counter
from collections.abc import Callable, Sequence

from spanhouse_storage.config import MIB
from spanhouse_storage.errors import DiskFull, SchemaError, StoreError, is_denied
from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.sql import identifier, literal

_PRIVILEGES = ("SELECT", "INSERT", "ALTER TABLE", "CREATE TABLE", "DROP TABLE", "CREATE VIEW", "DROP VIEW")
_SYSTEM_TABLES = ("parts", "processes")
# ClickHouse 26.3 demands `SHOW ROW POLICIES ON *.*` for their table, although `CHECK GRANT` accepts less.
_GLOBAL_GRANT = re.compile(r"the grant ([A-Z ]+ ON \*\.\*)")
_DATABASE = "SELECT any(engine) AS engine FROM system.databases WHERE name = {database:String}"
_PARTITIONS = """
SELECT {server} AS server, disk_name AS disk, filesystemAvailable(disk) AS available, sum(bytes_on_disk) AS bytes
FROM system.parts WHERE database = {database} AND table = {table} AND active GROUP BY disk, partition_id
"""
_STORED_ROWS = "SELECT sum(rows) AS count FROM system.parts WHERE database = {database} AND table = {table} AND active"


async def require_privileges(
    upgrade: Upgrade, privileges: Sequence[str] = _PRIVILEGES, system_tables: Sequence[str] = _SYSTEM_TABLES
) -> None:
    """Raise SchemaError unless the user has these privileges on its databases, and may read these system tables."""
    grants = []
    for database in sorted({upgrade.layout.database, upgrade.layout.shard_database}):
        tables = f"{identifier(database)}.*"
        if missing := [privilege for privilege in privileges if not await _is_granted(upgrade, privilege, tables)]:
            grants.append(f"GRANT {', '.join(missing)} ON {tables}")
    grants += [f"GRANT {grant}" for table in system_tables if (grant := await _find_missing_grant(upgrade, table))]
    if grants:
        raise SchemaError(f"the migration needs further privileges for its `store_user`: {'; '.join(grants)}")


async def _find_missing_grant(upgrade: Upgrade, system_table: str) -> str | None:
    try:
        await upgrade.rows(f"SELECT * FROM system.{system_table} LIMIT 0")
    except StoreError as error:
        if not is_denied(error):
            raise
        return named[1] if (named := _GLOBAL_GRANT.search(str(error))) else f"SELECT ON system.{system_table}"
    return None


async def _is_granted(upgrade: Upgrade, privilege: str, tables: str) -> bool:
    return str(await upgrade.pool.command(f"CHECK GRANT {privilege} ON {tables}")) == "1"


async def require_exchange(upgrade: Upgrade) -> None:
    (database,) = await upgrade.rows(_DATABASE, database=upgrade.layout.shard_database)
    if database["engine"] == "Ordinary":
        raise SchemaError("the migration exchanges tables, so convert the database from the engine Ordinary to Atomic")


async def require_space(upgrade: Upgrade, table: str, needed: Callable[[Sequence[int]], int]) -> None:
    """Raise DiskFull unless each disk of a table has room. needed: gets the bytes of each partition on that disk."""
    server = "getMacro('shard') || '/' || getMacro('replica')" if upgrade.layout.is_cluster else "hostName()"
    sql = _PARTITIONS.format(server=server, database=literal(upgrade.layout.shard_database), table=literal(table))
    partitions: dict[tuple[str, str], list[int]] = {}
    available: Counter[tuple[str, str]] = Counter()
    for row in await upgrade.rows(upgrade.on_all_servers(sql)):
        partitions.setdefault((row["server"], row["disk"]), []).append(row["bytes"])
        available[row["server"], row["disk"]] = row["available"]
    for (server, disk), sizes in partitions.items():
        if (size := needed(sizes)) > available[server, disk]:
            place = "" if upgrade.store.is_embedded else f" on the disk {disk} of the server {server}"
            raise DiskFull(
                f"the migration copies rows of the table {table}, and needs {size // MIB + 1:,} MiB of free space"
                f"{place}; free that much, and run it again"
            )


async def require_visible_rows(upgrade: Upgrade, table: str) -> None:
    """Raise SchemaError if a row policy hides rows from the user of the migration, because a copy would lack them."""
    stored = _STORED_ROWS.format(database=literal(upgrade.layout.shard_database), table=literal(table))
    visible = f"SELECT count() AS count FROM {upgrade.local(table)} SETTINGS apply_deleted_mask = 0"

    async def count(sql: str) -> int:
        return sum(row["count"] for row in await upgrade.rows(upgrade.on_all_servers(sql)))

    # Merges and expiry can change the number between two statements.
    stored_before, visible_rows, stored_after = await count(stored), await count(visible), await count(stored)
    if visible_rows < min(stored_before, stored_after):
        raise SchemaError(f"a row policy hides rows of {table} from the migration; exempt its `store_user` from it")

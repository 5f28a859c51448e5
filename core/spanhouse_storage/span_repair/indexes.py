"""The search for parts whose primary index does not fit the key of their table. Functions raise StoreError."""

# ruff: noqa: S608 - only constants, and quoted names are inserted into statements

from spanhouse_storage.errors import StoreError, code_of
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_row, select_rows
from spanhouse_storage.span_key import TABLE
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.tables import TABLES

# A foreign index ends too early or too late, or seems to have a huge string.
_FOREIGN_INDEX = {4, 32, 33, 131, 241}
_PARTITIONS = """
SELECT DISTINCT partition_id AS id FROM system.parts
WHERE database = currentDatabase() AND table = {table:String} AND active ORDER BY id DESC
"""
_TABLES = "SELECT DISTINCT table FROM system.parts WHERE database = currentDatabase() AND active ORDER BY table"
_INDEX = "mergeTreeIndex(currentDatabase(), {table})"
# About one of 256 small foreign indexes has a fitting length by chance. Its times are then outside of its day.
_WRONG_TIMES = f"""
SELECT countIf(toString(toYYYYMMDD(COLUMNS('toStartOfInterval'))) != {{partition:String}}) AS count
FROM {_INDEX.format(table=literal(TABLE))} WHERE startsWith(part_name, {{partition:String}})
"""


async def has_foreign_index(pool: QueryPool, table: str) -> bool:
    """Return whether queries of spans fail on an index, on any server. This needs no more privileges than they do."""
    table = f"{identifier(pool.layout.shard_database)}.{identifier(table)}"  # quoted, see `KeyState.settings_for`
    # The condition needs the index of each part, and leaves no rows to read.
    return await _fails(pool, pool.layout.on_each_server(f"SELECT count() AS count FROM {table} WHERE tenant = ''"))


async def find_foreign_partitions(pool: QueryPool) -> list[str]:
    """Return the days of spans that have a foreign index, the newest first. This is for the embedded engine."""
    partitions = [row["id"] for row in await select_rows(pool, _PARTITIONS, {"table": TABLE})]
    return [partition for partition in partitions if await is_foreign_partition(pool, partition)]


async def is_foreign_partition(pool: QueryPool, partition: str) -> bool:
    try:
        return bool((await select_row(pool, _WRONG_TIMES, {"partition": partition}))["count"])
    except StoreError as error:
        _require_foreign_index(error)
        return True


async def find_foreign_tables(pool: QueryPool) -> list[str]:
    """Return all tables of a single engine that have a foreign index, which no checksum reveals."""
    tables = [row["table"] for row in await select_rows(pool, _TABLES) if row["table"] in TABLES]
    sql = f"SELECT sum(ignore(*)) AS count FROM {_INDEX}"
    return [table for table in tables if await _fails(pool, sql.format(table=literal(table)))]


async def _fails(pool: QueryPool, sql: str) -> bool:
    try:
        await pool.rows(sql)
    except StoreError as error:
        _require_foreign_index(error)
        return True
    return False


def _require_foreign_index(error: StoreError) -> None:
    if code_of(error.__cause__ or error) not in _FOREIGN_INDEX:
        raise error

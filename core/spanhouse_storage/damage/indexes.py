"""The search for parts whose primary index does not fit the key of their table. Functions raise StoreError."""

from spanhouse_storage.errors import StoreError, code_of, is_denied
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_rows
from spanhouse_storage.sql import literal
from spanhouse_storage.tables import TABLES

# Such an index ends too early or too late, or seems to have a huge string.
_FOREIGN_INDEX = {4, 32, 33, 131, 241}
_TABLES = "SELECT DISTINCT table FROM system.parts WHERE database = currentDatabase() AND active ORDER BY table"
_READ_INDEX = "SELECT sum(ignore(*)) AS count FROM mergeTreeIndex(currentDatabase(), {table})"


async def find_format_problems(pool: QueryPool) -> list[str]:
    """Return a sentence with a remedy for each table of a single engine with such a part, which no checksum reveals."""
    tables = [] if pool.layout.is_cluster else [row["table"] for row in await select_rows(pool, _TABLES)]
    return [
        f"ClickHouse cannot read the index of some parts of the table {table}. If another version or profile wrote "
        f"them, run `ALTER TABLE {table} REWRITE PARTS`."
        for table in tables
        if table in TABLES and await _has_foreign_index(pool, table)
    ]


async def _has_foreign_index(pool: QueryPool, table: str) -> bool:
    try:
        await pool.rows(_READ_INDEX.format(table=literal(table)))
    except StoreError as error:
        if code_of(error.__cause__ or error) in _FOREIGN_INDEX:
            return True
        if not is_denied(error):  # such as for a table with a row policy
            raise
    return False

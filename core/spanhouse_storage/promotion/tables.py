"""What ClickHouse says about its tables, and SQL for ranges of their sorting keys."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from spanhouse_storage.pool import QueryPool
from spanhouse_storage.retention.periods import TABLE_TTL
from spanhouse_storage.retention.ttl_rules import TtlRules
from spanhouse_storage.sql import literal

Key = Sequence[str]
"""SQL literals for the values of a sorting key."""

_TABLES = f"""
SELECT name, sorting_key AS key, engine LIKE '%ingMergeTree' AS is_merging, {TABLE_TTL} AS ttl, total_rows AS rows
FROM system.tables
WHERE database IN (currentDatabase(), {{shard_database:String}}) AND engine LIKE '%MergeTree'
"""  # noqa: S608 - a constant
_SEPARATOR = re.compile(r", (?![^()]*(?:\([^()]*\)[^()]*)*\))")  # a comma outside of parentheses
_INTERVAL = re.compile(r"(?:toDateTime\()?toStartOfInterval\((\w+), (\w+\(\d+\))\)+")


@dataclass(frozen=True, slots=True)
class Table:
    """A table that stores rows. is_merging: whether rows with equal keys become one. ttl: SQL, or empty."""

    name: str
    key: Sequence[str]
    is_merging: bool
    ttl: str
    rows: int

    @property
    def merged(self) -> str:
        """SQL for the rows as they are after all merges."""
        return f"{self.name} FINAL" if self.is_merging else self.name

    def after(self, key: Key) -> str:
        return self._compare(key, ">", "false")

    def up_to(self, key: Key) -> str:
        return self._compare(key, "<", "true")

    def _compare(self, key: Key, operator: str, if_equal: str) -> str:
        # ClickHouse does not use its index for a comparison of tuples.
        condition = if_equal
        for column, value in reversed(list(zip(self.key, key, strict=True))):
            is_beyond, is_equal = _compare_column(column, operator, value)
            condition = f"({is_beyond} OR ({is_equal} AND {condition}))"
        return condition


def _compare_column(column: str, operator: str, value: str) -> tuple[str, str]:
    """Return the conditions for a part of a key that is less or greater than a value, and equal to it."""
    interval = _INTERVAL.fullmatch(column)
    if interval is None:
        return f"{column} {operator} {value}", f"{column} = {value}"
    # ClickHouse does not recognize this function as its key, but derives the key from the column.
    time, start, instant = interval[1], f"toDateTime64({value}, 9, 'UTC')", "toIntervalNanosecond(1)"
    end = f"{start} + {interval[2]}"
    is_beyond = f"{time} >= {end}" if operator == ">" else f"{time} <= {start} - {instant}"
    return is_beyond, f"{time} BETWEEN {start} AND {end} - {instant}"


def key_literal(hexadecimal: str, type_name: str) -> str:
    """Return the SQL for a value. hexadecimal: its text, which may be any bytes."""
    return f"CAST(unhex({literal(hexadecimal)}), {literal(type_name)})"


async def read_tables(pool: QueryPool) -> dict[str, Table]:
    rows = (await pool.rows(_TABLES, {"shard_database": pool.layout.shard_database})).rows
    for row in rows:
        row.update(key=_SEPARATOR.split(row["key"]), ttl=TtlRules.parse(row["ttl"]).expiry)
    return {row["name"]: Table(**row) for row in rows}

"""Inserts of the rows that a view would have created while it was disconnected, from the rows of its source.

Only the difference to the target table is inserted, so a repetition adds nothing.
"""

# ruff: noqa: S608 - only names, numbers and queries of the database are inserted into statements

import hashlib
import re
import time
from collections.abc import Callable, Collection

from spanhouse_runtime.units import DAY_S, HOUR_S

from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.errors import StoreError
from spanhouse_storage.retention.periods import TABLE_TTL
from spanhouse_storage.retention.ttl_rules import TtlRules
from spanhouse_storage.sql import settings_clause
from spanhouse_storage.store import Store

RED_TIERS = {"red_1h": "hour", "red_1d": "day"}

_ATTEMPTS = 10
_PAUSE_SECONDS = 0.2
_SETTINGS: Settings = {
    "max_threads": 2,
    "max_bytes_before_external_group_by": 200 << 20,
    "max_bytes_before_external_sort": 200 << 20,
    "insert_deduplicate": 1,
    "deduplicate_blocks_in_dependent_materialized_views": 1,
}
_TABLE = f"SELECT as_select, {TABLE_TTL} AS ttl FROM system.tables WHERE database = currentDatabase() AND name = "
_COLUMNS = "SELECT name, type FROM system.columns WHERE database = currentDatabase() AND table = {table:String}"
_FUNCTION = re.compile(r"SimpleAggregateFunction\((\w+),")
# Of rows with `sign` 1 from the view, and -1 from the target.
_DIFFERENCES = {
    "sum": "greatest(sumIf(r.{0}, sign > 0) - sumIf(r.{0}, sign < 0), 0)",
    "min": "minIf(r.{0}, sign > 0)",
    "max": "maxIf(r.{0}, sign > 0)",
    "sumMap": "mapFilter((k, v) -> v > 1e-6, sumMap(mapApply((k, v) -> (k, v * sign), r.{0})))",
}


class MissingRows:
    """Compares the targets of views with their sources.

    before_step: called before each statement. repair_id: equal for all processes that repair the same damage.
    """

    def __init__(self, store: Store, before_step: Callable[[], None], repair_id: str) -> None:
        self._repair_id = repair_id
        self._store = store
        self._settings = store.fit_settings(_SETTINGS)
        self._before_step = before_step

    def find_red_gaps(self, table: str) -> list[int]:
        """Return the hours or days in which a table of RED has fewer spans than its source, in unix seconds."""
        unit, view = RED_TIERS[table], self._table(f"{table}_mv")["as_select"]
        totals = f"""
            SELECT tenant, {unit}, toInt64(spans) AS missing FROM ({view}) WHERE {self._is_retained(table)}
            UNION ALL SELECT tenant, {unit}, -toInt64(spans) FROM {table}"""
        gaps = f"SELECT toUnixTimestamp({unit}) FROM ({totals}) GROUP BY tenant, {unit} HAVING sum(missing) > 0"
        return sorted(self._numbers(gaps))

    def fill_red(self, table: str, gaps: Collection[int]) -> int:
        """Add what some hours or days lack, and return the number of the completed rows."""
        unit, view = RED_TIERS[table], self._table(f"{table}_mv")["as_select"]
        columns = {row["name"]: _FUNCTION.match(row["type"]) for row in self._store.rows(_COLUMNS, {"table": table})}
        names, keys = ", ".join(columns), ", ".join(name for name, function in columns.items() if not function)
        values = ", ".join(
            f"{_DIFFERENCES[function[1]].format(name)} AS {name}" if function else name
            for name, function in columns.items()
        )
        count = 0
        for day in sorted({start // DAY_S * DAY_S for start in gaps}):
            in_day = f"{_between(unit, day, day + DAY_S)} AND {self._is_retained(table)}"
            rows = f"""
                SELECT {values}, cityHash64({keys}, spans) AS gap
                FROM (
                    SELECT {names}, 1 AS sign FROM ({view}) WHERE {in_day}
                    UNION ALL SELECT {names}, -1 FROM {table} WHERE {in_day}) AS r
                GROUP BY {keys} HAVING spans > 0"""
            count += self._fill(table, names, rows, f"SELECT gap FROM ({rows})")
        return count

    def _fill(self, table: str, columns: str, rows: str, gaps: str) -> int:
        """Insert missing rows, and return the number of closed gaps.

        rows: a query of them, with the column `gap`, which is a hash of what a group of rows lacks. gaps: a query of
        only these hashes.

        An insert of a running collector reaches the source before the target, and looks like a gap for a moment. So a
        gap is only filled if three queries in a row find it, the last of which is the insert.
        """
        count, earlier = 0, set[int]()
        for _ in range(_ATTEMPTS):
            if not (current := self._numbers(gaps)):
                return count
            if lasting := sorted(current & earlier):
                # The token stops a second process, if this one loses its lease or dies while the server still inserts.
                token = hashlib.sha256(f"{self._repair_id} {lasting}".encode()).hexdigest()
                settings = settings_clause({**self._settings, "insert_deduplication_token": token})
                select = f"SELECT {columns} FROM ({rows}) WHERE gap IN {lasting}"
                self._before_step()
                self._store.command(f"INSERT INTO {table} ({columns}) {select}\n{settings}")
                count, earlier = count + len(lasting), set()
            else:
                earlier = current
                time.sleep(_PAUSE_SECONDS)
        if self._numbers(gaps) & current:
            raise StoreError(f"the table {table} still lacks rows after {_ATTEMPTS} attempts")
        return count

    def _is_retained(self, table: str) -> str:
        """Return the condition for rows that have not expired. Others may be missing because they were deleted."""
        ttl = TtlRules.parse(self._table(table)["ttl"]).expiry
        return f"{ttl} > now() + {HOUR_S}" if ttl else "true"

    def _table(self, name: str) -> dict[str, str]:
        return self._store.rows(_TABLE + "{name:String}", {"name": name})[0]

    def _numbers(self, sql: str) -> set[int]:
        self._before_step()
        rows = self._store.rows(f"{sql}\n{settings_clause(self._settings)}")
        return {value for row in rows for value in row.values()}


def _between(column: str, start: int, end: int) -> str:
    return f"{column} >= toDateTime({start}, 'UTC') AND {column} < toDateTime({end}, 'UTC')"

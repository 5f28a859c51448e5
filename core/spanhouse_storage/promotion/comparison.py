"""Comparison of the copied rows, by table and day.

The target also has new data, which may belong to past days. Where a column identifies the insert of a row, each insert
of the embedded engine must have equal rows in the target. Other tables must have at least as much.
"""

# ruff: noqa: S608 - only names and constants are inserted into statements

import time
from collections import Counter
from collections.abc import Sequence
from datetime import UTC, datetime

from spanhouse_runtime.units import DAY_S

from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.promotion.blocks import WITHIN_PARTITIONS
from spanhouse_storage.promotion.plan import Step
from spanhouse_storage.promotion.tables import read_tables

_EXPIRY_MARGIN = 900  # rows that expire within so many seconds may be deleted between the two queries
_REPLICA_WAIT_SECONDS = 60.0


async def compare(source: QueryPool, target: QueryPool, steps: Sequence[Step]) -> list[str]:
    """Return a description of each table and day that differs. Raises StoreError."""
    tables, target_tables = await read_tables(source), await read_tables(target)
    for name in sorted({step.table for step in steps}):
        if not await target.wait_for_replicas(name, _REPLICA_WAIT_SECONDS):
            raise StoreUnavailable(f"a replica of the table {name} lags")
    differences = []
    for step in steps:
        table, rule = tables[step.table], step.rule
        expiry = int(time.time()) + _EXPIRY_MARGIN
        is_current = [f"{ttl} > {expiry}" for ttl in sorted({table.ttl, target_tables[step.table].ttl}) if ttl]
        day = f"intDiv(toUnixTimestamp({rule.time}), {DAY_S})" if rule.time else "NULL"
        sql = f"""
SELECT {day} AS of_day, toString({rule.insert or 0}) AS of_insert, {rule.measure} AS amount FROM {table.merged}
WHERE {" AND ".join([step.condition, *is_current])} GROUP BY of_day, of_insert"""
        expected, actual = await _measure(source, sql), await _measure(target, sql)
        missing, surplus = Counter[int | None](), Counter[int | None]()
        for group, amount in expected.items():
            missing[group[0]] += max(0, amount - actual[group])
            surplus[group[0]] += max(0, actual[group] - amount) if rule.insert else 0
        differences += [
            f"{step.table}{_format_day(number)}: {missing[number]:,} missing, {surplus[number]:,} too many"
            for number in missing + surplus
        ]
    return differences


async def _measure(pool: QueryPool, sql: str) -> Counter[tuple[int | None, str]]:
    rows = (await pool.rows(sql, settings=WITHIN_PARTITIONS)).rows
    return Counter({(row["of_day"], row["of_insert"]): row["amount"] for row in rows})


def _format_day(number: int | None) -> str:
    return "" if number is None else f" on {datetime.fromtimestamp(number * DAY_S, UTC):%Y-%m-%d}"

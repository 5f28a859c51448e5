"""The order in which the history is copied: first what queries wait for, then period by period, newest first."""

# ruff: noqa: S608 - only constants and numbers are inserted into statements

import secrets
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

from spanhouse_runtime.units import DAY_S

from spanhouse_storage.pool import QueryPool
from spanhouse_storage.promotion.tables import read_tables
from spanhouse_storage.tables import HISTORY, RECENT_SPANS, RECENT_SUMMARIES, History

_MIN_PERIOD_ROWS = 200_000  # days with fewer rows are copied together, because each step costs several queries
_PRECISE_TIMES = ("ts", "received_at")


class Step(NamedTuple):
    """The rows of a table in a period, in unix seconds. until: None for no end. is_awaited: by queries."""

    table: str
    rows: int
    since: int = 0
    until: int | None = None
    is_awaited: bool = False

    @property
    def rule(self) -> History:
        return HISTORY.get(self.table, History())

    @property
    def condition(self) -> str:
        time = self.rule.time
        convert = "toDateTime64({}, 9, 'UTC')" if time in _PRECISE_TIMES else "toDateTime({}, 'UTC')"
        bounds = ((">=", self.since), ("<", self.until))
        return " AND ".join(f"{time} {sign} {convert.format(bound)}" for sign, bound in bounds if bound) or "true"


@dataclass(frozen=True, slots=True)
class Plan:
    """The steps that copy the embedded database to a server.

    id: part of all deduplication tokens.
    switched_at: unix seconds.
    shards: how many the target used then.
    """

    id: str
    switched_at: int
    shards: int
    steps: list[Step]

    def history_since(self, done: int) -> int:
        """Return the time from which the history is complete after some steps, in unix seconds."""
        return max((step.until or self.switched_at for step in self.steps[done:]), default=self._first_day)

    def is_awaited(self, done: int) -> bool:
        return any(step.is_awaited for step in self.steps[done:])

    @property
    def _first_day(self) -> int:
        return min((step.since for step in self.steps if step.since), default=self.switched_at)


async def make_plan(source: QueryPool, shards: int, now: int) -> Plan:
    """Plan the copy of a store that gets no more data. now: unix seconds."""
    minute = now // 60 * 60
    recent = [minute - RECENT_SPANS, minute - RECENT_SUMMARIES]
    tables = await read_tables(source)
    rules = {table: rule for table, rule in HISTORY.items() if tables[table].rows}
    steps = [Step(table, tables[table].rows, is_awaited=True) for table, rule in rules.items() if not rule.time]
    dated = {table: await _count_rows(source, table, rule, recent) for table, rule in rules.items() if rule.time}
    starts = [*recent, *_join_days(sum(dated.values(), Counter()), recent[-1])]
    for since, until in zip(starts, [None, *starts], strict=False):
        for table, by_start in dated.items():
            rows = sum(count for start, count in by_start.items() if since <= start and (not until or start < until))
            steps.append(Step(table, rows, since, until, is_awaited=since >= minute - HISTORY[table].recent))
    steps.sort(key=lambda step: not step.is_awaited)
    return Plan(secrets.token_hex(6), now, shards, [step for step in steps if step.rows])


async def _count_rows(source: QueryPool, table: str, rule: History, recent: list[int]) -> Counter[int]:
    """Return the number of rows by the start of their day or recent period."""
    time = f"toUnixTimestamp({rule.time})"
    start = f"multiIf({''.join(f'{time} >= {since}, {since}, ' for since in recent)}intDiv({time}, {DAY_S}) * {DAY_S})"
    rows = (await source.rows(f"SELECT {start} AS start, count() AS rows FROM {table} GROUP BY start")).rows
    return Counter({row["start"]: row["rows"] for row in rows})


def _join_days(rows: Mapping[int, int], until: int) -> list[int]:
    """Return the starts of the periods before a time, newest first."""
    days = sorted((day for day in rows if day < until), reverse=True)
    starts, total = [], 0
    for day in days:
        total += rows[day]
        if total >= _MIN_PERIOD_ROWS or day == days[-1]:
            starts.append(day)
            total = 0
    return starts

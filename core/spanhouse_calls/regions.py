"""Sets of minutes in which spans are searched. Times are unix seconds at the start of a minute."""

from base64 import b64encode
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from string import Template
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import DAY_S, MINUTE_S
from spanhouse_storage.columns import Columns, Flags, Table
from spanhouse_storage.semantics.span_columns import LONG_DURATIONS

type Minutes = NDArray[np.int64]
type ReadColumns = Callable[[str, Mapping[str, Any]], Awaitable[Columns]]
"""Runs a statement with bound parameters. It adds the parameter `tenant`."""

NO_MINUTES: Minutes = np.zeros(0, np.int64)
IS_LONG = f"s.duration >= {LONG_DURATIONS.start}"

# Reading so few minutes costs less than a lookup in the trace index.
_FEW_MINUTES = 2
_MAX_RANGES = 64
_MAX_ARRAY_BYTES = 1_000_000
_TRACES = Template("""
SELECT trace_id, toInt64(toStartOfMinute(min(t.first))) AS first, toInt64(toStartOfMinute(max(t.last))) AS last,
    toUInt64(sum(t.spans)) AS spans, length(groupUniqArrayArray(t.services)) AS services
FROM trace_index AS t
WHERE tenant = {tenant:String} AND day IN ($days) AND trace_id IN ($traces)
GROUP BY trace_id
""")


@dataclass(frozen=True, slots=True)
class Region:
    """The spans of some minutes, in ascending order.

    condition: SQL for the spans `s`. arrivals: if set, the minutes in which they arrived, in ascending order.
    tenants: SQL that selects their tenants.
    """

    minutes: Sequence[int] | Minutes
    condition: str = "true"
    arrivals: Minutes | None = None
    tenants: str = "s.tenant = {tenant:String}"

    @property
    def since(self) -> int:
        return max(0, int(self.minutes[0]))

    @property
    def until(self) -> int:
        return int(self.minutes[-1]) + MINUTE_S

    @property
    def has_gaps(self) -> bool:
        """Whether minutes between the first and the last one are left out."""
        return self.until - self.since > len(self.minutes) * MINUTE_S

    def where(self, condition: str) -> Region:
        """Return those of the spans that also meet an SQL condition."""
        return replace(self, condition=f"{self.condition} AND {condition}")

    @property
    def spans(self) -> str:
        """The SQL condition for these spans in `spans_v2`."""
        ranges = _ranges(np.clip(self.minutes, 0, None)) if self.has_gaps else [(self.since, self.until)]
        # ClickHouse uses the sorting key for ranges of times, but not for sets. With an end in whole seconds, it would
        # skip the parts whose first span is in the last second.
        in_ranges = " OR ".join(
            f"s.ts >= toDateTime({since}, 'UTC') AND s.ts < toDateTime64({until}, 9, 'UTC')" for since, until in ranges
        )
        conditions = [self.tenants, f"({in_ranges})"]
        if len(ranges) >= _MAX_RANGES:  # joined ranges have other minutes too
            conditions.append(f"toStartOfMinute(s.ts) IN ({times_sql(np.asarray(self.minutes))})")
        if self.arrivals is not None:
            conditions.append(f"toStartOfMinute(s.arrived) IN ({times_sql(self.arrivals)})")
        return " AND ".join([*conditions, self.condition])


@dataclass(frozen=True, slots=True)
class Windows(Table):
    """For each of some spans, the minutes from `first` to `last`, in which the other span of its call can be.

    minute: that of the span itself. in_trace: whether the other span must be in the same trace.
    last_of_service: replaces `last` if the trace has only one service. Its jobs can last days, but call no other.
    """

    trace_id: NDArray[np.void]
    minute: Minutes
    first: Minutes
    last: Minutes
    last_of_service: Minutes
    in_trace: Flags

    async def regions(self, read: ReadColumns, searched: range = range(0)) -> list[Region]:
        """Return the spans in these windows, without those that the trace index excludes or in `searched` minutes."""
        anywhere, in_trace = self[~self.in_trace], self[self.in_trace]
        regions = [Region(without(minutes_between(anywhere.first, anywhere.last), searched))]
        minutes = without(minutes_between(in_trace.first, in_trace.last), searched)
        traces = in_trace.trace_id
        if len(minutes) > _FEW_MINUTES:
            traces, minutes = await in_trace._limit_to_traces(read, minutes)
        regions.append(Region(minutes, f"s.trace_id IN ({array_sql('FixedString(16)', traces)})"))
        return [region for region in regions if len(region.minutes)]

    async def _limit_to_traces(self, read: ReadColumns, minutes: Minutes) -> tuple[NDArray[np.void], Minutes]:
        """Return the traces that can have other spans in these windows, and which of the minutes can have them."""
        days = np.unique(np.concatenate([minutes, self.minute]).clip(0) // DAY_S).astype("<u2")
        sql = _TRACES.substitute(days=array_sql("Date", days), traces=array_sql("FixedString(16)", self.trace_id))
        traces = await read(sql, {})
        if not traces:
            return self.trace_id[:0], NO_MINUTES
        order = np.argsort(traces["trace_id"])
        row = order[np.searchsorted(traces["trace_id"][order[:-1]], self.trace_id)]
        first = np.maximum(self.first, traces["first"][row])
        last = np.minimum(np.where(traces["services"][row] > 1, self.last, self.last_of_service), traces["last"][row])
        rows = (traces["trace_id"][row] == self.trace_id) & (traces["spans"][row] > 1) & (first <= last)
        return self.trace_id[rows], np.intersect1d(minutes, minutes_between(first[rows], last[rows]))


def minutes_between(first: Minutes, last: Minutes) -> Minutes:
    """Return the minutes that are in at least one of several ranges, in ascending order. Ranges include `last`."""
    if not len(first):
        return NO_MINUTES
    origin = int(first.min())
    ends = np.bincount((last - origin) // MINUTE_S + 1)
    starts = np.bincount((first - origin) // MINUTE_S, minlength=len(ends))
    return origin + MINUTE_S * np.flatnonzero(np.cumsum(starts - ends))


def _ranges(minutes: Minutes) -> list[tuple[int, int]]:
    """Return start and end of the ranges that have these minutes. If there are too many, the closest are joined."""
    gaps = np.diff(minutes)
    widest = np.argsort(gaps)[1 - _MAX_RANGES :]
    runs = np.split(minutes, np.sort(widest[gaps[widest] > MINUTE_S]) + 1)
    return [(int(run[0]), int(run[-1]) + MINUTE_S) for run in runs]


def without(minutes: Minutes, excluded: range) -> Minutes:
    return minutes[(minutes < excluded.start) | (minutes >= excluded.stop)]


def times_sql(seconds: Minutes) -> str:
    return array_sql("DateTime", seconds.clip(0).astype("<u4"))


def array_literal(element_type: str, values: NDArray[Any]) -> str:
    return f"reinterpret(base64Decode('{b64encode(values.tobytes()).decode()}'), 'Array({element_type})')"


def array_sql(element_type: str, values: NDArray[Any]) -> str:
    """Return the right side of `IN (...)` as an array, which ClickHouse parses faster than a list of numbers."""
    array = array_literal(element_type, values)
    # From 1 MiB on, ClickHouse builds no set from an array, but searches the whole array for each row.
    return array if values.nbytes < _MAX_ARRAY_BYTES else f"SELECT arrayJoin({array})"

"""Search for the other span of a call outside the lookback (docs/adr/0007).

A long span counts at its end, so the other span can be near its start. A displaced span, such as one with a wrong
clock, arrived near the other span. Small tables list the minutes that have such spans. Usually there are none.
"""

from dataclasses import dataclass
from string import Template
from typing import NamedTuple, Self

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage.columns import Flags, Table

from spanhouse_calls.regions import (
    IS_LONG,
    NO_MINUTES,
    Minutes,
    ReadColumns,
    Region,
    Windows,
    minutes_between,
    times_sql,
)
from spanhouse_calls.spans import MAX_DISPLACEMENT, CallSpans, Kind, Operation, Side, clock_skew, is_displaced

MAX_DISPLACED_SPANS = 1 << 19
"""Limit for the displaced spans that one search reads. An import or a backlog consists of such spans."""
IS_DISPLACED = f"abs(toInt64(minute) - toInt64(toStartOfMinute(arrived))) > {MAX_DISPLACEMENT}"
MAX_IMPORTED_SPANS = 1 << 15
"""If more displaced spans arrive together, they do not search each other: the cost grows with their square."""

# A lookup of more traces in the index reads more than the minutes around an arrival have.
_MAX_TRACES = 256
# The bound for `stored` selects parts of the table. It allows an hour between the clocks of collector and database.
_CATALOG = Template(f"""
SELECT toInt64(c.minute) AS minute, toInt64(c.other) AS other, toInt64(sum(c.spans)) AS spans, is_long
FROM
(
    SELECT minute, toStartOfMinute(arrived) AS other, spans, false AS is_long FROM arrivals
    WHERE tenant = {{tenant:String}} AND stored >= toDateTime({{arrived:Int64}}, 'UTC') - 3600 AND {IS_DISPLACED}
    UNION ALL
    SELECT minute, start_minute, 0, true FROM long_spans
    WHERE tenant = {{tenant:String}} AND start_minute < minute
        AND minute >= toDateTime({{first:Int64}}, 'UTC') AND start_minute <= toDateTime({{last:Int64}}, 'UTC')
) AS c
WHERE is_long OR c.other IN ($arrivals)
GROUP BY c.minute, c.other, is_long
""")


@dataclass(frozen=True, slots=True)
class Unmatched(Table):
    """Spans for which the other span of the call is searched.

    start, minute, arrival: minutes in unix seconds. in_trace: whether the other span must be in the same trace.
    """

    key: NDArray[np.uint64]
    trace_id: NDArray[np.void]
    start: Minutes
    minute: Minutes
    arrival: Minutes
    in_trace: Flags

    @classmethod
    def callees(cls, spans: CallSpans) -> Self:
        return cls._select(spans, np.arange(len(spans)), spans.side == Side.CALLEE)

    @classmethod
    def callers(cls, spans: CallSpans, rows: Flags | None = None) -> Self:
        """Select spans to whose `key` called spans refer. Those of messages can be in any trace."""
        indexes = np.arange(len(spans)) if rows is None else np.flatnonzero(rows)
        return cls._select(spans, indexes, (spans.kind <= Kind.CLIENT) & (spans.operation == Operation.NONE))

    @classmethod
    def _select(cls, spans: CallSpans, rows: NDArray[np.intp], in_trace: Flags) -> Self:
        start = spans.start_minute[rows]
        minute, arrival = spans.minute[rows].astype(np.int64), spans.arrival[rows].astype(np.int64)
        return cls(spans.key[rows], spans.trace_id[rows], start, minute, arrival, in_trace[rows])


@dataclass(frozen=True, slots=True)
class _Catalog(Table):
    """Minutes with long or displaced spans. other: the minute in which they started or arrived."""

    minute: Minutes
    other: Minutes
    spans: NDArray[np.int64]
    is_long: Flags


_EMPTY_CATALOG = _Catalog(NO_MINUTES, NO_MINUTES, NO_MINUTES, np.zeros(0, bool))


class LoadedCatalog(NamedTuple):
    """The part of the catalog for some times and arrivals. New spans in the matched minutes do not affect its use."""

    rows: _Catalog = _EMPTY_CATALOG
    times: range = range(0)
    arrivals: Minutes = NO_MINUTES


class _Plan(NamedTuple):
    """Where the other spans of some spans can be.

    times: minutes near the times of the spans. windows: those of long and displaced spans.
    arrivals, displaced_arrivals: minutes near the arrivals of the spans that are not displaced, and of those that are.
    """

    times: Minutes
    windows: Windows
    is_displaced: Flags
    is_unusual: Flags
    arrivals: Minutes
    displaced_arrivals: Minutes


class DistantSpans:
    """Finds the regions that can have the other spans of calls.

    minutes: those whose calls are matched. lookback: in minutes.
    """

    def __init__(self, read: ReadColumns, minutes: range, lookback: int) -> None:
        self._read = read
        self._lookback, self._skew = lookback * MINUTE_S, clock_skew(lookback) * MINUTE_S
        # With this margin, one statement is enough for all spans that are neither long nor displaced.
        margin = self._lookback + 2 * MAX_DISPLACEMENT
        self._surroundings = np.arange(minutes.start - margin, minutes.stop + margin, MINUTE_S)
        self.catalog = LoadedCatalog()

    async def regions(self, spans: Unmatched, side: Side, searched: range) -> list[tuple[Region, NDArray[np.uint64]]]:
        """Return each region with the keys to search in it.

        side: the role of the other spans. searched: the minutes that need no search, in unix seconds.
        """
        if not len(spans):
            return []
        plan = await to_thread.run_sync(self._plan, spans, side, searched)
        await self._load(plan)
        regions = [(region, spans.key[plan.is_unusual]) for region in await plan.windows.regions(self._read, searched)]
        catalog = self.catalog.rows
        catalog = catalog[(catalog.minute < searched.start) | (catalog.minute >= searched.stop)]
        if len(catalog):
            displaced = catalog[~catalog.is_long]
            near = displaced[np.isin(displaced.other, plan.arrivals)]
            minutes = smallest_minutes(near.minute, near.spans)
            regions.append((Region(minutes, arrivals=plan.arrivals), spans.key[~plan.is_displaced]))
            near = displaced[np.isin(displaced.other, plan.displaced_arrivals)]
            if near.spans.sum() <= MAX_IMPORTED_SPANS:
                region = Region(np.unique(near.minute), arrivals=plan.displaced_arrivals)
                regions.append((region, spans.key[plan.is_displaced]))
            long = catalog[catalog.is_long]
            # A long span calls at any time, but is called at its start.
            last = long.minute if side is Side.CALLER else long.other
            is_near = np.searchsorted(plan.times, last, side="right") > np.searchsorted(plan.times, long.other)
            regions.append((Region(np.unique(long.minute[is_near]), IS_LONG), spans.key))
        return [(region, keys) for region, keys in regions if len(region.minutes)]

    def _plan(self, spans: Unmatched, side: Side, searched: range) -> _Plan:
        lookback, skew = self._lookback, self._skew
        if side is Side.CALLER:
            first, last = spans.start - lookback, spans.start + skew
        else:
            first, last = spans.start - skew, spans.minute + lookback
        is_long = (first < searched.start) | (last >= searched.stop)
        displaced = is_displaced(spans.minute, spans.arrival)
        long, late = spans[is_long], spans[displaced]
        reach = lookback + MAX_DISPLACEMENT
        earliest, latest, in_trace = (
            late.arrival - reach,
            late.arrival + reach,
            late.in_trace & (len(late) <= _MAX_TRACES),
        )
        windows = [
            Windows(long.trace_id, long.minute, first[is_long], last[is_long], long.start + lookback, long.in_trace),
            Windows(late.trace_id, late.minute, earliest, latest, latest, in_trace),
        ]
        arrivals = (minutes_between(at - lookback, at + lookback) for at in (spans.arrival[~displaced], late.arrival))
        return _Plan(minutes_between(first, last), Windows.joined(windows), displaced, is_long | displaced, *arrivals)

    async def _load(self, plan: _Plan) -> None:
        """Read the part of the catalog that a plan needs, unless it is known."""
        first, last = int(plan.times[0]), int(plan.times[-1])
        arrivals = np.union1d(plan.arrivals, plan.displaced_arrivals)
        loaded = self.catalog
        if first in loaded.times and last in loaded.times and np.isin(arrivals, loaded.arrivals).all():
            return
        first, last = min(first, int(self._surroundings[0])), max(last, int(self._surroundings[-1]))
        arrivals = np.union1d(arrivals, self._surroundings)
        bounds = {"first": max(0, first), "last": last, "arrived": max(3600, int(arrivals[0]))}
        columns = await self._read(_CATALOG.substitute(arrivals=times_sql(arrivals)), bounds)
        rows = _Catalog(**{**columns, "is_long": columns["is_long"] != 0}) if columns else _EMPTY_CATALOG
        self.catalog = LoadedCatalog(rows, range(first, last + 1), arrivals)


def smallest_minutes(minutes: Minutes, spans: NDArray[np.int64]) -> Minutes:
    """Return the minutes that fit into MAX_DISPLACED_SPANS. Wrong clocks cause few spans in a minute, imports many."""
    distinct, index = np.unique(minutes, return_inverse=True)
    totals = np.bincount(index, spans)
    order = np.argsort(totals, kind="stable")
    return np.sort(distinct[order[np.cumsum(totals[order]) <= MAX_DISPLACED_SPANS]])

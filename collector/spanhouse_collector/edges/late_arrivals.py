"""Search for spans that became visible after the rollup had passed the time of their insert.

This happens on a shared store: another collector was still inserting, or a replica lagged. So the rollup remembers how
many spans each of its steps found, and counts them again for an hour.
"""

# ruff: noqa: S608 - only constants are inserted into statements

from collections import Counter

from spanhouse_runtime.units import MINUTE_MS
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask

_MAX_LAG_MS = 60 * MINUTE_MS
_PERIOD = "roundDown(toUnixTimestamp64Milli(stored), {starts:Array(Int64)})"
_IS_RECENT = "stored >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')"
_COUNTS = f"SELECT {_PERIOD} AS start, sum(abs(call_spans)) AS spans FROM arrivals WHERE {_IS_RECENT} GROUP BY start"
_IS_SELECTED = f"{_IS_RECENT} AND {_PERIOD} IN {{selected:Array(Int64)}}"
_SEGMENTS = f"arrivals WHERE {_IS_SELECTED}"
# The rows of a segment and those of its corrections are in different periods.
_INCOMPLETE = f"""
SELECT DISTINCT max(period) AS start FROM
(
    SELECT arrived, if({_IS_SELECTED}, {_PERIOD}, 0) AS period, toInt64(call_spans) AS missing
    FROM arrivals WHERE minute IN (SELECT minute FROM {_SEGMENTS}) AND arrived IN (SELECT arrived FROM {_SEGMENTS})
    UNION ALL
    SELECT arrived, 0, -toInt64(count()) FROM spans_v2
    WHERE sides != 0 AND toStartOfMinute(ts) IN (SELECT minute FROM {_SEGMENTS})
        AND arrived IN (SELECT arrived FROM {_SEGMENTS})
    GROUP BY arrived
)
GROUP BY arrived HAVING sum(missing) > 0
"""


class LateArrivals(DatabaseTask):
    """Counts spans in periods, each from the watermark of one step to that of the next. Times are unix milliseconds.

    The counts only take effect with `confirm`, so a step that fails finds the same spans again.
    """

    def __init__(self, store: Store, limits: QueryLimits) -> None:
        super().__init__(store, limits)
        self._starts: tuple[int, ...] = ()
        self._counts = Counter[int]()
        self._incomplete = frozenset[int]()  # periods with announced spans that could not be read
        self._unconfirmed: tuple[tuple[int, ...], Counter[int], frozenset[int]]

    async def resume(self, watermark: int, counted_since: int, counted_spans: int) -> None:
        """Continue after the process that saved the result of `summarize`."""
        starts = (*range(counted_since or watermark, watermark, MINUTE_MS), watermark)
        counts = await self._count(starts)
        self._starts, self._incomplete = starts[:-1], frozenset()
        self._counts = counts if counts.total() <= counted_spans else Counter()

    async def rewind(self, watermark: int, now: int) -> int:
        """Return the time from which spans are new: the watermark, or earlier if there are late ones."""
        since = now - _MAX_LAG_MS
        starts = (
            *(start for start in self._starts if start >= since),
            *range(max(watermark, since), now, MINUTE_MS),
            now,
        )
        counts = await self._count(starts)
        grown_periods = (counts - self._counts).keys()
        was_incomplete = self._incomplete.intersection(starts)
        incomplete = await self._find_incomplete(starts, sorted(was_incomplete.union(grown_periods)))
        self._unconfirmed = starts[:-1], counts, incomplete
        return min((watermark, *grown_periods, *(was_incomplete - incomplete)))

    def confirm(self) -> None:
        """Record that the spans of the last `rewind` were handled."""
        self._starts, counts, self._incomplete = self._unconfirmed
        self._counts = Counter({start: max(counts[start], self._counts[start]) for start in self._starts})

    def summarize(self, watermark: int) -> dict[str, int]:
        """Return the arguments of `resume`. With missing spans, the count is too low for any later one to match."""
        starts = [start for start in self._starts if start < watermark]
        spans = sum(self._counts[start] for start in starts) if self._incomplete.isdisjoint(starts) else -1
        return {"counted_since": min(starts, default=watermark), "counted_spans": spans}

    async def _count(self, starts: tuple[int, ...]) -> Counter[int]:
        """Return the spans of the periods between the starts."""
        rows = await self._rows(_COUNTS, starts=list(starts), since=starts[0])
        return Counter({row["start"]: row["spans"] for row in rows if row["start"] != starts[-1]})

    async def _find_incomplete(self, starts: tuple[int, ...], selected: list[int]) -> frozenset[int]:
        if not selected:
            return frozenset()
        rows = await self._rows(_INCOMPLETE, starts=list(starts), selected=selected, since=selected[0])
        return frozenset(row["start"] for row in rows)

"""Search for the most recent traces, which reads only as much of the time range as needed.

Spans are read in time windows, the latest first. A trace starts no later than any of its spans, so unread windows only
contain traces that start before the current window. Traces found so far that start later are in their final order.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.span_filter import SpanFilter
from spanhouse_query.store_access.time_range import MINUTE, TimeRange
from spanhouse_query.traces.cursor import TracePosition
from spanhouse_query.traces.summaries import DurationRange, TracePage, TraceSummary, read_summaries

# Spans are sorted by intervals of five minutes, so that such a window can be read in one piece.
_WINDOW = 5 * MINUTE
_MIN_GROWTH = 4
_MAX_GROWTH = 16
# Beyond so many traces, it is faster to read the whole range once.
_MAX_SEEN = 5_000


def latest_sql(where: SpanFilter, limit: int) -> str:
    """Build the SQL query that counts the traces with a matching span in a time window, and returns the latest ones."""
    return f"""
SELECT
    count() AS traces,
    arrayMap(found -> (-found.1, lower(hex(found.2))), groupArraySorted({limit})((-seen, trace_id))) AS latest
FROM
(
    SELECT trace_id, toUnixTimestamp64Nano(min(ts)) AS seen
    FROM all_spans
    WHERE ts >= fromUnixTimestamp64Nano({{since:Int64}}, 'UTC') AND ts < fromUnixTimestamp64Nano({{until:Int64}}, 'UTC')
        AND {where.sql}
    GROUP BY trace_id
)
"""


@dataclass
class _Search:
    """State of a search for the most recent traces.

    seen: ids of all traces with a matching span.
    pending: ids of the traces whose summaries are not read yet.
    summaries: summaries of the traces with a matching duration, by trace id.
    max_in_window: greatest number of traces in a time window.
    """

    reader: Reader
    where: SpanFilter
    time_range: TimeRange
    durations: DurationRange
    seen: set[str] = field(default_factory=set)
    pending: list[str] = field(default_factory=list)
    summaries: dict[str, TraceSummary] = field(default_factory=dict)
    max_in_window: int = 0

    async def read_window(self, window: TimeRange, limit: int) -> int:
        """Find the latest traces in a time window, and return the time after which the search has found all."""
        parameters = {**self.where.parameters, "since": window.start, "until": window.end}
        (row,) = await self.reader.rows(latest_sql(self.where, limit), parameters)
        latest = row["latest"]
        self.pending += [trace_id for _, trace_id in latest if trace_id not in self.seen]
        self.seen.update(self.pending)
        self.max_in_window = max(self.max_in_window, row["traces"])
        return int(latest[-1][0]) if row["traces"] > limit else window.start - 1

    async def positions(self) -> list[TracePosition]:
        """Return the sorted positions of all matching traces that the search has found so far."""
        self.summaries |= await read_summaries(self.reader, self.time_range, self.pending, self.durations)
        self.pending = []
        return sorted(TracePosition(-int(trace.start), trace.trace_id) for trace in self.summaries.values())

    def min_total(self) -> int:
        """Return a lower bound for the number of matching traces in the whole time range."""
        return max(len(self.summaries), self.max_in_window if self.durations == DurationRange() else 0)


async def find_newest_traces(
    reader: Reader,
    where: SpanFilter,
    time_range: TimeRange,
    durations: DurationRange,
    after: TracePosition,
    limit: int,
) -> TracePage | None:
    """Find the traces that follow a position in the search results, the latest first.

    Return None if it is faster to read the whole time range at once. This is so for a page far down, and for a filter
    on related spans, which would have to read the whole range for each time window.
    """
    if not where.per_span:
        return None
    search = _Search(reader, where, time_range, durations)
    end, width, window_limit = time_range.end, _WINDOW, 2 * limit + 2
    while len(search.seen) <= _MAX_SEEN:
        start = _window_start(time_range, end, width)
        complete_after = await search.read_window(TimeRange(start, end), window_limit)
        is_range_complete = complete_after < time_range.start
        if is_range_complete or len(search.seen) > limit:
            positions = [position for position in await search.positions() if position > after]
            if is_range_complete:
                return TracePage(positions, search.summaries, len(search.summaries), is_exact=True)
            positions = [position for position in positions if -position.key > complete_after]
            if len(positions) > limit:
                return TracePage(positions, search.summaries, search.min_total(), is_exact=False)
        if complete_after < start:
            end, width = start, width * _growth(len(search.seen), limit)
        else:
            end, window_limit = complete_after + 1, 2 * window_limit
    return None


def _window_start(time_range: TimeRange, end: int, width: int) -> int:
    """Return the start of the time window that ends at `end`. It includes the rest of the range if that is short."""
    start = (end - width) // _WINDOW * _WINDOW
    return time_range.start if start - time_range.start < width // 2 else start


def _growth(traces: int, limit: int) -> int:
    """Return the factor by which to widen the next window, so that it should have enough traces for a page."""
    return min(_MAX_GROWTH, max(_MIN_GROWTH, 2 * limit // max(1, traces)))

"""Search for the most recent traces, which reads only as much of the time range as needed.

Spans are read in time windows, the latest first. A trace starts no later than any of its spans, so unread windows only
contain traces that start before the current window. Traces found so far that start later are in their final order.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field

from spanhouse_runtime.units import MINUTE_NS
from spanhouse_storage.semantics.span_columns import KEY_INTERVAL, KEY_TIME

from spanhouse_query.filters.exception_events import limit_events_to_window
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.http_api.cursor import TracePosition
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.span_density import SpanDensity
from spanhouse_query.traces.summaries import TracePage

# Planning a query takes as long as reading 400,000 spans, so a shorter window that needs a second query costs more.
_FIRST_SPANS = 400_000
_FIRST_WINDOW = 5 * MINUTE_NS  # a longer one has more parts
_MIN_GROWTH = 4
_MAX_GROWTH = 40
# Beyond so many traces, it is faster to read the whole range once.
_MAX_SEEN = 5_000
# Some traces start earlier than their matching span suggests.
_SPARE_LOOKUPS = 4
_IN_WINDOW = (
    "ts >= fromUnixTimestamp64Nano({since:Int64}, 'UTC') AND ts < fromUnixTimestamp64Nano({until:Int64}, 'UTC')"
)


def latest_sql(where: SpanFilter, limit: int, *, reads_backwards: bool) -> str:
    """Build the SQL query for the latest traces with a matching span. `seen` is the time of one of these spans.

    reads_backwards: whether ClickHouse stops at the interval that completes the result, however many spans the window
        has. It reads all parts at once, so the window must be short. Otherwise each row has the number of all traces.
    """
    if reads_backwards:
        return f"""
SELECT trace_id, toUnixTimestamp64Nano(ts) AS seen
FROM spans_v2
WHERE {_IN_WINDOW} AND {where.sql}
ORDER BY tenant DESC, {KEY_TIME} DESC, ts DESC
LIMIT 1 BY trace_id
LIMIT {limit}
"""
    return f"""
SELECT trace_id, toUnixTimestamp64Nano(min(ts)) AS seen, count() OVER () AS traces
FROM spans_v2
WHERE {_IN_WINDOW} AND {where.sql}
GROUP BY trace_id
ORDER BY seen DESC, trace_id
LIMIT {limit}
"""


@dataclass(frozen=True, slots=True)
class TraceLookup[T]:
    """What a search reads about the traces with a matching span.

    read: function that returns an item for each trace id. start: function that returns the start of an item's trace.
    is_selective: whether `read` leaves out traces, which then do not match.
    needs_total: whether the search counts all traces in each time window that it reads.
    """

    read: Callable[[Sequence[str]], Awaitable[Mapping[str, T]]]
    start: Callable[[T], int]
    is_selective: bool = False
    needs_total: bool = False


@dataclass
class _Search[T]:
    """State of a search for the most recent traces.

    seen: ids of all traces with a matching span.
    pending: the traces that are not looked up yet, with the time of a matching span, the latest first.
    traces: results of the lookup, by trace id.
    max_in_window: greatest number of traces that were counted in a time window.
    """

    reader: Reader
    where: SpanFilter
    lookup: TraceLookup[T]
    seen: set[str] = field(default_factory=set)
    pending: list[tuple[str, int]] = field(default_factory=list)
    traces: dict[str, T] = field(default_factory=dict)
    max_in_window: int = 0

    async def read_window(self, window: TimeRange, limit: int) -> int:
        """Find the latest traces in a time window, and return the time after which the search has found all."""
        reads_backwards = not self.lookup.needs_total and window.end - window.start <= 2 * _FIRST_WINDOW
        sql = limit_events_to_window(latest_sql(self.where, limit + 1, reads_backwards=reads_backwards))
        read = self.reader.few_rows if reads_backwards else self.reader.rows
        rows = await read(sql, {**self.where.parameters, "since": window.start, "until": window.end})
        latest = [(row["trace_id"].hex(), int(row["seen"])) for row in rows[:limit]]
        self.pending += [(trace_id, time) for trace_id, time in latest if trace_id not in self.seen]
        self.seen.update(trace_id for trace_id, _ in latest)
        self.max_in_window = max(self.max_in_window, rows[0].get("traces", 0) if rows else 0)
        return int(rows[limit]["seen"]) if len(rows) > limit else window.start - 1

    async def positions(self, count: int | None = None) -> list[TracePosition]:
        """Look up `count` pending traces or all, and return the sorted positions of all traces that are known."""
        trace_ids = [trace_id for trace_id, _ in self.pending[:count]]
        self.traces.update(await self.lookup.read(trace_ids))
        del self.pending[: len(trace_ids)]
        return sorted(TracePosition(-self.lookup.start(trace), trace_id) for trace_id, trace in self.traces.items())

    async def find_page(self, after: TracePosition, limit: int, complete_after: int) -> TracePage[T] | None:
        """Return a page if enough traces start after the time from which all are found.

        For the first page, it is usually enough to look up a part of the pending traces.
        """
        is_first = len(self.pending) == len(self.seen) and self.pending[0][1] < -after.key
        for count in (limit + _SPARE_LOOKUPS, None) if is_first else (None,):
            positions = await self.positions(count)
            earliest = max(complete_after, self.pending[0][1]) if self.pending else complete_after
            positions = [position for position in positions if position > after and -position.key > earliest]
            if len(positions) > limit:
                return TracePage(positions, self.traces, self.min_total(), is_exact=False)
        return None

    def min_total(self) -> int:
        """Return a lower bound for the number of matching traces in the whole time range."""
        return len(self.traces) if self.lookup.is_selective else max(len(self.seen), self.max_in_window)


async def find_newest_traces[T](
    reader: Reader, where: SpanFilter, time_range: TimeRange, lookup: TraceLookup[T], after: TracePosition, limit: int
) -> TracePage[T] | None:
    """Find the traces that follow a position in the search results, the latest first.

    Return None if it is faster to read the whole time range at once. This is so for a page far down, and for a filter
    on related spans, which would have to read the whole range for each time window.
    """
    if not where.per_span:
        return None
    search = _Search(reader, where, lookup)
    density = await SpanDensity.read(reader, time_range)
    end, width, spans, window_limit = time_range.end, _FIRST_WINDOW, _FIRST_SPANS, 2 * limit + 2
    while len(search.seen) <= _MAX_SEEN:
        start = _window_start(time_range, end, min(width, end - density.find_start(end, spans)))
        complete_after = await search.read_window(TimeRange(start, end), window_limit)
        if complete_after < time_range.start:
            positions = [position for position in await search.positions() if position > after]
            return TracePage(positions, search.traces, len(search.traces), is_exact=True)
        if len(search.seen) > limit and (page := await search.find_page(after, limit, complete_after)):
            return page
        if complete_after < start:
            growth = _growth(len(search.seen), limit)
            end, width, spans = start, growth * width, max(spans, growth * density.count(start, end))
        else:
            end, window_limit = complete_after + 1, 2 * window_limit
    return None


def _window_start(time_range: TimeRange, end: int, width: int) -> int:
    """Return the start of the time window that ends at `end`. It includes the rest of the range if that is short."""
    start = (end - width) // KEY_INTERVAL * KEY_INTERVAL
    return time_range.start if start - time_range.start < width // 2 else start


def _growth(traces: int, limit: int) -> int:
    """Return the factor by which to widen the next window, so that it should have enough traces for a page."""
    return min(_MAX_GROWTH, max(_MIN_GROWTH, 2 * limit // max(1, traces)))

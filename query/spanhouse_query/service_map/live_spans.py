"""Counts of the spans in minutes that are not rolled up, and the keys of the spans around these minutes.

Each tenant has one cache entry of each kind, because the live minutes move and old entries would displace others.
"""

from collections.abc import Awaitable, Callable, Hashable, Sequence
from dataclasses import dataclass
from functools import partial
from string import Template
from typing import NamedTuple, Self

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls.distant_spans import MAX_DISPLACED_SPANS
from spanhouse_calls.groups import select_known
from spanhouse_calls.reading import SpanReader
from spanhouse_calls.regions import Region
from spanhouse_runtime.units import DAY_S, HOUR_NS, HOUR_S, MINUTE_S, SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import SMALL_READ
from spanhouse_query.store_access.time_range import TimeRange

# A span is dated at most an hour after its arrival, and the clocks of collector and database may differ by an hour.
_MAX_EARLINESS = 2 * HOUR_S
_ARRIVALS_SQL = """
SELECT toUnixTimestamp(minute) AS start, if(start < {live:Int64}, 0, toUnixTimestamp64Nano(arrived)) AS segment,
    sum(spans), sum(call_spans)
FROM arrivals
WHERE tenant = {tenant:String} AND stored >= {since:DateTime('UTC')}
GROUP BY start, segment
"""
_ARRIVALS = np.dtype([("minute", "<u4"), ("segment", "<i8"), ("spans", "<i8"), ("call_spans", "<i8")])
# The child of a producer receives a message whatever its kind, and the producer can be in a distant minute.
_MESSAGES_SQL = Template("""
SELECT 1 FROM red_1d
WHERE tenant = {tenant:String} AND day >= toDateTime({since:Int64}, 'UTC') AND kind = 'producer' LIMIT 1
UNION ALL
SELECT 1 FROM spans_v2 AS s
WHERE $spans AND (s.kind = 'consumer' OR s.peer_type = 'messaging' OR s.operation != 'none') LIMIT 1
""")


def minutes_of(window: TimeRange) -> Sequence[int]:
    """Return the start of each minute in a time range, in unix seconds."""
    return range(window.start // SECOND_NS, window.end // SECOND_NS, MINUTE_S)


async def may_have_messages(context: RequestContext, live: TimeRange) -> bool:
    """Return whether matching some minutes may find a message. That takes one statement, which reads little."""
    region = Region(minutes_of(live))
    sql = _MESSAGES_SQL.substitute(spans=region.spans)
    since = max(0, region.since // DAY_S * DAY_S - DAY_S)
    return bool(await context.reader.cached_rows(["arrivals"], sql, since=since))


class SettledSpans(NamedTuple):
    """The spans before the live minutes. end: in unix nanoseconds. version: changes with each new one."""

    end: int
    version: Hashable


class SegmentSize(NamedTuple):
    """Number of spans, and how many of them have a role in calls."""

    spans: int
    call_spans: int


@dataclass(frozen=True, slots=True)
class SpanCounts:
    """Numbers of stored spans. Read them before the spans: if more arrive meanwhile, the next counts differ.

    since: in unix seconds. arrivals: for the tenant's spans that were stored since then, their minute in unix seconds,
    their segment (`arrived`; 0 before the live minutes) and the fields of SegmentSize.
    """

    live: TimeRange
    since: int
    arrivals: Sequence[tuple[int, int, int, int]]

    @classmethod
    async def read(cls, context: RequestContext, live: TimeRange) -> Self:
        """Count all spans of the live minutes, and the recently stored spans of other minutes."""
        reader = context.reader
        since = max(0, min(live.start, reader.now) // HOUR_NS * HOUR_S - _MAX_EARLINESS)
        bounds = {"since": since, "live": live.start // SECOND_NS}

        async def read_arrivals() -> NDArray[np.void]:
            answer = await reader.raw(_ARRIVALS_SQL, output="RowBinary", settings=SMALL_READ, **bounds)
            return np.frombuffer(answer, _ARRIVALS)

        arrivals = await context.cache.read(("arrivals", *bounds.values()), read_arrivals, tables=["arrivals"])
        return cls(live, since, arrivals.tolist())

    @property
    def minutes(self) -> Sequence[int]:
        return minutes_of(self.live)

    @property
    def version(self) -> Hashable:
        """A value that changes with each new span."""
        return self.since, sum(spans for _, _, spans, _ in self.arrivals)

    @property
    def outside_version(self) -> Hashable:
        """A value that changes with the live minutes, and with each new span that is not in their segments."""
        minutes = self.minutes
        arrived = sum(spans for minute, _, spans, _ in self.arrivals if minute not in minutes)
        return minutes, self.since, arrived

    @property
    def previous_call_spans(self) -> int:
        """The number of spans with a role in calls in the minute before the live ones."""
        previous = self.live.start // SECOND_NS - MINUTE_S
        return sum(call_spans for minute, _, _, call_spans in self.arrivals if minute == previous)

    def segments(self) -> dict[int, SegmentSize]:
        """Return how many spans each segment has in the live minutes."""
        minutes = self.minutes
        segments: dict[int, SegmentSize] = {}
        for minute, segment, spans, call_spans in self.arrivals:
            if minute in minutes:
                size = segments.get(segment, SegmentSize(0, 0))
                segments[segment] = SegmentSize(size.spans + spans, size.call_spans + call_spans)
        return segments


@dataclass(frozen=True, slots=True, kw_only=True)
class LiveReader(SpanReader):
    """Reads the live minutes."""

    cache: TenantCache
    counts: SpanCounts

    async def callee_keys_nearby(self, limit: int) -> NDArray[np.uint64] | None:
        return await self._cached_keys("callee keys", self.part, lambda: SpanReader.callee_keys_nearby(self, limit))

    async def select_callee_keys(self, region: Region, keys: NDArray[np.uint64]) -> NDArray[np.uint64]:
        # All new spans search the same region of displaced spans. Other regions depend on the spans that search them.
        if region.arrivals is None or not len(keys):
            return keys
        version = np.asarray(region.minutes).tobytes(), region.arrivals.tobytes()
        read = partial(self.callee_keys_in, region, MAX_DISPLACED_SPANS)
        return await to_thread.run_sync(select_known, keys, await self._cached_keys("displaced keys", version, read))

    @property
    def _searches_adjacent_first(self) -> bool:
        """Some parents of the newest spans have not arrived, so the whole lookback is searched anyway."""
        return not self.part.is_whole

    async def _cached_keys(
        self, key: str, version: Hashable, read: Callable[[], Awaitable[NDArray[np.uint64] | None]]
    ) -> NDArray[np.uint64] | None:
        """Reuse keys from other minutes than the live ones, which have more spans and rarely get new ones."""
        return await self.cache.read(key, read, version=(version, self.counts.outside_version))

"""Reading of the spans in minutes that are not rolled up. Spans that an earlier request has read come from the cache.

Each tenant has one cache entry of each kind, because the live minutes move and old entries would displace others.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from typing import Self

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls.reading import SpanReader
from spanhouse_calls.regions import array_sql
from spanhouse_runtime.units import HOUR_NS, SECOND_NS
from spanhouse_storage.columns import Columns

from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

_MAX_CACHED_BYTES = 16 << 20
# ClickHouse counts the rows of whole tables without reading them.
_COUNTS_SQL = """
SELECT
    groupArray((start, segment, spans, call_spans)) AS arrivals,
    (
        SELECT sum(spans) FROM arrivals
        WHERE tenant = {tenant:String} AND minute < toDateTime({since:Int64}, 'UTC')
            AND stored >= toDateTime({since:Int64}, 'UTC') - 3600
    ) AS earlier_spans,
    (SELECT count() FROM spans) AS view_spans,
    (SELECT count() FROM call_halves) AS halves
FROM
(
    SELECT toUnixTimestamp(minute) AS start, if(start < {live:Int64}, 0, toUnixTimestamp64Nano(arrived)) AS segment,
        sum(spans) AS spans, sum(call_spans) AS call_spans
    FROM arrivals
    WHERE tenant = {tenant:String} AND minute >= toDateTime({since:Int64}, 'UTC')
    GROUP BY start, segment
)
"""


@dataclass(frozen=True, slots=True)
class SpanCounts:
    """Numbers of stored spans. Read them before the spans: if more arrive meanwhile, the next counts differ.

    arrivals: minute in unix seconds, segment (`arrived`; 0 before the live minutes), the tenant's spans in `spans_v2`,
    and how many of these have a role in calls.
    earlier_spans: the tenant's recently stored spans in earlier minutes. Their clock may be wrong.
    view_spans, halves: rows of all tenants in `spans` and `call_halves`, which the materialized views write.
    """

    arrivals: Sequence[tuple[int, int, int, int]]
    earlier_spans: int
    view_spans: int
    halves: int

    @classmethod
    async def read(cls, reader: Reader, live: TimeRange, reach: int) -> Self:
        """Count the spans from `reach` nanoseconds before the live minutes on."""
        (row,) = await reader.rows(
            _COUNTS_SQL, since=max(HOUR_NS, live.start - reach) // SECOND_NS, live=live.start // SECOND_NS
        )
        return cls(**row)

    def version(self, without: Container[int] = ()) -> tuple[int, int, int]:
        """Return a value that changes with each new span. without: minutes whose spans may be ignored."""
        arrived = sum(spans for minute, _, spans, _ in self.arrivals if minute not in without)
        return arrived + self.earlier_spans, self.view_spans, self.halves

    def segments(self, minutes: Container[int]) -> Counter[int]:
        """Return for each segment how many spans with a role in calls it has in some live minutes."""
        segments: Counter[int] = Counter()
        for minute, segment, _, call_spans in self.arrivals:
            if minute in minutes:
                segments[segment] += call_spans
        return segments


@dataclass(frozen=True, slots=True)
class _Spans:
    """All spans that some segments have in some minutes. names: those to which the columns refer."""

    minutes: Sequence[int]
    segments: Mapping[int, int]
    names: Sequence[str]
    columns: Columns

    @property
    def nbytes(self) -> int:
        return sum(column.nbytes for column in self.columns.values()) + 100 * (len(self.segments) + len(self.names))


@dataclass(frozen=True, slots=True)
class _Keys:
    keys: NDArray[np.uint64]

    @property
    def nbytes(self) -> int:
        return self.keys.nbytes


@dataclass(frozen=True, slots=True, kw_only=True)
class LiveReader(SpanReader):
    """Reads whole live minutes of all traces."""

    cache: TenantCache
    counts: SpanCounts

    async def find_halves(self) -> bool:
        return self.counts.halves > 0 and await SpanReader.find_halves(self)

    async def native_columns(self, names: Sequence[str], where: str) -> Columns:
        """Read only the segments that are not cached, and cache them if they have all their announced spans."""
        key, minutes = "live spans", self.part.minutes
        announced = self.counts.segments(minutes).items()
        old = self.cache.get(key, _Spans)
        if old is None or old.minutes != minutes or not old.segments.items() <= announced:
            old = _Spans(minutes, {}, [], {})
        else:
            segments = array_sql("Int64", np.array(list(old.segments), np.int64))
            where = f" AND arrived_ns NOT IN ({segments}){where}"
        columns = await SpanReader.native_columns(self, [*names, "arrived_ns"], where)
        spans = await to_thread.run_sync(self._add, old, columns)
        if columns and spans.segments.items() <= announced and spans.nbytes <= _MAX_CACHED_BYTES:
            self.cache.put(key, spans)
        return spans.columns

    async def callee_keys_nearby(self, limit: int) -> NDArray[np.uint64] | None:
        """Reuse the keys of the minutes around the live ones, which have more spans and rarely get new ones."""
        key, minutes = "callee keys", self.part.minutes
        version = minutes, self.counts.version(without=minutes)
        if (old := self.cache.get(key, _Keys, version)) is not None:
            return old.keys
        keys = await SpanReader.callee_keys_nearby(self, limit)
        if keys is not None:
            self.cache.put(key, _Keys(keys), version)
        return keys

    def _add(self, old: _Spans, new: Columns) -> _Spans:
        """Join cached and new spans. The result refers to the names of this reader."""
        tables, segments = [], dict(old.segments)
        if old.columns:
            numbers = self.names.numbers(old.names)
            tables.append(old.columns | {name: numbers.take(old.columns[name]) for name in ("service", "peer")})
        if new:
            tables.append({name: column for name, column in new.items() if name != "arrived_ns"})
            arrived, counts = np.unique(new["arrived_ns"], return_counts=True)
            segments.update(zip(arrived.tolist(), counts.tolist(), strict=True))
        columns = {name: np.concatenate([table[name] for table in tables]) for name in (tables[0] if tables else ())}
        return _Spans(old.minutes, segments, list(self.names), columns)

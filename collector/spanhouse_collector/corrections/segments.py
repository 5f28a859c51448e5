"""Which stored segments have to be examined. Times are unix seconds.

Segments become visible in any order, above all on a cluster, and the clock can be set back. So each step lists those of
the last hour, and compares them with the list of the step before. A segment is examined again until it has *settled*,
that is, until the other processes of its traces have had time to export.
"""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
from spanhouse_calls.regions import array_sql
from spanhouse_runtime.units import HOUR_S, MINUTE_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.corrections.terms import Seeks

MAX_TIMELY_AGE = 2 * MINUTE_S
"""A span is *late* if it is stored further from the start of its minute."""

# A new leader examines the segments again that were stored so shortly before the watermark.
_OVERLAP = 5 * MINUTE_S
# A step takes the segments that were stored within this time, so that a backlog does not make it fail.
_MAX_PERIOD = 10 * MINUTE_S
_SEGMENTS = f"""
SELECT toUnixTimestamp64Nano(arrived), toUInt32(minute), count(), toUInt32(max(stored)), groupBitOr(seeks), now()
FROM arrivals WHERE spans > 0 AND stored >= least(toDateTime({{watermark:Int64}}, 'UTC'), now()) - {HOUR_S}
GROUP BY arrived, minute
"""
_FORMAT = np.dtype("<i8,<u4,<u8,<u4,<u2,<u4")


class _Row(NamedTuple):
    """The spans of a segment in one minute. parts: for how many tenants and shards they are stored."""

    segment: int
    minute: int
    parts: int
    stored: int
    seeks: int
    now: int


@dataclass(frozen=True, slots=True)
class NewSpans:
    """The spans of the segments to examine.

    is_new: SQL for whether a span is among them. has_settled: the same for those whose segment has.
    timely, late: the minutes in which they count. seeks: the bits of all.
    recent_seeks: by minute, those of all spans that were stored in the last hour.
    """

    is_new: str
    has_settled: str
    timely: set[int]
    late: set[int]
    seeks: Seeks
    recent_seeks: Mapping[int, Seeks]

    @property
    def minutes(self) -> set[int]:
        return self.timely | self.late


class Segments(DatabaseTask):
    """watermark: when the newest examined segment was stored. settle: the seconds after which a segment has settled."""

    def __init__(self, store: Store, limits: QueryLimits, watermark: int, settle: float) -> None:
        super().__init__(store, limits)
        self.watermark = watermark
        self._settle = settle
        self._examined: Counter[int] | None = None  # the parts of each segment
        self._listed: list[_Row] = []
        self._has_backlog = False

    async def read_new(self) -> NewSpans:
        answer = await self._raw(_SEGMENTS, "RowBinary", watermark=self.watermark)
        rows = [_Row(*row) for row in np.frombuffer(answer, _FORMAT).tolist()]
        if self._examined is None:
            self._examined = _count_parts([row for row in rows if row.stored < self.watermark - _OVERLAP])
        waiting = (_count_parts(rows) - self._examined).keys()
        first = min((row.stored for row in rows if row.segment in waiting), default=0)
        segments = {row.segment for row in rows if row.segment in waiting and row.stored <= first + _MAX_PERIOD}
        self._listed = [row for row in rows if row.segment in segments or row.segment not in waiting]
        self._has_backlog = len(self._listed) < len(rows)
        new = [row for row in rows if row.segment in segments]
        recent_seeks, new_seeks = defaultdict[int, int](int), 0
        for row in rows:
            recent_seeks[row.minute] |= row.seeks
            new_seeks |= row.seeks if row.segment in segments else 0
        return NewSpans(
            _in_segments(segments),
            _in_segments({row.segment for row in new if self._has_settled(row)}),
            timely={row.minute for row in new if abs(row.stored - row.minute) <= MAX_TIMELY_AGE},
            late={row.minute for row in new if abs(row.stored - row.minute) > MAX_TIMELY_AGE},
            seeks=Seeks(new_seeks),
            recent_seeks={minute: Seeks(bits) for minute, bits in recent_seeks.items()},
        )

    def confirm(self) -> bool:
        """Record that the spans of the last `read_new` were examined, and return whether all have settled."""
        settled = [row for row in self._listed if self._has_settled(row)]
        self._examined = _count_parts(settled)
        self.watermark = max((min(row.stored, row.now) for row in settled), default=self.watermark)
        return len(settled) == len(self._listed) and not self._has_backlog

    def _has_settled(self, row: _Row) -> bool:
        return abs(row.now - row.stored) >= self._settle


def _count_parts(rows: Collection[_Row]) -> Counter[int]:
    parts = Counter[int]()
    for row in rows:
        parts[row.segment] += row.parts
    return parts


def _in_segments(segments: Collection[int]) -> str:
    if not segments:
        return "false"
    # The index of the column needs a range.
    first, last = (f"fromUnixTimestamp64Nano({segment}, 'UTC')" for segment in (min(segments), max(segments)))
    keys = array_sql("Int64", np.fromiter(segments, np.int64))
    return f"(arrived BETWEEN {first} AND {last} AND toUnixTimestamp64Nano(arrived) IN ({keys}))"

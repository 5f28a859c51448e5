"""Which stored segments have not been examined yet. Times are unix seconds.

Segments become visible in any order, above all on a cluster, and the clock can be set back. So each step lists those of
the last hour, and compares them with the list of the step before.
"""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from dataclasses import dataclass

import numpy as np
from spanhouse_calls.regions import array_sql
from spanhouse_runtime.units import HOUR_S, MINUTE_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.corrections.terms import Seeks

# The relatives that were stored before a span of an earlier minute can be more than a minute away from it.
_MAX_TIMELY_AGE = 2 * MINUTE_S
# A new leader examines the segments again that were stored so shortly before the watermark.
_OVERLAP = 5 * MINUTE_S
_RECENT = f"arrivals WHERE spans > 0 AND stored >= least(toDateTime({{watermark:Int64}}, 'UTC'), now()) - {HOUR_S}"
_SEGMENTS = f"""
SELECT toUnixTimestamp64Nano(arrived), count(), toInt64(toUnixTimestamp(least(max(stored), now()))) FROM {_RECENT}
GROUP BY arrived
"""
_SEGMENT = np.dtype([("arrived", "<i8"), ("rows", "<u8"), ("stored", "<i8")])
_MINUTES = f"""
SELECT toUnixTimestamp(minute) AS start, groupUniqArray(tenant::String) AS tenants, groupBitOr(seeks) AS bits,
    abs(toInt64(toUnixTimestamp(stored)) - start) > {_MAX_TIMELY_AGE} AS is_late
FROM {_RECENT} AND %s
GROUP BY start, is_late
"""


@dataclass(frozen=True, slots=True)
class NewSpans:
    """The spans of the new segments.

    is_new: SQL for whether a span is among them. timely, late: the minutes in which they count, by whether they were
    stored soon after. seeks: the bits of all.
    """

    is_new: str
    tenants: set[str]
    timely: set[int]
    late: set[int]
    seeks: Seeks

    @property
    def minutes(self) -> set[int]:
        return self.timely | self.late


class Segments(DatabaseTask):
    """watermark: when the newest examined segment was stored."""

    def __init__(self, store: Store, limits: QueryLimits, watermark: int) -> None:
        super().__init__(store, limits)
        self.watermark = watermark
        self._examined: dict[int, int] | None = None  # the number of rows of each segment, which grows with its shards
        self._listed: list[tuple[int, int, int]] = []

    async def read_new(self) -> NewSpans:
        """Return the spans of the segments that were not listed before the last `confirm`."""
        answer = await self._raw(_SEGMENTS, "RowBinary", watermark=self.watermark)
        self._listed = np.frombuffer(answer, _SEGMENT).tolist()
        if self._examined is None:
            self._examined = {key: rows for key, rows, stored in self._listed if stored < self.watermark - _OVERLAP}
        new = [key for key, rows, _ in self._listed if self._examined.get(key) != rows]
        if not new:
            return NewSpans("false", set(), set(), set(), Seeks(0))
        # The index of spans needs a range.
        first, last = (f"fromUnixTimestamp64Nano({key}, 'UTC')" for key in (min(new), max(new)))
        keys = array_sql("Int64", np.array(new, np.int64))
        is_new = f"(arrived BETWEEN {first} AND {last} AND toUnixTimestamp64Nano(arrived) IN ({keys}))"
        rows = await self._rows(_MINUTES % is_new, watermark=self.watermark)
        return NewSpans(
            is_new,
            tenants={tenant for row in rows for tenant in row["tenants"]},
            timely={row["start"] for row in rows if not row["is_late"]},
            late={row["start"] for row in rows if row["is_late"]},
            seeks=Seeks(int(np.bitwise_or.reduce([0, *(row["bits"] for row in rows)]))),
        )

    def confirm(self) -> None:
        """Record that the segments of the last `read_new` were examined."""
        self._examined = {key: rows for key, rows, _ in self._listed}
        self.watermark = max((stored for _, _, stored in self._listed), default=self.watermark)

"""Roughly how many spans each time has, so that a search can size its windows by their spans.

    minute   11:58     11:59   12:00
    spans    600,000   0       200,000

The 400,000 spans before 12:01 begin at 11:58:40.
"""

from dataclasses import dataclass
from typing import Self

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, MINUTE_S, SECOND_NS

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

# Those before the last day count as empty. A search that gets there has found so little that it reads on anyway.
_MINUTES_SQL = """
SELECT toUInt32(minute) AS start, sum(spans) AS total FROM arrivals
PREWHERE tenant = {tenant:String} AND minute BETWEEN {last:Int64} - 86400 AND {last:Int64}
GROUP BY start ORDER BY start
"""


@dataclass(frozen=True, slots=True)
class SpanDensity:
    """times: in unix seconds. totals: the number of spans before each."""

    times: NDArray[np.float64]
    totals: NDArray[np.float64]

    @property
    def nbytes(self) -> int:
        return self.times.nbytes + self.totals.nbytes

    @classmethod
    async def read(cls, reader: Reader, time_range: TimeRange) -> Self:
        """Return the density at the end of a range. It can be a minute old."""
        last = min((min(time_range.end, reader.now) // HOUR_NS + 1) * HOUR_NS, MAX_STORED_TIME - 1) // SECOND_NS

        async def load() -> Self:
            counts = {row["start"]: max(0, row["total"]) for row in await reader.few_rows(_MINUTES_SQL, {"last": last})}
            now = reader.now // MINUTE_NS * MINUTE_S
            counts[now] = max(counts.get(now, 0), counts.get(now - MINUTE_S, 0))  # it has only begun
            starts, sizes = np.array(sorted(counts.items()), np.float64).T
            ends = np.cumsum(sizes)
            return cls(np.ravel([starts, starts + MINUTE_S], "F"), np.ravel([ends - sizes, ends], "F"))

        return await reader.unfiltered.cache.read(("span density", last), load, version=reader.now // MINUTE_NS)

    def count(self, start: int, end: int) -> int:
        """Return the number of spans between two times in unix nanoseconds."""
        first, last = np.interp([start / SECOND_NS, end / SECOND_NS], self.times, self.totals)
        return int(last - first)

    def find_start(self, end: int, spans: int) -> int:
        """Return the time from which there are so many spans until `end`, or 0. Both are in unix nanoseconds."""
        earlier = np.interp(end / SECOND_NS, self.times, self.totals) - spans
        return int(np.interp(earlier, self.totals, self.times, left=0)) * SECOND_NS

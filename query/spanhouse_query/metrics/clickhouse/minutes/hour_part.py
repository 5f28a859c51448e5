"""The minutes of each hour that a query reads from per-minute rollups."""

from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Integers

MINUTES_PER_HOUR = 60


@dataclass(frozen=True, slots=True)
class HourPart:
    """One or two ascending ranges of the minutes 0 to 59, which are read from each hour.

    These minutes become consecutive columns of a matrix. A time window that has no other minutes keeps its length.
    """

    ranges: tuple[range, ...]

    @classmethod
    def covering(cls, first: int, count: int) -> HourPart:
        """Return the smallest part that has `count` consecutive minutes. They begin `first` minutes after an hour."""
        if count >= MINUTES_PER_HOUR:
            return cls((range(MINUTES_PER_HOUR),))
        start = first % MINUTES_PER_HOUR
        if (stop := start + count) <= MINUTES_PER_HOUR:
            return cls((range(start, stop),))
        return cls((range(stop - MINUTES_PER_HOUR), range(start, MINUTES_PER_HOUR)))

    @property
    def width(self) -> int:
        return sum(map(len, self.ranges))

    def columns(self, minutes: Integers) -> Integers:
        """Return the column of each minute since the start of the first hour, or -1 if the minute is not read."""
        places = np.full(MINUTES_PER_HOUR, -1)
        places[np.concatenate(self.ranges)] = np.arange(self.width)
        hour, minute = np.divmod(minutes, MINUTES_PER_HOUR)
        return np.where(places[minute] < 0, -1, hour * self.width + places[minute])

    def sql(self, array: str) -> str:
        """Return an SQL expression for all ranges of an array that has an element for each minute."""
        slices = ", ".join(f"arraySlice({array}, {minutes.start + 1}, {len(minutes)})" for minutes in self.ranges)
        return array if self.width == MINUTES_PER_HOUR else f"arrayConcat({slices})"

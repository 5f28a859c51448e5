"""Counters of calls and spans, with their samples and their increase over time windows.

A counter starts each day (UTC) at 0, and has a sample at the end of each minute in which it increased. The increase
over a window is not computed from the samples, so it is exact for whole minutes.
"""

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.from_spans.counts import Counts, Floats, Integers
from spanhouse_query.metrics.from_spans.timeline import Timeline
from spanhouse_query.metrics.series.samples import Samples
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.metrics.series.window_query import WindowQuery

type Bools = NDArray[np.bool_]

RATES = frozenset({"rate", "increase"})
GROWTH_FUNCTIONS = RATES | {"present_over_time"}
"""Functions that are computed without samples."""
_MIN_PRESENCE = 300_000


def windows_of(query: WindowQuery) -> list[int]:
    """Return the lengths of the time windows that a query for rates or presence needs, in milliseconds."""
    return sorted({query.window, _presence_window(query)})


def _presence_window(query: WindowQuery) -> int:
    """Return the length of the time window in which a series must have increased to have a result.

    Rates stay 0 for some minutes before the series disappears. The length is in milliseconds.
    """
    return max(query.window, _MIN_PRESENCE) if query.function in RATES else query.window


@dataclass(frozen=True, slots=True)
class Counters:
    """Counters of several series, whose increases are stored by time interval (cell of a timeline).

    Each series has the same columns, such as the buckets of a histogram. increments: increases by series, cell and
    column. is_active: whether a series increases in a cell.
    """

    timeline: Timeline
    increments: Floats
    is_active: Bools

    @classmethod
    def of_values(cls, timeline: Timeline, counts: Counts, first: int, last: int) -> Counters:
        """Return counters with one column, for the series with the numbers from `first` up to, but without, `last`."""
        rows = (counts.series >= first) & (counts.series < last)
        shape = (last - first, timeline.cells)
        place = (counts.series[rows] - first) * timeline.cells + counts.cell[rows]
        is_active = np.zeros(shape, np.bool_)
        is_active.ravel()[place] = True
        increments = np.bincount(place, counts.value[rows], is_active.size).astype(np.float64)
        return cls(timeline, increments.reshape(*shape, 1), is_active)

    def add_buckets(self, counts: Counts, first: int, columns: Integers, width: int) -> Counters:
        """Return the counters with an additional column for each histogram bucket.

        columns: the column to which each entry of `counts.durations` belongs. width: number of additional columns.
        """
        assert counts.durations is not None  # noqa: S101
        series, cells = self.is_active.shape
        place = (counts.series - first) * cells + counts.cell
        rows = (counts.series >= first) & (counts.series < first + series)
        entries = rows[counts.durations.row]
        cell = place[counts.durations.row[entries]] * width + columns[entries]
        increments = np.bincount(cell, counts.durations.weight[entries], series * cells * width).astype(np.float64)
        return replace(
            self, increments=np.concatenate([self.increments, increments.reshape(series, cells, width)], axis=2)
        )

    def grow(self, query: WindowQuery) -> tuple[Floats, Bools]:
        """Evaluate `rate`, `increase` or `present_over_time` by series, time step and column.

        Also return an array that tells for each series and step whether a result exists.
        """
        is_present = self._is_present(query.steps, _presence_window(query))
        if query.function not in RATES:
            return is_present[:, :, np.newaxis].astype(np.float64), is_present
        total, ends = self._totals(), query.steps.instants
        increase = self._at(total, ends) - self._at(total, ends - query.window)
        increase = np.maximum(increase, 0) * is_present[:, :, np.newaxis]
        return increase * (1000 / query.window if query.function == "rate" else 1), is_present

    def cumulative(self) -> Floats:
        """Return the value of each counter at the end of each time interval, by series, interval and column."""
        total = self._totals()
        return np.asarray(total[:, 1:] - total[:, self.timeline.days])

    def samples(self, values: Floats) -> Samples:
        """Return a sample for each time interval in which a series increases.

        values: the values of the samples, by row and interval. A series can have several rows, such as one for each
        histogram bucket.
        """
        rows_per_series = values.shape[0] // max(self.is_active.shape[0], 1)
        row, cell = np.nonzero(np.repeat(self.is_active, rows_per_series, axis=0))
        days = self.timeline.nodes[self.timeline.days] * 1000
        return Samples(
            values.shape[0],
            row,
            self.timeline.instants[1:][cell],
            values[row, cell],
            start_ts=days[cell].astype(np.int64),
        )

    def _totals(self) -> Floats:
        """Return the total increase of each counter up to each boundary between time intervals."""
        return np.concatenate([np.zeros_like(self.increments[:, :1]), np.cumsum(self.increments, axis=1)], axis=1)

    def _at(self, total: Floats, instants: Integers) -> Floats:
        """Return the total increase of each counter up to some timestamps.

        Counters increase evenly within a time interval.
        """
        nodes = self.timeline.instants
        cell = np.clip(np.searchsorted(nodes, instants, "right") - 1, 0, self.timeline.cells - 1)
        share = np.clip((instants - nodes[cell]) / (nodes[cell + 1] - nodes[cell]), 0, 1)
        if not (share % 1).any():
            return np.asarray(total[:, cell + share.astype(np.int64)])
        return np.asarray(total[:, cell] + share[np.newaxis, :, np.newaxis] * self.increments[:, cell])

    def _is_present(self, steps: Steps, window: int) -> Bools:
        """Return for each series and step whether the series increases in the time window that ends at the step.

        The whole time intervals at both ends of the window count.
        """
        instants, ends = self.timeline.instants, steps.instants
        first = np.clip(np.searchsorted(instants, ends - window, "right") - 1, 0, self.timeline.cells)
        after = np.clip(np.searchsorted(instants, ends, "left"), 0, self.timeline.cells)
        active = np.concatenate(
            [np.zeros_like(self.is_active[:, :1], np.int64), np.cumsum(self.is_active, axis=1)], axis=1
        )
        return np.asarray(active[:, np.maximum(after, first)] > active[:, first])

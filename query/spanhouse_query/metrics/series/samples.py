"""Samples of many metric series in flat arrays, and the time windows to which the samples belong."""

from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.store_access import compute_budget

STALE_NAN = 0x7FF0000000000002
"""The bits of Prometheus' staleness marker, a NaN that ends a series."""


@dataclass(frozen=True, slots=True)
class Samples:
    """Samples of many metric series in flat arrays, sorted by series (row) and timestamp.

    A series has at most one sample for each timestamp.

    rows: number of series, some of which may have no samples.
    row: number of the series to which each sample belongs, ascending.
    ts: timestamps in unix milliseconds.
    start_ts: start times of the counters, 0 if unknown.
    point_counts: how many data points each sample stands for, itself included; None if no data point was left out.
    """

    rows: int
    row: Integers
    ts: Integers
    values: Floats
    start_ts: Integers | None = None
    point_counts: Integers | None = None

    @classmethod
    def from_unsorted(
        cls,
        rows: int,
        row: Integers,
        ts: Integers,
        values: Floats,
        start_ts: Integers | None = None,
        point_counts: Integers | None = None,
    ) -> Samples:
        """Sort samples by series and timestamp.

        If several samples have the same series and timestamp, keep only the last one.
        """
        distance = np.diff(row) * (1 << 50) + np.diff(ts)
        if distance.size and not (distance > 0).all():
            order = np.lexsort((ts, row))
            order = order[np.append((np.diff(row[order]) != 0) | (np.diff(ts[order]) != 0), True)]
            row, ts, values = row[order], ts[order], values[order]
            start_ts = None if start_ts is None else start_ts[order]
            point_counts = None if point_counts is None else point_counts[order]
        return cls(rows, row, ts, values, start_ts, point_counts)

    @property
    def is_stale(self) -> Bools:
        return np.asarray(self.values.view(np.int64) == STALE_NAN)

    @property
    def has_previous(self) -> Bools:
        """Whether each sample has an earlier sample of the same series."""
        return np.concatenate(([False], self.row[1:] == self.row[:-1])) if self.row.size else np.empty(0, np.bool_)

    def filter(self, mask: Bools) -> Samples:
        if mask.all():
            return self
        start_ts, point_counts = (
            None if column is None else column[mask] for column in (self.start_ts, self.point_counts)
        )
        return Samples(self.rows, self.row[mask], self.ts[mask], self.values[mask], start_ts, point_counts)


@dataclass(frozen=True, slots=True)
class Windows:
    """The samples of each series in the time windows that end at the evaluation steps.

    The window (t - length, t] has the samples from the index `low` up to, but without, the index `high`. length:
    milliseconds.
    """

    steps: Steps
    length: int
    low: Integers
    high: Integers

    @classmethod
    def over(cls, samples: Samples, steps: Steps, length: int) -> Windows:
        compute_budget.charge_cells(samples.rows, steps.count)
        low = _count_samples_until(samples, steps, length)
        return cls(steps, length, low, _count_samples_until(samples, steps, 0))

    @property
    def counts(self) -> Integers:
        return self.high - self.low

    @property
    def has_samples(self) -> Bools:
        return np.asarray(self.high > self.low)

    @property
    def ends(self) -> Integers:
        """The timestamps at which the time windows end, as an array with one row."""
        return self.steps.instants[np.newaxis, :]


def _count_samples_until(samples: Samples, steps: Steps, ago: int) -> Integers:
    """Return the number of samples up to `ago` milliseconds before each time step, by series and step.

    The samples of all earlier series count, too, so that the number is an index into the array of samples.
    """
    columns = steps.count + 1
    first_step = -((steps.start - ago - samples.ts) // steps.step)
    place = samples.row * columns + np.clip(first_step, 0, steps.count)
    counts = np.cumsum(np.bincount(place, minlength=samples.rows * columns)).reshape(samples.rows, columns)
    return np.ascontiguousarray(counts[:, :-1])

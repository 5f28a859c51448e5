"""Native (exponential) histograms by series and time step, stored as columns.

So numpy works on all histograms at once. Bucket `index` holds the magnitudes in (base^index, base^(index + 1)] with
base = 2^(2^-scale), as in OpenTelemetry's data model.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers


@dataclass(frozen=True, slots=True)
class Buckets:
    """The buckets of many native histograms, in no order.

    cell: position of the histogram in its matrix (row * steps + step). side: 1 for positive values, -1 for negative
    values.
    """

    cell: Integers
    side: Integers
    index: Integers
    count: Floats

    def filter(self, mask: Bools) -> Buckets:
        return Buckets(self.cell[mask], self.side[mask], self.index[mask], self.count[mask])


@dataclass(frozen=True, slots=True)
class HistogramMatrix:
    """A matrix of native histograms, with a row for each series and a column for each time step.

    The arrays have the same shape, and are undefined where `present` is false.
    """

    present: Bools
    count: Floats
    sum: Floats
    zero_count: Floats
    zero_threshold: Floats
    scale: Integers
    buckets: Buckets

    @classmethod
    def empty(cls, shape: tuple[int, int]) -> HistogramMatrix:
        zeros, integers = np.zeros(shape), np.empty(0, np.int64)
        buckets = Buckets(integers, integers, integers, np.empty(0))
        return cls(np.zeros(shape, np.bool_), zeros, zeros, zeros, zeros, np.zeros(shape, np.int64), buckets)

    @classmethod
    def concatenate(cls, parts: Sequence[HistogramMatrix]) -> HistogramMatrix:
        """Join the rows of several matrices of native histograms. There has to be at least one matrix."""
        sizes = np.cumsum([0, *(part.present.size for part in parts)])
        buckets = [part.buckets for part in parts]
        return cls(
            present=np.concatenate([part.present for part in parts]),
            count=np.concatenate([part.count for part in parts]),
            sum=np.concatenate([part.sum for part in parts]),
            zero_count=np.concatenate([part.zero_count for part in parts]),
            zero_threshold=np.concatenate([part.zero_threshold for part in parts]),
            scale=np.concatenate([part.scale for part in parts]),
            buckets=Buckets(
                np.concatenate([part.cell + offset for part, offset in zip(buckets, sizes[:-1], strict=True)]),
                np.concatenate([part.side for part in buckets]),
                np.concatenate([part.index for part in buckets]),
                np.concatenate([part.count for part in buckets]),
            ),
        )

    def transpose(self) -> HistogramMatrix:
        """Return the matrix with a row for each time step, and a column for each series."""
        rows, steps = self.present.shape
        row, step = np.divmod(self.buckets.cell, max(steps, 1))
        return HistogramMatrix(
            present=self.present.T.copy(),
            count=self.count.T.copy(),
            sum=self.sum.T.copy(),
            zero_count=self.zero_count.T.copy(),
            zero_threshold=self.zero_threshold.T.copy(),
            scale=self.scale.T.copy(),
            buckets=replace(self.buckets, cell=step * rows + row),
        )

    def take_steps(self, steps: NDArray[np.intp]) -> HistogramMatrix:
        """Return the selected columns of the matrix in the given order. A column may occur several times."""
        return self.transpose().take(steps).transpose()

    def mask(self, cells: Bools) -> HistogramMatrix:
        """Return the matrix with only the histograms in the selected cells."""
        present = self.present & cells
        return replace(self, present=present, buckets=self.buckets.filter(present.ravel()[self.buckets.cell]))

    def take(self, rows: NDArray[np.intp]) -> HistogramMatrix:
        """Return the selected rows of the matrix in the given order. A row may occur several times."""
        old, steps = self.buckets, max(self.present.shape[1], 1)
        row, step = np.divmod(old.cell, steps)
        by_row = np.argsort(row, kind="stable")
        first = np.searchsorted(row[by_row], np.arange(self.present.shape[0] + 1))
        sizes = np.diff(first)[rows]
        bucket = by_row[np.arange(sizes.sum()) - np.repeat(np.cumsum(sizes) - sizes - first[rows], sizes)]
        cell = np.repeat(np.arange(len(rows)), sizes) * steps + step[bucket]
        return HistogramMatrix(
            present=self.present[rows],
            count=self.count[rows],
            sum=self.sum[rows],
            zero_count=self.zero_count[rows],
            zero_threshold=self.zero_threshold[rows],
            scale=self.scale[rows],
            buckets=Buckets(cell, old.side[bucket], old.index[bucket], old.count[bucket]),
        )

"""Weighted sums of native histograms, on which all arithmetic with native histograms is based.

Histograms of different scales are merged at the lowest scale, as OpenTelemetry's data model and Prometheus do. At a
scale that is lower by d, bucket i becomes i >> d. The zero bucket becomes as wide as the widest one, and is extended to
the end of a bucket that it would otherwise cut.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.native_histograms.matrix import Buckets, HistogramMatrix
from spanhouse_query.store_access import compute_budget

_OPERATIONS_PER_BUCKET = 500
"""Cost for `compute_budget`: a bucket is copied about ten times."""


@dataclass(frozen=True, slots=True)
class HistogramArray:
    """A sequence of native histograms, stored as numpy arrays.

    The buckets of histogram i are at the positions `first[i]` up to, but without, `first[i + 1]` in the arrays `side`,
    `index` and `bucket`.
    """

    count: Floats
    sum: Floats
    zero_count: Floats
    zero_threshold: Floats
    scale: Integers
    first: Integers
    side: Integers
    index: Integers
    bucket: Floats

    @classmethod
    def from_matrix(cls, matrix: HistogramMatrix) -> HistogramArray:
        """Return the histograms in all cells of a matrix, row by row."""
        order = np.argsort(matrix.buckets.cell, kind="stable")
        sizes = np.bincount(matrix.buckets.cell, minlength=matrix.present.size)
        return cls(
            count=matrix.count.ravel(),
            sum=matrix.sum.ravel(),
            zero_count=matrix.zero_count.ravel(),
            zero_threshold=matrix.zero_threshold.ravel(),
            scale=matrix.scale.ravel(),
            first=np.concatenate(([0], np.cumsum(sizes))),
            side=matrix.buckets.side[order],
            index=matrix.buckets.index[order],
            bucket=matrix.buckets.count[order],
        )

    def take(self, places: Integers) -> HistogramArray:
        """Return the histograms at the given positions, in the given order."""
        sizes = self.first[places + 1] - self.first[places]
        bucket = np.arange(sizes.sum()) - np.repeat(np.cumsum(sizes) - sizes - self.first[places], sizes)
        return HistogramArray(
            count=self.count[places],
            sum=self.sum[places],
            zero_count=self.zero_count[places],
            zero_threshold=self.zero_threshold[places],
            scale=self.scale[places],
            first=np.concatenate(([0], np.cumsum(sizes))),
            side=self.side[bucket],
            index=self.index[bucket],
            bucket=self.bucket[bucket],
        )


@dataclass(frozen=True, slots=True)
class Terms:
    """The native histograms to add up for each cell of a matrix.

    The histogram with the number `histogram[i]` is multiplied by `weight[i]`, and added to the cell with the number
    `cell[i]`.
    """

    cell: Integers
    histogram: Integers
    weight: Floats

    @classmethod
    def concatenate(cls, terms: Sequence[Terms]) -> Terms:
        return cls(
            np.concatenate([part.cell for part in terms]),
            np.concatenate([part.histogram for part in terms]),
            np.concatenate([part.weight for part in terms]),
        )


def sum_histograms(histograms: HistogramArray, terms: Terms, present: Bools) -> HistogramMatrix:
    """Add up native histograms for each cell of a matrix.

    terms: the histograms to add to each cell, with their weights. present: which cells have a sum.
    """
    shape, cells = present.shape, present.size
    bucket_count = int((histograms.first[terms.histogram + 1] - histograms.first[terms.histogram]).sum())
    compute_budget.charge(bucket_count, _OPERATIONS_PER_BUCKET, f"sums of {bucket_count:,} buckets of histograms")
    scale = np.full(cells, np.iinfo(np.int64).max)
    np.minimum.at(scale, terms.cell, histograms.scale[terms.histogram])
    threshold = np.zeros(cells)
    np.maximum.at(threshold, terms.cell, histograms.zero_threshold[terms.histogram])

    def total(values: Floats) -> Floats:
        sums = np.bincount(terms.cell, weights=values[terms.histogram] * terms.weight, minlength=cells)
        return sums.astype(np.float64)

    buckets, zero_count, threshold = _extend_zero_buckets(
        _merge_buckets(_buckets_of_terms(histograms, terms, scale)), scale, total(histograms.zero_count), threshold
    )
    return HistogramMatrix(
        present=present,
        count=total(histograms.count).reshape(shape),
        sum=total(histograms.sum).reshape(shape),
        zero_count=zero_count.reshape(shape),
        zero_threshold=threshold.reshape(shape),
        scale=scale.reshape(shape),
        buckets=buckets.filter(present.ravel()[buckets.cell] & (buckets.count != 0)),
    )


def sum_rows(matrix: HistogramMatrix, group: Integers, groups: int) -> HistogramMatrix:
    """Add up the native histograms of each group of series at every time step.

    group: number of the group to which each series belongs.
    """
    steps = matrix.present.shape[1]
    cells = np.flatnonzero(matrix.present)
    row, step = np.divmod(cells, steps)
    terms = Terms(group[row] * steps + step, cells, np.ones(cells.size))
    present = np.zeros((groups, steps), np.bool_)
    present.ravel()[terms.cell] = True
    return sum_histograms(HistogramArray.from_matrix(matrix), terms, present)


def scale_histograms(matrix: HistogramMatrix, factor: Floats) -> HistogramMatrix:
    """Multiply the native histogram in each cell of a matrix by the factor for this cell."""
    buckets = matrix.buckets
    return HistogramMatrix(
        present=matrix.present,
        count=matrix.count * factor,
        sum=matrix.sum * factor,
        zero_count=matrix.zero_count * factor,
        zero_threshold=matrix.zero_threshold,
        scale=matrix.scale,
        buckets=Buckets(buckets.cell, buckets.side, buckets.index, buckets.count * factor.ravel()[buckets.cell]),
    )


def bucket_bounds(index: Integers, scale: Integers) -> tuple[Floats, Floats]:
    """Return the lower and the upper bounds of the buckets in exponential histograms.

    The bounds limit the magnitudes of measurements. Lower bounds are exclusive, and upper bounds are inclusive.
    """
    width = np.exp2(-scale.astype(np.float64))
    with np.errstate(over="ignore"):
        return np.exp2(index * width), np.exp2((index + 1) * width)


def _buckets_of_terms(histograms: HistogramArray, terms: Terms, scale: Integers) -> Buckets:
    """Return the weighted buckets of histograms that are to be added up.

    The buckets are converted to the scale of the cell to which they are added.
    """
    sizes = histograms.first[terms.histogram + 1] - histograms.first[terms.histogram]
    term = np.repeat(np.arange(terms.histogram.size), sizes)
    place = np.arange(term.size) - np.repeat(np.cumsum(sizes) - sizes - histograms.first[terms.histogram], sizes)
    cell, histogram = terms.cell[term], terms.histogram[term]
    index = histograms.index[place] >> np.minimum(histograms.scale[histogram] - scale[cell], 63)
    return Buckets(cell, histograms.side[place], index, histograms.bucket[place] * terms.weight[term])


def _merge_buckets(buckets: Buckets) -> Buckets:
    """Add up the counts of equal histogram buckets in each cell. Sort the buckets by cell, side and index."""
    if not buckets.cell.size:
        return buckets
    order = np.lexsort((buckets.index, buckets.side, buckets.cell))
    cell, side, index = buckets.cell[order], buckets.side[order], buckets.index[order]
    differs = np.append(True, (np.diff(cell) != 0) | (np.diff(side) != 0) | (np.diff(index) != 0))
    places = np.flatnonzero(differs)
    return Buckets(cell[places], side[places], index[places], np.add.reduceat(buckets.count[order], places))


def _extend_zero_buckets(
    buckets: Buckets, scale: Integers, zero_count: Floats, threshold: Floats
) -> tuple[Buckets, Floats, Floats]:
    """Move histogram buckets that begin below the zero threshold into the zero bucket.

    Return the remaining buckets, and the counts and thresholds of the zero buckets.
    """
    lower, upper = bucket_bounds(buckets.index, scale[buckets.cell])
    within = (lower < threshold[buckets.cell]) & (buckets.count != 0)
    if not within.any():
        return buckets, zero_count, threshold
    threshold = threshold.copy()
    np.maximum.at(threshold, buckets.cell[within], upper[within])
    increment = np.bincount(buckets.cell[within], weights=buckets.count[within], minlength=zero_count.size)
    return buckets.filter(~within), zero_count + increment, threshold

"""Quantiles, fractions and variances of native histograms, computed for all series and time steps at once."""

from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.series.native_histograms.arithmetic import bucket_bounds
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix


@dataclass(frozen=True, slots=True)
class _SortedBuckets:
    """The non-empty buckets of many native histograms, sorted by histogram and bound.

    cell: number of the histogram to which each bucket belongs. count_below: number of observations in all lower buckets
    of the same histogram.
    """

    cell: Integers
    lower: Floats
    upper: Floats
    count: Floats
    count_below: Floats


def quantiles(histograms: HistogramMatrix, quantile: Floats) -> Floats:
    """Return a quantile of each native histogram.

    Values are interpolated exponentially in normal buckets, and linearly in the zero bucket. If the rank is between two
    buckets, the result is the end of the lower bucket for quantiles below 0.5, and the start of the upper bucket for
    others.
    """
    buckets = _sort_buckets(histograms)
    shape = histograms.present.shape
    q = np.broadcast_to(quantile, shape).ravel()
    count, has_no_sum = histograms.count.ravel(), np.isnan(histograms.sum.ravel())
    rank = q * count
    size = buckets.cell.size
    # The first bucket that reaches the rank, the last bucket, and the last bucket that begins up to the rank.
    reaches = buckets.count_below + buckets.count >= rank[buckets.cell]
    first = np.full(q.size, size)
    np.minimum.at(first, buckets.cell[reaches], np.flatnonzero(reaches))
    last = np.full(q.size, -1)
    np.maximum.at(last, buckets.cell, np.arange(size))
    place = np.where(first < size, first, last)
    begins = buckets.count_below <= rank[buckets.cell]
    last_begin = np.full(q.size, -1)
    np.maximum.at(last_begin, buckets.cell[begins], np.flatnonzero(begins))
    place = np.where((q >= 0.5) & ~has_no_sum & (last_begin >= 0), last_begin, place)

    result = np.full(q.size, np.nan)
    cells = np.flatnonzero(place >= 0)
    bucket = place[cells]
    fraction = np.minimum((rank[cells] - buckets.count_below[bucket]) / buckets.count[bucket], 1)
    result[cells] = _interpolate(buckets.lower[bucket], buckets.upper[bucket], fraction)
    is_beyond = (first >= size) & has_no_sum
    result = np.where(is_beyond | (count == 0) | np.isnan(q), np.nan, result)
    result = np.where(q < 0, -np.inf, np.where(q > 1, np.inf, result))
    return result.reshape(shape)


def fractions(histograms: HistogramMatrix, lower: Floats, upper: Floats) -> Floats:
    low, high = np.broadcast_to(lower, histograms.present.shape), np.broadcast_to(upper, histograms.present.shape)
    buckets = _sort_buckets(histograms)
    fraction = (_count_below(buckets, high) - _count_below(buckets, low)) / histograms.count
    fraction = np.where(low >= high, 0.0, fraction)
    return np.where((histograms.count == 0) | np.isnan(low) | np.isnan(high), np.nan, fraction)


def variances(histograms: HistogramMatrix) -> Floats:
    """Return the variance of each native histogram.

    Each observation counts as the geometric mean of its bucket's bounds.
    """
    buckets = _sort_buckets(histograms)
    count, total = histograms.count.ravel(), histograms.sum.ravel()
    mean = (total / count)[buckets.cell]
    is_zero_bucket = (buckets.lower <= 0) & (buckets.upper >= 0)
    middle = np.where(is_zero_bucket, 0.0, np.sqrt(np.abs(buckets.lower * buckets.upper)) * np.sign(buckets.upper))
    squares = np.bincount(buckets.cell, weights=buckets.count * (middle - mean) ** 2, minlength=count.size)
    return np.asarray((squares / count).reshape(histograms.present.shape))


def _sort_buckets(histograms: HistogramMatrix) -> _SortedBuckets:
    cells = histograms.present.size
    buckets = histograms.buckets
    low, high = bucket_bounds(buckets.index, histograms.scale.ravel()[buckets.cell])
    is_negative = buckets.side < 0
    zero = np.flatnonzero(histograms.present.ravel() & (histograms.zero_count.ravel() != 0))
    threshold = histograms.zero_threshold.ravel()[zero]
    has_negative, has_positive = (
        np.bincount(buckets.cell[side], minlength=cells)[zero] > 0 for side in (is_negative, ~is_negative)
    )
    cell = np.concatenate((buckets.cell, zero))
    lower = np.concatenate((np.where(is_negative, -high, low), np.where(has_positive & ~has_negative, 0.0, -threshold)))
    upper = np.concatenate((np.where(is_negative, -low, high), np.where(has_negative & ~has_positive, 0.0, threshold)))
    count = np.concatenate((buckets.count, histograms.zero_count.ravel()[zero]))
    order = np.lexsort((upper, lower, cell))
    cell, lower, upper, count = cell[order], lower[order], upper[order], count[order]
    below = np.cumsum(count) - count
    firsts = np.searchsorted(cell, cell)
    return _SortedBuckets(cell, lower, upper, count, below - below[firsts] if cell.size else below)


def _interpolate(lower: Floats, upper: Floats, fraction: Floats) -> Floats:
    """Return the value at a given fraction of the distance between the bounds of each histogram bucket."""
    linear = lower + (upper - lower) * fraction
    is_zero_bucket = (lower <= 0) & (upper >= 0)
    start, end = (np.log2(np.abs(np.where(is_zero_bucket, 1, bound))) for bound in (lower, upper))
    return np.where(is_zero_bucket, linear, np.sign(upper) * np.exp2(start + (end - start) * fraction))


def _count_below(buckets: _SortedBuckets, limit: Floats) -> Floats:
    """Return how many observations of each native histogram are below the histogram's limit."""
    own = limit.ravel()[buckets.cell]
    is_zero_bucket = (buckets.lower <= 0) & (buckets.upper >= 0)
    linear = (own - buckets.lower) / (buckets.upper - buckets.lower)
    start = np.log2(np.abs(np.where(is_zero_bucket, 1, buckets.lower)))
    end = np.log2(np.abs(np.where(is_zero_bucket, 2, buckets.upper)))
    exponential = (np.log2(np.abs(np.where(own == 0, 1, own))) - start) / (end - start)
    fraction = np.where(is_zero_bucket, linear, exponential)
    fraction = np.where(own <= buckets.lower, 0.0, np.where(own >= buckets.upper, 1.0, fraction))
    weights = np.where(buckets.count == 0, 0.0, buckets.count * fraction)
    return np.bincount(buckets.cell, weights=weights, minlength=limit.size).reshape(limit.shape).astype(np.float64)

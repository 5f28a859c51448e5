"""Quantiles and fractions of Prometheus' classic histograms.

A classic histogram consists of series with cumulative counts, whose upper bounds are in the label `le`.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from spanhouse_query.metrics.series import METRIC_NAME, Labels, Matrix
from spanhouse_query.metrics.series.aggregation import group_series
from spanhouse_query.metrics.series.annotations import add_info, add_warning
from spanhouse_query.metrics.series.arrays import Floats, Integers

_NOT_MONOTONIC = (
    "input to histogram_quantile needed to be fixed for monotonicity"
    " (see https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile)"
)
_TOLERANCE = 1e-12
"""Relative difference of counts that are equal but for rounding: sums of the same numbers in a different order."""


def quantiles(matrix: Matrix, q: Floats) -> Matrix:
    """Return a quantile of each classic histogram at each time step. q: the quantile to compute at each step."""
    return _map_histograms(matrix, lambda bounds, counts, steps: _quantile(bounds, counts, q[steps]))


def fractions(matrix: Matrix, lower: Floats, upper: Floats) -> Matrix:
    """Return the fraction of each classic histogram's observations that lie between two values.

    lower, upper: the two values at each time step.
    """
    return _map_histograms(matrix, lambda bounds, counts, steps: _fraction(bounds, counts, lower[steps], upper[steps]))


def _map_histograms(matrix: Matrix, function: Callable[[Floats, Floats, Integers], Floats]) -> Matrix:
    """Compute a value for each classic histogram and time step.

    Series without a valid upper bound are ignored with a warning. function: gets ascending bounds, counts (buckets by
    steps) and the indexes of these steps, and returns the value at each of these steps.
    """
    bounds = np.array([_upper_bound(labels) for labels in matrix.labels], np.float64)
    for row in np.flatnonzero(np.isnan(bounds) & matrix.present.any(axis=1)).tolist():
        _warn_of_bound(matrix.labels[row])
    valid = np.flatnonzero(~np.isnan(bounds))
    buckets, bounds = replace(matrix, histograms=None).take(valid), bounds[valid]
    labels, group = group_series(buckets.labels, _drop_bound)
    values = np.full((len(labels), matrix.shape[1]), np.nan)
    present = np.zeros(values.shape, np.bool_)
    for number in range(len(labels)):
        rows = np.flatnonzero(group == number)
        rows = rows[np.argsort(bounds[rows], kind="stable")]
        has_bucket = buckets.present[rows]
        present[number] = has_bucket.any(axis=0)
        # Steps that have the same buckets are computed together.
        for pattern in np.unique(has_bucket, axis=1).T:
            steps = np.flatnonzero((has_bucket == pattern[:, np.newaxis]).all(axis=0))
            own_rows = rows[pattern]
            if own_rows.size:
                values[number, steps] = function(bounds[own_rows], buckets.values[np.ix_(own_rows, steps)], steps)
    return Matrix(labels, values, present).drop_empty()


def _warn_of_bound(labels: Labels) -> None:
    metric = f' for metric name "{labels[METRIC_NAME]}"' if METRIC_NAME in labels else ""
    add_warning(f'bucket label "le" is missing or has a malformed value of "{labels.get("le", "")}"{metric}')


def _drop_bound(labels: Labels) -> Labels:
    return {name: value for name, value in labels.items() if name != "le"}


def _upper_bound(labels: Labels) -> float:
    """Return the upper bound of a histogram bucket from its label `le`, or NaN if the text is not valid.

    Text that Prometheus does not parse is not valid either, such as a number with spaces around it.
    """
    text = labels.get("le", "")
    try:
        return float(text) if text.isascii() and text == text.strip() else np.nan
    except ValueError:
        return np.nan


def _quantile(bounds: Floats, counts: Floats, q: Floats) -> Floats:
    bounds, counts = _merge_equal_bounds(bounds, counts)
    if not np.isposinf(bounds[-1]) or len(bounds) < 2:
        return np.where(q < 0, -np.inf, np.where(q > 1, np.inf, np.nan))
    counts = _make_monotonic(counts)
    total = counts[-1]
    rank = q * total
    bucket = (counts[:-1] < rank).sum(axis=0)
    step = np.arange(q.size)
    below = np.where(bucket > 0, counts[np.maximum(bucket - 1, 0), step], 0)
    within = counts[bucket, step] - below
    start = np.where(bucket > 0, bounds[np.maximum(bucket - 1, 0)], 0.0)
    result = start + (bounds[bucket] - start) * ((rank - below) / within)
    result = np.where((bucket == 0) & (bounds[0] <= 0), bounds[0], result)
    result = np.where(bucket == len(bounds) - 1, bounds[-2], result)
    result = np.where((total == 0) | np.isnan(q) | np.isnan(total), np.nan, result)
    return np.where(q < 0, -np.inf, np.where(q > 1, np.inf, result))


def _fraction(bounds: Floats, counts: Floats, lower: Floats, upper: Floats) -> Floats:
    bounds, counts = _merge_equal_bounds(bounds, counts)
    total = counts[-1]
    if not np.isposinf(bounds[-1]):
        return np.full(lower.shape, np.nan)
    fraction = (_count_below(bounds, counts, upper) - _count_below(bounds, counts, lower)) / total
    fraction = np.where(lower >= upper, 0.0, fraction)
    return np.where((total == 0) | np.isnan(lower) | np.isnan(upper), np.nan, fraction)


def _count_below(bounds: Floats, counts: Floats, limit: Floats) -> Floats:
    """Return how many observations of a classic histogram are below a limit.

    Observations are evenly distributed within each bucket. Those in the last bucket count as infinite. The first bucket
    begins at 0 if its bound is positive; otherwise its observations count as minus infinity.
    """
    bucket = np.searchsorted(bounds, limit, side="right")
    step = np.arange(limit.size)
    first = 0.0 if bounds[0] > 0 else -np.inf
    start = np.where(bucket > 0, bounds[np.maximum(bucket - 1, 0)], first)
    end = bounds[np.minimum(bucket, len(bounds) - 1)]
    below = np.where(bucket > 0, counts[np.maximum(bucket - 1, 0), step], 0.0)
    within = counts[np.minimum(bucket, len(bounds) - 1), step] - below
    fraction = np.where(np.isneginf(start), 1.0, np.clip((limit - start) / (end - start), 0, 1))
    result = np.where(np.isposinf(end), below, below + within * fraction)
    return np.where(np.isposinf(limit), counts[-1], np.where(np.isneginf(limit), 0.0, result))


def _merge_equal_bounds(bounds: Floats, counts: Floats) -> tuple[Floats, Floats]:
    firsts = np.flatnonzero(np.append(True, np.diff(bounds) != 0))
    return bounds[firsts], np.add.reduceat(counts, firsts, axis=0)


def _make_monotonic(counts: Floats) -> Floats:
    """Correct cumulative histogram counts that decrease from one bucket to the next.

    Increases that are only rounding errors are removed, too.
    """
    counts = counts.copy()
    for bucket in range(1, len(counts)):
        previous, own = counts[bucket - 1], counts[bucket]
        is_close = np.abs(own - previous) <= _TOLERANCE * np.minimum(
            np.abs(own) + np.abs(previous), np.finfo(float).max
        )
        if (~is_close & (own < previous)).any():
            add_info(_NOT_MONOTONIC)
        counts[bucket] = np.where(is_close | (own < previous), previous, own)
    return counts

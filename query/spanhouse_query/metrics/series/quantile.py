"""Quantiles as Prometheus defines them, with linear interpolation between neighbouring values.

The quantile is -Inf for q < 0 and +Inf for q > 1.
"""

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers


def quantile_of_sorted(values: Floats, starts: Integers, lengths: Integers, q: float) -> Floats:
    """Return the quantile of several ranges of an array, each of which is sorted in ascending order.

    The result is NaN where a range is empty or q is NaN. starts, lengths: first index and number of values of each
    range.
    """
    if not values.size or np.isnan(q):
        return np.full(starts.shape, np.nan)
    if not 0 <= q <= 1:
        return np.where(lengths > 0, -np.inf if q < 0 else np.inf, np.nan)
    rank = q * (lengths - 1)
    low = np.maximum(np.floor(rank), 0).astype(np.int64)
    high = np.minimum(low + 1, np.maximum(lengths - 1, 0))
    weight = rank - np.floor(rank)
    last = values.size - 1
    below, above = values[np.minimum(starts + low, last)], values[np.minimum(starts + high, last)]
    return np.where(lengths > 0, below * (1 - weight) + above * weight, np.nan)


def quantile_of_rows(values: Floats, inside: Bools, q: float) -> Floats:
    """Return the quantile of the selected values in each row of a matrix.

    inside: which values are selected. NaN is smaller than all numbers.
    """
    lengths = inside.sum(axis=1)
    if not 0 <= q <= 1:
        return quantile_of_sorted(values.ravel(), np.zeros(len(values), np.int64), lengths, q)
    ascending = np.sort(np.where(inside, values, np.nan), axis=1)  # NaN at the end
    nan_count = np.isnan(ascending).sum(axis=1) - (values.shape[1] - lengths)
    rank = q * (lengths - 1)
    low = np.floor(rank).astype(np.int64)
    below, above = (
        np.where(place < nan_count, np.nan, ascending[np.arange(len(values)), np.maximum(place - nan_count, 0)])
        for place in (low, np.minimum(low + 1, lengths - 1))
    )
    weight = rank - low
    return np.asarray(below * (1 - weight) + above * weight)


def quantile_of_weighted(values: Floats, weights: Floats, cell: Integers, cells: int, q: float) -> Floats:
    """Return the quantile of each group of weighted values.

    Value i belongs to the group `cell[i]` and occurs `weights[i]` times. cells: number of groups.
    """
    order = np.lexsort((values, cell))
    values, cumulative = values[order], np.cumsum(weights[order])
    counts = np.bincount(cell, weights, cells)
    before = np.cumsum(counts) - counts
    if not values.size or not 0 <= q <= 1:
        return quantile_of_sorted(values, before.astype(np.int64), counts.astype(np.int64), q)
    rank = q * (counts - 1)
    low = np.maximum(np.floor(rank), 0)
    high = np.minimum(low + 1, np.maximum(counts - 1, 0))
    weight = rank - np.floor(rank)
    below, above = (
        values[np.minimum(np.searchsorted(cumulative, before + place, side="right"), values.size - 1)]
        for place in (low, high)
    )
    return np.where(counts > 0, below * (1 - weight) + above * weight, np.nan)

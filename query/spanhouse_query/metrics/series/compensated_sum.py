"""Sums that stay accurate where large numbers cancel each other out."""

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers

_CANCELLATION = 1e-5
"""If a sum is this much smaller than its terms, the last of ten digits may be wrong."""


def may_lose_digits(sums: Floats, magnitudes: Floats) -> Bools:
    """Return which sums are inexact because positive and negative terms cancel each other out.

    magnitudes: for each sum, the sum of the absolute values of its terms.
    """
    return np.asarray(np.isfinite(magnitudes) & (np.abs(sums) < magnitudes * _CANCELLATION))


def compensated_sum(values: Floats, first: Integers, count: Integers, *, stride: int = 1) -> Floats:
    """Return accurate sums of finite values, using Neumaier's compensation.

    Each sum adds `count` values of the array, from the index `first` on and `stride` apart.
    """
    total, compensation = np.zeros(first.shape), np.zeros(first.shape)
    for place in range(int(count.max(initial=0))):
        term = np.where(place < count, values[np.minimum(first + place * stride, values.size - 1)], 0.0)
        next_total = total + term
        compensation += np.where(
            np.abs(total) >= np.abs(term), (total - next_total) + term, (term - next_total) + total
        )
        total = next_total
    return total + compensation

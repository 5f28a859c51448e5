"""The moving average of values over time."""

import numpy as np

from spanhouse_query.metrics.series.arrays import Floats


def moving_average(values: Floats, steps: int) -> Floats:
    """Return the mean of each value and the `steps` - 1 values before it. NaN is a missing value.

    values: the last dimension is the time. The result is NaN only if all values of a window are missing.
    """
    present = ~np.isnan(values)
    sums = _sum_windows(np.where(present, values, 0.0), steps)
    counts = _sum_windows(present.astype(np.float64), steps)
    averages = np.full(values.shape, np.nan)
    np.divide(sums, counts, out=averages, where=counts > 0)
    return averages


def _sum_windows(values: Floats, steps: int) -> Floats:
    """Return the sum of each value and the `steps` - 1 values before it.

    The sums are composed of sums over 1, 2, 4, … steps. The difference of running totals would be faster, but the
    rounding error of a large value would affect all later sums.
    """
    total, offset = np.zeros_like(values), 0
    block, length = values, 1
    while length <= steps:
        if steps & length:
            total = total + _delay(block, offset)
            offset += length
        block, length = block + _delay(block, length), 2 * length
    return total


def _delay(values: Floats, steps: int) -> Floats:
    """Move values to later time steps, and fill the beginning with zeros."""
    delayed = np.zeros_like(values)
    size = values.shape[-1]
    if steps < size:
        delayed[..., steps:] = values[..., : size - steps]
    return delayed

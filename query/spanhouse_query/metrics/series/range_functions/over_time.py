"""PromQL's `…_over_time` functions and `changes`, which reduce the samples in a time window to one number."""

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats
from spanhouse_query.metrics.series.quantile import quantile_of_rows
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.window_reduction import (
    count_flags,
    reduce_windows,
    sum_windows,
    take_values,
    windows_as_rows,
)

type Result = tuple[Floats, Bools]


def last(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    return take_values(samples.values, windows.high - 1), windows.has_samples


def first(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    return take_values(samples.values, windows.low), windows.has_samples


def instant(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the newest value in each time window, unless it is a staleness marker."""
    is_stale = take_values(samples.is_stale.astype(np.float64), windows.high - 1) > 0
    return take_values(samples.values, windows.high - 1), windows.has_samples & ~is_stale


def timestamp(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the timestamp of the newest sample in each time window, in unix seconds.

    Windows that end with a staleness marker have no result.
    """
    _, present = instant(samples, windows, parameters)
    return take_values(samples.ts / 1000, windows.high - 1), present


def total(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    return sum_windows(samples.values, windows), windows.has_samples


def mean(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the mean of the samples in each time window, even if their sum is too large for a float."""
    counts = np.maximum(windows.counts, 1)
    means = sum_windows(samples.values, windows) / counts
    overflows = np.isinf(means)
    if not overflows.any():
        return means, windows.has_samples
    scaled = reduce_windows(np.add, samples.values / 2**20, windows) / counts * 2**20
    return np.where(overflows, scaled, means), windows.has_samples


def count(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    return windows.counts.astype(np.float64), windows.has_samples


def present(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return 1 for each time window that has samples."""
    return np.ones(windows.low.shape), windows.has_samples


def minimum(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the smallest value in each time window. The result is NaN only if all values are NaN."""
    return reduce_windows(np.fmin, samples.values, windows), windows.has_samples


def maximum(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the largest value in each time window. The result is NaN only if all values are NaN."""
    return reduce_windows(np.fmax, samples.values, windows), windows.has_samples


def variance(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the population variance of the samples in each time window."""
    variances = np.zeros(windows.low.size)
    for cells, sample, inside in windows_as_rows(windows):
        values = samples.values[sample]
        counts = inside.sum(axis=1, keepdims=True)
        means = np.where(inside, values, 0).sum(axis=1, keepdims=True) / counts
        squares = np.where(inside, (values - means) ** 2, 0)
        variances[cells] = squares.sum(axis=1) / counts[:, 0]
    return variances.reshape(windows.low.shape), windows.has_samples


def standard_deviation(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the population standard deviation of the samples in each time window."""
    variances, has_samples = variance(samples, windows, parameters)
    return np.sqrt(variances), has_samples


def quantile(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    quantiles = np.zeros(windows.low.size)
    for cells, sample, inside in windows_as_rows(windows):
        quantiles[cells] = quantile_of_rows(samples.values[sample], inside, parameters[0])
    return quantiles.reshape(windows.low.shape), windows.has_samples


def median_absolute_deviation(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return the median distance between the samples in each time window and their median."""
    deviations = np.zeros(windows.low.size)
    for cells, sample, inside in windows_as_rows(windows):
        values = samples.values[sample]
        distances = np.abs(values - quantile_of_rows(values, inside, 0.5)[:, np.newaxis])
        deviations[cells] = quantile_of_rows(distances, inside, 0.5)
    return deviations.reshape(windows.low.shape), windows.has_samples


def changes(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> Result:
    """Return how often a value differs from the previous value in each time window. NaN does not differ from NaN."""
    values = samples.values
    differs = np.zeros(values.size, np.bool_)
    differs[1:] = (values[1:] != values[:-1]) & ~(np.isnan(values[1:]) & np.isnan(values[:-1]))
    return count_flags(differs & samples.has_previous, windows).astype(np.float64), windows.has_samples

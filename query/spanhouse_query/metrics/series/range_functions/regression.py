"""The PromQL functions `deriv`, `predict_linear` and `double_exponential_smoothing`."""

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.window_reduction import take_values, windows_as_rows
from spanhouse_query.store_access import compute_budget

_SMOOTHING_COST = 40
"""Cost for `compute_budget` of a sample in a window."""


def slope(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    """Return the slope per second of the least-squares line through the samples in each time window."""
    origin = take_values(samples.ts, windows.low)
    return _fit_lines(samples, windows, origin)[0], windows.counts >= 2


def prediction(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    """Predict the value of each series `parameters[0]` seconds after the end of each time window.

    The prediction lies on the least-squares line through the samples in the window.
    """
    origin = np.broadcast_to(windows.ends, windows.low.shape).astype(np.float64)
    slopes, values = _fit_lines(samples, windows, origin)
    return slopes * parameters[0] + values, windows.counts >= 2


def smooth(samples: Samples, windows: Windows, parameters: tuple[float, ...]) -> tuple[Floats, Bools]:
    """Smooth the samples in each time window by double exponential smoothing.

    parameters: the smoothing factors for level and trend.
    """
    level_factor, trend_factor = parameters
    previous = level = take_values(samples.values, windows.low)
    trend = take_values(samples.values, windows.low + 1) - level
    longest = int(windows.counts.max(initial=0))
    cells = windows.low.size
    compute_budget.charge(longest * cells, _SMOOTHING_COST, f"{longest * cells:,} samples in {cells:,} windows")
    for place in range(1, longest):
        compute_budget.check_deadline()
        inside = place < windows.counts
        value = take_values(samples.values, windows.low + place)
        if place > 1:
            trend = np.where(inside, trend_factor * (level - previous) + (1 - trend_factor) * trend, trend)
        previous = level
        level = np.where(inside, level_factor * value + (1 - level_factor) * (level + trend), level)
    return level, windows.counts >= 2


def _fit_lines(samples: Samples, windows: Windows, origin: Floats) -> tuple[Floats, Floats]:
    """Fit a least-squares line through the samples in each time window.

    Return the slope per second, and the value of the line at the timestamp `origin` (milliseconds).
    """
    slopes, values = np.zeros(windows.low.size), np.zeros(windows.low.size)
    for cells, sample, inside in windows_as_rows(windows):
        x = (samples.ts[sample] - origin.ravel()[cells, np.newaxis]) / 1000
        slopes[cells], values[cells] = _least_squares(x, samples.values[sample], inside)
    return slopes.reshape(windows.low.shape), values.reshape(windows.low.shape)


def _least_squares(x: Floats, y: Floats, inside: Bools) -> tuple[Floats, Floats]:
    """Fit a least-squares line through the selected points in each row.

    Return the slope, and the value at x = 0. inside: which points are selected.
    """
    count = inside.sum(axis=1)
    mean_x, mean_y = (np.where(inside, values, 0).sum(axis=1) / count for values in (x, y))
    deviation = np.where(inside, x - mean_x[:, np.newaxis], 0)
    products = np.where(inside, deviation * (y - mean_y[:, np.newaxis]), 0)
    slopes = products.sum(axis=1) / (deviation**2).sum(axis=1)
    return slopes, mean_y - slopes * mean_x

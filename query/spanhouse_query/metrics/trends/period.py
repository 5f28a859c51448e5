"""The search for the period with which the values of a series repeat.

Two methods have to agree. The spectrum shows whether a frequency stands out from noise, whose low frequencies may be
stronger (a first-order autoregressive background). The autocorrelation shows after how many steps the whole shape
repeats, even if it is not a sinusoid and most of its power is in harmonics.
"""

import math

import numpy as np

from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.trends.season import Phases, fit_seasonal_line

MIN_CYCLES = 3
_MIN_POINTS = 8
_MIN_CORRELATION = 0.1
_FALSE_ALARM_PROBABILITY = 1e-4
_BACKGROUND_CORRELATIONS = np.concatenate([np.linspace(0, 0.9, 19), [0.93, 0.96, 0.98, 0.99, 0.995]])


def find_period(values: Floats) -> float | None:
    """Return the period in steps with which values repeat, or None if nothing repeats at least three times.

    The period is at least 2. values: evenly spaced values, NaN for missing ones. At least half of the values are
    necessary.
    """
    times = np.flatnonzero(~np.isnan(values)).astype(np.float64)
    if len(times) < max(_MIN_POINTS, len(values) / 2):
        return None
    points = values[times.astype(np.int64)]
    line = fit_seasonal_line(times, points, Phases())
    if line is None or _is_rounding_error(line.residuals, points):
        return None
    cycles = _strongest_frequency(np.interp(np.arange(len(values)), times, line.residuals))
    if cycles is None:
        return None
    correlation = _autocorrelation(times.astype(np.int64), line.residuals, len(values))
    lag = _find_lag(correlation, cycles, len(values))
    return None if lag is None else _refine(times, points, correlation, lag)


def _is_rounding_error(residuals: Floats, values: Floats) -> bool:
    return float(np.abs(residuals).max()) <= 1e-9 * float(np.abs(values).max())


def _strongest_frequency(values: Floats) -> int | None:
    """Return the frequency that stands out most from noise, in cycles over the whole series.

    Return None if no frequency is significant.
    """
    size = len(values)
    tapered = (values - values.mean()) * np.hanning(size)
    power = np.abs(np.fft.rfft(tapered)[1 : size // 2 + 1]) ** 2
    power = power + 1e-15 * power.max()
    cycles = np.arange(1, len(power) + 1)
    ratio = power / _background(power, cycles / size)
    ratio[cycles < MIN_CYCLES] = 0
    best = int(np.argmax(ratio))
    return int(cycles[best]) if ratio[best] > math.log(len(power) / _FALSE_ALARM_PROBABILITY) else None


def _background(power: Floats, frequencies: Floats) -> Floats:
    """Estimate the power of the noise at each frequency of a spectrum.

    The estimate uses medians, so that it does not depend on peaks.
    """
    waves = np.cos(2 * np.pi * frequencies)
    correlations = _BACKGROUND_CORRELATIONS[:, None]
    shapes = 1 / (1 + correlations**2 - 2 * correlations * waves)
    logs = np.log(power / shapes)
    medians = np.median(logs, axis=1, keepdims=True)
    best = int(np.argmin(np.abs(logs - medians).mean(axis=1)))
    background: Floats = shapes[best] * math.exp(float(medians[best, 0])) / math.log(2)
    return background


def _autocorrelation(times: Integers, residuals: Floats, size: int) -> Floats:
    """Return how strongly a series correlates with itself after each number of steps (lag).

    Pairs of points of which one is missing are ignored.
    """
    mask, padded = np.zeros(2 * size), np.zeros(2 * size)
    mask[times], padded[times] = 1, residuals
    pairs = np.fft.irfft(np.abs(np.fft.rfft(mask)) ** 2)[:size]
    products = np.fft.irfft(np.abs(np.fft.rfft(padded)) ** 2)[:size]
    means = np.where(pairs > 0.5, products / np.maximum(pairs, 0.5), 0)
    correlation: Floats = means / means[0]
    return correlation


def _find_lag(correlation: Floats, cycles: int, size: int) -> int | None:
    """Return the number of steps (lag) after which a series repeats, or None if the series does not repeat.

    This is the shortest lag with about the best correlation, of which the strongest frequency is a harmonic. About the
    best means within a tenth plus twice the standard error.
    """
    lags = [
        lag
        for lag in range(2, size // MIN_CYCLES + 1)
        if _is_peak(correlation, lag) and _is_harmonic(cycles, lag, size)
    ]
    best = max((float(correlation[lag]) for lag in lags), default=0.0)
    if best < _MIN_CORRELATION:
        return None
    minimum = 0.9 * best - 2 / math.sqrt(size)
    return next(lag for lag in lags if correlation[lag] >= minimum)


def _is_harmonic(cycles: int, lag: int, size: int) -> bool:
    """Return whether a frequency may be a harmonic of a period, given the resolution of both.

    cycles: the frequency in cycles over the whole series. lag: the period in steps.
    """
    harmonic = max(1, round(cycles * lag / size))
    expected = harmonic * size / lag
    return abs(cycles - expected) <= 1 + expected / (2 * lag)


def _is_peak(correlation: Floats, lag: int) -> bool:
    distance = max(1, lag // 4)
    return bool(correlation[lag] == correlation[lag - distance : lag + distance + 1].max())


def _refine(times: Floats, values: Floats, correlation: Floats, lag: int) -> float:
    """Determine the period of a series more exactly, from the autocorrelation at multiples of the period.

    A whole number is preferred if it fits as well.
    """
    period = float(lag)
    for multiple in range(2, len(correlation) // 2 // lag + 1):
        period = _peak_near(correlation, multiple * period, distance=max(1, math.ceil(period / 10))) / multiple
    whole = float(max(2, round(period)))
    if _residual_squares(times, values, whole) <= 1.05 * _residual_squares(times, values, period):
        return whole
    return period


def _peak_near(correlation: Floats, center: float, *, distance: int) -> float:
    """Return the number of steps (lag) at which the autocorrelation has a peak near `center`.

    The lag is interpolated by the parabola through the three highest values.
    """
    start = max(1, round(center) - distance)
    lag = start + int(np.argmax(correlation[start : round(center) + distance + 1]))
    before, at, after = correlation[lag - 1], correlation[lag], correlation[min(lag + 1, len(correlation) - 1)]
    curvature = before - 2 * at + after
    shift = 0.5 * float((before - after) / curvature) if curvature < 0 else 0.0
    return lag + max(-0.5, min(0.5, shift))


def _residual_squares(times: Floats, values: Floats, period: float) -> float:
    model = fit_seasonal_line(times, values, Phases(period))
    return math.inf if model is None else float(model.residuals @ model.residuals)

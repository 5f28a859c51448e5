"""Fitting of a trend line, with a season (repeating pattern) if there is one, and forecasts from it.

Confidence intervals take into account that consecutive residuals are correlated (first-order autoregression). With the
correlation r, (1 + r) / (1 - r) points count as one independent point.
"""

import math
from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.trends.period import find_period
from spanhouse_query.metrics.trends.season import Phases, SeasonalLine, fit_seasonal_line
from spanhouse_query.metrics.trends.student import two_sided_quantile

_MIN_POINTS = 4
_MAX_VALUE = 1e300
"""Forecasts from larger values could overflow."""
_MAX_CORRELATION = 0.99


@dataclass(frozen=True, slots=True)
class Forecast:
    """Expected future values of a series.

    low, high: the interval in which a future value lies with the confidence of the fitted trend.
    """

    value: Floats
    low: Floats
    high: Floats


@dataclass(frozen=True, slots=True)
class Fit:
    """The trend that was fitted to the values of a series. Times are steps since the start of the series.

    model: line and season of the values divided by `scale`, because squares of large values would overflow.
    slope: change per step, which lies in [slope_low, slope_high] with the given confidence.
    first, last: times of the first and the last value.
    start: value of the line at `first`, without the season.
    r2: fraction of the variance without the season that the line explains.
    deviation: standard deviation of the residuals.
    correlation: correlation of consecutive residuals.
    size: number of steps.
    degrees: degrees of freedom of the confidence intervals.
    """

    model: SeasonalLine
    scale: float
    confidence: float
    slope: float
    slope_low: float
    slope_high: float
    first: int
    last: int
    start: float
    r2: float
    deviation: float
    correlation: float
    size: int
    degrees: int

    @property
    def change(self) -> float:
        """Change of the trend line from the first value to the last."""
        return self.slope * (self.last - self.first)

    @property
    def period(self) -> float | None:
        """Length of the season (repeating pattern) in steps, or None without a season."""
        return self.model.phases.period

    @property
    def amplitude(self) -> float:
        """Half of the difference between the highest and the lowest point of the season; 0 without a season."""
        season = self.model.season
        return float(season.max() - season.min()) / 2 * self.scale

    @property
    def strength(self) -> float:
        """Fraction of the variance without the trend line that the season (repeating pattern) explains."""
        seasonal = float(self.model.sizes @ self.model.season**2)
        residual = float(self.model.residuals @ self.model.residuals)
        return seasonal / (seasonal + residual) if seasonal else 0.0

    def forecast(self, steps: int) -> Forecast:
        """Return the expected values after the end of the series, if trend line and season continue.

        steps: number of values.
        """
        times = np.arange(self.size, self.size + steps, dtype=np.float64)
        value = self.model.at(times) * self.scale
        phase = self.model.phases.of(times)
        distance = times - self.model.mean_times[phase]
        line_variance = 1 / self.model.sizes[phase] + distance**2 / self.model.spread
        width = two_sided_quantile(self.confidence, self.degrees) * self.deviation
        margin = width * np.sqrt(1 + _points_per_independent_point(self.correlation) * line_variance)
        return Forecast(value, value - margin, value + margin)


def fit_trend(values: Floats, *, confidence: float = 0.95, seasonal: bool = True) -> Fit | None:
    """Fit a trend line and a season to evenly spaced values, or return None for fewer than four values.

    NaN, infinity and values beyond 1e300 are ignored. seasonal: whether to look for a season (repeating pattern).
    """
    values = np.where(np.abs(values) <= _MAX_VALUE, values, np.nan)
    times = np.flatnonzero(~np.isnan(values)).astype(np.float64)
    if len(times) < _MIN_POINTS:
        return None
    points = values[times.astype(np.int64)]
    scale = float(np.abs(points).max()) or 1.0
    period = find_period(values / scale) if seasonal else None
    model = fit_seasonal_line(times, points / scale, Phases(period)) if period else None
    if model is None or len(times) - model.phases.count - 1 < 2:
        model = fit_seasonal_line(times, points / scale, Phases())
    return None if model is None else _fit(model, scale, times, confidence, size=len(values))


def _fit(model: SeasonalLine, scale: float, times: Floats, confidence: float, *, size: int) -> Fit:
    free = len(times) - model.phases.count - 1
    correlation = _correlation(times, model.residuals)
    points_per_independent_point = _points_per_independent_point(correlation)
    degrees = max(1, math.floor(free / points_per_independent_point))
    deviation = float(np.linalg.norm(model.residuals)) / math.sqrt(free)
    error = deviation * math.sqrt(points_per_independent_point / model.spread)
    margin = two_sided_quantile(confidence, degrees) * error
    start = model.mean_values - model.slope * (model.mean_times - times[0])
    return Fit(
        model=model,
        scale=scale,
        confidence=confidence,
        slope=model.slope * scale,
        slope_low=(model.slope - margin) * scale,
        slope_high=(model.slope + margin) * scale,
        first=int(times[0]),
        last=int(times[-1]),
        start=float(np.average(start, weights=model.sizes)) * scale,
        r2=_explained_fraction(model),
        deviation=deviation * scale,
        correlation=correlation,
        size=size,
        degrees=degrees,
    )


def _explained_fraction(model: SeasonalLine) -> float:
    """Return the fraction of the variance that the trend line explains, or 1 if there is no variance."""
    line_squares = model.slope**2 * model.spread
    residual = float(model.residuals @ model.residuals)
    return line_squares / (line_squares + residual) if line_squares + residual else 1.0


def _correlation(times: Floats, residuals: Floats) -> float:
    """Return the correlation of consecutive residuals, from 0 to 0.99.

    The result is corrected for small numbers of points (Kendall 1954).
    """
    is_consecutive = np.diff(times) == 1
    variance = float((residuals**2).mean())
    if variance == 0 or not is_consecutive.any():
        return 0.0
    raw = float((residuals[1:] * residuals[:-1])[is_consecutive].mean()) / variance
    return min(_MAX_CORRELATION, max(0.0, raw + (1 + 4 * raw) / len(residuals)))


def _points_per_independent_point(correlation: float) -> float:
    return (1 + correlation) / (1 - correlation)

"""Least-squares fit of a trend line together with a season (repeating pattern).

The model is the mean of each phase of the season plus a slope times the time. That is a regression with an indicator
variable for each phase. By the Frisch-Waugh-Lovell theorem, the slope is the regression of the values on the times
after both have been reduced by the mean of their phase.
"""

from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Floats, Integers


@dataclass(frozen=True, slots=True)
class Phases:
    """The phases into which the period of a season (repeating pattern) is divided.

    period: length in steps, or None for a series without a season, which has one phase.
    """

    period: float | None = None

    @property
    def count(self) -> int:
        return 1 if self.period is None else max(2, round(self.period))

    def of(self, times: Floats) -> Integers:
        """Return the phase of the season at each time. times: steps since the start of the series."""
        if self.period is None:
            return np.zeros(len(times), np.int64)
        phase: Integers = np.floor(np.mod(times / self.period, 1.0) * self.count + 1e-9).astype(np.int64)
        return phase % self.count


@dataclass(frozen=True, slots=True)
class SeasonalLine:
    """A trend line with a season (repeating pattern), fitted to the values of a series.

    sizes, mean_times, mean_values: number of points, mean time and mean value for each phase of the season.
    spread: sum of the squared distances between the times and the mean time of their phase.
    residuals: values minus the fitted values.
    """

    phases: Phases
    slope: float
    spread: float
    sizes: Floats
    mean_times: Floats
    mean_values: Floats
    residuals: Floats

    def at(self, times: Floats) -> Floats:
        """Return the fitted values at the given times. times: steps since the start of the series."""
        phase = self.phases.of(times)
        values: Floats = self.mean_values[phase] + self.slope * (times - self.mean_times[phase])
        return values

    @property
    def season(self) -> Floats:
        """The difference between the season and the trend line for each phase, zero on average."""
        levels = self.mean_values - self.slope * self.mean_times
        season: Floats = levels - np.average(levels, weights=self.sizes)
        return season


def fit_seasonal_line(times: Floats, values: Floats, phases: Phases) -> SeasonalLine | None:
    """Fit a trend line and a season (repeating pattern) to values.

    Return None if a phase of the season has no point, or if no phase has points at different times.
    """
    phase = phases.of(times)
    sizes = np.bincount(phase, minlength=phases.count).astype(np.float64)
    if not sizes.all():
        return None
    mean_times = np.bincount(phase, times, phases.count) / sizes
    mean_values = np.bincount(phase, values, phases.count) / sizes
    centered_times = times - mean_times[phase]
    spread = float(centered_times @ centered_times)
    if spread == 0:
        return None
    centered_values = values - mean_values[phase]
    slope = float(centered_times @ centered_values) / spread
    residuals = centered_values - slope * centered_times
    return SeasonalLine(phases, slope, spread, sizes, mean_times, mean_values, residuals)

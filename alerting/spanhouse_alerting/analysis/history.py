"""The history of a series, as the statistics of Insights take it."""

from dataclasses import dataclass
from typing import Literal

import numpy as np
from spanhouse_query.interface.series import Floats
from spanhouse_runtime.units import DAY_MS


@dataclass(frozen=True, slots=True)
class History:
    """Evenly spaced values that are not negative, with NaN for missing ones.

    start: the beginning of the first step. step: milliseconds, a divisor of an hour.
    kind: `count` for events in a step, `ratio` for a share of events, `level` for a latency or gauge.
    counts: the stored events behind each value. min_change: the least difference that matters, in the values' unit.
    """

    values: Floats
    start: int
    step: int
    kind: Literal["count", "ratio", "level"] = "level"
    counts: Floats | None = None
    min_change: float = 0.0

    @property
    def steps_per_day(self) -> int:
        return DAY_MS // self.step

    def weekdays(self) -> Floats:
        """Return for each step the days since Monday, 00:00 UTC."""
        instants = self.start + self.step * np.arange(self.values.size)
        return (instants + 3 * DAY_MS) % (7 * DAY_MS) / DAY_MS  # the epoch is a Thursday

    def sampling_variance(self, expected: Floats) -> Floats:
        """Return the variance that chance alone gives the square root of each value."""
        if self.kind == "count":
            return self._sampling_weights() / 4  # of a Poisson distribution, whatever its mean
        if self.counts is None:
            return np.zeros(expected.size)
        events: Floats = np.fmax(self.counts, 1)
        if self.kind == "ratio":
            return 1 / (4 * events)
        return expected / events  # single durations are assumed to deviate by twice their mean

    def _sampling_weights(self) -> Floats:
        """Return for each step of a count how many events a stored one stands for."""
        if self.counts is None:
            return np.ones(self.values.size)
        weights = np.fmax(self.values / np.fmax(self.counts, 1), 1)
        # A step is compared with the week before it, so the lowest sampling rate of that time counts.
        return rolling(np.maximum, weights, 7 * self.steps_per_day)

    def by_day(self, values: Floats) -> Floats:
        """Return a row for each 24 hours, counted from the end. The first row is filled up with NaN."""
        padding = np.full(-values.size % self.steps_per_day, np.nan)
        return np.concatenate([padding, values]).reshape(-1, self.steps_per_day)


def middle_values(rows: Floats) -> tuple[Floats, Floats]:
    """Return the lower and the upper median of each column without its missing values, or NaN if it has none."""
    ordered, count = np.sort(rows, axis=0), np.isfinite(rows).sum(axis=0)
    columns = np.arange(rows.shape[1])
    return ordered[(count - 1) // 2, columns], ordered[count // 2, columns]


def rolling(extreme: np.ufunc, values: Floats, hours: int) -> Floats:
    """Return the minimum or maximum of so many hours up to each hour. Each step doubles the window."""
    extremes, width = values.copy(), 1
    while shift := min(width, hours - width):
        extremes[shift:] = extreme(extremes[shift:], extremes[:-shift])
        width += shift
    return extremes


def fill_gaps(values: Floats) -> Floats:
    """Return the values from the first to the last present one. A missing one repeats the one before it."""
    present = np.flatnonzero(np.isfinite(values))
    return values[np.repeat(present, np.diff(present, append=present[-1] + 1))]

"""Periods in which a series is unusual for the time of day and week. docs/internals/insights.md has the method."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from spanhouse_query.interface.series import Floats
from spanhouse_runtime.units import HOUR_MS

from spanhouse_alerting.analysis.growth import rolling
from spanhouse_alerting.analysis.history import History

_DAYS = range(1, 8)
_WEEKS = (7, 14, 21)
_SATURDAY = 5
_MIN_THRESHOLD = 4.0  # standard deviations
_MIN_NOISE = 0.025  # of a square root; with the threshold, a fifth of the value
_BURST_HEADROOM = 1.5
_SHORT_PERIOD_SCORE = 2.0
_WEEKEND_FACTOR = 4


@dataclass(frozen=True, slots=True)
class Period:
    """A time outside of the band, with the figures of its worst step. The edge of the band has a score of 1."""

    start: int
    end: int
    value: float
    expected: float
    score: float


@dataclass(frozen=True, slots=True)
class Band:
    """The normal range of each step, NaN where it is unknown, and the unusual periods in order of time."""

    expected: Floats
    low: Floats
    high: Floats
    periods: list[Period]


def find_unusual(history: History) -> Band | None:
    """Compare each step with earlier days. Return None if no step of the last day has two days to compare with."""
    if history.values.size <= 2 * history.steps_per_day:
        return None
    # The noise of a count's square root does not depend on the count.
    roots = np.sqrt(np.maximum(history.values, 0))
    lower, expected, upper = _usual_range(history, roots)
    if np.isnan(roots - expected)[-history.steps_per_day :].all():
        return None
    noise = _relative_noise(history, roots, expected)
    margins = []
    for edge, excess in ((lower, lower - roots), (upper, roots - upper)):
        deviation = np.sqrt(history.sampling_variance(edge**2) + (noise * edge) ** 2) + 1e-9
        margins.append(deviation * _threshold(history, excess / deviation))
    scores = np.maximum(roots - upper, 0) / margins[1] - np.maximum(lower - roots, 0) / margins[0]
    low = np.maximum(lower - margins[0], 0) ** 2
    return Band(expected**2, low, (upper + margins[1]) ** 2, _periods(history, expected**2, scores))


def _usual_range(history: History, roots: Floats) -> tuple[Floats, Floats, Floats]:
    expected = np.roll(roots, history.steps_per_day)
    return rolling(np.fmin, expected, 3), expected, rolling(np.fmax, expected, 3)


def _relative_noise(history: History, roots: Floats, expected: Floats) -> float:
    return 0.1


def _threshold(history: History, scores: Floats) -> float:
    return _MIN_THRESHOLD


def _periods(history: History, expected: Floats, scores: Floats) -> list[Period]:
    """Return the runs of steps on one side of the band that last for half an hour and two steps, or are far outside."""
    min_steps = max(2, HOUR_MS // 2 // history.step)
    periods = []
    for distances in (scores, -scores):
        runs = np.flatnonzero(np.diff(distances > 1, prepend=False, append=False)).reshape(-1, 2)
        for first, stop in runs.tolist():
            worst = first + distances[first:stop].argmax()
            score = float(distances[worst])
            if stop - first >= min_steps or score >= _SHORT_PERIOD_SCORE:
                start, end = history.start + first * history.step, history.start + stop * history.step
                periods.append(Period(start, end, float(history.values[worst]), float(expected[worst]), score))
    return sorted(periods, key=lambda period: period.start)

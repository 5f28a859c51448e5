"""Periods in which a series is unusual for the time of day and week. docs/internals/insights.md has the method."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from spanhouse_query.interface.series import Bools, Floats
from spanhouse_runtime.units import HOUR_MS

from spanhouse_alerting.analysis.history import History, middle_values, rolling

_DAYS = range(1, 8)
_WEEKS = (7, 14, 21)
_SATURDAY = 5
_MAX_WEEKEND_RISE = 2
_MIN_THRESHOLD = 4.0  # standard deviations
_MIN_NOISE = 0.03  # of a square root; at the threshold, this is a quarter of the value
# Bursts on a third of the days, and at least on so many, are a habit of the series.
_HABIT_DAYS = 3
_BURST_HEADROOM = 2.5
_SHORT_PERIOD_SCORE = 2.0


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


def find_unusual(history: History, days: float = 7) -> Band | None:
    """Examine the last days. Return None if they have no unusual period and the last day cannot be compared.

    The band of these days comes from the time before them, so that repeated failures do not become usual.
    """
    if history.values.size <= 2 * history.steps_per_day:
        return None
    # The noise of a count's square root does not depend on the count.
    roots = np.sqrt(np.maximum(history.values, 0))
    first_examined = max(0, roots.size - round(days * history.steps_per_day))
    reference, is_repeated = _repeat_earlier_week(history, roots, first_examined)
    lower, expected, upper = _usual_range(history, reference)
    if np.isnan(roots - expected).all():
        return None
    baseline = np.where(is_repeated, np.nan, roots)
    # The first weekend has no lower edge. Its difference from workdays is no noise.
    comparable = np.where(lower > 0, baseline, np.nan)
    has_enough = np.isfinite(comparable).sum() >= history.steps_per_day
    noise = _relative_noise(history, comparable if has_enough else baseline, expected)
    # A new series needs examined days to measure its noise, but they may only double that of its first days.
    first_compared = int(np.isfinite(roots - expected).argmax())
    is_early = np.arange(roots.size) < max(first_examined, first_compared + history.steps_per_day)
    noise = min(noise, 2 * _relative_noise(history, np.where(is_early, baseline, np.nan), expected))
    below = _margin(history, lower, lower - baseline, noise, first_examined)
    above = _margin(history, upper, baseline - upper, noise, first_examined)
    scores = np.maximum(roots - upper, 0) / above - np.maximum(lower - roots, 0) / below
    low, high = np.maximum(lower - below, 0) ** 2, (upper + above) ** 2
    if history.kind == "ratio":
        high = np.minimum(high, 1)
    periods = _periods(history, expected**2, scores)
    if not periods and np.isnan(scores[-history.steps_per_day :]).all():
        return None
    return Band(expected**2, low, high, periods)


def _repeat_earlier_week(history: History, roots: Floats, first: int) -> tuple[Floats, Bools]:
    """Replace the steps from `first` with those of the week before it, and mark them. A new series has none yet."""
    week = 7 * history.steps_per_day
    reference, is_repeated = roots.copy(), np.zeros(roots.size, bool)
    for start in range(max(first, week), roots.size, week):
        steps = np.arange(start, min(start + week, roots.size))
        steps = steps[np.isfinite(reference[steps - week])]
        reference[steps], is_repeated[steps] = reference[steps - week], True
    return reference, is_repeated


def _usual_range(history: History, roots: Floats) -> tuple[Floats, Floats, Floats]:
    """Return the lowest, the expected and the highest value of a typical earlier day around the time of each step."""
    weekdays = history.weekdays()
    is_weekend = weekdays >= _SATURDAY
    days = _days_ago(history, roots, _DAYS)
    is_alike = np.isfinite(days) & (_days_ago(history, is_weekend.astype(float), _DAYS) == is_weekend)
    has_few_alike = is_alike.sum(axis=0) < 2

    def typical(values: Floats, extreme: np.ufunc) -> tuple[Floats, Floats]:
        similar_days = np.where(is_alike | has_few_alike, _days_ago(history, values, _DAYS), np.nan)
        weeks = _days_ago(history, values, _WEEKS)
        return extreme(*middle_values(similar_days)), extreme(*middle_values(weeks))

    # The same weekday knows weekly jobs and the weekend of any time zone. Recent days know the present level.
    lows, highs = _within_an_hour(history, roots, np.fmin), _within_an_hour(history, roots, np.fmax)
    lower, upper = np.fmin(*typical(lows, np.fmin)), np.fmax(*typical(highs, np.fmax))
    expected, weekly = typical(roots, np.fmin)
    known_days = np.isfinite(days).sum(axis=0)
    is_unknown = known_days < 2

    # A weekend that has not been seen yet may differ from all other days, and time zones move it by half a day.
    is_unseen = np.isnan(weekly) & (has_few_alike | (weekdays >= _SATURDAY - 0.5) | (weekdays < 0.5))
    lower[is_unseen] = 0
    upper[is_unseen] = np.fmax.reduce(_days_ago(history, highs, _DAYS))[is_unseen]
    if history.kind == "count":
        upper[is_unseen] *= np.sqrt(_MAX_WEEKEND_RISE)
        may_be_monday = (weekdays >= 6.5) | (weekdays < 1.5)
        is_unknown |= is_unseen & may_be_monday & (known_days == 2)
    lower[is_unknown] = expected[is_unknown] = upper[is_unknown] = np.nan
    return lower, expected, upper


def _days_ago(history: History, values: Floats, days: Sequence[int]) -> Floats:
    """Return for each number of days a row with the values that long before each step."""
    rows = np.full((len(days), values.size), np.nan)
    for row, day in zip(rows, days, strict=True):
        lag = day * history.steps_per_day
        row[lag:] = values[:-lag]
    return rows


def _within_an_hour(history: History, values: Floats, extreme: np.ufunc) -> Floats:
    """Return the extreme of the hour before and after each step, which allows for late jobs and summer time."""
    hour = HOUR_MS // history.step
    padded = np.concatenate([values, np.full(hour, np.nan)])
    extremes = rolling(extreme, padded, 2 * hour + 1)[hour:]
    return np.where(np.isnan(values), np.nan, extremes)


def _relative_noise(history: History, roots: Floats, expected: Floats) -> float:
    """Return the standard deviation that few events do not explain, as a share of the expected value."""
    excess = (roots - expected) ** 2 - history.sampling_variance(expected**2)
    is_usable = np.isfinite(excess) & (expected > 0)
    if history.kind != "level":
        # Fewer than four expected events differ from day to day by chance alone.
        is_usable &= expected**2 >= 16 * history.sampling_variance(expected**2)
    variances = np.sort(excess[is_usable] / expected[is_usable] ** 2)
    if not variances.size:
        return _MIN_NOISE
    # Two thirds of normal noise are within one standard deviation. Outliers do not move that quantile.
    return float(np.sqrt(max(variances[2 * variances.size // 3], _MIN_NOISE**2)))


def _margin(history: History, edge: Floats, excess: Floats, noise: float, first_examined: int) -> Floats:
    """Return how far each step may go beyond an edge of the usual range."""
    # A series that is idle at this time has no level for its noise to be relative to.
    level = np.maximum(edge, np.nanmean(edge) / 2)
    deviation = np.sqrt(history.sampling_variance(edge**2) + (noise * level) ** 2) + 1e-9
    scores = np.fmax(excess / deviation, 0)
    lasting = np.maximum(rolling(np.minimum, scores, 2), scores / _SHORT_PERIOD_SCORE)
    peaks = np.fmax.reduce(history.by_day(lasting), axis=1)
    # A new series learns its habits while it is examined, but each day only from those before it.
    earlier_days = first_examined // history.steps_per_day
    rank = max(_HABIT_DAYS, earlier_days // 3)
    habits = [np.sort(np.append(peaks[: max(day, earlier_days)], [0] * rank))[-rank] for day in range(peaks.size)]
    habit = np.repeat(habits, history.steps_per_day)[-edge.size :]
    threshold = np.maximum(_MIN_THRESHOLD, _BURST_HEADROOM * habit)
    margin: Floats = np.maximum(threshold * deviation, np.sqrt(edge**2 + history.min_change) - edge)
    return margin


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

"""Slow trends and lasting steps of a series, without its daily and weekly pattern.

1. Each day is reduced to one level, which removes the daily pattern.
2. The levels are modelled as a weekly pattern plus a ramp, which is flat, changes evenly from one day to a later one,
   and is flat again. All pairs of days and several weekly patterns are tried, and the most significant ramp wins.
3. The ramp counts if it stands out from the noise, has lasted, and is large enough to matter.

A ramp of up to two days is a step, as in 10 10 10 10 10 20 20 20 20 20. A longer one is a trend, as in 10 11 12 … 19.
Missing values and days are NaN.
"""

from dataclasses import dataclass
from typing import Literal

import numpy as np
from spanhouse_query.interface.series import Bools, Floats, Integers
from spanhouse_runtime.units import DAY_MS

from spanhouse_alerting.analysis.history import History, middle_values

MIN_DAYS = 8
"""With less, the end of a weekend looks like a step."""
_MIN_SIGNIFICANCE = 5  # standard errors; many ramps are tried, and days are not independent
_CLEAR_SIGNIFICANCE = 2 * _MIN_SIGNIFICANCE
_MIN_FACTOR = 1.2  # between the lower and the higher level
_CHANCE_DEVIATIONS = 4  # standard deviations of a daily level that chance may explain
_MIN_COVERAGE = 0.75  # of the usual number of values in a day
_RECENT_DAYS = 2  # one of them must have a level
_LASTING_DAYS = 3
_MIN_REMAINING_SHARE = 0.5  # of the change, on the last day
_STEP_DAYS = 2  # a step in the middle of a day shows in two daily levels

_WEEK_DAYS = 7
_WEEKEND_DAYS = 3  # days do not begin at local midnight, so a weekend touches three
_MIN_DAYS_FOR_WEEKENDS = MIN_DAYS + 2
_MIN_DAYS_FOR_OUTLIER = MIN_DAYS + 2
_MIN_DAYS_FOR_WEEKDAYS = 2 * _WEEK_DAYS
_OUTLIER_FACTOR = 3  # times the distance of any other day from its neighbours

_RAMP_PARAMETERS = 3  # first day, last day and height
_DEVIATION_PER_MEAN_ERROR = 1.25  # the standard deviation of normal noise, divided by its mean absolute value
_BEND_PENALTY = 1.3


@dataclass(frozen=True, slots=True)
class Drift:
    """How the daily level has changed from `before`, at about the time `start`, to `after` on the last day."""

    shape: Literal["steady", "trend", "step"]
    start: int
    before: float
    after: float


@dataclass(frozen=True, slots=True)
class Ramp:
    """A straight change between two days.

    first, last: the indexes of the last day at the old level and of the first day at the new one.
    significance: the height in standard errors. levels: of all days, without the weekly pattern.
    """

    first: int
    last: int
    height: float
    significance: float
    levels: Floats

    @property
    def is_step(self) -> bool:
        return self.last - self.first <= _STEP_DAYS


def find_drift(history: History) -> Drift | None:
    """Return the trend or step of a series, or None with too few days or without recent ones."""
    if history.values.size < history.steps_per_day:
        return None
    levels = _daily_levels(history)
    if np.isfinite(levels).sum() < MIN_DAYS or np.isnan(levels[-_RECENT_DAYS:]).all():
        return None
    mean = float(np.nanmean(levels))
    steady = Drift("steady", history.start, mean, mean)
    if not _matters(history, np.nanmin(levels), np.nanmax(levels)):
        return steady
    # Weekends and noise are factors, so the fit is on logarithms. The offset keeps them finite.
    offset = mean / 10 + 1e-9
    ramp = fit_ramp(np.log(levels + offset))
    if ramp is None:
        return steady
    levels = np.maximum(np.exp(ramp.levels) - offset, 0)
    before = float(np.nanmean(levels[: ramp.first + 1]))
    after = float(np.nanmean(levels[ramp.last :]))
    if not _matters(history, min(before, after), max(before, after)):
        return steady
    end = history.start + history.values.size * history.step
    days_since_start = levels.size - ramp.first - 1
    start = end - days_since_start * DAY_MS
    return Drift("step" if ramp.is_step else "trend", start, before, after)


def _daily_levels(history: History) -> Floats:
    """Return the mean of each day, or NaN if it has less than three quarters of the usual steps."""
    days = history.by_day(np.maximum(history.values, 0))
    present = np.isfinite(days).sum(axis=1)
    # A gap gets the median for its time of day, so that a missing night does not raise the level.
    profile, _ = middle_values(days)
    filled = np.where(np.isnan(days), profile, days)[:, np.isfinite(profile)]
    if not filled.size:
        return np.full(len(days), np.nan)
    # The highest sixth of a day is cut off, so that a job or an incident does not count as its level.
    ceilings = np.sort(filled)[:, [5 * filled.shape[1] // 6]]
    levels = np.minimum(filled, ceilings).mean(axis=1)
    usually_present = np.median(present[present > 0])
    return np.where(present >= _MIN_COVERAGE * usually_present, levels, np.nan)


def _matters(history: History, low: float, high: float) -> bool:
    """Return whether two daily levels differ by enough, and by more than few events explain."""
    variances = history.sampling_variance(np.full(history.values.size, low))[np.isfinite(history.values)]
    # The variances are those of the square roots of the values.
    deviation = np.sqrt(variances.mean() / history.steps_per_day)
    highest_by_chance = (np.sqrt(low) + _CHANCE_DEVIATIONS * deviation) ** 2
    return bool(high >= max(_MIN_FACTOR * low, low + history.min_change, highest_by_chance))


def fit_ramp(levels: Floats) -> Ramp | None:
    """Return the significant and lasting change of at least MIN_DAYS daily levels, if there is one."""
    ramp = max(_fit_weekly_patterns(levels), key=lambda ramp: ramp.significance)
    # Both the old and the new level must have lasted, or an incident would be a change.
    days = np.flatnonzero(np.isfinite(ramp.levels))
    begins_too_late = ramp.first >= days[-_LASTING_DAYS - 1]
    ends_too_early = ramp.last <= days[_LASTING_DAYS]
    if ramp.significance < _MIN_SIGNIFICANCE or begins_too_late or ends_too_early:
        return None
    remaining_share = (ramp.levels[days[-1]] - ramp.levels[ramp.first]) / ramp.height
    return ramp if remaining_share > _MIN_REMAINING_SHARE else None


def _fit_weekly_patterns(levels: Floats) -> list[Ramp]:
    """Return the best ramp for each weekly pattern that is worth trying.

    A pattern gives each day the number of a group, and each group has a level of its own. More groups need more days.
    """
    day_count = np.isfinite(levels).sum()
    weekdays = np.arange(levels.size) % _WEEK_DAYS
    patterns = [np.zeros_like(weekdays)]
    if day_count >= _MIN_DAYS_FOR_WEEKENDS:
        for weekend_start in range(_WEEK_DAYS):  # It depends on the country and the time zone.
            days_since_start = (weekdays - weekend_start) % _WEEK_DAYS
            patterns.append(np.minimum(days_since_start, _WEEKEND_DAYS))  # 0 1 2 3 3 3 3: workdays share a group
    ramps = [_best_ramp(levels, groups) for groups in patterns]

    # Looser models are the second choice, because they can explain a step as a trend.
    if max(ramp.significance for ramp in ramps) < _CLEAR_SIGNIFICANCE:
        if day_count >= _MIN_DAYS_FOR_WEEKDAYS:
            ramps.append(_best_ramp(levels, weekdays))
        is_outlier = _is_outlier(levels)
        if day_count >= _MIN_DAYS_FOR_OUTLIER and is_outlier.any():
            without_outlier = np.where(is_outlier, np.nan, levels)
            ramps += [_best_ramp(without_outlier, groups) for groups in patterns]
    return ramps


def _is_outlier(levels: Floats) -> Bools:
    """Mark a day, such as a holiday, that stands out from its neighbours far more than any other."""
    medians, _ = middle_values(np.stack([levels[:-2], levels[1:-1], levels[2:]]))
    distances = np.pad(np.nan_to_num(np.abs(levels[1:-1] - medians)), 1)
    second_largest = float(np.sort(distances)[-2])
    return distances > _OUTLIER_FACTOR * second_largest


def _best_ramp(levels: Floats, groups: Integers) -> Ramp:
    """Fit a level for each group of days and a ramp by least squares. The ramps between all days are tried at once."""
    days = np.flatnonzero(np.isfinite(levels))
    # Each pair of days is a candidate. `shapes` has a row for each day, and for each candidate a column from 0 to 1.
    pairs = np.argwhere(days[:, None] < days)
    firsts, lasts = days[pairs.T]
    shapes = np.clip((days[:, None] - firsts) / (lasts - firsts), 0, 1)

    # `group_mean @ values` gives each day the mean of its group. Without these means, only the height is left to fit.
    is_same_group = groups[days, None] == groups[days]
    group_mean = is_same_group / is_same_group.sum(axis=0)
    centred_shapes = shapes - group_mean @ shapes
    centred_levels = levels[days] - group_mean @ levels[days]
    spreads = (centred_shapes**2).sum(axis=0) + 1e-12  # never zero
    heights = centred_levels @ centred_shapes / spreads

    # Absolute errors give odd days less weight than squares.
    residuals = np.abs(centred_levels[:, None] - heights * centred_shapes)
    group_count = groups.max() + 1
    degrees_of_freedom = days.size - group_count - _RAMP_PARAMETERS
    min_error = np.ptp(levels[days]) / 100 + 1e-9  # keeps the significance of a perfect fit finite
    errors = _DEVIATION_PER_MEAN_ERROR * residuals.sum(axis=0) / degrees_of_freedom + min_error
    significances = np.abs(heights) * np.sqrt(spreads) / errors
    # A trend that begins or ends within the history must fit clearly better than one that does not.
    bends = (firsts > days[0]).astype(int) + (lasts < days[-1])
    bends[lasts - firsts <= _STEP_DAYS] = 1  # A step counts as one bend.
    best = (significances / _BEND_PENALTY**bends).argmax()

    weekly = group_mean @ (levels[days] - heights[best] * shapes[:, best])
    adjusted = levels.copy()
    adjusted[days] -= weekly - weekly.mean()
    return Ramp(int(firsts[best]), int(lasts[best]), float(heights[best]), float(significances[best]), adjusted)

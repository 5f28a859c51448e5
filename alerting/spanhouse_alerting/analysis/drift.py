"""Slow trends and lasting steps of a series, without its daily and weekly pattern."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

import numpy as np
from spanhouse_query.interface.series import Bools, Floats, Integers
from spanhouse_runtime.units import DAY_MS

from spanhouse_alerting.analysis.history import History, middle_values

MIN_DAYS = 8
"""With less, the end of a weekend looks like a step."""
_MIN_SIGNIFICANCE = 5  # standard errors; many ramps are tried, and days are not independent
_MIN_FACTOR = 1.2
_LASTING_DAYS = 3
_STEP_DAYS = 2  # a step in the middle of a day shows in two daily levels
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
    """A straight change between two days. levels: of all days, without the weekly pattern."""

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
    if np.isfinite(levels).sum() < MIN_DAYS or np.isnan(levels[-2:]).all():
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
    before, after = float(np.nanmean(levels[: ramp.first + 1])), float(np.nanmean(levels[ramp.last :]))
    if not _matters(history, min(before, after), max(before, after)):
        return steady
    end = history.start + history.values.size * history.step
    start = end - (levels.size - ramp.first - 1) * DAY_MS
    return Drift("step" if ramp.is_step else "trend", start, before, after)


def _daily_levels(history: History) -> Floats:
    """Return the mean of each day, or NaN if it has less than three quarters of the usual steps."""
    days = history.by_day(np.maximum(history.values, 0))
    present = np.isfinite(days).sum(axis=1)
    profile, _ = middle_values(days)
    filled = np.where(np.isnan(days), profile, days)[:, np.isfinite(profile)]
    if not filled.size:
        return np.full(len(days), np.nan)
    # The highest sixth of a day is cut off, so that a job or an incident does not count as its level.
    ceilings = np.sort(filled)[:, [5 * filled.shape[1] // 6]]
    levels = np.minimum(filled, ceilings).mean(axis=1)
    return np.where(present >= 0.75 * np.median(present[present > 0]), levels, np.nan)


def _matters(history: History, low: float, high: float) -> bool:
    """Return whether two daily levels differ by enough, and by more than few events explain."""
    variances = history.sampling_variance(np.full(history.values.size, low))[np.isfinite(history.values)]
    chance = 4 * np.sqrt(variances.mean() / history.steps_per_day)
    return bool(high >= max(_MIN_FACTOR * low, low + history.min_change, (np.sqrt(low) + chance) ** 2))


def fit_ramp(levels: Floats) -> Ramp | None:
    """Return the significant and lasting change of at least MIN_DAYS daily levels, if there is one."""
    count = np.isfinite(levels).sum()
    weekdays = np.arange(levels.size) % 7
    # A weekly pattern puts the days into groups with a level of their own. More groups need more days.
    patterns = [np.zeros_like(weekdays)]
    if count >= MIN_DAYS + 2:
        # A weekend touches three of these days, which depend on the country and the time zone.
        patterns += [np.minimum((weekdays - first) % 7, 3) for first in range(7)]
    ramps = [_best_ramp(levels, groups) for groups in patterns]
    # Looser models are the second choice, because they can explain a step as a trend.
    if max(ramp.significance for ramp in ramps) < 2 * _MIN_SIGNIFICANCE:
        if count >= 14:
            ramps.append(_best_ramp(levels, weekdays))
        is_outlier = _is_outlier(levels)
        if count >= MIN_DAYS + 2 and is_outlier.any():
            ramps += [_best_ramp(np.where(is_outlier, np.nan, levels), groups) for groups in patterns]
    ramp = max(ramps, key=lambda ramp: ramp.significance)
    # Both the old and the new level must have lasted, or an incident would be a change.
    days = np.flatnonzero(np.isfinite(ramp.levels))
    has_lasted = ramp.first < days[-_LASTING_DAYS - 1] and ramp.last > days[_LASTING_DAYS]
    if ramp.significance < _MIN_SIGNIFICANCE or not has_lasted:
        return None
    remaining_share = (ramp.levels[days[-1]] - ramp.levels[ramp.first]) / ramp.height
    return ramp if remaining_share > 0.5 else None


def _is_outlier(levels: Floats) -> Bools:
    """Mark a day, such as a holiday, that stands out from its neighbours far more than any other."""
    medians, _ = middle_values(np.stack([levels[:-2], levels[1:-1], levels[2:]]))
    distances = np.pad(np.nan_to_num(np.abs(levels[1:-1] - medians)), 1)
    return distances > 3 * float(np.sort(distances)[-2])


def _best_ramp(levels: Floats, groups: Integers) -> Ramp:
    """Fit a level for each group of days and a ramp by least squares. The ramps between all days are tried at once."""
    days = np.flatnonzero(np.isfinite(levels))
    firsts, lasts = days[np.argwhere(days[:, None] < days).T]
    shapes = np.clip((days[:, None] - firsts) / (lasts - firsts), 0, 1)
    is_same_group = groups[days, None] == groups[days]
    group_mean = is_same_group / is_same_group.sum(axis=0)
    centred_shapes = shapes - group_mean @ shapes
    centred_levels = levels[days] - group_mean @ levels[days]
    spreads = (centred_shapes**2).sum(axis=0) + 1e-12
    heights = centred_levels @ centred_shapes / spreads

    # Absolute errors give odd days less weight than squares. A standard deviation is 1.25 times their mean.
    residuals = np.abs(centred_levels[:, None] - heights * centred_shapes)
    parameters = groups.max() + 4
    min_error = np.ptp(levels[days]) / 100 + 1e-9
    errors = 1.25 * residuals.sum(axis=0) / (days.size - parameters) + min_error
    significances = np.abs(heights) * np.sqrt(spreads) / errors
    # A trend that begins or ends within the history must fit clearly better than one that does not.
    bends = (firsts > days[0]).astype(int) + (lasts < days[-1])
    bends[lasts - firsts <= _STEP_DAYS] = 1
    best = (significances / _BEND_PENALTY**bends).argmax()

    weekly = group_mean @ (levels[days] - heights[best] * shapes[:, best])
    adjusted = levels.copy()
    adjusted[days] -= weekly - weekly.mean()
    return Ramp(int(firsts[best]), int(lasts[best]), float(heights[best]), float(significances[best]), adjusted)

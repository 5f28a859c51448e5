"""When a resource reaches its limit, and which size lasts for three months.

The input is the highest and the lowest usage of each hour, the oldest first, with NaN for hours without a report.
Clean-ups and restarts give disks and memory the shape of a saw, so the history is cut into teeth at each sharp fall.

Memory that rises evenly within most of its last teeth is a leak. Otherwise there are three estimates of the growth, and
the one that reaches the limit first counts: that of the daily peaks, that of the tops of the teeth, and that of the
last hours or days. CPU and pools have only the first.

For example, a disk of 100 GB that holds 70 GB and grows by 1 GB a day has 30 days left. It will hold 160 GB in 90 days,
so the recommended size, of which that is 80 %, is 200 GB.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np
from spanhouse_query.interface.series import Floats, Integers

from spanhouse_alerting.analysis.drift import MIN_DAYS, fit_ramp
from spanhouse_alerting.analysis.growth import MIN_HOURS, find_growth, hours_until_full, rolling

PLANNING_DAYS = 90
_TARGET_USAGE = 0.8
_REACH = 8  # a forecast reaches this many times as far as the growth has lasted
_MIN_FALL = 0.15  # within an hour, for a restart or clean-up
_DAY = 24  # hours, and thus values
_WEEK_DAYS = 7
_MAX_ROUTINE_LEVEL = 1.1  # times the level that the long-term growth predicts
_UNLIMITED_SCALE = 100  # times the highest usage

_SATURATED_SHARE = 0.99  # of the limit
_SATURATION_WINDOW = 3 * _DAY
_MAX_SATURATED_HOURS = 3  # per day

_MIN_CLEAN_UPS = 3  # their tops give two rates to compare
_MIN_TOP_EVENNESS = 0.7  # the lowest of these rates, as a share of the highest
_OVERDUE_FACTOR = 1.5  # times the longest time between clean-ups

_MIN_LEAK = 0.2  # of the usage
_MIN_LEAK_HOURS = 3
_MIN_LEAK_EVENNESS = 0.5  # the lowest rise between parts of a run, as a share of the highest
_RUN_PARTS = 4
_RECENT_RUNS = 5
_MIN_LEAKING_RUNS = 2
_FIXED_SLOWDOWN = 3  # a run that rises so many times more slowly than the leak no longer has it
_LEAK_WINDOW_DAYS = (4, 8, 28)  # for a leak that only the present run shows


@dataclass(frozen=True, slots=True)
class Outlook:
    """The forecast for a resource, in the unit of its usage.

    level: the present usage or its recurring peak. days_left: infinite without a limit, or beyond the evidence.
    size: the limit that lasts for PLANNING_DAYS with headroom. restarts: those that interrupted a leak.
    """

    shape: Literal["steady", "growth", "leak"]
    level: float
    growth_per_day: float
    days_left: float
    size: float
    restarts: int = 0


def forecast_resource(
    highs: Floats, lows: Floats, limit: float | None, kind: Literal["disk", "memory", "peak"]
) -> Outlook | None:
    """Return the outlook from the highest and lowest usage of each hour, or None without enough recent history.

    The kind `peak` is for CPU and pools, whose usage follows the load and does not accumulate.
    """
    present = np.flatnonzero(np.isfinite(highs + lows))
    if present.size < MIN_HOURS or present[-1] < highs.size - _DAY:
        return None
    limit = limit or math.inf
    if kind == "peak":
        return _peak_growth(highs, limit)

    floor = _fill_gaps(lows, present)
    falls = np.flatnonzero(floor[1:] < (1 - _MIN_FALL) * floor[:-1]) + 1
    teeth = np.split(floor, falls)
    level = float(highs[present[-1]])
    if kind == "memory" and (rate := _leak_rate(teeth)):
        return replace(_outlook(level, rate, floor.size / _DAY, limit), shape="leak", restarts=falls.size)

    long_term = [_peak_growth(highs, limit), _top_growth(teeth, limit)]
    growing = [outlook for outlook in long_term if outlook and outlook.growth_per_day]
    # The rise since the last clean-up is routine while the long-term growth explains it.
    is_routine = falls.size > 0 and any(level <= _MAX_ROUTINE_LEVEL * outlook.level for outlook in growing)
    if not is_routine:
        growing += _recent_growth(highs, lows, level, limit)
    if not growing:
        last_peak = max(level, float(np.nanmax(highs[-_DAY:])))
        return _outlook(last_peak, rate=0, observed_days=0, limit=limit)

    most_urgent = min(growing, key=lambda outlook: outlook.days_left)
    if kind == "memory" and _keeps_rising(teeth[-1]):
        return replace(most_urgent, shape="leak")
    return most_urgent


def _fill_gaps(usage: Floats, present: Integers) -> Floats:
    """Return the usage from the first to the last present hour. A missing hour repeats the one before it."""
    hours_until_next = np.diff(present, append=present[-1] + 1)
    return usage[np.repeat(present, hours_until_next)]


def _keeps_rising(run: Floats) -> bool:
    return run.size >= MIN_HOURS and any(_steady_rate(run[-days * _DAY :]) for days in _LEAK_WINDOW_DAYS)


def _outlook(level: float, rate: float, observed_days: float, limit: float) -> Outlook:
    """Extend a growth per day in a straight line from the present level."""
    size = (level + PLANNING_DAYS * rate) / _TARGET_USAGE
    if not rate:
        return Outlook("steady", level, growth_per_day=0, days_left=math.inf, size=size)
    days_left = max(0, limit - level) / rate
    if days_left > _REACH * observed_days:
        days_left = math.inf
    return Outlook("growth", level, rate, days_left, size)


def _peak_growth(highs: Floats, limit: float) -> Outlook | None:
    """Follow the daily peak, or return None with too few days."""
    # Days are counted back from the last hour, and an incomplete first one is left out.
    end_of_first_day = highs.size % _DAY + _DAY - 1
    peaks = rolling(np.fmax, highs, _DAY)[end_of_first_day::_DAY]
    if np.isfinite(peaks).sum() < MIN_DAYS:
        return None
    ramp = fit_ramp(peaks)
    rate = days = 0.0
    yesterday = peaks.size - 2  # Growth that ended before then is over.
    if ramp and ramp.height > 0 and not ramp.is_step and ramp.last >= yesterday:
        days = ramp.last - ramp.first
        rate = ramp.height / days
    # The second highest peak of the last week, as it would be today, is neither a weekend nor one incident.
    days_ago = np.arange(_WEEK_DAYS)[::-1]
    week = peaks[-_WEEK_DAYS:] + rate * np.minimum(days_ago, days)
    two_highest = np.sort(week[np.isfinite(week)])[-2:]
    level = float(two_highest.min())
    outlook = _outlook(level, rate, days, limit)
    # Usage at its limit cannot grow. A nightly job may use all of it, but not for more than three hours a day.
    is_saturated = highs[-_SATURATION_WINDOW:] >= _SATURATED_SHARE * limit
    if is_saturated.mean() > _MAX_SATURATED_HOURS / _DAY:
        return replace(outlook, days_left=0)
    return outlook


def _top_growth(teeth: list[Floats], limit: float) -> Outlook | None:
    """Follow the usage before each clean-up, if it has risen evenly from each one to the next."""
    *finished, current = teeth
    if len(finished) < _MIN_CLEAN_UPS:
        return None
    tops = np.array([tooth[-1] for tooth in finished])
    days_between_tops = np.array([tooth.size for tooth in finished[1:]]) / _DAY
    rates = np.diff(tops) / days_between_tops
    is_overdue = current.size / _DAY > _OVERDUE_FACTOR * days_between_tops.max()
    is_uneven = rates.min() <= _MIN_TOP_EVENNESS * rates.max()  # also if a top has not risen
    if is_overdue or is_uneven:
        return None
    rate = float(rates.mean())
    top_today = float(tops[-1]) + rate * current.size / _DAY
    return _outlook(top_today, rate, float(days_between_tops.sum()), limit)


def _recent_growth(highs: Floats, lows: Floats, level: float, limit: float) -> list[Outlook]:
    """Return the growth that the alerts about hosts see, if it has lasted for two days or is urgent."""
    # `find_growth` takes shares of the limit. Without one, any scale serves on which the resource is far from full.
    scale = min(limit, _UNLIMITED_SCALE * float(np.nanmax(highs))) or 1
    outlooks = []
    for growth in reversed(find_growth(highs / scale, lows / scale)):
        if growth.hours >= MIN_HOURS or math.isfinite(hours_until_full([growth], level / scale)):
            recurring_peak = min(growth.peak * scale, level + growth.swing * scale)
            rate = growth.rate * _DAY * scale
            outlooks.append(_outlook(max(level, recurring_peak), rate, growth.hours / _DAY, limit))
    return outlooks


def _leak_rate(teeth: list[Floats]) -> float:
    """Return the growth per day if most of the last runs of a process leaked and the present one may, otherwise 0."""
    runs = teeth[-_RECENT_RUNS:]
    leak_rates = [rate for run in runs if (rate := _steady_rate(run))]
    if len(leak_rates) < max(_MIN_LEAKING_RUNS, len(runs) / 2):
        return 0
    rate = float(np.median(leak_rates))
    current = runs[-1]
    expected_rise = rate * current.size / _DAY
    is_fixed = current.size > _DAY and current[-1] - current[0] < expected_rise / _FIXED_SLOWDOWN
    return 0 if is_fixed else rate


def _steady_rate(usage: Floats) -> float:
    """Return the growth per day, or 0 if it is small or uneven, as that of a step or of a cache that fills."""
    if usage.size < _MIN_LEAK_HOURS:
        return 0
    # Repeating each value gives parts of equal length for any number of hours.
    parts = np.repeat(usage, _RUN_PARTS).reshape(_RUN_PARTS, -1)
    rises = np.diff(parts.mean(axis=1))
    total_rise = _RUN_PARTS * rises.mean()
    is_uneven = rises.min() <= _MIN_LEAK_EVENNESS * rises.max()
    if is_uneven or total_rise < _MIN_LEAK * usage.mean():
        return 0
    return float(total_rise / usage.size * _DAY)

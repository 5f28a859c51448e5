"""When a resource reaches its limit, and which size lasts for three months."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np
from spanhouse_query.interface.series import Floats

from spanhouse_alerting.analysis.drift import MIN_DAYS, fit_ramp
from spanhouse_alerting.analysis.growth import MIN_HOURS, find_growth, hours_until_full, rolling

PLANNING_DAYS = 90
_TARGET_USAGE = 0.8
_REACH = 8  # a forecast reaches this many times as far as the growth has lasted
_MIN_FALL = 0.15  # within an hour, for a restart or clean-up
_MIN_LEAK = 0.2  # of the usage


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
    if present.size < MIN_HOURS or present[-1] < highs.size - 24:
        return None
    limit = limit or math.inf
    if kind == "peak":
        return _peak_growth(highs, limit)
    last_known = np.repeat(present, np.diff(present, append=present[-1] + 1))
    floor = lows[last_known]
    falls = np.flatnonzero(floor[1:] < (1 - _MIN_FALL) * floor[:-1]) + 1
    teeth = np.split(floor, falls)
    level = float(highs[present[-1]])
    if kind == "memory" and (rate := _leak_rate(teeth)):
        return replace(_outlook(level, rate, floor.size / 24, limit), shape="leak", restarts=falls.size)
    outlooks = [_peak_growth(highs, limit), _top_growth(teeth, limit)]
    growing = [outlook for outlook in outlooks if outlook and outlook.growth_per_day]
    # The rise since the last clean-up is routine while the long-term growth explains it.
    is_routine = falls.size and any(level <= 1.1 * outlook.level for outlook in growing)
    if not is_routine:
        growing += _recent_growth(highs, lows, level, limit)
    steady = _outlook(max(level, float(np.nanmax(highs[-24:]))), 0, 0, limit)
    outlook = min(growing, key=lambda outlook: outlook.days_left, default=steady)
    run = teeth[-1]
    keeps_rising = run.size >= MIN_HOURS and any(_steady_rate(run[-24 * days :]) for days in (4, 8, 28))
    if kind == "memory" and growing and keeps_rising:
        return replace(outlook, shape="leak")
    return outlook


def _outlook(level: float, rate: float, observed_days: float, limit: float) -> Outlook:
    size = (level + PLANNING_DAYS * rate) / _TARGET_USAGE
    if not rate:
        return Outlook("steady", level, 0, math.inf, size)
    days_left = max(0, limit - level) / rate
    if days_left > _REACH * observed_days:
        days_left = math.inf
    return Outlook("growth", level, rate, days_left, size)


def _peak_growth(highs: Floats, limit: float) -> Outlook | None:
    """Follow the daily peak, or return None with too few days."""
    peaks = rolling(np.fmax, highs, 24)[:22:-24][::-1]
    if np.isfinite(peaks).sum() < MIN_DAYS:
        return None
    ramp = fit_ramp(peaks)
    rate = days = 0.0
    if ramp and ramp.height > 0 and not ramp.is_step and ramp.last >= peaks.size - 2:
        days = ramp.last - ramp.first
        rate = ramp.height / days
    # The second highest peak of the last week, as it would be today, is neither a weekend nor one incident.
    week = peaks[-7:] + rate * np.minimum(np.arange(7)[::-1], days)
    level = float(np.sort(week[np.isfinite(week)])[-2:].min())
    outlook = _outlook(level, rate, days, limit)
    # Usage at its limit cannot grow. A nightly job may use all of it, but not for more than three hours a day.
    if np.mean(highs[-72:] >= 0.99 * limit) > 3 / 24:
        return replace(outlook, days_left=0)
    return outlook


def _top_growth(teeth: list[Floats], limit: float) -> Outlook | None:
    """Follow the usage before each clean-up, if it has risen evenly from each one to the next."""
    if len(teeth) < 4:
        return None
    tops = np.array([tooth[-1] for tooth in teeth[:-1]])
    days = np.array([tooth.size for tooth in teeth[1:-1]]) / 24
    rates = np.diff(tops) / days
    is_overdue = teeth[-1].size / 24 > 1.5 * days.max()
    if is_overdue or rates.min() <= 0.7 * rates.max():
        return None
    rate = float(rates.mean())
    return _outlook(float(tops[-1]) + rate * teeth[-1].size / 24, rate, float(days.sum()), limit)


def _recent_growth(highs: Floats, lows: Floats, level: float, limit: float) -> list[Outlook]:
    """Return the growth that the alerts about hosts see, if it has lasted for two days or is urgent."""
    # Without a limit, any scale serves on which the resource is far from full.
    scale = min(limit, 100 * float(np.nanmax(highs))) or 1
    outlooks = []
    for growth in reversed(find_growth(highs / scale, lows / scale)):
        if growth.hours >= MIN_HOURS or math.isfinite(hours_until_full([growth], level / scale)):
            peak = max(level, min(growth.peak * scale, level + growth.swing * scale))
            outlooks.append(_outlook(peak, growth.rate * 24 * scale, growth.hours / 24, limit))
    return outlooks


def _leak_rate(teeth: list[Floats]) -> float:
    """Return the growth per day if most of the last runs of a process leaked and the present one may, otherwise 0."""
    rates = [rate for tooth in teeth[-5:] if (rate := _steady_rate(tooth))]
    if len(rates) < 2 or 2 * len(rates) < len(teeth[-5:]):
        return 0
    rate, run = float(np.median(rates)), teeth[-1]
    is_fixed = run.size > 24 and run[-1] - run[0] < rate * run.size / 24 / 3
    return 0 if is_fixed else rate


def _steady_rate(usage: Floats) -> float:
    """Return the growth per day, or 0 if it is small or uneven, as that of a step or of a cache that fills."""
    if usage.size < 3:
        return 0
    # The repetition gives four parts of equal length.
    rises = np.diff(np.repeat(usage, 4).reshape(4, -1).mean(axis=1))
    if rises.min() <= rises.max() / 2 or 4 * rises.mean() < _MIN_LEAK * usage.mean():
        return 0
    return float(4 * rises.mean() / usage.size * 24)

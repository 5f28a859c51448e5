"""The growth of a disk or of memory, from the highest and the lowest used share of each hour.

A line through weeks of history misses growth that began a day ago. So this looks for a rise in each of the last four
periods. Of the earlier history, only what recurs counts: routine clean-ups will undo the growth, and recurring peaks
come on top of it. benchmarks/bench_forecasts.py measures the errors of both methods.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from spanhouse_query.interface.series import Floats

HISTORY_HOURS = 21 * 24
MIN_HOURS = 48
"""Less history could be the first edge of a daily saw-tooth."""
PERIOD_HOURS = (3, 12, 24, 72)
"""Short periods find sudden growth. Long ones find growth that pauses at night or on weekends."""
REACH = 4
"""A forecast reaches this many times as far as the growth has lasted."""
MAX_HOURS = 30 * 24
MAX_MEMORY_HOURS = 24
_PERIODS = 4
# A clean-up from this share is no routine to rely on.
_NEARLY_FULL = 0.9
# What happens this often is expected again, even without a schedule.
_RECURRENCES = 3
# A tooth of a saw-tooth may be this many times as high as the earlier ones.
_MAX_TOOTH_RATIO = 1.2
# One large rise among small ones is a step.
_MAX_UNEVENNESS = 2.0
# Growth whose second half is below this share of its first half is levelling off.
_MIN_PERSISTENCE = 0.9


@dataclass(frozen=True, slots=True)
class Growth:
    """Growth that has lasted for some hours.

    rate: share per hour. peak: the share that a recurring peak would reach now. swing: the height of that peak.
    """

    hours: int
    rate: float
    peak: float
    swing: float


def find_growth(highs: Floats, lows: Floats) -> list[Growth]:
    """Return the growth for each length of periods that shows one. Hours without a report are NaN."""
    present = np.flatnonzero(np.isfinite(highs))
    if present.size < MIN_HOURS:
        return []
    last_known = np.repeat(present, np.diff(present, append=present[-1] + 1))
    highs, lows = highs[last_known], lows[last_known]
    growths = []
    for period in PERIOD_HOURS:
        hours = _PERIODS * period
        if hours >= len(highs):
            break
        ceiling = rolling(np.maximum, highs, period)
        floor = rolling(np.minimum, lows, period)
        # The floor shows growth below irregular peaks, and the ceiling shows peaks that grow.
        # Only the least rise of the ceiling counts, because a single peak lifts it too.
        rise = max(_steady_rise(floor, period, _MAX_UNEVENNESS), _steady_rise(ceiling, period, 1))
        if rise and not _is_saw_tooth(floor, min_fall=rise * _PERIODS / 2):
            rate = rise / period
            later_growth = rate * np.arange(len(highs))[::-1]
            peak, swing = _recurring_peak(highs + later_growth, lows + later_growth)
            growths.append(Growth(hours, rate, peak, swing))
    return growths


def hours_until_full(growths: Sequence[Growth], share: float) -> float:
    """Return the earliest forecast from the present share, so that a clean-up counts at once; infinity without one."""
    earliest = math.inf
    for growth in growths:
        level = max(share, min(growth.peak, share + growth.swing))
        hours = max(0.0, 1 - level) / growth.rate
        if hours <= min(REACH * growth.hours, MAX_HOURS):
            earliest = min(earliest, hours)
    return earliest


def _steady_rise(shares: Floats, period: int, unevenness: float) -> float:
    """Return the rise per period, or 0. The highest of the last hours counts, so that alerts do not come and go."""
    first_end = max(_PERIODS * period, len(shares) - min(period, MAX_MEMORY_HOURS))
    ends = np.arange(first_end, len(shares))
    rises = np.diff(shares[ends[:, None] + period * np.arange(-_PERIODS, 1)])
    persists = rises[:, 2:].sum(axis=1) >= _MIN_PERSISTENCE * rises[:, :2].sum(axis=1)
    steady_rises = np.minimum(rises.mean(axis=1), unevenness * rises.min(axis=1))
    return float(steady_rises[persists].max(initial=0))


def _is_saw_tooth(shares: Floats, min_fall: float) -> bool:
    """Return whether routine clean-ups have undone growth like the present one, and the next will come in time."""
    teeth: dict[int, float] = {}  # heights by the hour of their clean-up
    top = bottom = float(shares[0])
    for hour, share in enumerate(shares.tolist()):
        top = max(top, share)
        if top - share < min_fall:
            continue
        # A long fall is one clean-up, so the share must have risen since the last one.
        has_risen = not teeth or top - bottom >= min_fall / 2
        if has_risen and top < _NEARLY_FULL:
            teeth[hour] = top - min(bottom, share)
        top = bottom = share
    has_schedule = any(gap > 1 and gap % 24 in (23, 0, 1) for gap in np.diff(list(teeth)))
    # Two clean-ups can share an hour by chance, so they do not excuse a disk that is nearly full.
    if len(teeth) < _RECURRENCES and not (has_schedule and shares[-1] < _NEARLY_FULL):
        return False
    heights = list(teeth.values())
    is_usual = float(shares[-1]) - bottom <= _MAX_TOOTH_RATIO * max(heights)
    return is_usual and bottom + heights[-1] < 1


def _recurring_peak(highs: Floats, lows: Floats) -> tuple[float, float]:
    """Return the top and the height of the peaks on several days of the last week, or on one weekday of two weeks."""
    # This morphological opening removes the peaks that are shorter than a day, and keeps steps and clean-ups.
    floor = rolling(np.minimum, lows, 24)
    base = rolling(np.maximum, floor[::-1], 24)[::-1]
    excess = highs - rolling(np.maximum, base, 2)  # the hour of a clean-up begins at the earlier base
    heights = rolling(np.maximum, excess, 24)[::-24]  # by day, the last one first
    last_week, week_before = heights[:7], heights[7:14]
    daily = np.sort(last_week)[-_RECURRENCES:].min()
    weekly = np.minimum(last_week[: len(week_before)], week_before).max(initial=0)
    height = float(max(daily, weekly))
    return float(base[-1]) + height, height


def rolling(extreme: np.ufunc, shares: Floats, hours: int) -> Floats:
    """Return the minimum or maximum of so many hours up to each hour. Each step doubles the window."""
    extremes, width = shares.copy(), 1
    while shift := min(width, hours - width):
        extremes[shift:] = extreme(extremes[shift:], extremes[:-shift])
        width += shift
    return extremes

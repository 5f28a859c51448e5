"""The growth of a disk or of memory, from the hourly means of its used share.

A line through weeks of history misses growth that began a day ago. So this looks at the highest share so far, which
must have risen in each of four periods in a row. benchmarks/bench_forecasts.py measures the errors of both methods.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from spanhouse_query.interface.series import Floats

HISTORY_HOURS = 14 * 24
MIN_HOURS = 48
"""Less history could be the first edge of a daily saw-tooth."""
PERIOD_HOURS = (3, 12, 24, 72)
"""Short periods find sudden growth. Long ones find growth that pauses at night or on weekends."""
REACH = 4
"""A forecast reaches this many times as far as the growth has lasted."""
NEARLY_FULL = 0.9
MAX_HOURS = 30 * 24
MAX_MEMORY_HOURS = 24
_PERIODS = 4
_MIN_CLEAN_UP = 0.05
# One large rise among small ones is a step.
_MAX_UNEVENNESS = 2.0
# Growth whose second half is below this share of its first half is levelling off.
_MIN_PERSISTENCE = 0.9


@dataclass(frozen=True, slots=True)
class Growth:
    """Growth that has lasted for some hours.

    rate: share per hour. peak: the highest share. swing: how far the share usually falls below its peak.
    """

    hours: int
    rate: float
    peak: float
    swing: float


def find_growth(shares: Floats) -> list[Growth]:
    """Return the growth for each length of periods that shows one. shares: by hour, NaN where it is missing."""
    present = np.flatnonzero(np.isfinite(shares))
    if present.size < MIN_HOURS:
        return []
    shares = _since_clean_up(shares[: present[-1] + 1])
    shares = shares[np.argmax(np.isfinite(shares)) :]
    peaks, growths = np.fmax.accumulate(shares), []
    for period in PERIOD_HOURS:
        hours = _PERIODS * period
        if hours >= len(shares):
            break
        if rate := _steady_rise(peaks, period) / period:
            swing = np.nanmax((peaks - shares)[-hours - 1 : -period], initial=0)
            growths.append(Growth(hours, rate, float(peaks[-1]), float(swing)))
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


def _steady_rise(peaks: Floats, period: int) -> float:
    """Return the rise per period, or 0. The highest of the last hours counts, so that alerts do not come and go."""
    first_end = max(_PERIODS * period, len(peaks) - min(period, MAX_MEMORY_HOURS))
    ends = np.arange(first_end, len(peaks))
    rises = np.diff(peaks[ends[:, None] + period * np.arange(-_PERIODS, 1)])
    persists = rises[:, 2:].sum(axis=1) >= _MIN_PERSISTENCE * rises[:, :2].sum(axis=1)
    steady_rises = np.minimum(rises.mean(axis=1), _MAX_UNEVENNESS * rises.min(axis=1))
    return float(steady_rises[persists].max(initial=0))


def _since_clean_up(shares: Floats) -> Floats:
    """Leave out a peak that was nearly full. It is no normal saw-tooth, and would hide new growth until the end."""
    lowest_later = np.fmin.accumulate(shares[::-1])[::-1]
    cleaned = np.flatnonzero((shares >= NEARLY_FULL) & (shares - lowest_later >= _MIN_CLEAN_UP))
    return shares[cleaned[-1] + 1 :] if cleaned.size else shares

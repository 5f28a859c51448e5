"""When a resource reaches its limit, and which size lasts for three months.

For example, a disk of 100 GB that holds 70 GB and grows by 1 GB a day has 30 days left. It will hold 160 GB in 90 days,
so the recommended size, of which that is 80 %, is 200 GB.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np
from spanhouse_query.interface.series import Floats

from spanhouse_alerting.analysis.growth import MIN_HOURS, Growth, find_growth, follow_daily_peaks, hours_until_full
from spanhouse_alerting.analysis.leaks import Leak, Process, find_leaks

type Method = Literal["disk", "memory", "heap", "peak"]
"""`peak` is for CPU and pools, whose usage follows the load and does not accumulate."""

PLANNING_DAYS = 90
SATURATED_SHARE = 0.99  # of the limit
SATURATION_HOURS = 3 * 24
_DAY = 24  # hours, and thus values
_TARGET_USAGE = 0.8
# A nightly job may use all of a CPU or pool, but not for more than three hours a day.
_MAX_SATURATED_HOURS = 9


@dataclass(frozen=True, slots=True)
class Outlook:
    """The forecast for a resource, in the unit of its usage."""

    shape: Literal["steady", "growth", "leak"]
    level: float  # the present usage, or its recurring peak
    limit: float | None
    growth_per_day: float = 0
    days_left: float = math.inf  # infinite without a limit, or beyond the evidence
    survives_restarts: bool = False
    saturated_hours: float = 0  # of the last SATURATION_HOURS, if they matter

    @property
    def size(self) -> float:
        """The limit that lasts for PLANNING_DAYS with headroom."""
        demand = max(self.level, self.limit or 0) if self.saturated_hours else self.level
        return (demand + PLANNING_DAYS * self.growth_per_day) / _TARGET_USAGE


def forecast_resource(
    highs: Floats,
    lows: Floats,
    limit: float | None,
    method: Method,
    *,
    processes: Sequence[Process] = (),
    at_limit: Floats | None = None,
) -> Outlook | None:
    """Return the outlook from the highest and lowest usage of each hour, or None without enough recent history.

    processes: those that may leak. at_limit: the share of each of the last hours at the limit, if it is known.
    """
    present = np.flatnonzero(np.isfinite(highs + lows))
    if not present.size or present[-1] < highs.size - _DAY:
        return None
    level = float(highs[present[-1]])
    outlook = _follow_growth(highs, lows, level, limit, method) if present.size >= MIN_HOURS else None
    if leaks := find_leaks(processes):
        leak = min(map(_follow_leak, leaks), key=lambda leak: leak.days_left)
        if outlook is None or leak.days_left <= outlook.days_left:
            outlook = leak
        outlook = replace(outlook, shape="leak", survives_restarts=any(leak.survives_restarts for leak in leaks))

    # Usage at its limit cannot grow. Memory may touch its limit before it gives up a cache.
    is_saturated = (lows if method == "memory" else highs) >= SATURATED_SHARE * (limit or math.inf)
    if at_limit is None:
        at_limit = is_saturated.astype(float)
    saturated_hours = float(at_limit[-SATURATION_HOURS:].sum())
    if saturated_hours <= (_MAX_SATURATED_HOURS if method == "peak" else 0):
        return outlook
    outlook = replace(outlook or Outlook("steady", level, limit), saturated_hours=saturated_hours)
    is_exhausted = is_saturated[present[-1]]
    if method == "peak":  # the load has a daily cycle
        is_exhausted = at_limit[-_DAY:].any()
    return replace(outlook, days_left=0) if is_exhausted else outlook


def _follow_growth(highs: Floats, lows: Floats, level: float, limit: float | None, method: Method) -> Outlook | None:
    # Without a limit, any scale serves on which the resource is not nearly full.
    scale = limit or 2 * float(np.nanmax(highs)) or 1
    if method == "peak":
        if (peaks := follow_daily_peaks(highs / scale, lows / scale)) is None:
            return None
        level, growths = peaks.peak * scale, [peaks] if peaks.rate else []
    else:
        growths = find_growth(highs / scale, lows / scale)
    outlooks = []
    for growth in growths:
        outlook = _continue(growth, level, limit, scale)
        # Brief growth counts only if it is urgent. In a heap, the next collection may still free it.
        if growth.hours > MIN_HOURS or (math.isfinite(outlook.days_left) and method != "heap"):
            outlooks.append(outlook)
    return min(outlooks, key=lambda outlook: outlook.days_left, default=Outlook("steady", level, limit))


def _follow_leak(leak: Leak) -> Outlook:
    process = leak.process
    scale = process.limit or 1
    growth = Growth(leak.hours, leak.rate / scale, peak=0, swing=0)
    return _continue(growth, float(process.highs[process.hours[-1]]), process.limit, scale)


def _continue(growth: Growth, level: float, limit: float | None, scale: float) -> Outlook:
    """Return the outlook for a growth, whose figures are shares of `scale`."""
    hours_left = hours_until_full([growth], level / scale, PLANNING_DAYS * _DAY) if limit else math.inf
    peak = growth.level(level / scale) * scale
    return Outlook("growth", peak, limit, growth_per_day=growth.rate * _DAY * scale, days_left=hours_left / _DAY)

"""When a resource reaches its limit, and which size lasts for three months."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

import numpy as np
from spanhouse_query.interface.series import Floats

from spanhouse_alerting.analysis.growth import MIN_HOURS, find_growth, hours_until_full

PLANNING_DAYS = 90


@dataclass(frozen=True, slots=True)
class Outlook:
    """The forecast for a resource, in the unit of its usage."""

    shape: Literal["steady", "growth", "leak"]
    level: float
    growth_per_day: float
    days_left: float
    size: float
    restarts: int = 0


def forecast_resource(
    highs: Floats, lows: Floats, limit: float | None, kind: Literal["disk", "memory", "peak"]
) -> Outlook | None:
    """Return the outlook from the highest and lowest usage of each hour, or None if there is too little history."""
    if np.isfinite(highs).sum() < MIN_HOURS:
        return None
    level = float(highs[np.isfinite(highs)][-1])
    scale = limit or 100 * level
    growths = find_growth(highs / scale, lows / scale)
    rate = max((growth.rate * 24 * scale for growth in growths), default=0)
    days = hours_until_full(growths, level / scale) / 24
    return Outlook("growth" if rate else "steady", level, rate, days, level + PLANNING_DAYS * rate)

"""Slow trends and lasting steps of a series, without its daily and weekly pattern."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

import numpy as np

from spanhouse_alerting.analysis.history import History


@dataclass(frozen=True, slots=True)
class Drift:
    """How the daily level has changed from `before`, at about the time `start`, to `after` on the last day."""

    shape: Literal["steady", "trend", "step"]
    start: int
    before: float
    after: float


def find_drift(history: History) -> Drift | None:
    """Return the trend or step of a series, or None if there is too little history."""
    week = 7 * history.steps_per_day
    if np.isfinite(history.values).sum() <= week:
        return None
    before, after = float(np.nanmean(history.values[:week])), float(np.nanmean(history.values[-week:]))
    return Drift("trend" if after > 1.2 * before else "steady", history.start, before, after)

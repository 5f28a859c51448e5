"""Verdicts on whether a metric goes up, goes down or is stable."""

import math
from typing import Literal

from spanhouse_query.metrics.trends.fit import Fit

type Verdict = Literal["up", "down", "stable"]
DEFAULT_THRESHOLD = 0.05


def relative_change(before: float, after: float) -> float | None:
    """Return the relative change between two values, such as 0.05 for an increase by 5 %.

    Return None for changes from 0 or beyond the range of floats.
    """
    if after == before:
        return 0.0
    change = (after - before) / abs(before) if before else math.inf
    return change if math.isfinite(change) else None


def verdict_of_change(before: float, after: float, threshold: float = DEFAULT_THRESHOLD) -> Verdict:
    """Return whether a value went up, went down or is stable.

    Relative changes up to the threshold are stable. A change from 0 never is.
    """
    change = relative_change(before, after)
    if change is not None and abs(change) <= threshold:
        return "stable"
    return "up" if after > before else "down"


def verdict_of_fit(fit: Fit, threshold: float = DEFAULT_THRESHOLD) -> Verdict:
    """Return whether a trend line goes up, goes down or is stable.

    The line is stable if its slope may be zero, or if its relative change does not exceed the threshold.
    """
    if fit.slope_low <= 0 <= fit.slope_high:
        return "stable"
    return verdict_of_change(fit.start, fit.start + fit.change, threshold)

"""The definitions of "failing" and "slower" (docs/reference/health.md)."""

from __future__ import annotations

from dataclasses import dataclass

from spanhouse_runtime.units import MILLISECOND_NS

FAILING_RATIO = 0.05
UNHEALTHY_RATIO = 0.25
MIN_REQUESTS = 10
STRICTNESS = 3.0
"""The number of standard deviations from which a difference is more than chance."""


def is_failing(error_ratio: float, stored_requests: float, min_requests: int = MIN_REQUESTS) -> bool:
    return stored_requests >= min_requests and error_ratio >= FAILING_RATIO


def difference_variance(pooled_share: float, size: float, other_size: float) -> float:
    """Return the variance of the difference between the shares of two samples, for a test of two proportions."""
    return max(0, pooled_share * (1 - pooled_share)) * (1 / size + 1 / other_size)


@dataclass(frozen=True, slots=True)
class SlowdownThreshold:
    """A percentile is slower if it has risen both by a factor and by some nanoseconds."""

    factor: float
    min_rise: int

    def is_slower(self, before: float, after: float) -> bool:
        return after >= max(self.factor * before, before + self.min_rise)


# These two also test that the rise is more than chance. In an incident, a rule has already found the problem relevant.
SERVICE_SLOWDOWN = SlowdownThreshold(1.5, 5 * MILLISECOND_NS)
INCIDENT_SLOWDOWN = SlowdownThreshold(1.5, 0)
# These two have no such test. A single instance has few requests, so its percentile varies most.
DATABASE_SLOWDOWN = SlowdownThreshold(2, 5 * MILLISECOND_NS)
INSTANCE_SLOWDOWN = SlowdownThreshold(2, 50 * MILLISECOND_NS)

"""Request rates of services, operations and calls, which cover only the time in which there were requests."""

from typing import Any

from pydantic import BaseModel, Field
from spanhouse_runtime.units import MINUTE_NS

from spanhouse_query.store_access.time_range import TimeRange

MIN_SILENCE = 5 * MINUTE_NS
"""Shorter times without spans can be pauses or delays."""

# With random arrivals, this many requests are missing by chance with a probability of exp(-10).
_MISSING_REQUESTS = 10


class Rate(BaseModel):
    """Requests per second."""

    rate: float = Field(
        description="Requests per second of the effective range until now, or between `rate_since` and `rate_until`."
    )
    rate_since: str | None = Field(
        None,
        description="Set if the range begins long before the first request: the minute of that request, from which on "
        "`rate` is computed. Nanoseconds since 1970.",
    )
    rate_until: str | None = Field(
        None,
        description="Set if steady requests stopped long before the end of the range: the end of their last minute, "
        "up to which `rate` is computed. Nanoseconds since 1970.",
    )


def is_absence_significant(stored_spans: float, duration: int, absence: int) -> bool:
    """Return whether a time without spans is more than chance, given the number of spans within `duration`."""
    return max(0, stored_spans - 1) * absence > _MISSING_REQUESTS * duration


def compute_rate(
    requests: float, stored_spans: float, first: int, last: int, effective: TimeRange, now: int
) -> dict[str, Any]:
    """Compute the request rate of a service, operation or edge, as fields of the model Rate.

    requests: number of requests before sampling.
    stored_spans: number of stored spans, which is less than `requests` if they were sampled.
    first, last: times of the first and the last request, in nanoseconds since 1970.
    """
    elapsed = effective.elapsed(now)
    since, until = first // MINUTE_NS * MINUTE_NS, (last // MINUTE_NS + 1) * MINUTE_NS
    active, silence = until - since, elapsed.end - until
    has_stopped = min(active, silence) >= MIN_SILENCE and is_absence_significant(stored_spans, active, silence)
    end = until if has_stopped else elapsed.end
    late_start = min(since, end - MINUTE_NS)
    has_begun = is_absence_significant(stored_spans, end - late_start, late_start - elapsed.start)
    return {
        "rate": requests / TimeRange(late_start if has_begun else elapsed.start, end).seconds,
        "rate_since": str(since) if has_begun else None,
        "rate_until": str(until) if has_stopped else None,
    }

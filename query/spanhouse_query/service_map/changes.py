"""Rules that decide whether an edge of the service map changed between two time ranges, or differs only by chance.

A percentile of a sample is uncertain: the true value lies between two order statistics around it. These are STRICTNESS
standard deviations of the rank apart from the percentile, and the histogram adds its own error. A percentile has
changed if the intervals of both time ranges do not overlap. Error ratios are compared by a test of two proportions,
and rates by a test of two counts. A rate must also double or halve, because traffic is never constant.
An edge that begins to fail needs less evidence, because missing it costs more than a false report.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from math import sqrt

from pydantic import BaseModel, Field

from spanhouse_query.service_map.answer import Edge
from spanhouse_query.thresholds import FAILING_RATIO, STRICTNESS, difference_variance

_FAILING_STRICTNESS = 2.0
_MIN_FACTOR = 2


class Change(BaseModel):
    """A measure of an edge that changed."""

    measure: str = Field(description="rate, error_ratio, or a percentile such as server_ns.p95.")
    before: float = Field(description="Its value in the earlier window.")
    after: float = Field(description="Its value in the later window.")


@dataclass(frozen=True, slots=True)
class EdgeSample:
    """An edge of the service map in one of two compared time ranges.

    stored_calls: number of calls whose spans are stored.
    calls, errors: number of calls and errors that the stored calls represent, because spans can be sampled.
    intervals: confidence interval of each latency percentile, by names such as `server_ns.p95`.
    """

    edge: Edge
    stored_calls: float
    calls: float
    errors: float
    intervals: Mapping[str, tuple[float, float]]


def find_changes(before: EdgeSample, after: EdgeSample) -> Iterator[Change]:
    """Yield the rate, error ratio and percentiles of an edge that changed by more than chance."""
    # The rate of calls that stopped covers only the time until then, but their end is a change.
    has_stopped = after.edge.rate_until is not None and before.edge.rate_until is None
    rates = before.edge.rate, 0.0 if has_stopped else after.edge.rate
    deviation = sqrt(rates[0] ** 2 / before.stored_calls + rates[1] ** 2 / after.stored_calls)
    if max(rates) >= _MIN_FACTOR * min(rates) and abs(rates[1] - rates[0]) > STRICTNESS * deviation:
        yield Change(measure="rate", before=rates[0], after=rates[1])
    ratios = before.edge.error_ratio, after.edge.error_ratio
    pooled_ratio = (before.errors + after.errors) / (before.calls + after.calls)
    deviation = sqrt(difference_variance(pooled_ratio, before.stored_calls, after.stored_calls))
    begins_to_fail = ratios[1] >= max(FAILING_RATIO, _MIN_FACTOR * ratios[0]) and ratios[0] < FAILING_RATIO
    if abs(ratios[1] - ratios[0]) > (_FAILING_STRICTNESS if begins_to_fail else STRICTNESS) * deviation:
        yield Change(measure="error_ratio", before=ratios[0], after=ratios[1])
    for measure, (low, high) in before.intervals.items():
        later_low, later_high = after.intervals[measure]
        if high < later_low or later_high < low:
            latency, _, percentile = measure.partition(".")
            values = (getattr(getattr(edge, latency), percentile) for edge in (before.edge, after.edge))
            yield Change(measure=measure, before=next(values), after=next(values))

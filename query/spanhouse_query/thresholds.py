"""The definitions of "failing" and "slower", which all views share (docs/reference/health.md)."""

from collections.abc import Sequence
from dataclasses import dataclass
from math import sqrt
from typing import NamedTuple

from pydantic import BaseModel, Field
from spanhouse_runtime.units import MILLISECOND_NS

FAILING_RATIO = 0.05
UNHEALTHY_RATIO = 0.25
MIN_REQUESTS = 10
STRICTNESS = 3.0
"""The number of standard deviations from which a difference is more than chance."""

_MIN_ERRORS = 3
# With many requests, a difference of a few percent is more than chance, but no news.
WORSE_FACTOR = 1.5
_MIN_RISEN_RATIO, _RARE_ERRORS_FACTOR = 0.005, 2
# So many errors are never usual, because a fault can be older than the data that it is compared with.
_BROKEN_RATIO = 0.5


class Sample(NamedTuple):
    """The requests or calls of something in a period.

    stored: the number of their spans. requests, errors: numbers before sampling.
    intervals: confidence intervals of the median and the p95.
    """

    stored: float
    requests: float
    errors: float
    p95: int | None
    intervals: Sequence[Sequence[float]]

    @property
    def error_ratio(self) -> float:
        return self.errors / self.requests if self.requests else 0.0

    @property
    def has_several_errors(self) -> bool:
        """Whether enough stored spans have failed. With sampling, a single one can stand for many errors."""
        return round(self.error_ratio * self.stored) >= _MIN_ERRORS


class Failure(BaseModel):
    """An error ratio of at least 5 %, or one that has doubled by more than chance."""

    before_ratio: float | None = Field(description="The earlier error ratio. Null without enough earlier requests.")
    after_ratio: float = Field(description="The error ratio that counts as failing.")
    last_minutes: bool = Field(description="Whether `after_ratio` is that of the last five minutes of the range.")
    usual: bool = Field(description="Whether about as many requests failed before, so that nothing has changed.")


class Slowdown(BaseModel):
    """A rise of the p95 that is more than chance."""

    before_ns: int = Field(description="The p95 before the rise.")
    after_ns: int = Field(description="The p95 after the rise.")
    last_minutes: bool = Field(description="Whether `after_ns` is that of the last five minutes of the range.")


class Judgement(NamedTuple):
    """Whether something is failing, and whether it is slower."""

    failure: Failure | None = None
    slowdown: Slowdown | None = None

    @property
    def has_new_errors(self) -> bool:
        return self.failure is not None and not self.failure.usual


@dataclass(frozen=True, slots=True)
class SlowdownThreshold:
    """A percentile is slower if it has risen both by a factor and by some nanoseconds."""

    factor: float
    min_rise: int

    def is_slower(self, before: float, after: float) -> bool:
        return after >= max(self.factor * before, before + self.min_rise)


_SLOWDOWN = SlowdownThreshold(WORSE_FACTOR, 5 * MILLISECOND_NS)
# Rollups have no histograms of statements and instances, so a greater rise replaces the test for chance.
STATEMENT_SLOWDOWN = SlowdownThreshold(2, 5 * MILLISECOND_NS)
INSTANCE_SLOWDOWN = SlowdownThreshold(2, 50 * MILLISECOND_NS)


def judge(
    whole: Sample,
    usual: Sample | None,
    openings: Sequence[Sample] = (),
    last: Sample | None = None,
    earlier: Sample | None = None,
) -> Judgement:
    """Judge a time range, and its last minutes on their own.

    usual: the time before the range. earlier: the range without its last minutes, which replaces a missing `usual`.
    openings: the first minutes of a new installation. They can show a change, but not that errors are usual.
    """
    usual, earlier = (sample if is_comparable(sample) else None for sample in (usual, earlier))
    openings = [sample for sample in openings if is_comparable(sample)]
    # A burst of errors that has ended must not become its own baseline.
    errors_go_on = last is not None and last.error_ratio >= min(whole.error_ratio / 2, FAILING_RATIO)
    failure = _find_failure(whole, usual or (earlier if errors_go_on else None), openings, last_minutes=False)
    slowdown = _find_slowdown(whole, usual, openings, last_minutes=False)
    if last is None:
        return Judgement(failure, slowdown)
    late_failure = _find_failure(last, usual or earlier, openings, last_minutes=True)
    if failure is None or (late_failure and _fails_worse(failure, late_failure)):
        failure = late_failure
    late_slowdown = _find_slowdown(last, usual or earlier, openings, last_minutes=True)
    if slowdown is None or (late_slowdown and _SLOWDOWN.is_slower(slowdown.after_ns, late_slowdown.after_ns)):
        slowdown = late_slowdown
    return Judgement(failure, slowdown)


def is_comparable(sample: Sample | None) -> bool:
    return sample is not None and sample.stored >= MIN_REQUESTS


def is_failing(stored: float, requests: float, errors: float, min_requests: int = MIN_REQUESTS) -> bool:
    """Return whether so many requests have failed that no comparison is needed."""
    # With sampling, a single stored span can stand for many errors.
    has_enough = stored >= min_requests or (errors >= _MIN_ERRORS and stored >= requests)
    return has_enough and requests > 0 and errors / requests >= FAILING_RATIO


def difference_variance(pooled_share: float, size: float, other_size: float) -> float:
    """Return the variance of the difference between the shares of two samples, for a test of two proportions."""
    return max(0, pooled_share * (1 - pooled_share)) * (1 / size + 1 / other_size)


def _find_failure(
    sample: Sample, usual: Sample | None, openings: Sequence[Sample], *, last_minutes: bool
) -> Failure | None:
    if not sample.errors or (last_minutes and not sample.has_several_errors):
        return None
    ratio = sample.error_ratio
    lower_ratios = [before.error_ratio for before in (usual, *openings) if before and _has_risen(before, sample)]
    if lower_ratios:
        return Failure(before_ratio=min(lower_ratios), after_ratio=ratio, last_minutes=last_minutes, usual=False)
    if not is_failing(sample.stored, sample.requests, sample.errors):
        return None
    before_ratio = usual.error_ratio if usual else None
    is_usual = (before_ratio or 0) >= FAILING_RATIO / 2 and ratio < _BROKEN_RATIO
    return Failure(before_ratio=before_ratio, after_ratio=ratio, last_minutes=last_minutes, usual=is_usual)


def _has_risen(before: Sample, after: Sample) -> bool:
    if not after.has_several_errors:
        return False
    factor = WORSE_FACTOR if after.error_ratio >= FAILING_RATIO else _RARE_ERRORS_FACTOR
    if after.error_ratio < max(_MIN_RISEN_RATIO, factor * before.error_ratio):
        return False
    pooled = (before.errors + after.errors) / (before.requests + after.requests)
    deviation = sqrt(difference_variance(pooled, before.stored, after.stored))
    return after.error_ratio - before.error_ratio > STRICTNESS * deviation


def _fails_worse(whole: Failure, late: Failure) -> bool:
    return not late.usual and (whole.usual or late.after_ratio >= WORSE_FACTOR * whole.after_ratio)


def _find_slowdown(
    sample: Sample, usual: Sample | None, openings: Sequence[Sample], *, last_minutes: bool
) -> Slowdown | None:
    lower_p95s = [before.p95 or 0 for before in (usual, *openings) if before and _is_slower(before, sample)]
    if not lower_p95s:
        return None
    return Slowdown(before_ns=min(lower_p95s), after_ns=sample.p95 or 0, last_minutes=last_minutes)


def _is_slower(before: Sample, after: Sample) -> bool:
    """Return whether the p95 has risen, and the confidence interval of a percentile has moved above the old one."""
    if before.p95 is None or after.p95 is None or not _SLOWDOWN.is_slower(before.p95, after.p95):
        return False
    return any(low > high for (_, high), (low, _) in zip(before.intervals, after.intervals, strict=True))

"""Rules that mark a service or operation as failing, silent, slower or new, and rank it (docs/reference/health.md)."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Literal

from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import DAY_NS, MINUTE_NS

from spanhouse_query.services.rates import MIN_SILENCE, is_absence_significant
from spanhouse_query.services.totals import Totals
from spanhouse_query.thresholds import Judgement

type Mark = Literal["failing", "silent", "slower", "new"]
"""The worst first."""

RECENT = DAY_NS
"""How long a service counts as new after its first span, and stays in the list after its last one."""

# Silence must be this much longer than the usual pause between two bursts, so that periodic jobs are not marked.
_PAUSES = 3
# A script that ran once, before both periods, is not a service that stopped.
_MIN_EARLIER_REQUESTS = 100
# Services that begin to send together with the very first one were there before Spanhouse.
_STARTUP = 5 * MINUTE_NS


@dataclass(frozen=True, slots=True)
class History:
    """The spans before a time range. Times are in nanoseconds since 1970. spans: number of stored requests."""

    spans: int
    first_seen: int
    last_seen: int


@dataclass(frozen=True, slots=True)
class Periods:
    """The two compared periods, in nanoseconds.

    oldest: time of the first known span of all. end: end of the elapsed range. step: length of the steps of `Totals`.
    """

    oldest: int
    end: int
    step: int


@dataclass(frozen=True, slots=True)
class Observation:
    """A service or operation in the time range, in the previous period, and in the last days. One at least is set."""

    current: Totals | None
    previous: Totals | None = None
    history: History | None = None
    judgement: Judgement = field(default_factory=Judgement)

    @property
    def first_seen(self) -> int:
        return min(period.first_seen for period in (self.current, self.previous, self.history) if period)

    @property
    def last_seen(self) -> int:
        return max(period.last_seen for period in (self.current, self.previous, self.history) if period)

    @property
    def is_brief(self) -> bool:
        """Whether its latest spans cover too little time to be steady traffic."""
        earliest = self.previous or self.current or self
        return self.last_seen - earliest.first_seen < MIN_SILENCE


def find_marks(observation: Observation, periods: Periods, *, can_be_silent: bool = True) -> Iterator[Mark]:
    """Yield the marks of a service or operation, the worst first. Usual errors come last.

    can_be_silent: False for calls and inner steps, which a healthy service may need only at its start, and
    for scripts.
    """
    failure, slowdown = observation.judgement
    if failure and not failure.usual:
        yield "failing"
    if can_be_silent and _is_silent(observation, periods):
        yield "silent"
    if slowdown:
        yield "slower"
    if observation.current and _is_new(observation, periods):
        yield "new"
    if failure and failure.usual:
        yield "failing"


def rank(observation: Observation, marks: list[Mark]) -> tuple[int, float]:
    """Return a key that sorts by the worst mark and its extent. Without marks, the failed requests count."""
    order: tuple[Mark, ...] = literals(Mark)
    current, (failure, slowdown) = observation.current, observation.judgement
    extent = current.errors if current else 0
    match marks:
        case ["failing", *_] if failure:
            return len(order) if failure.usual else 0, -extent
        case ["silent", *_]:
            extent = observation.last_seen
        case ["slower", *_] if slowdown:
            extent = slowdown.after_ns / (slowdown.before_ns or 1)
        case ["new", *_]:
            extent = observation.first_seen
    return order.index(marks[0]) if marks else len(order), -extent


def _is_silent(observation: Observation, periods: Periods) -> bool:
    silence = periods.end - observation.last_seen
    if silence < MIN_SILENCE:
        return False
    if recent := [totals for totals in (observation.previous, observation.current) if totals]:
        spans, duration = sum(totals.spans for totals in recent), recent[-1].last_seen - recent[0].first_seen
        active_steps = sum(bool(requests) for totals in recent for requests in totals.requests_by_step)
        pause = duration / (active_steps - 1) - periods.step if active_steps > 1 else 0
        return silence >= _PAUSES * pause and is_absence_significant(spans, max(duration, MIN_SILENCE), silence)
    spans = observation.history.spans if observation.history else 0
    duration = observation.last_seen - observation.first_seen
    return silence <= RECENT and spans >= _MIN_EARLIER_REQUESTS and is_absence_significant(spans, duration, silence)


def _is_new(observation: Observation, periods: Periods) -> bool:
    if observation.previous or observation.history or periods.end - observation.first_seen > RECENT:
        return False
    return observation.first_seen - periods.oldest > min(_STARTUP, max(MINUTE_NS, (periods.end - periods.oldest) // 2))

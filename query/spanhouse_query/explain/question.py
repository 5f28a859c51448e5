"""The ranges and requests that an explanation compares."""

from dataclasses import dataclass

from spanhouse_query.explain.omissions import Step
from spanhouse_query.store_access.time_range import TimeRange


@dataclass(frozen=True, slots=True)
class Question:
    """What to explain.

    services: only their spans and the spans below them count; empty for all. operation: only those with this name.
    percentile: of the latency, from 50 to 99.9; None for the mean. limit: the number of causes.
    needs_baseline: if False, a baseline without traces counts as one without failures, as after an installation.
    only_failures: leave out the changes that do not explain why requests fail.
    queues_of: if set, a lag counts only for these queues and consumers, because no sender waits for it.
    is_from_onset: whether the window begins with the change. omitted: the steps that were late so far.
    """

    window: TimeRange
    baseline: TimeRange
    services: frozenset[str] = frozenset()
    operation: str | None = None
    percentile: float | None = None
    limit: int = 10
    needs_baseline: bool = True
    only_failures: bool = False
    queues_of: frozenset[str] | None = None
    is_from_onset: bool = False
    omitted: frozenset[Step] = frozenset()

"""The comparison of the traces of two ranges."""

import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from anyio import to_thread
from spanhouse_storage.columns import Names

from spanhouse_query.explain.answer import ErrorChange, LatencyChange, MixChange
from spanhouse_query.explain.breakdown import (
    compare_errors,
    divide_latency,
    find_mix_change,
    select_requests,
    select_tails,
)
from spanhouse_query.explain.budget import Budget
from spanhouse_query.explain.failures import (
    FAILURE_TYPES,
    find_failures,
    find_rejections,
    find_repeated_failures,
    select_origins,
)
from spanhouse_query.explain.finding import Finding
from spanhouse_query.explain.forest import Forest, build_forest
from spanhouse_query.explain.harm import Harm, find_harms
from spanhouse_query.explain.operations import OperationTotals, choose_boosts, read_totals
from spanhouse_query.explain.parts import Parts
from spanhouse_query.explain.paths import find_paths
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.sample import MAX_SPANS, Sample, read_sample
from spanhouse_query.explain.slow_parts import find_repeated_steps, find_slow_parts, measure_common_slowdown
from spanhouse_query.explain.timeouts import find_shorter_timeouts
from spanhouse_query.explain.traffic import Surge, find_surge, measure_seconds
from spanhouse_query.explain.waits import find_lost_parallelism, find_pool_waits
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.compute_budget import charge, check_deadline
from spanhouse_query.traces.sample_plan import Plan, plan_reading

MIN_TRACES = 5
_OPERATIONS_PER_SPAN = 10_000
# Two such samples are a small request, which does not wait for large ones.
_SMALL_SIZE = 0.05
# How many times as long as the totals, or as small samples, full samples may take.
_FULL_TO_TOTALS, _FULL_TO_SMALL = 20, 5


@dataclass(frozen=True, slots=True)
class Changes:
    """The result of comparing the sampled traces of the baseline and the window.

    common_factor: by which most services have become slower.
    seconds: the times that the sampled requests of baseline and window stand for.
    """

    forest: Forest
    findings: list[Finding]
    errors: ErrorChange
    latency: LatencyChange | None = None
    mix: MixChange | None = None
    common_factor: float = 1.0
    harms: Sequence[Harm] = ()
    seconds: tuple[float, ...] = ()
    surge: Surge | None = None


class Examined(NamedTuple):
    """What was read from a range. share: the examined part of its traces. large_traces: see `Sample`."""

    totals: OperationTotals
    plan: Plan
    traces: int
    share: float
    large_traces: int


type Comparison = tuple[Examined, Examined, Changes | None]
"""What was read from baseline and window, and the changes unless a range has too few traces."""


async def compare_traces(
    context: RequestContext, question: Question, settled: int, budget: Budget
) -> Comparison | None:
    """Compare full samples if there is time, or else small ones. Return None if even these take too long.

    settled: the time before which the spans of a request have arrived if it has ended.
    """
    ranges, began = (question.baseline, question.window), time.monotonic()

    async def read_operations() -> list[OperationTotals]:
        return [await read_totals(context, time_range, question) for time_range in ranges]

    # Without the totals, the sample prefers no operation, and no queue is examined.
    known_totals = await budget.attempt("totals", read_operations(), share=0.3)
    totals = known_totals or [OperationTotals({})] * 2

    async def compare(size: float) -> Comparison:
        names, boosts = Names(""), choose_boosts(*totals)
        longest = max(operations.longest_request for operations in totals)
        plans = [await plan_reading(context, time_range, longest, size) for time_range in ranges]
        samples = [await read_sample(context.reader, plan, question, boosts, names, size) for plan in plans]
        traces, changes = await to_thread.run_sync(_compare, samples, list(names), question, settled)
        shares, large_traces = [sample.share for sample in samples], [sample.large_traces for sample in samples]
        before, after = map(Examined, totals, plans, traces, shares, large_traces, strict=True)
        return before, after, changes

    if known_totals and max(operations.spans for operations in totals) <= _SMALL_SIZE * MAX_SPANS:
        return await budget.attempt(None, compare(1), share=0.8)
    # A busy machine must not spend its time on a sample that it cannot finish, so it begins with the small one.
    small, has_time = None, budget.seconds_left >= _FULL_TO_TOTALS * (time.monotonic() - began)
    if not has_time:
        began = time.monotonic()
        small = await budget.attempt(None, compare(_SMALL_SIZE), share=0.8)
        has_time = budget.seconds_left >= _FULL_TO_SMALL * (time.monotonic() - began)
    if has_time and (full := await budget.attempt(None, compare(1), share=0.75 if small else 0.6)):
        return full
    budget.omitted.add("traces")
    return small or await budget.attempt(None, compare(_SMALL_SIZE), share=0.8)


def _compare(
    samples: list[Sample], names: list[str], question: Question, settled: int
) -> tuple[list[int], Changes | None]:
    spans = sum(len(sample.spans) for sample in samples)
    if not spans:
        return [0, 0], None
    charge(spans, _OPERATIONS_PER_SPAN, f"{spans:,} spans")
    forest = build_forest(samples[0], samples[1], names, question, settled)
    traces = [forest.count_traces(~forest.in_window), forest.count_traces(forest.in_window)]
    check_deadline()
    requests = select_requests(forest)
    has_baseline, has_window = (forest.count_traces(rows) >= MIN_TRACES for rows in requests)
    if not has_window or (question.needs_baseline and not has_baseline):
        return traces, None
    if not has_baseline:
        findings = list(find_failures(forest, select_origins(forest), has_baseline=False))
        findings += find_rejections(forest, has_baseline=False)
        return traces, Changes(forest, findings, compare_errors(forest, requests)) if findings else None
    parts = Parts.divide(forest)
    scopes = [forest.is_sampled]
    if question.percentile is not None:
        scopes.append(forest.is_sampled & select_tails(forest, question.percentile))
    common_factor = measure_common_slowdown(parts)
    findings = _keep_strongest(
        finding
        for scope in scopes
        for finding in (
            *find_slow_parts(parts, scope, common_factor),
            *find_repeated_steps(forest, scope),
            *find_pool_waits(forest, scope),
            *find_lost_parallelism(forest, scope),
        )
    )
    check_deadline()
    findings += [*_find_new_failures(forest), *find_paths(forest)]
    findings = [_doubt_if_spans_are_lost(forest, finding) for finding in findings]
    latency = divide_latency(parts, requests, question.percentile)
    mix = find_mix_change(forest, requests, latency)
    errors = compare_errors(forest, requests)
    plans = [sample.plan for sample in samples]
    seconds = tuple(measure_seconds(forest, rows, plan) for rows, plan in zip(requests, plans, strict=True))
    surge = find_surge(forest, requests, seconds, plans)
    check_deadline()
    harms = find_harms(forest, requests, latency, mix, seconds, findings)
    return traces, Changes(forest, findings, errors, latency, mix, common_factor, harms, seconds, surge)


def _find_new_failures(forest: Forest) -> list[Finding]:
    """Return the shorter timeouts, the other failures, and the rejections."""
    is_origin = select_origins(forest)
    timeouts = list(find_shorter_timeouts(forest, is_origin))
    for finding in timeouts:
        is_origin[finding.affected] = False
    failures = [*timeouts, *find_failures(forest, is_origin)]
    return [*(failures or find_repeated_failures(forest, is_origin)), *find_rejections(forest)]


def _doubt_if_spans_are_lost(forest: Forest, finding: Finding) -> Finding:
    """Return a weaker finding if its traces lack more spans than others. That changes own times and paths too."""
    affected, others = forest.holes[finding.affected], forest.holes[finding.unaffected]
    if finding.evidence.type in FAILURE_TYPES or not len(others) or affected.mean() < others.mean() + 0.5:
        return finding
    finding.evidence.text = f"{finding.evidence.text[:-1]}, but spans of these traces seem to be lost."
    return finding.weakened()


def _keep_strongest(findings: Iterable[Finding]) -> list[Finding]:
    """Return one finding for each part, which all requests and their tail may both show."""
    by_score = sorted(findings, key=lambda finding: finding.score)
    return list({finding.subject: finding for finding in by_score}.values())

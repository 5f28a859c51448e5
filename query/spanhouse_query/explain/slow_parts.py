"""The search for parts of requests that take longer than before, or that are repeated more often."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import humanize_duration
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.blame import Blame
from spanhouse_query.explain.finding import (
    CONSEQUENCE,
    MIN_FACTOR,
    Finding,
    describe_change,
    filter_of,
    format_share,
    name_operation,
    rate_slowdown,
    shown,
)
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.growth import (
    MIN_TRACES,
    SlowCalls,
    compare_means,
    lasts_as_long,
    measure_slow_calls,
    select_changed,
    separate_spans,
    sum_per_request,
    usual_durations,
)
from spanhouse_query.explain.parts import Part, Parts
from spanhouse_query.traces.statistics import Members

_MIN_COMMON_FACTOR = 1.4
_MOSTLY = 2 / 3
# On an overloaded machine, some parts slow down so much more than most.
_COMMON_SPREAD = 4


def measure_common_slowdown(parts: Parts) -> float:
    """Return the factor by which most services, and at least three, have become slower; otherwise 1.

    Then they probably share an overloaded machine, and the one with most operations must not get the blame.
    """
    forest, rows = parts.forest, np.flatnonzero(parts.forest.is_sampled)
    times = compare_means(forest, rows, forest.own_time[rows], parts.of_span[rows], len(parts))
    usable = np.flatnonzero((parts.types == 0) & (times.traces.min(axis=1) >= 5) & (times.means[:, 0] > 0))
    services = np.unique(forest.spans.service[parts.example[usable]], return_inverse=True)[1]
    logarithms = np.log(np.maximum(times.means[usable, 1], 1) / times.means[usable, 0])
    factors = np.sort(np.exp(np.bincount(services, logarithms) / np.bincount(services)))
    if len(factors) < 3:
        return 1.0
    median = (len(factors) - 1) // 2
    factor = float(factors[min(median, len(factors) - 3)])
    return factor if factor >= _MIN_COMMON_FACTOR else 1.0


def find_slow_parts(parts: Parts, is_examined: Flags, common_factor: float) -> Iterator[Finding]:
    """Yield the parts whose time per call has grown by half, and by 5 % of the requests that contain them."""
    forest, rows = parts.forest, np.flatnonzero(is_examined & ~parts.forest.takes_connection)
    group = parts.of_span[rows]
    times = compare_means(forest, rows, forest.own_time[rows], group, len(parts))
    before, after = times.means.T
    # Only these parts can pass `select_changed`, so the others need no shares.
    has_grown = (after >= MIN_FACTOR * before)[group]
    rows, group = rows[has_grown], group[has_grown]
    added = (after - before) * sum_per_request(forest, rows, forest.weight[rows], group, len(parts))
    shares = added / usual_durations(forest, rows, group, len(parts))
    changed = select_changed(times, shares)
    if not changed:
        return
    edges = np.flatnonzero((times.traces.min(axis=1) >= MIN_TRACES) & (parts.types > 0)).tolist()
    blame = Blame({parts.describe(edge): (common_factor * before[edge], after[edge]) for edge in edges})
    members = Members(rows, group)
    for number, z in changed:
        part = parts.describe(number)
        node, other, has_both_ends = blame.choose(part)
        affected, unaffected, fields = separate_spans(forest, members[number], forest.own_time[members[number]])
        slow = measure_slow_calls(forest, members[number], affected)
        stated = slow or SlowCalls(1, before[number], after[number], added[number])
        evidence = Evidence(
            **describe_slowdown(part, stated.before, stated.after) | fields,
            z=z,
            added_ns=round(stated.added),
            q=filter_of(forest, affected, lasts_as_long(forest, affected)),
        )
        is_at_callee = part.type == "gap" and node == part.target
        if is_at_callee:
            if _measure_added_wait(forest, members[number]) >= _MOSTLY * (after[number] - before[number]):
                evidence.text, has_both_ends = _describe_wait(part, stated.before, stated.after), False
            affected, unaffected = forest.callee[affected], forest.callee[unaffected]
        if slow:
            evidence.text = f"{evidence.text[:-1]}, in {format_share(slow.share)} of the calls."
        if part.type == "gap" and other and not is_at_callee:
            evidence.text = f"{evidence.text[:-1]}, and most other calls of {shown(node)} are slow too."
        score, is_strong = rate_slowdown(z, shares[number])
        if common_factor > 1 and after[number] < _COMMON_SPREAD * common_factor * before[number]:
            score, is_strong = CONSEQUENCE * score, False
        calls = affected if part.is_database else affected[:0]
        finding = Finding(node, evidence, score, is_strong, other, affected, unaffected, part, calls)
        yield replace(finding, has_both_ends=has_both_ends, is_mean_of_all=not slow)


def find_repeated_steps(forest: Forest, is_examined: Flags) -> Iterator[Finding]:
    """Yield the operations that repeat a step more often than before. Retries after a failure do not count."""
    is_step = (forest.parent >= 0) & ~forest.takes_connection
    steps = np.flatnonzero(is_step & (is_examined & ~forest.has_failure)[forest.parent])
    repetition, first = group_rows(forest.parent[steps], forest.kind_of_step[steps])
    rows, step = forest.parent[steps[first]], forest.step[steps[first]]
    group, example = group_rows(forest.operation[rows], forest.kind_of_step[step])
    repeats = np.bincount(repetition, minlength=len(rows)).astype(np.float64)
    # Most steps are never repeated, and need no comparison.
    is_compared = np.isin(group, group[repeats > 1])
    counts = compare_means(forest, rows[is_compared], repeats[is_compared], group[is_compared], len(example))
    before, after = counts.means.T
    if not (after >= before + 1).any():
        return
    durations = np.bincount(repetition, (forest.weight * forest.spans.duration)[steps], len(rows)).astype(np.float64)
    added = sum_per_request(forest, rows, durations, group, len(example)) * (1 - before / np.maximum(after, 1))
    shares = np.where(after >= before + 1, added / usual_durations(forest, rows, group, len(example)), 0)
    members = Members(np.arange(len(rows)), group)
    for number, z in select_changed(counts, shares):
        span, repeated = rows[example[number]], step[example[number]]
        affected, unaffected, fields = separate_spans(forest, rows[members[number]], repeats[members[number]])
        service, operation = forest.service_of(span), forest.name_of(span)
        evidence = Evidence(
            type="calls",
            text=f"{name_operation(forest, span)} calls {describe_step(forest, repeated, service)} "
            f"{after[number]:.3g} times instead of {before[number]:.3g}, "
            f"which adds {humanize_duration(round(added[number]))}.",
            z=z,
            operation=operation,
            before=before[number],
            after=after[number],
            added_ns=round(added[number]),
            q=filter_of(forest, affected, lasts_as_long(forest, affected)),
            **fields,
        )
        subject = forest.operation[span], forest.kind_of_step[repeated]
        yield Finding(service, evidence, *rate_slowdown(z, shares[number]), "", affected, unaffected, subject)


def describe_slowdown(part: Part, before: float, after: float) -> dict[str, Any]:
    """Return the fields of the evidence that a part takes longer."""
    service, operation, target = map(shown, (part.service, part.operation, part.target))
    change = describe_change(before, after)
    fields: dict[str, Any] = {"type": part.type, "before_ns": round(before), "after_ns": round(after)}
    if part.type == "gap":
        text = f"Calls from {service} to {target} spend on average {change} outside of both services."
        return fields | {"text": text, "caller": part.service, "callee": part.target}
    fields["operation"] = part.operation or None
    if part.type == "self":
        return fields | {"text": f"{part.subject or service} takes on average {change} of its own time."}
    subject = f"{operation} from {service}" if part.operation else f"A call from {service}"
    destination = f" to {target}" if part.target not in ("", part.service) else ""
    text = f"{subject}{destination} takes on average {change}."
    return fields | {"text": text, "caller": part.service, "peer": part.target or None}


def describe_step(forest: Forest, span: int, service: str) -> str:
    """Return the name of a span, with its peer, or with its service if that is another one."""
    name, step_service = shown(forest.names[forest.title[span]]), forest.service_of(span)
    if forest.calls_peer[span] and forest.peer_of(span):
        return f"{name} at {shown(forest.peer_of(span))}"
    return name if step_service == service else f"{name} in {shown(step_service)}"


def _measure_added_wait(forest: Forest, calls: Integers) -> float:
    """Return how much later the server spans of some calls begin. A constant error of a clock cancels out."""
    waits = forest.spans.start[forest.callee[calls]] - forest.spans.start[calls]
    in_window = forest.in_window[calls]
    return float(waits[in_window].mean() - waits[~in_window].mean())


def _describe_wait(part: Part, before: float, after: float) -> str:
    service, target = shown(part.service), shown(part.target)
    return f"Calls from {service} wait on average {describe_change(before, after)} for {target} or the network."

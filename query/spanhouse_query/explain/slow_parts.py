"""The search for parts of requests that take longer than before, or that are repeated more often."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import humanize_duration
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.blame import Blame
from spanhouse_query.explain.finding import (
    CONSEQUENCE,
    MIN_ADDED_SHARE,
    MIN_FACTOR,
    Finding,
    filter_of,
    rate_slowdown,
    shown,
)
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.parts import Part, Parts
from spanhouse_query.explain.statistics import MIN_Z, Floats, Members, TraceMeans, quantile

_MIN_TRACES = 2
_MAX_FINDINGS = 100
_MIN_COMMON_FACTOR = 1.4
# On an overloaded machine, some parts slow down so much more than most.
_COMMON_SPREAD = 4


def measure_common_slowdown(parts: Parts) -> float:
    """Return the factor by which most services, and at least three, have become slower; otherwise 1.

    Then they probably share an overloaded machine, and the one with most operations must not get the blame.
    """
    forest, rows = parts.forest, np.flatnonzero(parts.forest.is_sampled)
    times = _compare(forest, rows, forest.own_time[rows], parts.of_span[rows], len(parts))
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
    forest, rows = parts.forest, np.flatnonzero(is_examined)
    group = parts.of_span[rows]
    times = _compare(forest, rows, forest.own_time[rows], group, len(parts))
    before, after = times.means.T
    added = (after - before) * _sum_per_request(forest, rows, forest.weight[rows], group, len(parts))
    shares = added / _usual_durations(forest, rows, group, len(parts))
    changed = _select_changed(times, shares)
    if not changed:
        return
    calls = np.flatnonzero((times.traces.min(axis=1) >= _MIN_TRACES) & (parts.types > 0)).tolist()
    blame = Blame({parts.describe(call): (common_factor * before[call], after[call]) for call in calls})
    members = Members(rows, group)
    for number, z in changed:
        part = parts.describe(number)
        node, other = blame.choose(part)
        affected, unaffected, fields = _separate(forest, members[number], forest.own_time[members[number]])
        evidence = Evidence(
            **describe_slowdown(part, before[number], after[number]) | fields,
            z=z,
            added_ns=round(added[number]),
            q=filter_of(forest, affected, _lasts_as_long(forest, affected)),
        )
        if part.type == "gap" and node == part.target:
            affected, unaffected = forest.callee[affected], forest.callee[unaffected]
        elif part.type == "gap" and other:
            evidence.text = f"{evidence.text[:-1]}, and most other calls of {shown(node)} are slow too."
        score, is_strong = rate_slowdown(z, shares[number])
        if common_factor > 1 and after[number] < _COMMON_SPREAD * common_factor * before[number]:
            score, is_strong = CONSEQUENCE * score, False
        yield Finding(node, evidence, score, is_strong, other, affected, unaffected, part)


def find_repeated_steps(forest: Forest, is_examined: Flags) -> Iterator[Finding]:
    """Yield the operations that repeat a step more often than before. Retries after a failure do not count."""
    steps = np.flatnonzero((forest.parent >= 0) & (is_examined & ~forest.has_failure)[forest.parent])
    repetition, first = group_rows(forest.parent[steps], forest.operation[forest.step[steps]])
    rows, step = forest.parent[steps[first]], forest.step[steps[first]]
    group, example = group_rows(forest.operation[rows], forest.operation[step])
    repeats = np.bincount(repetition, minlength=len(rows)).astype(np.float64)
    counts = _compare(forest, rows, repeats, group, len(example))
    before, after = counts.means.T
    durations = np.bincount(repetition, (forest.weight * forest.spans.duration)[steps], len(rows)).astype(np.float64)
    added = _sum_per_request(forest, rows, durations, group, len(example)) * (1 - before / np.maximum(after, 1))
    shares = np.where(after >= before + 1, added / _usual_durations(forest, rows, group, len(example)), 0)
    members = Members(np.arange(len(rows)), group)
    for number, z in _select_changed(counts, shares):
        span, repeated = rows[example[number]], step[example[number]]
        affected, unaffected, fields = _separate(forest, rows[members[number]], repeats[members[number]])
        service, operation = forest.service_of(span), forest.name_of(span)
        evidence = Evidence(
            type="calls",
            text=f"{shown(operation)} in {shown(service)} calls {describe_step(forest, repeated, service)} "
            f"{after[number]:.3g} times instead of {before[number]:.3g}, "
            f"which adds {humanize_duration(round(added[number]))}.",
            z=z,
            operation=operation,
            before=before[number],
            after=after[number],
            added_ns=round(added[number]),
            q=filter_of(forest, affected, _lasts_as_long(forest, affected)),
            **fields,
        )
        subject = forest.operation[span], forest.operation[repeated]
        yield Finding(service, evidence, *rate_slowdown(z, shares[number]), "", affected, unaffected, subject)


def describe_slowdown(part: Part, before: float, after: float) -> dict[str, Any]:
    """Return the fields of the evidence that a part takes longer."""
    service, operation, target = map(shown, (part.service, part.operation, part.target))
    change = f"{humanize_duration(round(after))} instead of {humanize_duration(round(before))}"
    fields: dict[str, Any] = {"type": part.type, "before_ns": round(before), "after_ns": round(after)}
    if part.type == "gap":
        text = f"Calls from {service} to {target} spend on average {change} outside of both services."
        return fields | {"text": text, "caller": part.service, "callee": part.target}
    fields["operation"] = part.operation or None
    if part.type == "self":
        subject = f"{operation} in {service}" if part.operation else service
        return fields | {"text": f"{subject} takes on average {change} of its own time."}
    subject = f"{operation} from {service}" if part.operation else f"A call from {service}"
    destination = f" to {target}" if part.target else ""
    text = f"{subject}{destination} takes on average {change}."
    return fields | {"text": text, "caller": part.service, "peer": part.target or None}


def describe_step(forest: Forest, span: int, service: str) -> str:
    """Return the name of a span, with its service if that is another one."""
    name, step_service = shown(forest.name_of(span)), forest.service_of(span)
    return name if step_service == service else f"{name} in {shown(step_service)}"


def _compare(forest: Forest, rows: Integers, values: Floats, group: Integers, groups: int) -> TraceMeans:
    counts = forest.count_in_common_mix[rows]
    return TraceMeans(values, counts, forest.trace[rows], forest.in_window[rows], group, groups)


def _select_changed(values: TraceMeans, shares: Floats) -> list[tuple[int, float]]:
    """Return the groups whose values have grown, each with its z. shares: added time per usual duration."""
    before, after = values.means.T
    is_large = (values.traces.min(axis=1) >= _MIN_TRACES) & (after >= MIN_FACTOR * before) & (shares >= MIN_ADDED_SHARE)
    groups = np.flatnonzero(is_large)
    priorities = np.log1p(shares[groups]) * np.sqrt(values.traces[groups].min(axis=1))
    groups = groups[np.argsort(-priorities)]
    tests = ((group, values.z(group)) for group in groups[: 10 * _MAX_FINDINGS].tolist())
    return [(group, z) for group, z in tests if z >= MIN_Z][:_MAX_FINDINGS]


def _usual_durations(forest: Forest, rows: Integers, group: Integers, groups: int) -> Floats:
    """Return the duration of the baseline's requests that contain each group."""
    durations = forest.spans.duration[forest.request[rows]].astype(np.float64)
    return np.maximum(_compare(forest, rows, durations, group, groups).means[:, 0], 1)


def _sum_per_request(forest: Forest, rows: Integers, values: Floats, group: Integers, groups: int) -> Floats:
    """Return the mean sum of a group's values in the window's requests that contain the group."""
    counts = forest.spans.count[rows] * forest.in_window[rows]
    first = group_rows(group, forest.request[rows])[1]
    requests = np.bincount(group[first], counts[first], groups)
    return np.asarray(np.bincount(group, values * counts, groups) / np.maximum(requests, 1e-9))


def _separate(forest: Forest, spans: Integers, values: Floats) -> tuple[Integers, Integers, dict[str, Any]]:
    """Return the window's spans with unusually high values, those with usual ones, and the evidence's examples."""
    order = np.argsort(values)
    spans, values = spans[order], values[order]
    in_window = forest.in_window[spans]
    usual, later = quantile(values[~in_window], 0.95), values[in_window]
    # Where only some spans are much slower, the usual tail of the others must not dilute them.
    is_bimodal = (later > 2 * usual).mean() >= max((later > usual).mean() - 0.05, 0.001) / 2
    limit = 2 * usual if is_bimodal else usual
    is_high = values > limit if later[-1] > limit else values >= quantile(later, 0.5)
    is_affected = in_window & is_high
    affected = spans[is_affected]
    examples = _from_the_middle(affected)
    # A trace of the baseline is only comparable if it began with the same operation.
    root_operation = forest.operation[forest.request]
    baseline = _from_the_middle(spans[~in_window])
    baseline = baseline[np.argsort(root_operation[baseline] != root_operation[examples[0]], kind="stable")]
    fields = {
        "traces": forest.count_traces(affected),
        "examples": forest.trace_ids(examples),
        "baseline_examples": forest.trace_ids(baseline),
    }
    return affected, spans[(values <= usual) & ~is_affected], fields


def _from_the_middle(spans: Integers) -> Integers:
    return np.roll(spans, -(len(spans) // 2))


def _lasts_as_long(forest: Forest, spans: Integers) -> str:
    """Return a condition on the duration that nine of ten spans meet, with two digits."""
    microseconds = int(np.quantile(forest.spans.duration[spans], 0.1, method="lower")) // 1000
    microseconds -= microseconds % 10 ** max(0, len(str(microseconds)) - 2)
    duration = f"{microseconds // 1000}ms" if microseconds % 1000 == 0 else f"{microseconds}us"
    return f"duration >= {duration}"

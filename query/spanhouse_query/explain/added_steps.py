"""The statements and calls that requests run in addition, as `spanhouse diff` finds them.

The forest knows a call only by its name, which is `SELECT` for most statements. It shows which requests make more
calls. Some of these are read again with their statements, and compared. A result replaces the findings that say the
same by names, and takes over their weight.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
from anyio import to_thread
from spanhouse_calls.groups import Integers
from spanhouse_runtime.units import humanize_duration

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.details import quote_statement
from spanhouse_query.explain.finding import (
    MIN_ADDED_SHARE,
    Finding,
    filter_of,
    format_number,
    format_share,
    name_request,
    rate_slowdown,
    shown,
)
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.growth import lasts_as_long
from spanhouse_query.explain.harm import find_affected_harms
from spanhouse_query.explain.trace_comparison import Changes
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.diff.answer import StepChange
from spanhouse_query.traces.diff.comparison import Change, find_changes
from spanhouse_query.traces.diff.requests import Request, RequestSet
from spanhouse_query.traces.diff.stored import SAMPLE_SPANS, read_planned
from spanhouse_query.traces.sample_plan import Plan
from spanhouse_query.traces.statistics import LIKELY_Z, MIN_Z

_MAX_NAMES = 5
_MAX_REQUESTS = 300
_MAX_NAMED_STEPS = 3
_MIN_TRACES_OF_STRONG = 5


async def find_added_steps(context: RequestContext, changes: Changes, plans: Sequence[Plan]) -> Changes:
    forest = changes.forest
    rows = await to_thread.run_sync(_choose_requests, forest)
    if not len(rows):
        return changes
    stored = await read_planned(context, plans, {trace_id.tobytes().hex() for trace_id in forest.spans.trace_id[rows]})
    return await to_thread.run_sync(_add_findings, changes, rows, stored)


def _choose_requests(forest: Forest) -> Integers:
    """Return some requests of the names that have gained most calls. A failure explains its retries."""
    is_call = (forest.calls_peer | (forest.callee >= 0)) & ~forest.takes_connection
    calls = np.bincount(forest.own_request[is_call], minlength=len(is_call))
    rows = np.flatnonzero(forest.is_request & forest.is_sampled & ~forest.has_failure & (forest.common_name > 0))
    cell, size = 2 * forest.operation[rows] + forest.in_window[rows], 2 * int(forest.operation.max()) + 2
    requests = np.bincount(cell, minlength=size).reshape(-1, 2)
    before, after = (np.bincount(cell, calls[rows], size).reshape(-1, 2) / np.maximum(requests, 1)).T
    added = (after - before) * requests.min(axis=1)
    operations = [number for number in np.argsort(-added)[:_MAX_NAMES].tolist() if added[number] >= 1]
    spans_in_trace, chosen = np.bincount(forest.trace), [rows[:0]]
    for number in (2 * operation + side for operation in operations for side in (0, 1)):
        members = rows[cell == number][:_MAX_REQUESTS]  # the forest is in the order of a hash
        fits = np.cumsum(spans_in_trace[forest.trace[members]]) <= SAMPLE_SPANS / (2 * len(operations))
        chosen.append(members[fits])
    return np.concatenate(chosen)


def _add_findings(changes: Changes, rows: Integers, stored: RequestSet) -> Changes:
    forest, spans = changes.forest, changes.forest.spans
    by_time = {
        (spans.trace_id[row].tobytes().hex(), int(spans.start[row]), int(spans.duration[row])): row
        for row in rows.tolist()
    }
    times = {request: (request.trace_id, request.start, request.duration) for request in stored.requests}
    row_of = {request: by_time[time] for request, time in times.items() if time in by_time}
    before, after = ([own for own, row in row_of.items() if forest.in_window[row] == side] for side in (False, True))
    findings, added = list(changes.findings), []
    for change in find_changes(RequestSet(before), RequestSet(after), is_live=True):
        if change.answer.type == "more" and (finding := _describe(forest, change, row_of)):
            vague = [other for other in findings if _says_the_same(forest, other, finding)]
            findings = [other for other in findings if not any(other is own for own in vague)]
            score = max(finding.score, sum(other.score for other in vague))
            is_strong = finding.is_strong or any(other.is_strong for other in vague)
            added.append(replace(finding, score=score, is_strong=is_strong))
    harms = find_affected_harms(forest, changes.harms, added)
    return replace(changes, findings=[*findings, *added], harms=harms)


def _describe(forest: Forest, change: Change, row_of: dict[Request, int]) -> Finding | None:
    """Return a finding, unless the added calls may be chance, take no time, or have nothing but their names."""
    answer = change.answer
    steps = [step for step in answer.steps if step.type in ("added", "more")]
    affected = np.array([row_of[request] for request in change.affected])
    rows = np.array([row for own, row in row_of.items() if (own.service, own.name) == (answer.service, answer.request)])
    unaffected = np.setdiff1d(rows, affected)
    baseline = unaffected[~forest.in_window[unaffected]]
    added_ns = round(sum(step.added_ns * min(1, step.affected / len(affected)) for step in steps))
    share = added_ns / max(1, forest.spans.duration[baseline].mean())
    if change.z < MIN_Z or share < MIN_ADDED_SHARE or not change.has_specific_steps:
        return None
    # As with a new error, a step that the baseline never ran needs fewer traces.
    is_new = len(affected) >= _MIN_TRACES_OF_STRONG and any(step.type == "added" for step in steps)
    score, is_strong = rate_slowdown(max(change.z, LIKELY_Z) if is_new else change.z, share)
    part = f" in {format_share(len(affected) / answer.requests_after)} of its requests"
    others = f", and {len(steps) - _MAX_NAMED_STEPS} more" if len(steps) > _MAX_NAMED_STEPS else ""
    detail = ", ".join(map(_describe_step, steps[:_MAX_NAMED_STEPS])) + others
    evidence = Evidence(
        type="calls",
        text=f"{name_request(forest, affected[0])} makes {format_number(answer.steps_after)} calls instead of "
        f"{format_number(answer.steps_before)}{part if len(affected) < answer.requests_after else ''}, "
        f"which adds {humanize_duration(added_ns)}: {detail}.",
        z=change.z,
        traces=forest.count_traces(affected),
        operation=forest.name_of(affected[0]),
        detail=detail,
        before=answer.steps_before,
        after=answer.steps_after,
        added_ns=added_ns,
        new=[step.text for step in steps],
        q=filter_of(forest, affected, lasts_as_long(forest, affected)),
        examples=forest.trace_ids(affected),
        baseline_examples=forest.trace_ids(baseline),
    )
    return Finding(forest.service_of(affected[0]), evidence, score, is_strong, "", affected, unaffected)


def _describe_step(step: StepChange) -> str:
    times = "once" if step.after == 1 else f"{format_number(step.after)} times"
    change = f"{times} instead of {format_number(step.before)} (+{humanize_duration(step.added_ns)})"
    return f"{quote_statement(step.text) or shown(step.text)} {change}"


def _says_the_same(forest: Forest, other: Finding, finding: Finding) -> bool:
    """Return whether a finding is about more or new calls in the same requests."""
    is_about_calls = other.evidence.type == "calls" or (other.evidence.type == "path" and not other.evidence.missing)
    operation = forest.operation[finding.affected[0]]
    return is_about_calls and bool(forest.operation[forest.own_request[other.affected[0]]] == operation)

"""The search for nodes at which more failures or rejections begin than before."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import Finding, filter_of, format_share, most_frequent, name_operation, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.traces.statistics import LIKELY_Z, MIN_Z, Members, count_z, has_doubled, share_z

FAILURE_TYPES = ("errors", "status", "timeout")

_MAX_FINDINGS = 100
# Stand in for a missing baseline, without any failure.
_ASSUMED_TRACES = 1000
_MIN_NEW_TRACES = 5
_CANCELLATION = 20 * MILLISECOND_NS
_MIN_WAIT = 100 * MILLISECOND_NS


class Rise(NamedTuple):
    """The share of traces in which a failure begins in a group of spans. origins: in the window."""

    z: float
    before: float | None
    after: float
    origins: Integers
    is_operation: bool = False

    @property
    def score(self) -> float:
        """Failures have one finding for each node, while a slowdown has one for each of its operations and edges."""
        return self.z * (1 + 2 * (self.after - (self.before or 0)))

    @property
    def usual(self) -> str:
        return "" if self.before is None else f" instead of {format_share(self.before)}"


def select_origins(forest: Forest) -> Flags:
    """Return the failed spans below which nothing failed, except rejections and cancelled calls."""
    return np.asarray(forest.is_origin & forest.is_sampled & ~forest.rejects & ~_find_cancelled(forest))


def find_failures(forest: Forest, is_origin: Flags, *, has_baseline: bool = True) -> Iterator[Finding]:
    """Yield the nodes for which the share of traces with a failure that begins there has doubled.

    A failure belongs to the called node if that sent no span, worked for longer than its caller waited, or let the
    call wait for most of its time. A pool that has no connection while its database answers belongs to its service.
    """
    if not (is_origin & forest.in_window).any():
        return
    spans = forest.spans
    callee_time = spans.duration[forest.step]
    has_waited = (callee_time >= spans.duration) | (spans.duration >= 2 * callee_time + _MIN_WAIT)
    is_late = is_origin & (forest.callee >= 0) & has_waited
    answering = forest.called[forest.calls_peer & forest.in_window & ~spans.error & ~forest.takes_connection]
    is_exhausted = forest.takes_connection & (spans.duration >= _MIN_WAIT) & np.isin(forest.called, answering)
    node = np.where((forest.calls_peer & ~is_exhausted) | is_late, forest.called, spans.service).astype(np.int64)
    rises = {node[rise.origins[0]]: rise for rise in find_rises(forest, node, is_origin, has_baseline=has_baseline)}
    # The usual failures of other operations can hide those of one.
    is_local = is_origin & (node == spans.service)
    for rise in find_rises(forest, forest.operation, is_local, has_baseline=has_baseline):
        origin = rise.origins[0]
        has_name = forest.common_name[origin] or forest.common_name[forest.own_request[origin]]
        if has_name and rise.z >= rises.get(node[origin], rise).z:
            rises[node[origin]] = rise._replace(is_operation=True)
    for index, rise in sorted(rises.items(), key=lambda item: -item[1].z)[:_MAX_FINDINGS]:
        affected, name = rise.origins, forest.names[index]
        evidence = _describe_failures(forest, index, rise)
        is_alike = np.isin(forest.operation, forest.operation[affected])
        if evidence.caller:
            is_alike &= forest.called == index
        unaffected = np.flatnonzero(is_alike & ~forest.has_failure)
        evidence.baseline_examples = forest.trace_ids(unaffected[~forest.in_window[unaffected]])
        if evidence.callee:
            affected, unaffected = forest.step[affected], forest.step[unaffected]
        is_strong = rise.z >= LIKELY_Z or (has_baseline and _has_new_reason(forest, rise.origins))
        yield Finding(name, evidence, rise.score, is_strong, "", affected, unaffected, calls=rise.origins)


def _has_new_reason(forest: Forest, origins: Integers) -> bool:
    """Return whether most failures have one error that their service did not have in the baseline.

    If 8 of 20 traces fail instead of 0 of 40, z is only 4.5. But chance would not give them all one new error.
    """
    spans = forest.spans
    alike = origins[spans.reason[origins] == most_frequent(spans.reason[origins])]
    if not spans.reason[alike[0]] or 2 * len(alike) <= len(origins) or forest.count_traces(alike) < _MIN_NEW_TRACES:
        return False
    earlier = ~forest.in_window & np.isin(spans.service, spans.service[alike])
    return spans.reason[alike[0]] not in spans.reason[earlier]


def find_repeated_failures(forest: Forest, is_origin: Flags) -> Iterator[Finding]:
    """Yield the operation that fails most often within one trace. The tests of shares count such a trace once."""
    origins = np.flatnonzero(is_origin)
    group, first = group_rows(forest.operation[origins], forest.trace[origins])
    counts, in_window = np.bincount(group), forest.in_window[origins[first]]
    usual, most = (int(counts[flags].max(initial=0)) for flags in (~in_window, in_window))
    if count_z(usual, most, scale=1) < LIKELY_Z:
        return
    failed = origins[group == np.argmax(counts * in_window)]
    service, operation = forest.service_of(failed[0]), forest.name_of(failed[0])
    text = f"{name_operation(forest, failed[0])} fails again and again, {most} times in one trace."
    q, examples = filter_of(forest, failed, "status = error"), forest.trace_ids(failed)
    evidence = Evidence(type="errors", text=text, z=MIN_Z, traces=1, operation=operation, q=q, examples=examples)
    yield Finding(service, evidence, MIN_Z, is_strong=False, affected=failed, calls=failed)


def find_rejections(forest: Forest, *, has_baseline: bool = True) -> Iterator[Finding]:
    """Yield the services that answer twice as many requests with a status such as 401, and did not receive it.

    Some rejections are usual. So without a baseline, only those count whose request failed.
    """
    spans = forest.spans
    is_origin = forest.is_origin & forest.is_sampled & forest.rejects
    if not has_baseline:
        is_origin &= (spans.error & ~forest.rejects)[forest.request]
    group = group_rows(spans.service, spans.kind)[0]
    codes, counts = np.unique(spans.code[is_origin & forest.in_window], return_counts=True)
    for code in codes[counts >= 2].tolist():
        for rise in find_rises(forest, group, is_origin & (spans.code == code), has_baseline=has_baseline):
            affected, service = rise.origins, forest.service_of(rise.origins[0])
            unaffected = np.flatnonzero(np.isin(forest.operation, forest.operation[affected]) & ~forest.has_failure)
            callers = forest.parent[affected]
            caller = forest.names[most_frequent(spans.service[callers])] if (callers >= 0).all() else ""
            caller = caller if caller != service else ""
            evidence = Evidence(
                type="status",
                text=f"{shown(service)} answers {format_share(rise.after)} of its requests with "
                f"{forest.names[code]}{rise.usual}.",
                z=rise.z,
                traces=forest.count_traces(affected),
                operation=forest.names[most_frequent(spans.name[affected])],
                caller=caller or None,
                before=rise.before,
                after=rise.after,
                q=filter_of(forest, affected, _has_code(forest.names[code])),
                examples=forest.trace_ids(affected),
                baseline_examples=forest.trace_ids(unaffected[~forest.in_window[unaffected]]),
            )
            yield Finding(service, evidence, rise.score, rise.z >= LIKELY_Z, caller, affected, unaffected)


def select_causes_of_failures(forest: Forest, findings: Sequence[Finding]) -> list[Finding]:
    """Return the findings of the nodes at which failures begin, and of those that were at work when a call failed."""
    is_late = forest.is_below(forest.is_origin)
    nodes = {finding.node for finding in findings if finding.evidence.type in FAILURE_TYPES}
    if nodes:
        nodes |= {finding.node for finding in findings if 2 * is_late[finding.affected].sum() > len(finding.affected)}
        nodes |= {finding.node for finding in findings if finding.evidence.type in ("workers", "loop")}
    return [finding for finding in findings if finding.node in nodes]


def find_rises(forest: Forest, group: Integers, is_origin: Flags, *, has_baseline: bool = True) -> Iterator[Rise]:
    """Yield the groups of spans in whose traces twice as many failures begin."""
    later = np.flatnonzero(is_origin & forest.in_window)
    if len(later) < 2:
        return
    is_compared = forest.is_sampled & np.isin(group, group[later])
    traces, weights = forest.count_by_range(group, is_compared, int(group.max()) + 1)
    failed, failed_weights = forest.count_by_range(group, is_origin, len(traces))
    origins = Members(later, group[later])
    all_traces = forest.count_traces(~forest.in_window) if has_baseline else _ASSUMED_TRACES
    for index in np.flatnonzero(failed[:, 1] >= 2).tolist():
        before, after = (failed_weights[index] / np.maximum(weights[index], 1e-9)).tolist()
        # At a new node, no failure began in any trace of the baseline.
        baseline = (failed[index, 0], traces[index, 0]) if has_baseline and traces[index, 0] else (0, all_traces)
        z = share_z(baseline[0], baseline[1], failed[index, 1], traces[index, 1])
        if z >= MIN_Z and (has_doubled(before, after) or not has_baseline):
            yield Rise(z, before if has_baseline else None, after, origins[index])


def _find_cancelled(forest: Forest) -> Flags:
    """Return the failures that were running when the first one of their request ended, and that ended right after."""
    start, end = forest.spans.start, forest.spans.start + forest.spans.duration
    first = np.full(len(end), end.max())
    np.minimum.at(first, forest.request[forest.is_origin], end[forest.is_origin])
    first = first[forest.request]
    return np.asarray((start < first) & (first < end) & (end - first <= _CANCELLATION))


def _has_code(code: str) -> str:
    return f"(http.response.status_code = {code} or http.status_code = {code})" if code.isdigit() else ""


def _describe_failures(forest: Forest, index: int, rise: Rise) -> Evidence:
    operations = forest.operation[rise.origins]
    main = rise.origins[operations == most_frequent(operations)]
    node, service, operation = forest.names[index], forest.service_of(main[0]), forest.name_of(main[0])
    is_call, is_answered = service != node, 2 * (forest.callee[main] >= 0).sum() >= len(main)
    is_at_node = forest.spans.service == index
    if is_call and is_at_node.any() and not (is_at_node & forest.in_window).any():
        subject = f"{shown(node)} sends no spans, and calls to it from {shown(service)} fail"
    elif is_call:
        subject = f"Calls from {shown(service)} to {shown(node)} {'time out' if is_answered else 'fail'}"
    else:
        subject = f"{name_operation(forest, main[0])} fails" if rise.is_operation else f"{shown(node)} fails"
    return Evidence(
        type="errors",
        text=f"{subject} in {format_share(rise.after)} of {'their' if is_call else 'its'} traces{rise.usual}.",
        z=rise.z,
        traces=forest.count_traces(rise.origins),
        operation=operation,
        caller=service if is_call else None,
        callee=node if is_call and is_answered else None,
        peer=node if is_call and not is_answered else None,
        before=rise.before,
        after=rise.after,
        q=filter_of(forest, rise.origins, "status = error"),
        examples=forest.trace_ids(main),
    )

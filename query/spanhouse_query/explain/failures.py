"""The search for nodes at which more failures begin than before."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from spanhouse_calls.groups import Integers
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import Finding, filter_of, format_share, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.statistics import LIKELY_Z, MIN_Z, Members, has_doubled, share_z

_MAX_FINDINGS = 100
# Stand in for a missing baseline, without any failure.
_ASSUMED_TRACES = 1000
_CANCELLATION = 20 * MILLISECOND_NS


class _Rise(NamedTuple):
    """The share of traces in which a failure begins at a node or at one of its operations. origins: in the window."""

    z: float
    before: float | None
    after: float
    origins: Integers
    is_operation: bool = False


def find_failures(forest: Forest, *, has_baseline: bool = True) -> Iterator[Finding]:
    """Yield the nodes for which the share of traces with a failure that begins there has doubled.

    A failure begins at a failed span below which nothing failed. It belongs to the called node if that sent no span,
    or if it worked for longer than its caller waited.
    """
    spans = forest.spans
    is_origin = forest.is_origin & forest.is_sampled & ~_find_cancelled(forest)
    is_late = is_origin & (forest.callee >= 0) & (spans.duration[forest.step] >= spans.duration)
    has_peer = forest.calls_peer & (spans.peer_type > 0)
    called = np.where(has_peer, spans.peer, spans.service[forest.step])
    node = np.where(has_peer | is_late, called, spans.service).astype(np.int64)
    rises = {node[rise.origins[0]]: rise for rise in _find_rises(forest, node, is_origin, has_baseline=has_baseline)}
    # The usual failures of other operations can hide those of one.
    is_local = is_origin & (node == spans.service)
    for rise in _find_rises(forest, forest.operation, is_local, has_baseline=has_baseline):
        origin = rise.origins[0]
        if forest.common_name[origin] and rise.z >= rises.get(node[origin], rise).z:
            rises[node[origin]] = rise._replace(is_operation=True)
    for index, rise in sorted(rises.items(), key=lambda item: -item[1].z)[:_MAX_FINDINGS]:
        affected, name = rise.origins, forest.names[index]
        evidence = _describe(forest, name, rise)
        is_alike = np.isin(forest.operation, forest.operation[affected])
        if evidence.caller:
            is_alike &= called == index
        unaffected = np.flatnonzero(is_alike & ~forest.has_failure)
        evidence.baseline_examples = forest.trace_ids(unaffected[~forest.in_window[unaffected]])
        if evidence.callee:
            affected, unaffected = forest.step[affected], forest.step[unaffected]
        # Failures have one finding for each node, while a slowdown has one for each of its operations and edges.
        score = rise.z * (1 + 2 * (rise.after - (rise.before or 0)))
        yield Finding(name, evidence, score, rise.z >= LIKELY_Z, "", affected, unaffected)


def select_causes_of_failures(forest: Forest, findings: Sequence[Finding]) -> list[Finding]:
    """Return the findings of the nodes at which failures begin, and of those that were at work when a call failed."""
    is_late = forest.is_below(forest.is_origin)
    nodes = {finding.node for finding in findings if finding.evidence.type == "errors"}
    if nodes:
        nodes |= {finding.node for finding in findings if 2 * is_late[finding.affected].sum() > len(finding.affected)}
    return [finding for finding in findings if finding.node in nodes]


def _find_rises(forest: Forest, group: Integers, is_origin: Flags, *, has_baseline: bool) -> Iterator[_Rise]:
    traces, weights = forest.count_by_range(group, forest.is_sampled, int(group.max()) + 1)
    failed, failed_weights = forest.count_by_range(group, is_origin, len(traces))
    later = np.flatnonzero(is_origin & forest.in_window)
    origins = Members(later, group[later])
    all_traces = forest.count_traces(~forest.in_window) if has_baseline else _ASSUMED_TRACES
    for index in np.flatnonzero(failed[:, 1] >= 2).tolist():
        before, after = (failed_weights[index] / np.maximum(weights[index], 1e-9)).tolist()
        # At a new node, no failure began in any trace of the baseline.
        baseline = (failed[index, 0], traces[index, 0]) if has_baseline and traces[index, 0] else (0, all_traces)
        z = share_z(baseline[0], baseline[1], failed[index, 1], traces[index, 1])
        if z >= MIN_Z and (has_doubled(before, after) or not has_baseline):
            yield _Rise(z, before if has_baseline else None, after, origins[index])


def _find_cancelled(forest: Forest) -> Flags:
    """Return the failures that were running when the first one of their request ended, and that ended right after."""
    start, end = forest.spans.start, forest.spans.start + forest.spans.duration
    first = np.full(len(end), end.max())
    np.minimum.at(first, forest.request[forest.is_origin], end[forest.is_origin])
    first = first[forest.request]
    return np.asarray((start < first) & (first < end) & (end - first <= _CANCELLATION))


def _describe(forest: Forest, node: str, rise: _Rise) -> Evidence:
    operations = forest.operation[rise.origins]
    main = rise.origins[operations == np.bincount(operations).argmax()]
    service, operation = forest.service_of(main[0]), forest.name_of(main[0])
    is_call, is_answered = service != node, forest.callee[main[0]] >= 0
    if is_call:
        subject = f"Calls from {shown(service)} to {shown(node)} {'time out' if is_answered else 'fail'}"
    else:
        subject = f"{shown(operation)} in {shown(node)} fails" if rise.is_operation else f"{shown(node)} fails"
    usual = "" if rise.before is None else f" instead of {format_share(rise.before)}"
    return Evidence(
        type="errors",
        text=f"{subject} in {format_share(rise.after)} of {'their' if is_call else 'its'} traces{usual}.",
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

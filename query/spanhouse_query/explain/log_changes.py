"""The search for operations that log a pattern more often than before, or no longer log a usual one."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import Finding, filter_of, format_share, name_operation
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.log_sample import LoggedSpans, Message
from spanhouse_query.store_access.compute_budget import check_deadline
from spanhouse_query.traces.statistics import LIKELY_Z, Members, select_significant, share_z

_MIN_TRACES = 5
_MIN_FACTOR = 2
_MOST = 0.5
_MAX_CHANGES = 100
_MIN_ORDINARY_SPANS = 20
# A release or a new log level changes ordinary lines too, so they must not outweigh time or failures.
_MAX_ORDINARY_SCORE = 2 * LIKELY_Z


class _Change(NamedTuple):
    """A log message whose frequency differs between the baseline and the window.

    before, after: shares of the operation's traces with the message.
    affected: the changed spans of the window.
    """

    node: str
    message: Message
    z: float
    before: float
    after: float
    affected: Integers
    unaffected: Integers

    @property
    def is_warning(self) -> bool:
        return self.message.is_warning

    @property
    def score(self) -> float:
        return self.z * (1 + self.after - self.before) if self.is_warning else min(self.z, _MAX_ORDINARY_SCORE)


def find_log_changes(forest: Forest, logged: LoggedSpans, findings: Sequence[Finding]) -> list[Finding]:
    """Return for each node the strongest change of a warning or error, and that of another line.

    A change is a consequence if another node changed deeper or earlier in most of its traces. Then it has no score,
    and only a warning or error is kept, as a description of that node's change. findings: the changes of the spans.
    """
    # Without any record in the baseline, logs may just have been turned on.
    has_baseline = not forest.in_window[logged.span].all()
    changes = sorted(_find_changes(forest, logged), key=lambda change: (-change.score, -change.z, change.message))
    warnings = [change for change in changes if change.is_warning]
    # Other findings come last, because a call that logs its own timeout has changed through its callee.
    strong = sorted((finding for finding in findings if finding.is_strong), key=lambda finding: finding.score)
    first_of_all = _find_first_nodes(forest, [*changes, *strong])
    # A line with new wording must not hide an error that follows it.
    first_of_warnings = _find_first_nodes(forest, [*warnings, *strong])
    strongest: dict[tuple[str, bool], Finding] = {}
    for change in changes if has_baseline else ():
        traces = np.unique(forest.trace[change.affected])
        first_nodes = first_of_warnings if change.is_warning else first_of_all
        is_first = np.mean(first_nodes[traces] == change.node) >= _MOST
        if is_first and (change.node, change.is_warning) not in strongest:
            # A logged failure or delay is one event, so it counts once.
            of_node = (finding for finding in findings if finding.node == change.node)
            counted_score = max((finding.score for finding in of_node if has_most(forest, finding, traces)), default=0)
            score = max(0, change.score - counted_score)
            is_strong = change.is_warning and change.z >= LIKELY_Z
            evidence, spans = _describe(forest, change), (change.affected, change.unaffected)
            is_harm = change.message.is_error or bool(evidence.missing)
            finding = Finding(change.node, evidence, score, is_strong, "", *spans, is_harm=is_harm)
            strongest[change.node, change.is_warning] = finding
    suspects = {finding.node for finding in strong}
    for change in sorted(warnings, key=lambda change: change.node not in suspects):
        traces = np.unique(forest.trace[change.affected])
        origin, _ = Counter(first_of_warnings[traces]).most_common(1)[0]
        node = origin if origin in suspects else change.node
        if node in suspects and (node, True) not in strongest:
            evidence = _describe(forest, change)
            evidence.caller = change.node if change.node != node else None
            strongest[node, True] = Finding(node, evidence, 0, is_strong=False)
    return list(strongest.values())


def _find_first_nodes(forest: Forest, changes: Sequence[_Change | Finding]) -> NDArray[np.object_]:
    """Return for each trace the node of its deepest and earliest change. On one span, the last change counts."""
    node, first_node = np.full((2, len(forest.spans)), "", object)
    for change in changes:
        node[change.affected] = change.node
    origins = forest.first_origins(node != "")
    first_node[forest.trace[origins]] = node[origins]
    return np.asarray(first_node)


def has_most(forest: Forest, finding: Finding, traces: Integers) -> bool:
    return bool(np.isin(traces, forest.trace[finding.affected]).mean() >= _MOST)


def _find_changes(forest: Forest, logged: LoggedSpans) -> Iterator[_Change]:
    """Yield the messages whose share of an operation's traces has doubled, and the usual ones whose share has halved.

    Only warnings and errors are compared in spans with a failure, because it explains why other lines are missing.
    """
    is_warning = np.array([message.is_warning for message in logged.messages])
    is_covered = _is_covered(forest, logged.span)
    service = forest.spans.service
    # A service that logs little but warnings can be silent for a whole range.
    ordinary = np.unique(logged.span[~is_warning[logged.message]])
    is_quiet = np.bincount(service[ordinary], minlength=len(forest.names))[service] < _MIN_ORDINARY_SPANS
    for of_warnings, is_compared in ((True, is_covered | is_quiet), (False, is_covered & ~forest.has_failure)):
        is_counted = is_compared & forest.is_sampled
        rows = np.flatnonzero(is_counted[logged.span] & (is_warning[logged.message] == of_warnings))
        span, message = logged.span[rows], logged.message[rows]
        group, first = group_rows(forest.operation[span], message)
        operation = forest.operation[span[first]]
        hits, weights = forest.count_spans_by_range(span, group, len(first))
        traces, totals = forest.count_by_range(forest.operation, is_counted, len(forest.spans))
        traces, totals = traces[operation], totals[operation]
        before, after = (weights / np.maximum(totals, 1e-9)).T
        has_risen = (after >= _MIN_FACTOR * before) & (hits[:, 1] >= _MIN_TRACES)
        is_usual = (before >= _MOST) & (not of_warnings)
        has_fallen = is_usual & (before >= _MIN_FACTOR * after) & (traces[:, 1] - hits[:, 1] >= _MIN_TRACES)
        z_scores = {
            index: abs(share_z(hits[index, 0], traces[index, 0], hits[index, 1], traces[index, 1]))
            for index in np.flatnonzero(has_risen | has_fallen).tolist()
        }
        with_message = Members(span, group)
        for index in select_significant(z_scores, _MAX_CHANGES):
            check_deadline()
            spans = np.flatnonzero(is_counted & (forest.operation == operation[index]))
            has_message = np.isin(forest.trace[spans], forest.trace[with_message[index]])
            affected = with_message[index] if has_risen[index] else spans[~has_message]
            unaffected = spans[~has_message] if has_risen[index] else with_message[index]
            yield _Change(
                node=forest.service_of(spans[0]),
                message=logged.messages[message[first[index]]],
                z=z_scores[index],
                before=float(before[index]),
                after=float(after[index]),
                affected=affected[forest.in_window[affected]],
                unaffected=unaffected,
            )


def _is_covered(forest: Forest, logged: Integers) -> Flags:
    """Return the spans from the first to the last one with a record, for each service and range.

    Outside of this time, logs may not have been sent yet, or be deleted.
    """
    start = forest.spans.start
    cell = 2 * forest.spans.service.astype(np.int64) + forest.in_window
    first = np.full(cell.max() + 1, start.max() + 1)
    last = np.full(cell.max() + 1, -1)
    np.minimum.at(first, cell[logged], start[logged])
    np.maximum.at(last, cell[logged], start[logged])
    return np.asarray((first[cell] <= start) & (start <= last[cell]))


def _describe(forest: Forest, change: _Change) -> Evidence:
    message, affected, unaffected = change.message, change.affected, change.unaffected
    operation, has_risen = forest.name_of(affected[0]), change.after > change.before
    return Evidence(
        type="logs",
        text=f"{name_operation(forest, affected[0])} logs {message.quotation} "
        f"in {format_share(change.after)} of its traces instead of {format_share(change.before)}.",
        z=change.z,
        traces=forest.count_traces(affected),
        operation=operation,
        before=change.before,
        after=change.after,
        missing=[] if has_risen else [message.pattern],
        new=[message.pattern] if has_risen else [],
        q=filter_of(forest, affected),
        logs_q=message.filter,
        examples=forest.trace_ids(affected),
        baseline_examples=forest.trace_ids(unaffected[~forest.in_window[unaffected]]),
    )

"""The search for operations that fail less often or are faster than before, so that people can confirm a fix."""

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.finding import (
    MIN_FACTOR,
    Finding,
    describe_change,
    filter_of,
    format_clock,
    format_share,
    name_request,
)
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.growth import MIN_TRACES, compare_means
from spanhouse_query.traces.statistics import LIKELY_Z, has_doubled, select_significant, share_z

_MAX_OF_TYPE = 3
_MIN_RECOVERY = 30 * SECOND_NS


def find_improvements(forest: Forest) -> list[Evidence]:
    requests = np.flatnonzero(forest.is_request & forest.is_sampled)
    requests = requests[forest.common_name[requests] > 0]
    # A request that fails early is not faster.
    successes = requests[~forest.has_failure[requests]]
    found = [*_find_fewer_failures(forest, requests), *_find_faster(forest, successes)]
    return [evidence for evidence in found if evidence.z >= LIKELY_Z]


def describe_recovery(forest: Forest, finding: Finding) -> str:
    end = _find_end(forest, finding)
    return f"The change has ended: no examined trace shows it after {format_clock(end)}." if end else ""


def select_lasting(forest: Forest, findings: Sequence[Finding]) -> list[Finding]:
    """Leave out the changes that have ended while a strong one goes on."""
    ends = [_find_end(forest, finding) for finding in findings]
    lasting = [finding for finding, end in zip(findings, ends, strict=True) if finding.is_strong and not end]
    last_seen = max((forest.spans.start[finding.affected].max(initial=0) for finding in lasting), default=0)
    return [finding for finding, end in zip(findings, ends, strict=True) if not end or last_seen < end + _MIN_RECOVERY]


def _find_end(forest: Forest, finding: Finding) -> int | None:
    """Return when a change was last seen, if it has since been absent for longer than it ever paused before."""
    affected = np.sort(forest.spans.start[finding.affected])
    if len(affected) < MIN_TRACES:
        return None
    others = forest.spans.start[finding.unaffected[forest.in_window[finding.unaffected]]]
    later = others[others > affected[-1]]
    beside = (others >= affected[0]).sum() - len(later)
    z = share_z(0, len(later), len(affected), len(affected) + beside)
    if z < LIKELY_Z or later.max() - affected[-1] < max(_MIN_RECOVERY, 2 * np.diff(affected).max()):
        return None
    return int(affected[-1])


def _find_fewer_failures(forest: Forest, rows: Integers) -> Iterator[Evidence]:
    group, first = group_rows(forest.operation[rows])
    fails = forest.fails[rows]
    traces, weights = forest.count_spans_by_range(rows, group, len(first))
    failed, failed_weights = forest.count_spans_by_range(rows[fails], group[fails], len(first))
    before, after = (failed_weights / np.maximum(weights, 1e-9)).T
    fallen = (index for index in np.flatnonzero(before).tolist() if has_doubled(after[index], before[index]))
    z_scores = {own: share_z(failed[own, 1], traces[own, 1], failed[own, 0], traces[own, 0]) for own in fallen}
    for index in select_significant(z_scores, _MAX_OF_TYPE):
        shares = f"in {format_share(after[index])} of its traces instead of {format_share(before[index])}"
        fields = _describe(forest, rows[group == index], f"fails less often: {shares}")
        yield Evidence(type="errors", z=z_scores[index], before=before[index], after=after[index], **fields)


def _find_faster(forest: Forest, rows: Integers) -> Iterator[Evidence]:
    group, first = group_rows(forest.operation[rows])
    times = compare_means(forest, rows, forest.spans.duration[rows].astype(np.float64), group, len(first))
    before, after = times.means.round().T
    is_faster = (times.traces.min(axis=1) >= MIN_TRACES) & (before >= MIN_FACTOR * after)
    z_scores = {index: times.z(index, of_fall=True) for index in np.flatnonzero(is_faster).tolist()}
    for index in select_significant(z_scores, _MAX_OF_TYPE):
        change = describe_change(before[index], after[index])
        fields = _describe(forest, rows[group == index], f"is faster: it takes on average {change}")
        yield Evidence(type="duration", z=z_scores[index], before_ns=before[index], after_ns=after[index], **fields)


def _describe(forest: Forest, spans: Integers, change: str) -> dict[str, Any]:
    return {
        "text": f"{name_request(forest, spans[0])} {change}.",
        "operation": forest.name_of(spans[0]),
        "q": filter_of(forest, spans),
        "examples": forest.trace_ids(spans[forest.in_window[spans]]),
    }

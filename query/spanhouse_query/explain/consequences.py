"""The rules by which one change explains others, so that a symptom does not rank before its cause.

A finding is a change between the baseline and the window. It blames a node (a service, database or queue) with a
score, and only a strong finding can make that node the likely cause. One fault often leads to several findings: a
slow database keeps all workers of a service busy, so unrelated requests to the service wait too. Each rule here
recognizes one such pattern. Most rules weaken the symptoms, which then keep the share `CONSEQUENCE` of their score
and are no longer strong, and some add score to the cause.

`Evidence.type` describes the types of evidence that the rules use.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.explain.answer import Evidence, Trigger
from spanhouse_query.explain.finding import CONSEQUENCE, Finding, format_number, most_frequent, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.harm import select_related
from spanhouse_query.explain.log_changes import has_most
from spanhouse_query.explain.trace_comparison import Changes
from spanhouse_query.explain.traffic import Surge

_SLOWER_STEPS = ("self", "gap", "peer")
_MECHANISMS = ("calls", "overlap", "pool", "path")

# A blocked loop or a changed mix explains a slowdown if it accounts for this share of the added time.
_MIN_EXPLAINED_SHARE = 0.5
# A node occupies workers if so many requests wait for it, and both they and its duration have grown by the factor.
_MIN_WAITING_REQUESTS = 1
_MIN_GROWTH = 3
_SHARE_OF_QUEUEING_SCORE = 0.5
# From this ratio on, rejections count as additional requests, and not as requests that used to succeed.
_REJECTIONS_PER_LOST_SUCCESS = 3
_RELEASE_FACTOR = 2


def weigh_findings(changes: Changes, findings: Sequence[Finding], releases: Sequence[Trigger]) -> list[Finding]:
    """Return the findings with corrected nodes and scores. Each rule sees the result of the previous one."""
    findings = _blame_blocked_loops(findings)
    findings = _blame_surge(changes.forest, findings, changes.surge)
    if changes.seconds and not changes.surge:
        findings = _blame_occupied_workers(changes.forest, findings, changes.seconds)
    findings = [_doubt_additional_rejections(changes, finding) for finding in findings]
    findings = _blame_mechanisms(findings)
    findings = _blame_mix(changes, findings)
    findings = _blame_releases(changes.forest, findings, {release.service for release in releases})
    return _require_harm(changes, findings) if changes.latency else findings  # without it, there is no baseline


def _blame_blocked_loops(findings: Sequence[Finding]) -> list[Finding]:
    """Blame a service with a blocked event loop for the calls from and to it that are slower by about that delay."""
    for loop in _of_type(findings, "loop"):
        delayed = [finding for finding in findings if _is_delayed_by(loop, finding)]
        if not delayed:
            continue
        symptoms = [replace(finding, node=loop.node, other="").weakened() for finding in delayed]
        cause = replace(loop, score=_total_score(delayed), is_strong=True)
        findings = [*_without(findings, [loop, *delayed]), cause, *symptoms]
    return list(findings)


def _is_delayed_by(loop: Finding, finding: Finding) -> bool:
    evidence = finding.evidence
    if evidence.type not in _SLOWER_STEPS or not evidence.added_ns:
        return False
    if loop.node not in (finding.node, evidence.caller):
        return False
    loop_delay = loop.evidence.after_ns or 0
    added_per_call = (evidence.after_ns or 0) - (evidence.before_ns or 0)
    return loop_delay >= _MIN_EXPLAINED_SHARE * added_per_call


def _blame_occupied_workers(forest: Forest, findings: Sequence[Finding], seconds: Sequence[float]) -> list[Finding]:
    """Blame a slow node for the waits and timeouts of the services above it, if it keeps their workers busy."""
    slow_nodes = [finding for finding in findings if _is_slow_node(finding)]
    for cause in sorted(slow_nodes, key=lambda finding: -finding.score):
        if not any(finding is cause for finding in findings):
            continue
        is_slow_step = forest.kind_of_step == forest.kind_of_step[cause.affected[0]]
        is_slow_step &= forest.callee < 0  # a call with a client and a server span must count once
        before, after = _count_waiting_requests(forest, is_slow_step, seconds)
        if after < max(_MIN_WAITING_REQUESTS, _MIN_GROWTH * before):
            continue
        services_above = _names(forest, forest.spans.service[forest.is_above(is_slow_step)])
        queued = [finding for finding in findings if finding.node in services_above and _is_queueing(finding)]
        if all(finding.node == cause.node for finding in queued):
            continue

        added_score = _SHARE_OF_QUEUEING_SCORE * _total_score(queued)
        strengthened = replace(cause, score=cause.score + added_score, other="")
        evidence = _describe_occupied_workers(forest, cause, before, after)
        # The limit on the score keeps the slowdown itself as the first evidence of its node.
        workers = Finding(cause.node, evidence, min(added_score, cause.score), is_strong=True)
        symptoms = [finding.weakened() for finding in queued]
        findings = [*_without(findings, [cause, *queued]), strengthened, workers, *symptoms]
    return list(findings)


def _count_waiting_requests(forest: Forest, is_step: NDArray[np.bool_], seconds: Sequence[float]) -> list[float]:
    """Return how many requests are in some spans on average, in the baseline and in the window.

    By Little's law, that is the time in these spans per second. seconds: the lengths of the two ranges.
    """
    durations = (forest.spans.count * forest.spans.duration)[is_step]
    time_by_range = np.bincount(forest.in_window[is_step], weights=durations, minlength=2)
    waiting: list[float] = (time_by_range / SECOND_NS / seconds).tolist()
    return waiting


def _describe_occupied_workers(forest: Forest, cause: Finding, before: float, after: float) -> Evidence:
    if cause.evidence.caller:  # the affected spans are calls to a peer
        calls = cause.affected
        peer, callee = cause.node, None
    else:  # they are inside the slow service, whose server spans lead to the caller
        calls = forest.entry[cause.affected]
        peer, callee = None, cause.node
    caller = forest.names[most_frequent(forest.spans.service[forest.parent[calls]])]
    text = (
        f"On average {format_number(after)} requests of {shown(caller)} wait for {shown(cause.node)} "
        f"instead of {format_number(before)}, so other requests queue."
    )
    return Evidence(
        type="workers",
        text=text,
        z=cause.evidence.z,
        before=before,
        after=after,
        caller=caller,
        callee=callee,
        peer=peer,
        q=cause.evidence.q,
    )


def _blame_surge(forest: Forest, findings: Sequence[Finding], surge: Surge | None) -> list[Finding]:
    """Weaken the queues that lag in a surge. They get more messages than their consumers can take."""
    if not surge:
        return list(findings)
    is_surging = np.isin(forest.trace, forest.trace[surge.requests])
    reached_nodes = _names(forest, forest.called[is_surging])
    result = []
    for finding in findings:
        is_lagging_queue = finding.evidence.type == "gap" and finding.evidence.peer in reached_nodes
        result.append(finding.weakened() if is_lagging_queue else finding)
    return result


def _doubt_additional_rejections(changes: Changes, finding: Finding) -> Finding:
    """Weaken rejections if as many requests succeed as before. They then come from a new client, such as a crawler."""
    evidence, forest = finding.evidence, changes.forest
    if evidence.type != "status" or evidence.caller or not changes.seconds:
        return finding
    service = forest.spans.service[finding.affected[0]]
    is_request = (forest.parent < 0) & (forest.spans.service == service)
    lost_successes = -_added_rate(changes, is_request & ~forest.rejects)
    added_rejections = _added_rate(changes, is_request & forest.rejects)
    if lost_successes > added_rejections / _REJECTIONS_PER_LOST_SUCCESS:
        return finding
    evidence.text = f"{evidence.text[:-1]}, but about as many requests succeed as before."
    return finding.weakened()


def _added_rate(changes: Changes, is_counted: NDArray[np.bool_]) -> float:
    """Return how many more of some spans the window has per second than the baseline."""
    forest = changes.forest
    count_by_range = np.bincount(forest.in_window, weights=forest.spans.count * is_counted, minlength=2)
    before, after = count_by_range / changes.seconds
    return float(after - before)


def _blame_mechanisms(findings: Sequence[Finding]) -> list[Finding]:
    """Move score from the own time of a service to a change that says why the service is busier."""
    for mechanism in _of_type(findings, *_MECHANISMS):
        own_times = [finding for finding in _of_type(findings, "self") if finding.node == mechanism.node]
        if not (mechanism.is_strong and mechanism.evidence.added_ns and own_times):
            continue
        highest_score = max(finding.score for finding in own_times)
        is_outranked = mechanism.score < highest_score
        is_large_enough = mechanism.score >= CONSEQUENCE**2 * highest_score
        if is_outranked and is_large_enough:
            # The mechanism gains what the symptoms lose, so the sum for the service stays the same.
            moved_score = (1 - CONSEQUENCE) * _total_score(own_times)
            cause = replace(mechanism, score=mechanism.score + moved_score)
            symptoms = [finding.weakened() for finding in own_times]
            findings = [*_without(findings, [mechanism, *own_times]), cause, *symptoms]
    return list(findings)


def _blame_mix(changes: Changes, findings: Sequence[Finding]) -> list[Finding]:
    """Let no slower step be strong if the mix of traffic explains most of the added latency. It changes the load."""
    if not changes.mix or not changes.latency:
        return list(findings)
    added_ns = changes.latency.after_ns - changes.latency.before_ns
    if added_ns <= 0 or changes.mix.added_ns < _MIN_EXPLAINED_SHARE * added_ns:
        return list(findings)
    result = []
    for finding in findings:
        is_slower_step = finding.evidence.type in _SLOWER_STEPS and len(finding.affected) > 0
        result.append(replace(finding, is_strong=False) if is_slower_step else finding)
    return result


def _blame_releases(forest: Forest, findings: Sequence[Finding], released: Collection[str]) -> list[Finding]:
    """Prefer the services with a new version: as the end of a changed call, and among several nodes that changed."""
    moved = [finding for finding in findings if finding.other in released and finding.node not in released]
    result = [replace(finding, node=finding.other, other=finding.node, has_both_ends=False) for finding in moved]
    for finding in _without(findings, moved):
        if finding.node in released and finding.is_strong:
            finding = replace(finding, score=_RELEASE_FACTOR * finding.score, has_both_ends=False)
        elif finding.evidence.type == "logs" and len(finding.affected):
            # What a caller logs about a call follows this call.
            traces = np.unique(forest.trace[finding.affected])
            call = next((own for own in moved if own.node == finding.node and has_most(forest, own, traces)), None)
            finding = replace(finding, node=call.other) if call else finding
        result.append(finding)
    return result


def _require_harm(changes: Changes, findings: Sequence[Finding]) -> list[Finding]:
    """Weaken the changes whose requests show no harm."""
    result = []
    for finding in findings:
        has_harm = finding.is_harm or any(select_related(changes.forest, changes.harms, finding))
        result.append(finding if has_harm else finding.weakened())
    return result


def _is_slow_node(finding: Finding) -> bool:
    """Return whether a finding shows that the work of its node takes several times as long."""
    evidence = finding.evidence
    is_work = evidence.type == "self" or (evidence.type == "peer" and finding.node == evidence.peer)
    return is_work and finding.is_strong and (evidence.after_ns or 0) >= _MIN_GROWTH * (evidence.before_ns or 0)


def _is_queueing(finding: Finding) -> bool:
    """Return whether a finding shows a wait for a worker or a connection, or a call that ended during this wait."""
    evidence = finding.evidence
    if evidence.type == "gap":
        return finding.node == evidence.callee and not evidence.peer
    return evidence.type == "pool" or (evidence.type == "errors" and bool(evidence.caller))


def _of_type(findings: Sequence[Finding], *types: str) -> list[Finding]:
    return [finding for finding in findings if finding.evidence.type in types]


def _total_score(findings: Sequence[Finding]) -> float:
    return sum(finding.score for finding in findings)


def _names(forest: Forest, indexes: NDArray[np.integer[Any]]) -> set[str]:
    return {forest.names[index] for index in np.unique(indexes).tolist()}


def _without(findings: Sequence[Finding], others: Sequence[Finding]) -> list[Finding]:
    # Findings contain arrays, so `==` cannot compare them.
    ids = set(map(id, others))
    return [finding for finding in findings if id(finding) not in ids]

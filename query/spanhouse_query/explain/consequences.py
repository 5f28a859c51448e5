"""The rules by which one change explains others, so that a symptom does not come first."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

import numpy as np
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.explain.answer import Evidence, Trigger
from spanhouse_query.explain.finding import CONSEQUENCE, Finding, format_number, most_frequent, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.trace_comparison import Changes
from spanhouse_query.explain.traffic import Surge

_MIN_OCCUPIED = 1
_MIN_FACTOR = 3
_RELEASE_FACTOR = 2


def weigh_findings(changes: Changes, findings: Sequence[Finding], releases: Sequence[Trigger]) -> list[Finding]:
    findings = _blame_blocked_loops(findings)
    findings = _blame_surge(changes.forest, findings, changes.surge)
    if changes.seconds and not changes.surge:
        findings = _blame_occupied_workers(changes.forest, findings, changes.seconds)
    findings = [_doubt_additional_rejections(changes, finding) for finding in findings]
    findings = _blame_mix(changes, _blame_mechanisms(findings))
    return _blame_releases(findings, {release.service for release in releases})


def _blame_blocked_loops(findings: Sequence[Finding]) -> list[Finding]:
    """Give a service with a blocked event loop the calls from and to it that are slower by about that delay."""
    for loop in [finding for finding in findings if finding.evidence.type == "loop"]:
        delay = loop.evidence.after_ns or 0
        delayed = [
            finding
            for finding in findings
            if finding.evidence.type in ("self", "gap", "peer")
            and loop.node in (finding.node, finding.evidence.caller)
            and finding.evidence.added_ns
            and (finding.evidence.after_ns or 0) - (finding.evidence.before_ns or 0) <= 2 * delay
        ]
        if delayed:
            moved = [replace(finding, node=loop.node, other="").weakened() for finding in delayed]
            explained = replace(loop, score=sum(finding.score for finding in delayed), is_strong=True)
            findings = [*_without(findings, [loop, *delayed]), explained, *moved]
    return list(findings)


def _blame_occupied_workers(forest: Forest, findings: Sequence[Finding], seconds: Sequence[float]) -> list[Finding]:
    """Give a slow node the waits and timeouts of the services above it, if it keeps their workers busy.

    By Little's law, the number of requests that wait for a node is their time per second.
    """
    slow = [finding for finding in findings if _is_slow_node(finding)]
    for cause in sorted(slow, key=lambda finding: -finding.score):
        if not any(finding is cause for finding in findings):
            continue
        spans = forest.spans
        is_slow = forest.kind_of_step == forest.kind_of_step[cause.affected[0]]
        is_slow &= forest.callee < 0
        waiting = np.bincount(forest.in_window[is_slow], (spans.count * spans.duration)[is_slow], 2)
        before, after = (waiting / SECOND_NS / seconds).tolist()
        above = {forest.names[index] for index in np.unique(spans.service[forest.is_above(is_slow)]).tolist()}
        queued = [
            finding for finding in _without(findings, [cause]) if finding.node in above and _is_queueing(finding, cause)
        ]
        if after < max(_MIN_OCCUPIED, _MIN_FACTOR * before) or not any(own.node != cause.node for own in queued):
            continue
        callers = forest.parent[cause.affected if cause.evidence.caller else forest.entry[cause.affected]]
        caller = forest.names[most_frequent(spans.service[callers])]
        text = (
            f"On average {format_number(after)} requests of {shown(caller)} wait for {shown(cause.node)} "
            f"instead of {format_number(before)}, so other requests queue."
        )
        fields = {"caller": caller, "peer" if cause.evidence.caller else "callee": cause.node, "q": cause.evidence.q}
        evidence = Evidence.model_validate(
            {"type": "workers", "text": text, "z": cause.evidence.z, "before": before, "after": after, **fields}
        )
        # The slow node stays the first evidence.
        score = sum(finding.score for finding in queued) / 2
        strengthened = replace(cause, score=cause.score + score, other="")
        workers = Finding(cause.node, evidence, min(score, cause.score), is_strong=True)
        weakened = [finding.weakened() for finding in queued]
        findings = [*_without(findings, [cause, *queued]), strengthened, workers, *weakened]
    return list(findings)


def _blame_surge(forest: Forest, findings: Sequence[Finding], surge: Surge | None) -> list[Finding]:
    """Weaken the queues that lag in a surge. They get more messages than their consumers can take."""
    if not surge:
        return list(findings)
    is_surging = np.isin(forest.trace, forest.trace[surge.requests])
    reached = {forest.names[index] for index in np.unique(forest.called[is_surging]).tolist()}
    return [
        finding.weakened() if finding.evidence.type == "gap" and finding.evidence.peer in reached else finding
        for finding in findings
    ]


def _doubt_additional_rejections(changes: Changes, finding: Finding) -> Finding:
    """Weaken rejections if as many requests succeed as before. They then come from a new client, such as a crawler."""
    evidence, forest = finding.evidence, changes.forest
    if evidence.type != "status" or evidence.caller or not changes.seconds:
        return finding
    is_request = (forest.parent < 0) & (forest.spans.service == forest.spans.service[finding.affected[0]])
    counts = forest.spans.count * is_request
    successes, rejections = (
        np.bincount(forest.in_window, counts * flags, 2) / changes.seconds
        for flags in (~forest.rejects, forest.rejects)
    )
    if successes[0] - successes[1] > (rejections[1] - rejections[0]) / 3:
        return finding
    evidence.text = f"{evidence.text[:-1]}, but about as many requests succeed as before."
    return finding.weakened()


def _blame_mechanisms(findings: Sequence[Finding]) -> list[Finding]:
    """Move score from the own time of a service to a change that says why the service is busier."""
    for mechanism in [own for own in findings if own.evidence.type in ("calls", "overlap", "pool") and own.is_strong]:
        own_times = [own for own in findings if own.evidence.type == "self" and own.node == mechanism.node]
        if own_times and mechanism.score < max(own.score for own in own_times) <= mechanism.score / CONSEQUENCE**2:
            moved = (1 - CONSEQUENCE) * sum(own.score for own in own_times)
            explained = replace(mechanism, score=mechanism.score + moved)
            findings = [*_without(findings, [mechanism, *own_times]), explained, *map(Finding.weakened, own_times)]
    return list(findings)


def _blame_mix(changes: Changes, findings: Sequence[Finding]) -> list[Finding]:
    """Let no slower part be strong if the mix of traffic explains most of the added latency. It changes the load."""
    mix, latency = changes.mix, changes.latency
    if not mix or not latency or not 0 < latency.after_ns - latency.before_ns <= 2 * mix.added_ns:
        return list(findings)
    return [
        replace(own, is_strong=False) if own.evidence.type in ("self", "gap", "peer") and len(own.affected) else own
        for own in findings
    ]


def _blame_releases(findings: Sequence[Finding], released: Collection[str]) -> list[Finding]:
    """Prefer the services with a new version: as the end of a changed call, and among several nodes that changed."""
    result = []
    for finding in findings:
        if finding.other in released and finding.node not in released:
            result.append(replace(finding, node=finding.other, other=finding.node))
        elif finding.node in released and finding.is_strong:
            result.append(replace(finding, score=_RELEASE_FACTOR * finding.score))
        else:
            result.append(finding)
    return result


def _is_slow_node(finding: Finding) -> bool:
    evidence = finding.evidence
    is_work = evidence.type == "self" or (evidence.type == "peer" and finding.node == evidence.peer)
    return is_work and finding.is_strong and (evidence.after_ns or 0) >= _MIN_FACTOR * (evidence.before_ns or 0)


def _is_queueing(finding: Finding, cause: Finding) -> bool:
    """Return whether a finding shows a wait for a worker or a connection, or a call that ended during this wait."""
    evidence = finding.evidence
    if evidence.type == "gap":
        return finding.node == evidence.callee and not evidence.peer
    return evidence.type == "pool" or (evidence.type == "errors" and bool(evidence.caller))


def _without(findings: Sequence[Finding], others: Sequence[Finding]) -> list[Finding]:
    ids = set(map(id, others))
    return [finding for finding in findings if id(finding) not in ids]

"""The part of an explanation that an incident stores. It outlasts the spans, and is limited in size."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from spanhouse_query.interface.explanations import (
    MIN_TRACES,
    Evidence,
    EvidenceType,
    ExplainedCause,
    Explanation,
    SummaryLine,
    select_reasons,
)
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.incidents.description import shorten
from spanhouse_alerting.incidents.incident import Basis, Candidate, Cause, Comparison

MAX_ITEMS = 5
_MAX_SERVICES = 100
_MAX_TEXT = 400
_MAX_FILTER = 1000
_BASES: Mapping[EvidenceType, Basis] = {
    "errors": "failures",
    "self": "latency",
    "gap": "latency",
    "peer": "latency",
    "calls": "latency",
    "path": "path",
    "usage": "usage",
    "logs": "path",
    "status": "failures",
    "timeout": "failures",
    "pool": "latency",
    "workers": "latency",
    "loop": "latency",
    "overlap": "latency",
}


def summarize(explanation: Explanation, services: Iterable[str]) -> Cause | None:
    """Return the first cause of an explanation, or None if it has found no change."""
    if explanation.verdict not in ("likely", "unclear") or not explanation.causes:
        return None
    first, basis = explanation.causes[0], _basis(explanation.causes[0])
    failed_traces = explanation.errors.failed_traces if explanation.errors else 0
    shares = _share_out(explanation.causes, basis, failed_traces)
    if explanation.verdict == "likely":
        shares = {node: share for node, share in shares.items() if share or node == first.service}
    examples = [*first.examples, *(trace for item in first.evidence for trace in item.examples)]
    # Releases have a field of their own. A notification must not name a person, because it cannot be deleted.
    triggers = [trigger.text for trigger in explanation.triggers if trigger.type not in ("release", "client")]
    lines = [line for line in explanation.lines if line.type != "trigger"][:MAX_ITEMS]
    lines += [SummaryLine(type="trigger", text=text) for text in triggers[:1]]
    window, baseline = explanation.window, explanation.baseline
    comparison = Comparison(
        start=int(window.from_) // MILLISECOND_NS,
        end=int(window.to) // MILLISECOND_NS,
        baseline_start=int(baseline.from_) // MILLISECOND_NS,
        baseline_end=int(baseline.to) // MILLISECOND_NS,
        services=tuple(sorted(services)[:_MAX_SERVICES]),
    )
    return Cause(
        node=first.service,
        verdict="likely" if explanation.verdict == "likely" else "unclear",
        basis=basis,
        failed_traces=failed_traces if basis == "failures" else 0,
        began_here=min(_began_here(first), failed_traces) if basis == "failures" else 0,
        added_ms=round(_added_ns(first.evidence) / MILLISECOND_NS, 3) if basis == "latency" else 0.0,
        traces=tuple(dict.fromkeys(examples))[:MAX_ITEMS],
        candidates=tuple(Candidate(node=node, share=round(share, 3)) for node, share in shares.items()),
        headline=shorten(explanation.headline, _MAX_TEXT),
        lines=tuple(SummaryLine(type=line.type, text=shorten(line.text, _MAX_TEXT)) for line in lines),
        text=shorten(" ".join(" ".join([first.text, *triggers[:1]]).split()), _MAX_TEXT),
        q=_limit_filter(first.q),
        evidence=tuple(map(_limit_evidence, _select_evidence(first.evidence))),
        attributes=tuple(item for item in first.attributes if len(item.attribute) <= _MAX_TEXT)[:MAX_ITEMS],
        comparison=comparison if baseline.traces >= MIN_TRACES else None,  # failures need no baseline
    )


def _share_out(causes: Sequence[ExplainedCause], basis: Basis, failed_traces: int) -> dict[str, float]:
    """Return the part of the failed traces or of the added time of each node, or else its part of the scores."""
    if basis == "failures" and failed_traces:
        return {own.service: min(1, _began_here(own) / failed_traces) for own in causes}
    added, seen = {}, set[str]()
    for cause in causes:  # Both ends of a call have its evidence.
        added[cause.service] = _added_ns(item for item in cause.evidence if item.text not in seen)
        seen.update(item.text for item in cause.evidence)
    if basis == "latency" and (total := sum(added.values())):
        return {node: time / total for node, time in added.items()}
    return {own.service: own.share for own in causes}


def _basis(cause: ExplainedCause) -> Basis:
    """Return the kind of the strongest evidence. Failures and time come first, because they are what alerts report."""
    bases = [_BASES[item.type] for item in cause.evidence if item.type in _BASES]
    return min(bases, key=lambda basis: basis in ("path", "usage"), default="path")


def _began_here(cause: ExplainedCause) -> int:
    return sum(item.traces for item in cause.evidence if _BASES.get(item.type) == "failures")


def _added_ns(evidence: Iterable[Evidence]) -> int:
    """Return the most that one item adds to a request. Items can concern different requests, so they do not add up."""
    return max([0, *(item.added_ns or 0 for item in evidence)])


def _select_evidence(evidence: Sequence[Evidence]) -> list[Evidence]:
    """Return the strongest item, the reasons, and further items as far as there is room."""
    ordered = [*evidence[:1], *select_reasons(evidence), *evidence]
    return list({item.text: item for item in ordered}.values())[:MAX_ITEMS]


def _limit_evidence(evidence: Evidence) -> Evidence:
    fields: dict[str, object] = {}
    for name, value in evidence:
        if isinstance(value, str):
            fields[name] = shorten(value, _MAX_TEXT)
        elif isinstance(value, list):
            fields[name] = [shorten(text, _MAX_TEXT // 4) for text in value[:MAX_ITEMS]]
    filters = {"q": _limit_filter(evidence.q), "logs_q": _limit_filter(evidence.logs_q or "") or None}
    filters["metrics_q"] = _limit_filter(evidence.metrics_q or "") or None
    return evidence.model_copy(update=fields | filters)


def _limit_filter(q: str) -> str:
    """Return a filter, or none if it is too long. A part of it would be invalid."""
    return q if len(q) <= _MAX_FILTER else ""

"""The part of an explanation that an incident stores. It outlasts the spans, and is limited in size.

An explanation compares the requests in a window with those of a baseline. It lists possible causes, the best first,
each with items of evidence, the strongest first. `summarize` keeps the details of the best cause, and of the others
only their shares. The basis of the best cause decides what is measured: for `failures`, in how many failed traces the
failure began at a node, and for `latency`, how much time the node adds to an affected request.

Long lists and texts are cut. A long filter (`q`, `logs_q`, `metrics_q`) is left out as a whole.
"""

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

from spanhouse_alerting.incidents.description import one_line, shorten
from spanhouse_alerting.incidents.incident import Basis, Candidate, Cause, Comparison

MAX_ITEMS = 5
_MAX_SERVICES = 100
_MAX_TEXT = 400
_MAX_TEXT_IN_LIST = 100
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
    best = explanation.causes[0]
    basis = _basis(best)
    is_likely = explanation.verdict == "likely"

    failed_traces, began_here, added_ms = 0, 0, 0.0
    if basis == "failures" and explanation.errors:
        failed_traces = explanation.errors.failed_traces
        began_here = min(_began_here(best), failed_traces)
    elif basis == "latency":
        added_ns = (best.shared and best.shared.added_ns) or _added_ns(best.evidence)
        added_ms = round(added_ns / MILLISECOND_NS, 3)
    shares = _share_out(explanation.causes, basis, failed_traces)
    if is_likely:
        shares = {node: share for node, share in shares.items() if share or node == best.service}

    text = best.text
    lines = [line for line in explanation.lines if line.type != "trigger"][:MAX_ITEMS]
    trigger = _select_trigger(explanation)
    if trigger is not None:
        text += f" {trigger}"
        lines.append(SummaryLine(type="trigger", text=trigger))

    examples = [*best.examples, *(trace for item in best.evidence for trace in item.examples)]
    return Cause(
        node=best.service,
        verdict="likely" if is_likely else "unclear",
        basis=basis,
        failed_traces=failed_traces,
        began_here=began_here,
        added_ms=added_ms,
        traces=tuple(dict.fromkeys(examples))[:MAX_ITEMS],
        candidates=tuple(Candidate(node=node, share=round(share, 3)) for node, share in shares.items()),
        headline=shorten(explanation.headline, _MAX_TEXT),
        lines=tuple(SummaryLine(type=line.type, text=shorten(line.text, _MAX_TEXT)) for line in lines),
        text=shorten(one_line(text), _MAX_TEXT),
        q=_limit_filter(best.q),
        evidence=tuple(map(_limit_evidence, _select_evidence(best.evidence))),
        attributes=tuple(item for item in best.attributes if len(item.attribute) <= _MAX_TEXT)[:MAX_ITEMS],
        comparison=_comparison(explanation, services),
    )


def _select_trigger(explanation: Explanation) -> str | None:
    """Return the text of the first event that may have set off the change, and that an incident may store."""
    for trigger in explanation.triggers:
        # Releases have a field of their own. A notification must not name a person, because it cannot be deleted.
        if trigger.type not in ("release", "client"):
            return trigger.text
    return None


def _comparison(explanation: Explanation, services: Iterable[str]) -> Comparison | None:
    """Return the parameters that repeat the comparison, or None without a baseline, which failures do not need."""
    window, baseline = explanation.window, explanation.baseline
    if baseline.traces < MIN_TRACES:
        return None
    return Comparison(
        start=int(window.from_) // MILLISECOND_NS,
        end=int(window.to) // MILLISECOND_NS,
        baseline_start=int(baseline.from_) // MILLISECOND_NS,
        baseline_end=int(baseline.to) // MILLISECOND_NS,
        services=tuple(sorted(services)[:_MAX_SERVICES]),
    )


def _share_out(causes: Sequence[ExplainedCause], basis: Basis, failed_traces: int) -> dict[str, float]:
    """Return the part of the failed traces or of the added time of each node, or else its part of the scores."""
    if basis == "failures" and failed_traces:
        return {cause.service: min(1, _began_here(cause) / failed_traces) for cause in causes}
    if basis == "latency":
        added = _added_ns_by_node(causes)
        if total := sum(added.values()):
            return {node: time / total for node, time in added.items()}
    return {cause.service: cause.share for cause in causes}


def _added_ns_by_node(causes: Sequence[ExplainedCause]) -> dict[str, int]:
    """Return the time that each node adds. Both ends of a call have its evidence, which counts for the better cause."""
    added = {}
    counted: set[str] = set()
    for cause in causes:
        added[cause.service] = _added_ns(item for item in cause.evidence if item.text not in counted)
        counted.update(item.text for item in cause.evidence)
    return added


def _basis(cause: ExplainedCause) -> Basis:
    """Return the kind of the strongest evidence. Failures and time come first, because they are what alerts report."""
    bases = [_BASES[item.type] for item in cause.evidence if item.type in _BASES]
    for basis in bases:
        if basis in ("failures", "latency"):
            return basis
    return bases[0] if bases else "path"


def _began_here(cause: ExplainedCause) -> int:
    return sum(item.traces for item in cause.evidence if _BASES.get(item.type) == "failures")


def _added_ns(evidence: Iterable[Evidence]) -> int:
    """Return what the strongest item adds to a request. Items can concern different requests, so they do not add up."""
    return next((item.added_ns for item in evidence if item.added_ns), 0)


def _select_evidence(evidence: Sequence[Evidence]) -> list[Evidence]:
    """Return the strongest item, the reasons, and further items as far as there is room."""
    ordered = [*evidence[:1], *select_reasons(evidence), *evidence]
    distinct = {item.text: item for item in ordered}
    return list(distinct.values())[:MAX_ITEMS]


def _limit_evidence(evidence: Evidence) -> Evidence:
    fields: dict[str, object] = {}
    for name, value in evidence:
        if isinstance(value, str):
            fields[name] = shorten(value, _MAX_TEXT)
        elif isinstance(value, list):
            fields[name] = [shorten(text, _MAX_TEXT_IN_LIST) for text in value[:MAX_ITEMS]]
    fields["q"] = _limit_filter(evidence.q)
    fields["logs_q"] = _limit_filter(evidence.logs_q or "") or None
    fields["metrics_q"] = _limit_filter(evidence.metrics_q or "") or None
    return evidence.model_copy(update=fields)


def _limit_filter(q: str) -> str:
    """Return a filter, or none if it is too long. A part of it would be invalid."""
    return q if len(q) <= _MAX_FILTER else ""

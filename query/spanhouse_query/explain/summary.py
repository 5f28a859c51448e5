"""The sentences that summarize an explanation."""

from __future__ import annotations

from collections.abc import Sequence

from spanhouse_runtime.units import humanize_duration

from spanhouse_query.explain.answer import Evidence, ExplainedCause, Explanation, LineType, SummaryLine, Verdict
from spanhouse_query.explain.failures import FAILURE_TYPES
from spanhouse_query.explain.finding import format_clock, shown
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.trace_comparison import Changes

_NO_CHANGE = "No service has made requests slower or less reliable."
# The types that can say why something changed, with the most specific first.
_REASONS = ("clients", "workers", "loop", "pool", "load", "errors", "logs", "restarts", "attribute", "usage", "metric")
_MECHANISMS = ("calls", "overlap", "loop", "timeout", "status")
_MAX_REASONS = 3
_MAX_TRIGGERS = 2
_PREDICATES = {
    "errors": "fails more often",
    "status": "rejects more requests",
    "timeout": "gives up on its calls sooner",
    "usage": "nears its limit",
    "loop": "has a blocked event loop",
}


def write_headline(explanation: Explanation) -> str:
    if explanation.verdict == "no_data":
        return "Too few traces to compare"
    if explanation.verdict == "no_change":
        return "Requests have improved" if explanation.improvements else "Nothing has become worse"
    if explanation.verdict == "unclear":
        return "No single cause stands out"
    cause = explanation.causes[0]
    evidence = cause.evidence[0]
    subject = cause.shared.text[0].upper() + cause.shared.text[1:] if cause.shared else shown(cause.service)
    if evidence.type == "errors" and evidence.caller and not cause.shared:
        return f"Calls to {subject} fail"
    if evidence.type == "gap" and evidence.peer:
        return f"{subject} falls behind its queue"
    if added_ns := (cause.shared or evidence).added_ns:
        return f"{subject} takes {humanize_duration(added_ns)} longer"
    return f"{subject} {_PREDICATES.get(evidence.type, 'behaves differently')}"


def summarize(explanation: Explanation, changes: Changes, *, has_two_faults: bool) -> list[SummaryLine]:
    """Return the effect with its start, the place, what else changed there, and the trigger."""
    causes = explanation.causes
    parts: dict[LineType, list[str]] = {"effect": [_NO_CHANGE]}
    if causes:
        parts["effect"] = [_describe_effect(changes.effect, explanation.onset)]
        parts["place"] = _describe_place(explanation, changes, has_two_faults=has_two_faults)
        parts["reason"] = [evidence.text for evidence in select_reasons(causes[0].evidence)]
    elif changes.is_worse:
        effect = changes.effect or "Requests have become slower or fail more often"
        parts["effect"] = [_describe_effect(effect, explanation.onset)]
        parts["place"] = ["No single part of them stands out."]
    if explanation.verdict != "likely" and not changes.is_worse:
        clearest = {evidence.type: evidence.text for evidence in reversed(explanation.improvements)}
        parts["improvement"] = list(reversed(clearest.values()))
    parts["trigger"] = [_join_triggers(explanation)]
    parts["note"] = [changes.mix.text] if changes.mix else []
    return [SummaryLine(type=type_, text=text) for type_, texts in parts.items() for text in texts if text]


def _describe_place(explanation: Explanation, changes: Changes, *, has_two_faults: bool) -> list[str]:
    first, *others = explanation.causes
    is_likely = explanation.verdict == "likely"
    if not is_likely and changes.common_factor > 1 and first.evidence[0].type not in FAILURE_TYPES:
        factor = f"{changes.common_factor:.1f}"
        return [f"Most services take at least {factor} times as long.", f"The greatest change: {first.text}"]
    if has_two_faults and others:
        return [f"One change: {first.text}", f"Another change: {others[0].text}"]
    return [first.text if is_likely else f"No cause stands out; the greatest change: {first.text}"]


def _describe_effect(effect: str, onset: str | None) -> str:
    if onset:
        since = f"since {format_clock(int(onset))}"
        return f"{effect}, {since}." if effect else f"The traces have changed {since}."
    return effect and f"{effect}."


def _join_triggers(explanation: Explanation) -> str:
    """Return one sentence. It leaves out a release that the first cause names."""
    named = [("release", own.service) for own in explanation.causes[:1] if own.shared and own.shared.type == "version"]
    clauses = [trigger.text[:-1] for trigger in explanation.triggers if (trigger.type, trigger.service) not in named]
    return f"{'; '.join(clauses[:_MAX_TRIGGERS])}." if clauses else ""


def select_reasons(evidence: Sequence[Evidence]) -> list[Evidence]:
    """Return the further items of a cause that say most about why it changed."""
    if not evidence:
        return []
    first, *others = evidence
    failures = {own.detail for own in evidence if own.type == "errors" and own.detail}
    reasons = []
    for own in others:
        is_symptom = own.type == "errors" and (own.caller or not own.detail)
        repeats_failure = own.type == "logs" and any(_repeats(own, failure) for failure in failures)
        is_side_effect = own.type in ("metric", "restarts") and first.type in _MECHANISMS
        if own.type in _REASONS and not (is_symptom or repeats_failure or is_side_effect):
            reasons.append(own)
    return sorted(reasons, key=lambda own: _REASONS.index(own.type))[:_MAX_REASONS]


def _repeats(logs: Evidence, failure: str) -> bool:
    """Return whether log records add nothing to the reason of failures. They can lack an exception's module."""
    return failure.endswith(logs.detail[1:]) if logs.detail else logs.operation is not None


def summarize_rollups(verdict: Verdict, causes: Sequence[ExplainedCause]) -> str:
    without_cause = _NO_CHANGE if verdict == "no_change" else "There are too few such calls."
    result = causes[0].text if causes else without_cause
    return f"The spans are deleted, so this compares the means of calls between services, of all operations. {result}"


def describe_lack(question: Question, traces_before: int, traces_after: int) -> str:
    selection = " or ".join(shown(service) for service in sorted(question.services)[:3])
    if question.operation is not None:
        selection = f"{shown(question.operation)} in {selection}"
    subject = f"traces of {selection}" if selection else "traces"
    return (
        f"There are too few {subject} to compare: "
        f"{traces_before} in the baseline and {traces_after} in the window. Choose longer or other ranges."
    )

"""The sentences that summarize an explanation."""

from __future__ import annotations

from collections.abc import Sequence

from spanhouse_query.explain.answer import Evidence, ExplainedCause, Verdict
from spanhouse_query.explain.finding import shown
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.trace_comparison import Changes

_NO_CHANGE = "No service has made requests slower or less reliable."


def summarize(verdict: Verdict, causes: Sequence[ExplainedCause], changes: Changes) -> str:
    if verdict == "likely":
        return add_log_evidence(causes[0].text, causes[0].evidence)
    if not causes and changes.is_worse:
        return "Requests have become slower or fail more often, but no single part of them stands out."
    if not causes:
        return f"{_NO_CHANGE} {changes.mix.text}" if changes.mix else _NO_CHANGE
    opening = "No cause stands out."
    if changes.common_factor > 1 and causes[0].evidence[0].type != "errors":
        opening = f"Most services take at least {changes.common_factor:.1f} times as long, as on an overloaded machine."
    return f"{opening} The greatest change: {add_log_evidence(causes[0].text, causes[0].evidence)}"


def add_log_evidence(text: str, evidence: Sequence[Evidence]) -> str:
    """Append the first sentence about logs, unless the text has it. It often says why something fails."""
    sentence = next((change.text for change in evidence if change.type == "logs"), "")
    return text if sentence[:-1] in text else f"{text} {sentence}"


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

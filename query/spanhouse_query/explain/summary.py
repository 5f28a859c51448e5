"""The sentences that summarize an explanation."""

from __future__ import annotations

from collections.abc import Sequence

from spanhouse_query.explain.answer import Evidence, ExplainedCause, Explanation, Verdict
from spanhouse_query.explain.failures import FAILURE_TYPES
from spanhouse_query.explain.finding import format_clock, shown
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.trace_comparison import Changes

_NO_CHANGE = "No service has made requests slower or less reliable."
_MECHANISMS = ("workers", "loop", "pool")
_MAX_SENTENCES = 3
_MAX_TRIGGERS = 2


def summarize(explanation: Explanation, changes: Changes, *, has_two_faults: bool) -> str:
    """Return the effect with its start, the place, and the trigger or a second fault."""
    causes = explanation.causes
    circumstances = [_join_triggers(explanation), changes.mix.text if changes.mix else ""]
    if not causes and not changes.is_worse:
        sentences = [_NO_CHANGE, *circumstances]
    elif not causes:
        effect = _describe_effect(changes.effect or "Requests have become slower or fail more often", explanation.onset)
        sentences = [effect, "No single part of them stands out.", *circumstances]
    else:
        first = causes[0]
        sentences = [_describe_effect(changes.effect, explanation.onset)]
        if (
            explanation.verdict != "likely"
            and changes.common_factor > 1
            and first.evidence[0].type not in FAILURE_TYPES
        ):
            factor = f"{changes.common_factor:.1f}"
            sentences += [f"Most services take at least {factor} times as long, as on an overloaded machine."]
            sentences += [*circumstances, f"The greatest change: {first.text}"]
        elif has_two_faults and causes[1:]:
            sentences += [f"One change: {first.text}", f"Another change: {causes[1].text}"]
        elif explanation.verdict == "likely":
            sentences += [first.text]
        else:
            sentences += [f"No cause stands out; the greatest change: {first.text}"]
        sentences += [*circumstances, *_list_further_evidence(first)]
    return " ".join([sentence for sentence in dict.fromkeys(sentences) if sentence][:_MAX_SENTENCES])


def _describe_effect(effect: str, onset: str | None) -> str:
    if onset:
        since = f"since {format_clock(int(onset))}"
        return f"{effect}, {since}." if effect else f"The traces have changed {since}."
    return effect and f"{effect}."


def _join_triggers(explanation: Explanation) -> str:
    """Return one sentence. It leaves out a release that the first cause names."""
    named = [("release", cause.service) for cause in explanation.causes[:1] if "service.version = " in cause.text]
    clauses = [trigger.text[:-1] for trigger in explanation.triggers if (trigger.type, trigger.service) not in named]
    return f"{'; '.join(clauses[:_MAX_TRIGGERS])}." if clauses else ""


def _list_further_evidence(cause: ExplainedCause) -> list[str]:
    """Return the sentences about mechanisms, and about logs unless the reason of failures is known."""
    first, *others = cause.evidence
    has_reason = first.type == "errors" and first.detail
    logs = "" if has_reason else _find_log_evidence(cause.text, cause.evidence)
    return [*(evidence.text for evidence in others if evidence.type in _MECHANISMS), logs]


def add_log_evidence(text: str, evidence: Sequence[Evidence]) -> str:
    """Append the first sentence about logs, unless the text has it. It often says why something fails."""
    return f"{text} {_find_log_evidence(text, evidence)}".rstrip()


def _find_log_evidence(text: str, evidence: Sequence[Evidence]) -> str:
    sentence = next((change.text for change in evidence if change.type == "logs"), "")
    return "" if sentence[:-1] in text else sentence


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

"""The headline and the summary of an explanation, which are put together from the sentences of its evidence.

The summary has at most one sentence each for the harm, the reason and the triggers, and one or two for the place.
"""

import re
from collections.abc import Collection, Sequence

from spanhouse_runtime.units import humanize_duration

from spanhouse_query.explain.all_clear import MIN_TRACES, count_needed_traces
from spanhouse_query.explain.answer import Evidence, ExplainedCause, Explanation, LineType, SummaryLine
from spanhouse_query.explain.failures import FAILURE_TYPES
from spanhouse_query.explain.finding import format_clock, shown
from spanhouse_query.explain.harm import Harm, describe_effect, select_related
from spanhouse_query.explain.improvements import describe_recovery
from spanhouse_query.explain.omissions import Step, classify_omissions, describe_omissions
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.ranking import Suspect, find_second_fault
from spanhouse_query.explain.trace_comparison import Changes

_NO_CHANGE = "No service has made requests slower or less reliable."
_NO_HARM = "Requests are not clearly slower or less reliable."
_MAY_BE_CHANCE = ", but among these traces, that can be chance."
_NO_CAUSE = "No examined trace shows why."
# The kinds of evidence that can say why something changed, with the most specific first, and effects last.
# time: a metric that adds up time. warning: one that the changed operation logs.
_MECHANISMS = ("clients", "loop", "pool", "load")
_EFFECTS = ("workers", "metric")
_REASONS_FOR_FAILURES = (*_MECHANISMS, "errors", "logs", "restarts", "attribute", "usage", "time", *_EFFECTS)
_REASONS_FOR_TIME = (*_MECHANISMS, "usage", "attribute", "warning", "time", "errors", "logs", "restarts", *_EFFECTS)
# Main evidence of these types says how the harm comes about, so changed metrics and restarts are side effects.
_SELF_EXPLAINING = ("calls", "overlap", "loop", "timeout", "status", "path")
_MIN_SHARE_OF_WORDS = 0.6
_MAX_TRIGGERS = 2
_MAX_NAMED_SERVICES = 3
_PREDICATES = {
    "errors": "fails more often",
    "status": "rejects more requests",
    "timeout": "gives up on its calls sooner",
    "usage": "nears its limit",
    "loop": "has a blocked event loop",
}


def finish(explanation: Explanation, omitted: Collection[Step]) -> Explanation:
    """Add the headline and what was left out, and join the lines."""
    explanation.omitted = classify_omissions(omitted)
    notes = [] if explanation.lines else [explanation.summary]
    notes.append(describe_omissions(omitted))
    if count := explanation.baseline.large_traces + explanation.window.large_traces:
        subject = "One trace has" if count == 1 else f"{count:,} traces have"
        notes.append(f"{subject} too many spans to be examined.")
    explanation.lines += [SummaryLine(type="note", text=note) for note in notes if note]
    explanation.headline = _write_headline(explanation)
    explanation.summary = " ".join(line.text for line in explanation.lines)
    return explanation


def _write_headline(explanation: Explanation) -> str:
    if explanation.verdict == "no_data":
        return "No time to compare traces" if "comparison" in explanation.omitted else "Too few traces to compare"
    if explanation.verdict == "no_change":
        return "Requests have improved" if explanation.improvements else "Nothing has become worse"
    if not explanation.causes:
        if any(line.text.endswith(_MAY_BE_CHANCE) for line in explanation.lines):
            return "Requests may have become worse"
        is_harmed = any(line.type == "place" for line in explanation.lines)
        return "Requests have become worse, and the cause is unknown" if is_harmed else "The analysis is incomplete"
    if explanation.verdict == "unclear":
        return "No single cause stands out"
    return _write_cause_headline(explanation.causes[0])


def _write_cause_headline(cause: ExplainedCause) -> str:
    evidence = cause.evidence[0]
    if cause.shared:
        subject = cause.shared.text[0].upper() + cause.shared.text[1:]
        added_ns = cause.shared.added_ns
    else:
        subject = shown(cause.service)
        added_ns = evidence.added_ns
    if evidence.type == "errors" and evidence.caller and not cause.shared:
        return f"Calls to {subject} fail"
    if evidence.type == "gap" and evidence.peer:
        return f"{subject} falls behind its queue"
    if evidence.type == "calls" and not cause.shared:  # its added time lacks the work around the calls
        return f"{subject} makes more calls"
    if added_ns:
        return f"{subject} takes {humanize_duration(added_ns)} longer"
    return f"{subject} {_PREDICATES.get(evidence.type, 'behaves differently')}"


def summarize(
    explanation: Explanation, changes: Changes, suspects: Sequence[Suspect], rollup_harm: str, doubt: str
) -> list[SummaryLine]:
    """Return the effect with its start, the place, the reason, and the trigger. doubt: a figure that is worse."""
    causes, harms = explanation.causes, changes.harms
    no_harm = f"{doubt}{_MAY_BE_CHANCE}" if doubt else _NO_HARM
    parts: dict[LineType, list[str]] = {"effect": [_NO_CHANGE if explanation.verdict == "no_change" else no_harm]}
    if causes and not (harms or not changes.latency or any(own.is_harm for own in suspects[0].findings)):
        parts["effect"] = [_add_onset(explanation, rollup_harm) if rollup_harm else no_harm]
        parts["place"] = [f"The greatest change: {causes[0].text}"]
    elif causes:
        related = list(select_related(changes.forest, harms, suspects[0].findings[0]))
        of_all = [harm for harm in harms if harm.is_of_all]
        parts["effect"] = [_describe_effect(explanation, changes, [*of_all, *related] or harms)]
        parts["place"] = _describe_place(explanation, changes, suspects)
        # Some metrics change at any time, so they are no reason for a doubtful cause.
        evidence = [own for own in causes[0].evidence if own.type != "metric" or explanation.verdict == "likely"]
        parts["reason"] = [reason.text for reason in select_reasons(evidence)]
    elif harms:
        parts["effect"] = [_describe_effect(explanation, changes, harms)]
        parts["place"] = ["No single part of them stands out."]
    elif rollup_harm:
        parts = {"effect": [_add_onset(explanation, rollup_harm)], "place": [_NO_CAUSE]}
    if explanation.verdict != "likely" and not (harms or rollup_harm):
        parts["improvement"] = _describe_improvements(explanation.improvements)
    parts["trigger"] = [_join_triggers(explanation)]
    if changes.mix:
        parts["note"] = [changes.mix.text]
    lines = [SummaryLine(type=line_type, text=text) for line_type, texts in parts.items() for text in texts if text]
    if suspects and (recovery := describe_recovery(changes.forest, suspects[0].findings[0])):
        lines.append(SummaryLine(type="improvement", text=recovery))
    return lines


def report_unexplained_harm(explanation: Explanation, rollup_harm: str) -> None:
    """Replace an answer that has nothing to say by the harm in the rollups."""
    explanation.verdict = "unclear"
    effect = SummaryLine(type="effect", text=_add_onset(explanation, rollup_harm))
    explanation.lines = [effect, SummaryLine(type="place", text=_NO_CAUSE)]


def _describe_improvements(improvements: Sequence[Evidence]) -> list[str]:
    """Return one sentence for each type of evidence: the first, which is the clearest."""
    first_of_type = {evidence.type: evidence.text for evidence in reversed(improvements)}
    return list(reversed(first_of_type.values()))


def _describe_place(explanation: Explanation, changes: Changes, suspects: Sequence[Suspect]) -> list[str]:
    first, *others = explanation.causes
    is_likely = explanation.verdict == "likely"
    is_general_slowdown = changes.common_factor > 1 and first.evidence[0].type not in FAILURE_TYPES
    if is_general_slowdown and not is_likely:
        return ["Most services have become slower.", f"The greatest change: {first.text}"]
    second_node = find_second_fault(changes.forest, suspects)
    if second := next((cause for cause in others if cause.service == second_node), None):
        return [f"One change: {first.text}", f"Another change: {second.text}"]
    if is_likely:
        return [first.text]
    if (finding := suspects[0].findings[0]).has_both_ends and finding.other:
        return [f"The cause can be {shown(finding.node)} or {shown(finding.other)}: {first.text}"]
    return [f"No cause stands out; the greatest change: {first.text}"]


def _describe_effect(explanation: Explanation, changes: Changes, harms: Sequence[Harm]) -> str:
    cause = explanation.causes[0].text if explanation.causes else ""
    effect = describe_effect(changes.forest, harms, changes.latency, cause) if changes.latency else ""
    return _add_onset(explanation, effect)


def _add_onset(explanation: Explanation, effect: str) -> str:
    if onset := explanation.onset:
        since = f"since {format_clock(int(onset))}"
        return f"{effect}, {since}." if effect else f"The traces have changed {since}."
    return f"{effect}." if effect else ""


def _join_triggers(explanation: Explanation) -> str:
    """Return the first triggers as one sentence. It leaves out a release that the first cause already names."""
    triggers = explanation.triggers
    if explanation.causes:
        cause = explanation.causes[0]
        if cause.shared and cause.shared.type == "version":
            triggers = [
                trigger for trigger in triggers if (trigger.type, trigger.service) != ("release", cause.service)
            ]
    if not triggers:
        return ""
    clauses = [trigger.text[:-1] for trigger in triggers[:_MAX_TRIGGERS]]  # without their full stops
    return "; ".join(clauses) + "."


def select_reasons(evidence: Sequence[Evidence]) -> list[Evidence]:
    """Return the item after the main evidence of a cause that says most about why it changed, if any does."""
    if not evidence:
        return []
    main, *others = evidence
    order = _REASONS_FOR_FAILURES if main.type in FAILURE_TYPES else _REASONS_FOR_TIME
    reasons = [item for item in others if item.type in order and _is_reason(item, main)]
    reasons.sort(key=lambda item: not re.search("severity = (warn|error|fatal)$", item.logs_q or ""))
    reasons.sort(key=lambda item: order.index(_classify(item, main)))
    return reasons[:1]


def _classify(item: Evidence, main: Evidence) -> str:
    if item.type == "metric" and item.after_ns:
        return "time"
    is_own_warning = (item.logs_q or "").endswith("severity = warn") and item.operation == main.operation
    return "warning" if is_own_warning and main.operation and main.type not in FAILURE_TYPES else item.type


def _is_reason(item: Evidence, main: Evidence) -> bool:
    """Return whether an item helps to explain the main evidence."""
    failure = main.detail if main.type == "errors" else None
    if item.type == "errors":
        # Failed calls to the node, and failures without a known reason, are only symptoms.
        return bool(item.detail) and not item.caller and not failure
    if item.type == "logs":
        return main.type != "timeout" and not (failure and _repeats(item, failure))
    if item.type == "metric" and failure:
        return False
    return item.type not in ("metric", "restarts") or main.type not in _SELF_EXPLAINING


def _repeats(logs: Evidence, failure: str) -> bool:
    """Return whether log records add nothing to the reason of failures. Those of a caller only pass it on."""
    if logs.caller or (logs.operation is not None and not logs.detail):
        return True
    words, logged_words = (set(re.findall(r"\w+", text)) for text in (failure, logs.text))
    return len(words & logged_words) >= _MIN_SHARE_OF_WORDS * len(words)


def summarize_rollups(explanation: Explanation) -> str:
    """Return the summary for ranges of which only the rollups are left."""
    if explanation.causes:
        result = explanation.causes[0].text
    elif explanation.verdict == "no_change":
        result = _NO_CHANGE
    else:
        result = "There are too few such calls." if explanation.verdict == "no_data" else _NO_HARM
    return f"The spans are deleted, so this compares the means of calls between services, of all operations. {result}"


def describe_lack(question: Question, traces_before: int, traces_after: int, *, is_sample: bool) -> str:
    """Return the summary for ranges that have too few traces. is_sample: whether the smaller side has more."""
    selection = " or ".join(shown(service) for service in sorted(question.services)[:_MAX_NAMED_SERVICES])
    if question.operation is not None:
        selection = f"{shown(question.operation)} in {selection}"
    subject = f"traces of {selection}" if selection else "traces"
    needed = count_needed_traces(question.percentile)
    measure = f" their p{question.percentile:g}, which needs {needed:,}" if needed > MIN_TRACES else ""
    advice = "Choose longer or other ranges"
    if measure and is_sample:
        advice = "This is the largest sample, so choose a lower percentile"
    return (
        f"There are too few {subject} to compare{measure}: "
        f"{traces_before} in the baseline and {traces_after} in the window. {advice}."
    )

"""The causes that follow from findings, and the verdict."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import numpy as np
from spanhouse_runtime.units import humanize_duration
from spanhouse_storage.columns import Flags

from spanhouse_query.explain.answer import Evidence, ExplainedCause, Verdict
from spanhouse_query.explain.failures import FAILURE_TYPES
from spanhouse_query.explain.finding import Finding, shown
from spanhouse_query.explain.forest import Forest

_MAX_EVIDENCE = 5
_LIKELY_LEAD = 2
_MAX_LEAD_OF_TWO = 4
_OTHER_END, _EITHER_END = 1 / 3, 3 / 4


@dataclass(slots=True)
class Suspect:
    """A node with its findings, the strongest first, and what else changed in it."""

    node: str = ""
    score: float = 0.0
    findings: list[Finding] = field(default_factory=list)
    circumstances: list[Evidence] = field(default_factory=list)


def rank(findings: Iterable[Finding]) -> list[Suspect]:
    """Add up the scores of each node. The other end of a call gets at least a part of its finding's score."""
    findings = sorted(findings, key=lambda finding: -finding.score)
    suspects: defaultdict[str, Suspect] = defaultdict(Suspect)
    for finding in findings:
        suspects[finding.node].score += finding.score
        suspects[finding.node].findings.append(finding)
    for finding in findings:
        score = (_EITHER_END if finding.has_both_ends else _OTHER_END) * finding.score
        if finding.other and suspects[finding.other].score < score:
            suspects[finding.other].score = score
            suspects[finding.other].findings.insert(0, finding)
    ranked = sorted(suspects.items(), key=lambda item: (-item[1].score, item[0]))
    return [Suspect(node, suspect.score, suspect.findings) for node, suspect in ranked]


def judge(suspects: Sequence[Suspect], *, may_be_harmed: bool = False) -> Verdict:
    if not suspects:
        return "unclear" if may_be_harmed else "no_change"
    has_lead = len(suspects) == 1 or suspects[0].score >= _LIKELY_LEAD * suspects[1].score
    return "likely" if has_lead and any(finding.is_strong for finding in suspects[0].findings) else "unclear"


def find_second_fault(forest: Forest, suspects: Sequence[Suspect]) -> str | None:
    """Return the best other node with strong findings, unless a clear first suspect explains them.

    A long delay can outscore any failures, so these count however far behind they are.
    """
    first, *others = suspects
    if not (own_findings := _select_strong(first)):
        return None
    is_first = _flag_affected(forest, own_findings)
    is_related = is_first | forest.is_above(is_first) | forest.is_below(is_first)
    for suspect in others:
        findings = _select_strong(suspect)
        if first.score > _MAX_LEAD_OF_TWO * suspect.score:
            findings = [finding for finding in findings if finding.evidence.type in FAILURE_TYPES]
        if not findings:
            continue
        is_second = _flag_affected(forest, findings)
        is_rival = first.score < _LIKELY_LEAD * suspect.score
        if is_rival or 2 * (is_second & is_related).sum() <= is_second.sum():
            return suspect.node
    return None


def _select_strong(suspect: Suspect) -> list[Finding]:
    return [finding for finding in suspect.findings if finding.is_strong and finding.node == suspect.node]


def _flag_affected(forest: Forest, findings: Sequence[Finding]) -> Flags:
    flags = np.zeros(len(forest.spans), bool)
    flags[np.concatenate([finding.affected for finding in findings])] = True
    return flags


def describe_causes(suspects: Sequence[Suspect], limit: int) -> list[ExplainedCause]:
    total_score = sum(suspect.score for suspect in suspects)
    return [_describe(suspect, total_score) for suspect in suspects[:limit]]


def _describe(suspect: Suspect, total_score: float) -> ExplainedCause:
    first, *others = suspect.findings
    # Findings without a score describe the change, as circumstances do.
    weaker = sorted(others, key=lambda finding: finding.score > 0)[: _MAX_EVIDENCE - 1]
    evidence = [first.evidence, *suspect.circumstances, *(finding.evidence for finding in weaker)]
    of_spans = next((change for change in evidence if change.q), evidence[0])
    opening = f"{shown(suspect.node)} is the other end of a call: " if first.node != suspect.node else ""
    if first.shared:
        added = f", where it adds {humanize_duration(first.shared.added_ns)}" if first.shared.added_ns else ""
        opening = f"The change is in {first.shared.text}{added}. Across all instances: "
    return ExplainedCause(
        service=suspect.node,
        shared=first.shared,
        score=round(suspect.score, 2),
        share=round(suspect.score / total_score, 3),
        text=opening + first.evidence.text,
        q=of_spans.q,
        examples=of_spans.examples,
        evidence=[change.model_copy(update={"z": round(change.z, 2)}) for change in evidence],
    )

"""The spans of a trace as indented rows, in which repeated calls are folded."""

from collections import defaultdict
from collections.abc import Sequence

from spanhouse_client.trace import Span, Trace

from spanhouse_query.mcp.text import (
    call_details,
    duration,
    quote,
)
from spanhouse_query.traces.calls import NO_CALL, Call, Calls
from spanhouse_query.traces.steps import Step, find_step

_MIN_FOLDED = 3
_MAX_INDENT = 20
_FAILED, _CRITICAL, _OTHER = range(3)


def outline(trace: Trace, failed_ids: set[str], critical_ids: set[str], calls: Calls) -> tuple[list[str], list[int]]:
    """Return the rows and their ranks: first failed spans, then the critical path, each after its ancestors."""
    priorities: dict[str, int] = {}
    for span in reversed(trace.spans):
        priority = _CRITICAL if span.id in critical_ids else _OTHER
        if span.id in failed_ids:
            priority = _FAILED
        priorities[span.id] = min([priority, *(priorities[child.id] for child in span.children)])
    start = min((span.start for span in trace.roots), default=0)
    rows, keys = [], []
    pending = [(0, group) for group in reversed(_fold(trace.roots, failed_ids, priorities, calls))]
    while pending:
        depth, group = pending.pop()
        span = max(group, key=lambda span: span.duration_ns)
        row = _row(span, calls.get(span.id, NO_CALL), group, start, has_failed=span.id in failed_ids)
        rows.append(" " * min(depth, _MAX_INDENT) + row)
        keys.append((min(priorities[member.id] for member in group), depth, -span.duration_ns))
        pending += [(depth + 1, group) for group in reversed(_fold(span.children, failed_ids, priorities, calls))]
    order = sorted(range(len(keys)), key=lambda position: keys[position])
    ranks = {position: rank for rank, position in enumerate(order)}
    return rows, [ranks[position] for position in range(len(rows))]


def _fold(siblings: Sequence[Span], failed_ids: set[str], priorities: dict[str, int], calls: Calls) -> list[list[Span]]:
    """Group the spans with the same step, outcome and steps of their children, sorted by start."""

    def describe(span: Span) -> tuple[str, Step, str]:
        call = calls.get(span.id, NO_CALL)
        return span.service, find_step(span.name, call), call.status_code

    groups: dict[object, list[Span]] = defaultdict(list)
    for span in siblings:
        callees = frozenset(map(describe, span.children))
        outcome = span.status, span.id in failed_ids, priorities[span.id] == _FAILED
        groups[describe(span), outcome, callees].append(span)
    folded = [group for group in groups.values() if len(group) >= _MIN_FOLDED]
    single = [[span] for group in groups.values() if len(group) < _MIN_FOLDED for span in group]
    return sorted([*folded, *single], key=lambda group: group[0].start)


def _row(span: Span, call: Call, group: Sequence[Span], start: int, *, has_failed: bool) -> str:
    text = f"{span.id} {quote(span.service)} {quote(span.name)} {span.kind} +{duration(span.start - start)}"
    text += f" {duration(span.duration_ns)}{' FAILED' if has_failed else ''}{call_details(call)}"
    if len(group) > 1:
        text += f" (the longest of {len(group):,}, together {duration(sum(span.duration_ns for span in group))})"
    return text

"""The spans of a trace as indented rows, in which repeated calls are folded.

    spans                                       rows                      count  rank
    GET /basket                                 GET /basket               1      0
      SELECT * FROM stock WHERE sku = 1 … 20      SELECT … FROM stock     20     2
      POST /pay, which fails                      POST /pay               1      1

The longest of the folded spans stands for them, with its children. A reader that has no room for all rows keeps those
with the lowest ranks: first failed spans, then the critical path, each after its ancestors.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence

from pydantic import BaseModel, Field

from spanhouse_query.traces.analysis.tree import SpanTree
from spanhouse_query.traces.calls import NO_CALL, Calls
from spanhouse_query.traces.steps import find_step

_MIN_FOLDED = 3
_FAILED, _CRITICAL, _OTHER = range(3)


class OutlineRow(BaseModel):
    """A span, or the longest of several equal ones."""

    span_id: str = Field(description="Id of the span, in hexadecimal.")
    depth: int = Field(description="Number of its ancestors.")
    service: str = Field(description="Name of the service.")
    operation: str = Field(description="Name of the span.")
    label: str = Field(
        description="The statement or route of a call, without values and lists of columns, or the name."
    )
    kind: str = Field(description="Kind of the span.")
    offset_ns: int = Field(description="Time from the start of the trace to that of the span, with corrected clocks.")
    duration_ns: int = Field(description="Duration of the span.")
    failed: bool = Field(description="Whether it has failed, by its status or its attributes.")
    count: int = Field(description="Number of equal spans that the row stands for.")
    total_ns: int = Field(description="Sum of their durations.")
    extent_ns: list[int] = Field(description="Their first start and last end, from the start of the trace.")
    rank: int = Field(description="0 for the most important row: failures, then the critical path, then the rest.")


def list_rows(tree: SpanTree, calls: Calls, critical_ids: Collection[str], *, folds: bool) -> list[OutlineRow]:
    """Return a row for each span or group of equal siblings, each before its children."""
    spans, start = tree.spans, tree.spans[0].start
    priorities = _find_priorities(tree, critical_ids)
    steps = [find_step(span.operation, calls.get(span.id, NO_CALL)) for span in spans]
    works = [(s.service, step, calls.get(s.id, NO_CALL).status_code) for s, step in zip(spans, steps, strict=True)]

    def fold(siblings: Sequence[int]) -> list[list[int]]:
        """Group the spans with the same step, outcome and steps of their children. The last to start comes first."""
        groups: dict[object, list[int]] = defaultdict(list)
        for index in siblings:
            callees = frozenset(works[child] for child in tree.children[index])
            outcome = spans[index].is_ok, spans[index].is_error, priorities[index] == _FAILED
            groups[(works[index], outcome, callees) if folds else index].append(index)
        folded = [group for group in groups.values() if len(group) >= _MIN_FOLDED]
        single = [[index] for group in groups.values() if len(group) < _MIN_FOLDED for index in group]
        return sorted([*folded, *single], reverse=True)

    rows, keys = [], []
    pending = [(0, group) for group in fold(tree.tops)]
    while pending:
        depth, group = pending.pop()
        index = max(group, key=lambda member: spans[member].duration)
        span, members = spans[index], [spans[member] for member in group]
        call = calls.get(span.id, NO_CALL)
        row = OutlineRow(
            span_id=span.id,
            depth=depth,
            service=span.service,
            operation=span.operation,
            label=steps[index].short_text if call.statement or call.path or len(group) > 1 else span.operation,
            kind=span.kind,
            offset_ns=span.start - start,
            duration_ns=span.duration,
            failed=span.is_error,
            count=len(members),
            total_ns=sum(member.duration for member in members),
            extent_ns=[members[0].start - start, max(member.end for member in members) - start],
            rank=0,
        )
        rows.append(row)
        keys.append((min(priorities[member] for member in group), depth, -span.duration))
        pending += [(depth + 1, children) for children in fold(tree.children[index])]
    for rank, position in enumerate(sorted(range(len(rows)), key=keys.__getitem__)):
        rows[position].rank = rank
    return rows


def _find_priorities(tree: SpanTree, critical_ids: Collection[str]) -> list[int]:
    """Return for each span the priority of the most important one among itself and its descendants."""
    priorities = [_OTHER] * len(tree.spans)
    for index, span in enumerate(tree.spans):
        priority = _FAILED if span.is_error else _CRITICAL if span.id in critical_ids else _OTHER
        ancestor = index
        while ancestor >= 0 and priority < priorities[ancestor]:
            priorities[ancestor] = priority
            ancestor = tree.parents[ancestor]
    return priorities

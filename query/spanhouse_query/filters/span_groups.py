"""The SQL condition for a pipeline of TraceQL that selects groups of spans by aggregates.

`{a} | count() > 2 | {b} | max(duration) > 1s` has two stages. The first reads the spans with `a`, and passes on those
of the traces that have more than two, each with its `b` and its duration. The second reads only these rows. If each
stage selected spans by the ids from the one before, the engine would take twice as long with each further stage.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from spanhouse_query.filters.ast import Function, Operator
from spanhouse_query.filters.comparisons import operation
from spanhouse_query.filters.related_spans import spans_with


@dataclass(frozen=True, slots=True)
class GroupStage:
    """A comparison of `function(argument)` with a threshold, for the spans of a trace that have equal `keys`.

    condition: selects the spans that take part. Like `keys` and `argument`, it is SQL for a row of `spans_v2`.
    """

    condition: str
    keys: tuple[str, ...]
    function: Function
    argument: str
    operator: Operator
    threshold: str


def in_groups(stages: Sequence[GroupStage]) -> str:
    """Return an SQL condition for the spans that pass all stages."""
    first, *others = stages
    inputs = (sql for stage in others for sql in (stage.condition, *stage.keys, stage.argument))
    columns = {sql: f"span.{place}" for place, sql in enumerate(dict.fromkeys(("span_id", *inputs)), 1)}
    rows = spans_with(first.condition, _members(f"tuple({', '.join(columns)})" if others else "span_id"))
    rows += _grouping(first, first.keys, first.argument)
    for stage in others:
        rows = f"SELECT {_members('span')} FROM (SELECT trace_id, member AS span FROM ({rows}))"
        rows += f" WHERE {columns[stage.condition]}"
        rows += _grouping(stage, [columns[key] for key in stage.keys], columns[stage.argument])
    if others:
        rows = f"SELECT trace_id, member.1 FROM ({rows})"
    return f"(trace_id, span_id) IN ({rows})"


def _members(row: str) -> str:
    return f"trace_id, arrayJoin(groupArray({row})) AS member"


def _grouping(stage: GroupStage, keys: Sequence[str], argument: str) -> str:
    condition = operation(f"{stage.function}({argument})", stage.operator, stage.threshold)
    return f" GROUP BY {', '.join(['trace_id', *keys])} HAVING {condition}"

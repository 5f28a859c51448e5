"""The matching span of each trace on a page of search results, and the values of the columns that a user chose."""

from collections.abc import Sequence
from dataclasses import dataclass

from pydantic import Field
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.filters import ast
from spanhouse_query.filters.nested_values import shown_value
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.filters.subject import SPAN
from spanhouse_query.filters.trace_names import Owner, split_owner
from spanhouse_query.filters.values import Bindings, value_of
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.attribute_sample import MAX_VALUE_LENGTH
from spanhouse_query.traces.attributes import parse_name
from spanhouse_query.traces.entries import TraceEntry
from spanhouse_query.traces.extent import TraceExtent
from spanhouse_query.traces.summaries import TraceSummary, extent_of


class MatchingTrace(TraceSummary):
    """A trace in the results of a search."""

    matching_span: str | None = Field(
        None, description="Id of the first span that matches; null without the parameters matching_span and columns."
    )
    values: list[str | None] = Field(
        [],
        description=f"The first {MAX_VALUE_LENGTH} characters of each of `columns`, from the first matching span that "
        "has it, or else from the first other span. null if no span has it.",
    )
    arriving: bool | None = Field(default=None, description="With `entry`: whether spans are still expected.")
    entry: TraceEntry | None = Field(None, description="Null without the parameter entry, or without a server span.")


@dataclass(frozen=True, slots=True)
class Column:
    """A name in the parameter `columns`.

    owner, target: `root` and `customer.id` for `root.customer.id`. As in filters, the whole name can also be a key.
    """

    name: ast.Field | ast.Attribute
    owner: Owner | None = None
    target: ast.Field | ast.Attribute | None = None

    @classmethod
    def of(cls, name: ast.Field | ast.Attribute) -> Column:
        """Return the column for a name. Raises Problem if no span can have a value for it."""
        key = name.key if isinstance(name, ast.Attribute) and name.scope == "any" else ""
        if parts := split_owner(key):
            return cls(name, parts[0], parse_name(parts[1], SPAN, "columns"))
        if key.startswith("trace.") and key != "trace.id":
            members = "duration_ns, spans, errors and services"
            raise invalid_parameter("columns", f"{key} can only be used in a filter; each trace has {members}")
        return cls(name)

    def value_sql(self, bind: Bindings) -> str:
        value = value_of(self.name, bind)
        if self.target is None:
            return value
        is_owner = "parent_span_id = toFixedString('', 8)" if self.owner == "root" else "true"
        return f"multiIf({value} != '', {value}, {is_owner}, {value_of(self.target, bind)}, '')"


def matches_sql(extent: TraceExtent, where: SpanFilter, values: Sequence[str]) -> str:
    """Build the query for the first matching span of each trace. values: SQL expressions for the columns."""
    columns = ", ".join(f"argMinIf({value}, place, {value} != '')" for value in values)
    return f"""
WITH (NOT ({where.sql}), {START_NS}, -duration::Int64, parent_span_id != toFixedString('', 8), span_id) AS place
SELECT trace_id, lower(hex(min(place).5)) AS matching_span, [{columns}]::Array(String) AS typed_values
FROM spans_v2
WHERE {extent.where}
GROUP BY trace_id
"""


async def add_matches(
    reader: Reader, traces: Sequence[MatchingTrace], where: SpanFilter, columns: Sequence[Column]
) -> list[MatchingTrace]:
    """Return the traces with their matching span and values. This reads only the time that they cover."""
    extent, bind = extent_of(traces), Bindings("column")
    first, last = extent.first, extent.last
    sql = matches_sql(extent, where, [column.value_sql(bind) for column in columns])
    # Conditions on related spans read the whole time range of the filter.
    time_range = {"from": max(first, where.parameters["from"]), "to": min(last + 1, where.parameters["to"])}
    rows = await reader.rows(sql, {**where.parameters, **time_range, **extent.parameters, **bind.parameters})
    matches = {
        row["trace_id"].hex(): {
            "matching_span": row["matching_span"],
            "values": [shown_value(value)[:MAX_VALUE_LENGTH] if value else None for value in row["typed_values"]],
        }
        for row in rows
    }
    return [trace.model_copy(update=matches.get(trace.trace_id)) for trace in traces]

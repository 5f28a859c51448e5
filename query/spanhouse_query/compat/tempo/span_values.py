"""SQL for the values that TraceQL groups by or returns, including those that are not in the row of a span."""

from collections.abc import Sequence

from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.comparisons import EVENT_OFFSETS, TRACE_FIELDS
from spanhouse_query.filters.exception_events import find_exception_events, is_exception_attribute
from spanhouse_query.filters.trace_reach import find_index_rows
from spanhouse_query.filters.values import Bindings, value_of
from spanhouse_query.store_access.reader import WITHIN_SHARD, Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange


class SpanValues:
    """Builds expressions like `value_of`, and the joins that they need.

    traces: SQL condition on `trace_id` that limits the joined rows.
    """

    def __init__(self, bind: Bindings, traces: str) -> None:
        self._bind = bind
        self._traces = traces
        self._joins: list[str] = []

    async def expressions(self, reader: Reader, time_range: TimeRange, names: Sequence[Field | Attribute]) -> list[str]:
        events = await find_exception_events(reader, time_range) if any(map(is_exception_attribute, names)) else None
        reads_index = any(Field(field) in names for field in TRACE_FIELDS)
        index_rows = await find_index_rows(reader, time_range) if reads_index else ""
        return [self._expression(name, events, index_rows) for name in names]

    def source(self, condition: str) -> str:
        """Return the text after FROM for the spans that satisfy a condition. More conditions can follow with AND."""
        if not self._joins:
            return f"spans_v2 WHERE {condition}"
        # A log record can be on another shard than its span. With the subquery, a cluster joins on one server.
        condition = condition.replace(WITHIN_SHARD, "")
        return f"(SELECT * FROM spans_v2 WHERE {condition}) AS selected {' '.join(self._joins)} WHERE true"

    def _expression(self, name: Field | Attribute, events: str | None, index_rows: str) -> str:
        match name:
            case Field(field) if field in TRACE_FIELDS:
                letter = "i" if field == "trace_duration" else "s"
                return self._join(f"concat('{letter}', {TRACE_FIELDS[field]})", index_rows)
            case Field("children"):
                children = self._join("count()", f"FROM spans_v2 WHERE {SPANS_IN_RANGE}", "parent_span_id")
                return f"concat('i', {children})"
            case Field("event_offset"):
                return f"if(empty(events.time), '', concat('i', {EVENT_OFFSETS}[1]))"
            case Attribute(_, key) if events and is_exception_attribute(name):
                in_span = value_of(name, self._bind)
                in_record = value_of(Attribute("log", key), self._bind)
                first = self._join(f"argMinIf({in_record}, ts, {in_record} != '')", events, "span_id")
                return f"if({in_span} != '', {in_span}, {first})"
        return value_of(name, self._bind)

    def _join(self, aggregate: str, rows: str, span_column: str = "") -> str:
        """Join an aggregate of the rows of each trace, or of each span that `span_column` names. Return its column."""
        table = f"joined{len(self._joins)}"
        key = span_key = "trace_id"
        if span_column:
            key, span_key = f"(trace_id, {span_column})", "(trace_id, span_id)"
        groups = f"SELECT {key} AS owner, {aggregate} AS result {rows} AND {self._traces} GROUP BY owner"
        self._joins.append(f"LEFT JOIN ({groups}) AS {table} ON {span_key} = {table}.owner")
        return f"{table}.result"

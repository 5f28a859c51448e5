"""Translation of comparisons in a filter, such as `duration > 1s`, to SQL conditions on the table `spans_v2`."""

from collections.abc import Mapping
from functools import partial

from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.filters.ast import Calculation, CompareTerms, Operator, Term, Value
from spanhouse_query.filters.durations import Duration, seconds_sql
from spanhouse_query.filters.fields import COLUMNS, LIST_COLUMNS, FieldName
from spanhouse_query.filters.nested_values import (
    any_json_value_satisfies,
    any_value_satisfies,
    encodings,
    has_value_equal,
    is_json,
)
from spanhouse_query.filters.operation_names import compare_operation
from spanhouse_query.filters.values import Bindings, number_of, value_of
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE

EVENT_OFFSETS = "arrayMap(t -> t::Int64 - toUnixTimestamp64Nano(ts) - clock_offset, events.time)"
_LISTS: dict[FieldName, str] = {**LIST_COLUMNS, "event_offset": EVENT_OFFSETS}
# Expressions over the rows of a trace in `trace_index`.
TRACE_FIELDS: dict[FieldName, str] = {
    "trace_duration": "greatest(toUnixTimestamp64Nano(max(ended)) - toUnixTimestamp64Nano(min(i.first)), 0)",
    "trace_spans": "sum(i.spans)::Int64",
    "trace_errors": "sum(i.errors)::Int64",
    "trace_services": "length(groupUniqArrayArray(i.services))::Int64",
    "root_service": "min(i.root).4",
    "root_operation": "min(i.root).5",
}
_ID_LENGTHS: dict[FieldName, int] = {"trace_id": 16, "span_id": 8, "parent_id": 8}
_OPPOSITES: Mapping[Operator, Operator] = {"!=": "=", "!~": "=~"}


def operation(left: str, operator: Operator, right: str) -> str:
    """Return an SQL condition that compares two SQL expressions, with a regular expression for =~ and !~."""
    if operator == "=~":
        return f"match({left}, {right})"
    if operator == "!~":
        return f"NOT match({left}, {right})"
    return f"{left} {operator} {right}"


class Comparisons:
    """Translates comparisons in a filter to SQL conditions, and binds their values as parameters.

    index_rows: SQL from `find_index_rows`.
    """

    def __init__(self, bind: Bindings, index_rows: str) -> None:
        self._index_rows = index_rows
        self._bind = bind

    def field(self, name: FieldName, operator: Operator, value: Value) -> str:
        bound = self._field_value(name, value)
        if name == "operation" and operator in ("=", "!=", "=~", "!~"):
            return compare_operation(operator, bound)
        if name in COLUMNS:
            return operation(COLUMNS[name], operator, bound)
        if name in _LISTS:
            return f"arrayExists(x -> {operation('x', operator, bound)}, {_LISTS[name]})"
        if name in TRACE_FIELDS:
            condition = operation(TRACE_FIELDS[name], operator, bound)
            return f"trace_id IN (SELECT trace_id {self._index_rows} GROUP BY trace_id HAVING {condition})"
        return _children(operator, bound)

    def field_in(self, name: FieldName, values: tuple[Value, ...]) -> str:
        is_listed = f"IN ({', '.join(self._field_value(name, value) for value in values)})"
        if name == "operation":
            return f"(name {is_listed} OR request != '' AND request {is_listed})"
        return f"{COLUMNS[name]} {is_listed}"

    def _field_value(self, name: FieldName, value: Value) -> str:
        type_ = "String" if isinstance(value, str) else "UInt64" if name == "duration" else "Int64"
        bound = self._bind(value, type_)
        if length := _ID_LENGTHS.get(name):
            return f"toFixedString(unhex({bound}), {length})"
        return f"unhex({bound})" if name in ("linked_trace_id", "linked_span_id") else bound

    def attribute(self, key: str, operator: Operator, value: Value) -> str:
        """Return an SQL condition that compares an attribute with a value.

        A missing attribute reads as an empty text. If that could satisfy the condition, the attribute must exist too.
        key: SQL placeholder for the key of the attribute.
        """
        condition = self._text(f"attributes[{key}]", operator, value)
        is_sure = operator == "=" and isinstance(value, str | bool) and value != ""
        return condition if is_sure else f"(mapContains(attributes, {key}) AND {condition})"

    def attribute_in(self, key: str, values: tuple[Value, ...]) -> str:
        """Return an SQL condition that an attribute has one of the given values.

        Strings are compared with a single IN, because the index on values can answer it.
        key: SQL placeholder for the key of the attribute.
        """
        texts = [_stored_text(value) for value in values if isinstance(value, str | bool)]
        conditions = [self.attribute(key, "=", value) for value in values if not isinstance(value, str | bool)]
        if texts:
            condition = f"attributes[{key}] IN ({', '.join(self._bind(text) for text in texts)})"
            conditions.append(f"(mapContains(attributes, {key}) AND {condition})")
        return f"({' OR '.join(conditions)})"

    def list_or_map(self, stored_text: str, operator: Operator, value: Value) -> str:
        """Return an SQL condition that compares the values inside a list or map with a value.

        One of them must satisfy the comparison. With != and !~, all of them must satisfy it.
        stored_text: SQL expression for the list or map as it is stored.
        """
        if opposite := _OPPOSITES.get(operator):
            return f"NOT {self.list_or_map(stored_text, opposite, value)}"
        satisfies = partial(self._text, operator=operator, value=value)
        if operator == "=" and isinstance(value, str | bool) and value != "":
            in_message = has_value_equal(stored_text, self._bind(encodings(_stored_text(value)), "Array(String)"))
        else:
            in_message = any_value_satisfies(stored_text, satisfies)
        in_json = any_json_value_satisfies(stored_text, satisfies)
        if operator in ("=", "=~"):  # JSON is shown as text, so people also compare it as a whole
            in_json = f"({in_json} OR {satisfies(stored_text)})"
        return f"if({is_json(stored_text)}, {in_json}, {in_message})"

    def number(self, text: str, operator: Operator, value: float) -> str:
        """Return an SQL expression that compares a string with a number. It is NULL if the string is no number."""
        doubles = operation(f"toFloat64OrNull({text})", operator, self._bind(value, "Float64"))
        if not isinstance(value, int):
            return doubles
        return f"ifNull({operation(f'toInt64OrNull({text})', operator, self._bind(value, 'Int128'))}, {doubles})"

    def _text(self, text: str, operator: Operator, value: Value) -> str:
        if isinstance(value, Duration):
            seconds = seconds_sql(f"replaceAll({text}, ' ', '')", self._bind)
            limit = self._bind(parse_duration_ns(value) / SECOND_NS, "Float64")
            as_text = operation(text, operator, self._bind(str(value))) if operator in ("=", "!=") else "0"
            return f"ifNull({operation(seconds, operator, limit)}, {as_text})"
        if isinstance(value, str | bool):
            return operation(text, operator, self._bind(_stored_text(value)))
        return f"ifNull({self.number(text, operator, value)}, 0)"

    def terms(self, node: CompareTerms) -> str:
        """Return an SQL condition on two terms. They are compared as text if they cannot be compared as numbers."""
        if isinstance(node.left, Calculation | float) or isinstance(node.right, Calculation | float):
            left, right = self._term(node.left), self._term(node.right)
            return f"ifNull({operation(left, node.operator, right)}, 0)"
        left, right = value_of(node.left, self._bind), value_of(node.right, self._bind)
        integers, doubles, texts = (
            operation(template.format("substring(a, 2)"), node.operator, template.format("substring(b, 2)"))
            for template in ("toInt64OrNull({})", "toFloat64OrNull({})", "{}")
        )
        comparison = f"coalesce({integers}, {doubles}, {texts})"
        return f"arrayExists((a, b) -> a != '' AND b != '' AND {comparison}, [{left}], [{right}])"

    def _term(self, term: Term) -> str:
        """Return an SQL expression for a number or calculation. It is NULL if the span lacks an operand."""
        if isinstance(term, float):
            return self._bind(term, "Float64")
        if not isinstance(term, Calculation):
            return number_of(term, self._bind)
        left, right = self._term(term.left), self._term(term.right)
        return f"pow({left}, {right})" if term.sign == "^" else f"({left} {term.sign} {right})"


def _children(operator: Operator, value: str) -> str:
    """Return an SQL condition that compares the number of a span's children with a value.

    Spans without children are in no group of the SQL query, so their number 0 is compared separately.
    """
    some = operation("count()::Int64", operator, value)
    none = operation("0::Int64", operator, value)
    return f"""((trace_id, span_id) IN (SELECT trace_id, parent_span_id FROM spans_v2 PREWHERE {SPANS_IN_RANGE}
    GROUP BY trace_id, parent_span_id HAVING ({some}) != ({none}))) != ({none})"""


def _stored_text(value: str | bool) -> str:
    return str(value) if isinstance(value, str) else str(value).lower()

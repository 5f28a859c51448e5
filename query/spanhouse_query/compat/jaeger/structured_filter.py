"""Translation of Jaeger's structured filters, the JSON of the parameter `query.filter`, to conditions on spans.

    {"op": "gt", "args": [{"field": {"level": "span", "name": "duration"}}, {"scalar": {"value": "2s"}}]}

This example is `duration > 2s`.
"""

import math
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

import orjson
from spanhouse_runtime.durations import parse_duration_ns

from spanhouse_query.filters.ast import (
    And,
    Attribute,
    Compare,
    Exists,
    Field,
    Node,
    Not,
    Operator,
    Or,
    Scope,
)
from spanhouse_query.filters.fields import FieldName
from spanhouse_query.filters.literals import BOOLEANS, ORDER, TRACEQL_TYPES, Literal
from spanhouse_query.http_api.problems import Problem, invalid_parameter, not_implemented

_COMPARISONS: Mapping[str, Operator] = {
    "eq": "=",
    "ne": "!=",
    "gt": ">",
    "gte": ">=",
    "lt": "<",
    "lte": "<=",
    "regex": "=~",
}
OPERATORS = ("and", "or", "not", *_COMPARISONS, "in", "not_in", "exists")
LEVELS: Mapping[str, Scope] = {
    "span": "span",
    "resource": "resource",
    "scope": "instrumentation",
    "event": "event",
    "link": "link",
}
_FIELDS: Mapping[str, FieldName] = {
    "span.traceID": "trace_id",
    "span.spanID": "span_id",
    "span.parentSpanID": "parent_id",
    "span.traceState": "trace_state",
    "span.name": "operation",
    "span.kind": "kind",
    "span.status": "sent_status",
    "span.statusMessage": "status_message",
    "span.duration": "duration",
    "resource.service": "service",
    "scope.name": "library",
    "scope.version": "library_version",
    "event.name": "event",
    "event.timeSinceStart": "event_offset",
    "link.traceID": "linked_trace_id",
    "link.spanID": "linked_span_id",
}
_MAX_DEPTH = 20


def parse_filter(text: str) -> Node:
    """Read a filter. Raises Problem: 400 if it is malformed, 501 if Spanhouse cannot evaluate it."""
    try:
        call = orjson.loads(text)
    except ValueError:
        raise _malformed("expected JSON") from None
    return _condition({"call": call}, 1)


def _condition(term: Any, depth: int) -> Node:
    match term:
        case _ if depth > _MAX_DEPTH:
            raise _malformed(f"calls can be nested {_MAX_DEPTH} deep")
        case {"call": {"op": "and" | "or" as name, "args": [_, *_] as arguments}}:
            operands = tuple(_condition(argument, depth + 1) for argument in arguments)
            return And(operands) if name == "and" else Or(operands)
        case {"call": {"op": "not", "args": [operand]}}:
            return Not(_condition(operand, depth + 1))
        case {"call": {"op": str(name), "args": list(arguments)}}:
            return _predicate(name, arguments)
    raise _malformed('expected a call such as {"op": "eq", "args": […]}')


def _predicate(name: str, arguments: list[Any]) -> Node:
    match name, arguments:
        case "exists", [reference] if isinstance(attribute := _reference(reference), Attribute):
            return Exists(attribute)
        case "in" | "not_in", [reference, {"list": {"values": [_, *_] as values} as constants}]:
            operator: Operator = "=" if name == "in" else "!="
            comparisons = tuple(_compare(reference, operator, value, constants.get("type")) for value in values)
            return Or(comparisons) if name == "in" else And(comparisons)
        case _, [reference, {"scalar": dict(constant)}] if name in _COMPARISONS:
            return _compare(reference, _COMPARISONS[name], constant.get("value", ""), constant.get("type"))
    raise not_implemented(f"query.filter: the operator {name:.50} is not supported with these arguments")


def _reference(term: Any) -> Field | Attribute:
    match term:
        case {"attr": {"key": str(key)} as attribute} if not attribute.get("level"):
            return Attribute("any", key)
        case {"attr": {"key": str(key), "level": str(level)}} if level in LEVELS:
            return Attribute(LEVELS[level], key)
        case {"field": {"level": str(level), "name": str(name)}}:
            if field := _FIELDS.get(f"{level}.{name}"):
                return Field(field)
            raise not_implemented(f"query.filter: the field {level:.50}.{name:.50} is not supported")
    raise _malformed("expected an attribute or a field as the first argument")


def _compare(reference: Any, operator: Operator, text: Any, declared_type: Any) -> Compare:
    name = _reference(reference)
    value_type = TRACEQL_TYPES.of(name, operator)
    if operator not in value_type.operators:
        raise not_implemented(f"query.filter: a comparison with {operator} is not supported for this field")
    if not isinstance(text, str):
        raise _malformed("the value of a constant must be a string")
    for literal in _readings(name, operator, text, declared_type):
        if (value := value_type.read(literal)) is not None:
            return Compare(name, operator, value)
    raise _malformed(f"the value {text!r:.100} does not fit its type or its field")


def _readings(name: Field | Attribute, operator: Operator, text: str, declared_type: Any) -> Iterator[Literal]:
    """Yield what the text of a constant can mean, the preferred meaning first."""
    if isinstance(name, Field):
        with suppress(ValueError):
            yield Literal("duration", parse_duration_ns(text))
        yield from (Literal("string", text), Literal("word", text))
        return
    if declared_type == "bool" and text in BOOLEANS:
        yield BOOLEANS[text]
    if declared_type in ("int", "double") or (not declared_type and operator in ORDER):
        with suppress(ValueError):
            if math.isfinite(number := float(text)):
                is_large_integer = 1 << 53 <= abs(number) <= 1 << 63 and text.lstrip("-").isdecimal()
                yield Literal("number", int(text) if is_large_integer else number)
    if not declared_type or declared_type == "string":
        yield Literal("string", text)


def _malformed(problem: str) -> Problem:
    return invalid_parameter("query.filter", f"query.filter: {problem}")

"""Evaluation of syntax trees in plain Python, which the results of the compiled SQL are compared with."""

from __future__ import annotations

import operator
import re
from collections import defaultdict
from dataclasses import dataclass, field
from statistics import fmean

import numpy as np
from spanhouse_query.filters.ast import (
    And,
    Attribute,
    Calculation,
    Compare,
    CompareTerms,
    Everything,
    Exists,
    Field,
    HasRelative,
    In,
    InGroup,
    InTrace,
    Not,
    Or,
)
from spanhouse_query.filters.literals import KINDS, STATUSES

COMPARISONS = {
    "=": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
SIGNS = {"+": operator.add, "-": operator.sub, "*": operator.mul, "/": operator.truediv}
FUNCTIONS = {"sum": sum, "avg": fmean, "min": min, "max": max}
INTEGER = re.compile(r"[+-]?\d+", re.ASCII)
NUMBER = re.compile(r"[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?|[+-]?(inf|nan)", re.ASCII)


def stored_text(value):
    """Return an attribute's value as the store writes it."""
    if isinstance(value, bool):
        return str(value).lower()
    return {1e21: "1e21"}.get(value, repr(value).removesuffix(".0")) if isinstance(value, float) else str(value)


def attributes_of(pairs):
    return {pair.key: stored_text(getattr(pair.value, str(pair.value.WhichOneof("value")))) for pair in pairs}


@dataclass(eq=False)
class SpanRecord:
    """A span as conditions see it. Attributes are by scope, and text as in the store."""

    fields: dict
    attributes: dict
    events: list = field(default_factory=list)
    trace: list = field(default_factory=list)

    @classmethod
    def of(cls, service, span, resource=None, trace=None):
        """Return the record of a span in OTLP. resource: its attributes beside service.name."""
        fields = {
            "service": service,
            "operation": span.name,
            "kind": KINDS[span.kind],
            "status": STATUSES[span.status.code],
            "sent_status": STATUSES[span.status.code],
            "duration": span.end_time_unix_nano - span.start_time_unix_nano,
            "trace_id": span.trace_id.hex(),
            "span_id": span.span_id.hex(),
            "parent_id": (span.parent_span_id or bytes(8)).hex(),
        }
        resource_texts = {key: stored_text(value) for key, value in (resource or {}).items()}
        attributes = {"span": attributes_of(span.attributes), "resource": {"service.name": service, **resource_texts}}
        events = [(event.name, attributes_of(event.attributes)) for event in span.events]
        return cls(fields, attributes, events, [] if trace is None else trace)

    def values(self, name):
        """Return the value of an attribute in a list that is empty if it is absent, or the values of all events."""
        if name.scope == "event":
            return [attributes[name.key] for _, attributes in self.events if name.key in attributes]
        scopes = ("span", "resource") if name.scope == "any" else (name.scope,)
        return [self.attributes[scope][name.key] for scope in scopes if name.key in self.attributes[scope]][:1]

    def relatives(self, relative):
        own, parent = self.fields["span_id"], self.fields["parent_id"]
        match relative:
            case "parent":
                return [other for other in self.trace if other.fields["span_id"] == parent]
            case "child":
                return [other for other in self.trace if other.fields["parent_id"] == own]
            case "sibling":
                siblings = [other for other in self.trace if other.fields["parent_id"] == parent and other is not self]
                return siblings if int(parent, 16) else []
            case _:
                nearest = self.relatives("parent" if relative == "ancestor" else "child")
                return nearest + [other for one in nearest for other in one.relatives(relative)]


def satisfies(span, node):
    match node:
        case Everything():
            return True
        case And(operands):
            return all(satisfies(span, operand) for operand in operands)
        case Or(operands):
            return any(satisfies(span, operand) for operand in operands)
        case Not(operand):
            return not satisfies(span, operand)
        case InTrace(operand):
            return any(satisfies(other, operand) for other in span.trace)
        case HasRelative(relative, operand):
            return any(satisfies(other, operand) for other in span.relatives(relative))
        case InGroup(operand):
            return satisfies(span, operand) and group_satisfies(span, node)
        case CompareTerms():
            return terms_satisfy(span, node)
        case Exists(attribute):
            return bool(span.values(attribute))
        case In(left, values):
            return any(satisfies(span, Compare(left, "=", value)) for value in values)
        case Compare(Attribute() as attribute, sign, value):
            return any(attribute_satisfies(text, sign, value) for text in span.values(attribute))
        case Compare(Field("children"), sign, value):
            return compare(len(span.relatives("child")), sign, value)
        case Compare(Field("event"), sign, value):
            return any(compare(name, sign, value) for name, _ in span.events)
        case Compare(Field(name), sign, value):
            return compare(span.fields[name], sign, value)
    raise AssertionError(node)


def compare(left, sign, right):
    if sign in ("=~", "!~"):
        return (re.search(right, left) is None) == (sign == "!~")
    return COMPARISONS[sign](left, right)


def attribute_satisfies(text, sign, value):
    if isinstance(value, str | bool):
        return compare(text, sign, stored_text(value))
    number = int(text) if INTEGER.fullmatch(text) else float(text) if NUMBER.fullmatch(text) else None
    return number is not None and compare(number, sign, value)


def terms_satisfy(span, node):
    left, right = term_value(span, node.left), term_value(span, node.right)
    if left is None or right is None:
        return False
    if NUMBER.fullmatch(left) and NUMBER.fullmatch(right):
        return compare(float(left), node.operator, float(right))
    are_names = isinstance(node.left, Field | Attribute) and isinstance(node.right, Field | Attribute)
    return are_names and compare(left, node.operator, right)


def term_value(span, term):
    """Return the text of a term, or None if it has no value. Only numbers can be calculated with."""
    match term:
        case float():
            return repr(term)
        case Field(name):
            return str(span.fields[name])
        case Attribute():
            return next(iter(span.values(term)), None)
        case Calculation(sign, left, right):
            operands = [term_value(span, left), term_value(span, right)]
            if not all(operand and NUMBER.fullmatch(operand) for operand in operands):
                return None
            with np.errstate(all="ignore"):
                return str(float(SIGNS[sign](*map(np.float64, operands))))


def group_satisfies(span, node):
    groups = defaultdict(list)
    for other in span.trace:
        if satisfies(other, node.operand):
            groups[tuple(term_value(other, name) for name in node.by)].append(other)
    members = groups[tuple(term_value(span, name) for name in node.by)]
    if node.aggregate.of is None:
        return compare(len(members), node.operator, node.value)
    values = [term_value(member, node.aggregate.of) for member in members]
    numbers = [float(value) for value in values if value and NUMBER.fullmatch(value)]
    return bool(numbers) and compare(FUNCTIONS[node.aggregate.function](numbers), node.operator, node.value)

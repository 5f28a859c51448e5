"""Parser for the functions of TraceQL, such as `rate()`, their arguments, and the numbers to compare results with."""

import sys
from collections.abc import Callable

from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import parse_literal
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.traceql.conditions import ARITHMETIC_FUNCTIONS, Conditions
from spanhouse_query.filters.traceql.names import format_name, parse_name, unsupported_error
from spanhouse_query.filters.traceql.queries import Metric, MetricFunction, Selection
from spanhouse_query.filters.values import has_value
from spanhouse_query.store_access.time_range import MAX_INT64

MAX_NAMES = 50
_MAX_QUANTILES = 20
_MAX_COMPARED_VALUES = 1000
ARITHMETIC = {"+": 0, "-": 0, "*": 1, "/": 1}
"""Precedence of the operators between numbers and metrics."""


def parse_metric(tokens: Tokens, function: MetricFunction) -> Metric:
    """Parse the arguments of a TraceQL function that computes a metric, and its groups: `( … ) by ( … )`."""
    tokens.expect("(")
    if function == "compare":
        return Metric(function, selection=_selection(tokens))
    of = None if function in ("rate", "count_over_time") else parse_value_name(tokens)
    quantiles: tuple[float, ...] = ()
    if function == "quantile_over_time":
        tokens.accept(",")
        quantiles = tokens.parse_list(lambda: _quantile(tokens), _MAX_QUANTILES)
    tokens.expect(")")
    by = parse_names(tokens, parse_any_name) if tokens.accept("by") else ()
    return Metric(function, of, quantiles, by)


def _selection(tokens: Tokens) -> Selection:
    """Parse the arguments of TraceQL's function `compare`: `{ … }, top, start, end )`."""
    spans, top, between = Conditions(tokens).braces(), 10, None
    if tokens.accept(","):
        top = parse_count(tokens, _MAX_COMPARED_VALUES)
        if tokens.accept(","):
            start = parse_count(tokens)
            tokens.expect(",")
            between = start, parse_count(tokens)
    tokens.expect(")")
    return Selection(spans, top, between)


def _quantile(tokens: Tokens) -> float:
    token = tokens.take()
    if token.kind != "number" or float(token.text) > 1:
        raise token.error("a number from 0 to 1")
    return float(token.text)


def parse_count(tokens: Tokens, limit: int = MAX_INT64) -> int:
    """Parse a whole number from 1 to `limit` in a TraceQL query."""
    token = tokens.take()
    if not (token.text.isdecimal() and len(token.text) < 20 and 0 < int(token.text) <= limit):
        raise token.error(f"a whole number from 1 to {limit}")
    return int(token.text)


def parse_names(tokens: Tokens, parse_item: Callable[[Tokens], Field | Attribute]) -> tuple[Field | Attribute, ...]:
    """Parse the names after `by` in a TraceQL query: `( name, … )`."""
    return tokens.parse_parentheses(lambda: tokens.parse_list(lambda: parse_item(tokens), MAX_NAMES))


def parse_any_name(tokens: Tokens) -> Field | Attribute:
    token = tokens.take()
    name = parse_name(token)
    if name is None:
        raise token.error("a field", "an attribute such as span.http.route")
    return name


def parse_value_name(tokens: Tokens) -> Field | Attribute:
    """Parse the name of a field or attribute of spans. Raises FilterError for fields of the whole trace."""
    token = tokens.next
    name = parse_any_name(tokens)
    if isinstance(name, Field) and not has_value(name):
        raise unsupported_error(token, f"{format_name(name)} here", "a field or attribute of the span")
    return name


def parse_threshold(tokens: Tokens, *, second: float) -> float:
    """Parse the number with which a query compares results. second: the number that stands for a duration of 1 s."""
    is_negative = tokens.next.text == "-"
    if tokens.rest[is_negative].kind != "duration":
        return _constant(tokens)
    tokens.accept("-")
    duration = parse_literal(tokens.take())
    nanoseconds = float(duration.value) if duration else 0.0
    return (-nanoseconds if is_negative else nanoseconds) * (second / 1e9)


def _constant(tokens: Tokens) -> float:
    return tokens.parse_operators(ARITHMETIC, lambda: _constant_operand(tokens), calculate)


def _constant_operand(tokens: Tokens) -> float:
    if tokens.next.text != "(":
        return parse_number(tokens)
    with tokens.nesting():
        return tokens.parse_parentheses(lambda: _constant(tokens))


def parse_number(tokens: Tokens) -> float:
    """Parse a number after any minus signs. Returns an int if it is written without a decimal point or exponent."""
    sign = 1
    while tokens.accept("-"):
        sign = -sign
    token = tokens.take()
    literal = parse_literal(token) if token.kind == "number" else None
    if literal is None:
        raise token.error(
            "a number", hint="durations are not supported in this calculation" if token.kind == "duration" else ""
        )
    return sign * (int(literal.value) if token.text.isdecimal() else float(literal.value))


def calculate(left: float, operator: Token, right: float) -> float:
    """Calculate with two constants in a TraceQL query. As in Tempo, whole numbers have a whole result: 1 / 2 is 0."""
    if operator.text == "/" and right == 0:
        raise operator.error("a divisor other than 0")
    if operator.text == "/" and isinstance(left, int) and isinstance(right, int):
        value: float = abs(left) // abs(right) * (1 if (left < 0) == (right < 0) else -1)
    else:
        value = ARITHMETIC_FUNCTIONS[operator.text](left, right)
    if abs(value) > sys.float_info.max:
        raise operator.error("a calculation with a finite result")
    return value

"""Parser for the conditions on a single span that TraceQL queries have in braces.

The precedence of operators is that of Tempo. From loose to tight: && and || (alike, from left to right), comparisons,
+ and -, !, * / and %, a minus sign, ^.
"""

import math
from collections.abc import Callable, Mapping
from operator import add, eq, ge, gt, le, lt, mul, ne, sub, truediv
from typing import Any, cast

from spanhouse_runtime.type_aliases import literals

from spanhouse_query.filters.ast import (
    IS_ROOT,
    And,
    Attribute,
    Calculation,
    Compare,
    CompareTerms,
    Everything,
    Exists,
    Field,
    HasRelative,
    Node,
    Not,
    Operator,
    Or,
    Sign,
    Term,
)
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import (
    BOOLEANS,
    EQUALITY,
    KINDS,
    PATTERNS,
    STATUSES,
    TRACEQL_TYPES,
    Literal,
    parse_literal,
)
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.traceql.names import (
    INTRINSICS,
    NESTED_PARENT,
    format_name,
    parse_name,
    parse_parent_attribute,
    unsupported_error,
)
from spanhouse_query.filters.traceql.strings import parse_go_string
from spanhouse_query.filters.values import is_single

WORDS = {
    **BOOLEANS,
    "nil": Literal("nil", ""),
    "minInt": Literal("number", -(1 << 63)),
    "maxInt": Literal("number", (1 << 63) - 1),
    **{word: Literal("word", word) for word in (*STATUSES, *KINDS)},
}
_OPERATORS: tuple[Operator, ...] = literals(Operator)
_COMPARISONS: Mapping[Operator, Callable[[Any, Any], bool]] = {"=": eq, "!=": ne, "<": lt, "<=": le, ">": gt, ">=": ge}
_MIRROR_IMAGES: Mapping[Operator, Operator] = {"<": ">", ">": "<", "<=": ">=", ">=": "<="}
_ARITHMETIC = {"+": 0, "-": 0, "*": 1, "/": 1, "%": 1}
ARITHMETIC_FUNCTIONS: Mapping[str, Callable[[float, float], float]] = {
    "+": add,
    "-": sub,
    "*": mul,
    "/": truediv,
    "%": math.fmod,
    "^": math.pow,
}
# Calculations with fields and attributes; those with constants alone are not limited.
_MAX_CALCULATIONS = 50

type Operand = Literal | Field | Attribute | Calculation | Node


class Conditions:
    def __init__(self, tokens: Tokens) -> None:
        self._tokens = tokens
        self._calculations = 0

    def braces(self) -> Node:
        """Parse the condition `{ … }` of a TraceQL query. Every span satisfies empty braces."""
        self._tokens.expect("{")
        if self._tokens.accept("}"):
            return Everything()
        start = self._tokens.next
        node = _condition(self._connectives(), start)
        self._tokens.expect("}")
        return node

    def _connectives(self) -> Operand:
        return self._tokens.parse_connectives(("&&", "||"), self._comparison, _connect)

    def _comparison(self) -> Operand:
        start = self._tokens.next
        if start.text == NESTED_PARENT:
            return self._root()
        if attribute := parse_parent_attribute(start):
            self._tokens.take()
            condition = _condition(self._comparison_with(attribute), start)
            if isinstance(condition, CompareTerms):
                raise unsupported_error(
                    start, f"{start.text} compared with a field or attribute", "a comparison with a value"
                )
            return HasRelative("parent", condition)
        return self._comparison_with(self._arithmetic())

    def _comparison_with(self, left: Operand) -> Operand:
        """Parse the operator and the right side of a comparison. Returns `left` if there is no operator."""
        if self._tokens.next.hint:
            raise self._tokens.next.error(*_OPERATORS, "&&", "||")
        if self._tokens.next.text not in _OPERATORS:
            return left
        return compare(left, self._tokens.take(), self._arithmetic())

    def _root(self) -> Node:
        """Parse `nestedSetParent < 0`, by which Grafana selects root spans. The number itself is not stored."""
        name, operator = self._tokens.take(), self._tokens.take().text
        number = self._arithmetic()
        comparison = operator, number.value if isinstance(number, Literal) else None
        if comparison in (("<", 0), ("=", -1)):
            return IS_ROOT
        if comparison in ((">=", 0), (">", 0), ("!=", -1), (">", -1)):
            return Not(IS_ROOT)
        raise unsupported_error(
            name, NESTED_PARENT, f"{NESTED_PARENT} < 0 for roots or {NESTED_PARENT} >= 0 for others"
        )

    def _arithmetic(self) -> Operand:
        return self._tokens.parse_operators(_ARITHMETIC, self._power, self._calculate)

    def _power(self) -> Operand:
        """Parse an expression such as `a ^ b ^ c`, which groups from the right."""
        base = self._unary()
        operator = self._tokens.next
        if not self._tokens.accept("^"):
            return base
        with self._tokens.nesting():
            return self._calculate(base, operator, self._power())

    def _calculate(self, left: Operand, operator: Token, right: Operand) -> Operand:
        if isinstance(left, Literal) and isinstance(right, Literal):
            return _constant(left, operator, right)
        self._calculations += 1
        if self._calculations > _MAX_CALCULATIONS:
            raise operator.exceeds(f"{_MAX_CALCULATIONS} calculations")
        return Calculation(cast("Sign", operator.text), _term(left, operator), _term(right, operator))

    def _negate(self, minus: Token, operand: Operand) -> Operand:
        if isinstance(operand, Literal) and operand.is_number and not isinstance(operand.value, str):
            return Literal(operand.type, -operand.value)
        return self._calculate(Literal("number", 0), minus, operand)

    def _unary(self) -> Operand:
        with self._tokens.nesting():
            token = self._tokens.take()
            if token.text == "(":
                inner = self._connectives()
                self._tokens.expect(")")
                return inner
            if token.text == "!":
                return Not(_condition(self._unary(), token))
            if token.text == "-":
                return self._negate(token, self._power())
        if token.kind == "string":
            return Literal("string", parse_go_string(token))
        if operand := parse_literal(token, WORDS) or parse_name(token):
            return operand
        name = next((name for name in (*INTRINSICS, *WORDS) if name.lower() == token.text.lower()), "")
        hint = f"write {name}" if name else ""
        raise token.error("a field", "an attribute such as span.http.route", "a value", "(", "!", hint=hint)


def _connect(connective: Token, operands: tuple[Operand, ...]) -> Node:
    conditions = tuple(_condition(operand, connective, "conditions on both sides") for operand in operands)
    return And(conditions) if connective.text == "&&" else Or(conditions)


def _condition(operand: Operand, token: Token, description: str = "a condition") -> Node:
    """Convert `true`, `false` or an attribute that must be true to a condition. Raises FilterError for other values."""
    if isinstance(operand, Literal) and operand.type == "boolean":
        return Everything() if operand.value else Not(Everything())
    if isinstance(operand, Attribute):
        return Compare(operand, "=", True)
    if isinstance(operand, Literal | Field | Calculation):
        raise token.error(description)
    return operand


def _constant(left: Literal, operator: Token, right: Literal) -> Literal:
    """Calculate with two constants in a TraceQL query. The result is a duration if one of them is a duration."""
    if not (left.is_number and right.is_number):
        raise operator.error("numbers or durations on both sides")
    try:
        value = ARITHMETIC_FUNCTIONS[operator.text](float(left.value), float(right.value))
    except ArithmeticError, ValueError:
        value = math.nan
    if not math.isfinite(value):
        raise operator.error("a calculation with a finite result")
    return Literal("duration" if "duration" in (left.type, right.type) else "number", value)


def _term(operand: Operand, operator: Token) -> Term:
    """Check that a query can calculate with an operand, or compare it with another field or attribute.

    Raises FilterError for strings, and for fields and attributes that a span can have several times.
    """
    if isinstance(operand, Literal) and operand.is_number:
        return float(operand.value)
    if isinstance(operand, Calculation) or (isinstance(operand, Field | Attribute) and is_single(operand)):
        return operand
    name = format_name(operand) if isinstance(operand, Field | Attribute) else "a value that is not a number"
    alternatives = "a number, a duration, or a field or attribute with one value per span"
    raise unsupported_error(operator, f"{operator.text} with {name}", alternatives)


def compare(left: Operand, token: Token, right: Operand) -> Node:
    """Return the condition for a comparison in a TraceQL query. Raises FilterError if it is not possible."""
    operator = cast("Operator", token.text)
    if isinstance(left, Literal) and isinstance(right, Literal) and operator not in PATTERNS:
        return _compare_constants(left, token, right)
    if isinstance(left, Literal) and not isinstance(right, Literal):
        left, operator, right = right, _MIRROR_IMAGES.get(operator, operator), left
    if isinstance(left, Field | Attribute) and isinstance(right, Literal):
        return _compare_value(left, operator, right, token)
    if operator in PATTERNS:
        raise unsupported_error(token, f"{operator} with unsupported operands", "a field or attribute and a string")
    return CompareTerms(_term(left, token), operator, _term(right, token))


def _compare_constants(left: Literal, token: Token, right: Literal) -> Node:
    """Compare two constants in a TraceQL query. Either all spans satisfy the resulting condition or none."""
    if "nil" in (left.type, right.type):
        return Not(Everything())
    if left.type != right.type and not (left.is_number and right.is_number):
        raise token.error("values of the same type on both sides")
    return Everything() if _COMPARISONS[cast("Operator", token.text)](left.value, right.value) else Not(Everything())


def _compare_value(name: Field | Attribute, operator: Operator, literal: Literal, token: Token) -> Node:
    if literal.type == "nil":
        return _presence(name, operator, token)
    type_ = TRACEQL_TYPES.of(name, operator)
    if operator not in type_.operators:
        raise token.error(*type_.operators)
    value = type_.read(literal)
    if value is None:
        raise token.error(f"{format_name(name)} to be compared with {', '.join(type_.choices)}")
    if isinstance(name, Field) and isinstance(value, float):
        return _compare_fraction(name, operator, value)
    if operator in PATTERNS:
        # In TraceQL a pattern has to match the whole value, in the filter language any part of it.
        return Compare(name, operator, f"^(?:{value})$", written_pattern=str(value))
    return Compare(name, operator, value)


def _compare_fraction(field: Field, operator: Operator, value: float) -> Node:
    """Compare a field that only has whole numbers, such as a duration, with a number that has a fraction."""
    if operator in EQUALITY:
        return Everything() if operator == "!=" else Not(Everything())
    return Compare(field, "<=" if operator in ("<", "<=") else ">", math.floor(value))


def _presence(name: Field | Attribute, operator: Operator, token: Token) -> Node:
    """Return the condition for `= nil` or `!= nil`. Every span has most fields, even if the value is empty."""
    if operator not in EQUALITY:
        raise token.error(*EQUALITY)
    exists: Node = Everything()
    if isinstance(name, Attribute):
        exists = Exists(name)
    elif name == Field("parent_id"):
        exists = Not(IS_ROOT)
    elif name.name in ("event", "event_offset"):
        exists = Compare(Field("event"), ">=", "")  # true for any event
    elif name.name in ("linked_trace_id", "linked_span_id"):
        exists = Compare(name, ">=", "")
    elif operator == "=":
        raise token.error("a comparison with a value", hint=f"every span has a {format_name(name)}")
    return exists if operator == "!=" else Not(exists)

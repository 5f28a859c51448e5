"""Values in filters and TraceQL queries, and which values and operators each field allows."""

import math
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Literal as OneOf

import orjson
from spanhouse_runtime.durations import parse_duration_ns

from spanhouse_query.filters.ast import Attribute, Field, Operator, Value
from spanhouse_query.filters.fields import FieldName
from spanhouse_query.filters.lexer import QUOTES, Token
from spanhouse_query.store_access.time_range import MAX_INT64
from spanhouse_query.trace_ids import parse_trace_id

KINDS = ("unspecified", "internal", "server", "client", "producer", "consumer")
STATUSES = ("unset", "ok", "error")
SEVERITIES = ("unspecified", "trace", "debug", "info", "warn", "error", "fatal")
"""Each name after the first stands for four of OTLP's severity numbers."""
_SEVERITY_SYNONYMS = {"warning": "warn", "err": "error", "critical": "fatal"}
ROOT, REQUEST = "root", "request"
EQUALITY: tuple[Operator, ...] = ("=", "!=")
ORDER: tuple[Operator, ...] = ("<", "<=", ">", ">=")
PATTERNS: tuple[Operator, ...] = ("=~", "!~")
# Pasted values contain line breaks and tabs, which JSON allows only as escapes.
_CONTROL_ESCAPES = {ord("\t"): r"\t", ord("\n"): r"\n", ord("\r"): r"\r"}


@dataclass(frozen=True, slots=True)
class Literal:
    """A value in a query, with durations in nanoseconds. A `word` is a name without quotes, such as `error`."""

    type: OneOf["string", "number", "duration", "boolean", "word", "nil"]
    value: str | float | bool

    @property
    def is_number(self) -> bool:
        """Whether the value is a number or duration, so that queries can calculate with it."""
        return self.type in ("number", "duration")


BOOLEANS = {"true": Literal("boolean", True), "false": Literal("boolean", False)}


def parse_literal(token: Token, words: Mapping[str, Literal] = BOOLEANS) -> Literal | None:
    """Convert a token of a query to its value. Returns None if the token is no value, but a name or operator.

    words: values that are written as a word, such as `true`. Raises FilterError for an invalid value.
    """
    match token.kind:
        case "string":
            return Literal("string", parse_string(token))
        case "number":
            return Literal("number", parse_number(token))
        case "duration":
            return Literal("duration", _duration(token))
        case _:
            return words.get(token.text)


def parse_string(token: Token) -> str:
    """Return the text of a string. Raises FilterError for an escape in double quotes that JSON does not have."""
    if not token.text.startswith('"'):
        return re.sub(r"\\(['\\])", r"\1", token.text[1:-1])
    try:
        return str(orjson.loads(token.text.translate(_CONTROL_ESCAPES)))
    except ValueError:
        raise token.error("a string with valid JSON escapes", hint=r"write \\ for a backslash") from None


def token_text(token: Token) -> str:
    """Return a word or value without its quotes."""
    return parse_string(token) if token.text[0] in QUOTES else token.text


def parse_number(token: Token) -> float:
    """Parse a number as a float, or as an int if it has up to 64 bits and a double cannot represent it exactly."""
    value = float(token.text)
    if math.isinf(value):
        raise token.error("a number of at most 1.7e308")
    is_large = 1 << 53 <= abs(value) <= 1 << 63 and len(token.text) < 40
    return int(token.text) if is_large and token.text.lstrip("+-").isdecimal() else value


def _duration(token: Token) -> int:
    try:
        return parse_duration_ns(token.text)
    except ValueError:
        if "M" in token.text:
            raise token.error("a duration with m for minutes", hint="put text in double quotes") from None
        raise token.error("a duration of at most 292 years") from None


@dataclass(frozen=True, slots=True)
class ValueType:
    """Operators and values with which a filter can compare a field or attribute.

    choices: descriptions of the allowed values for error messages.
    read: function that converts a value in a query to the value to compare with, or returns None if it is not allowed.
    """

    operators: tuple[Operator, ...]
    choices: tuple[str, ...]
    read: Callable[[Literal], Value | None]


def _of_type(*types: str) -> Callable[[Literal], Value | None]:
    return lambda literal: literal.value if literal.type in types else None


def _one_of(*words: str, types: tuple[str, ...] = ("word",)) -> Callable[[Literal], Value | None]:
    def read(literal: Literal) -> Value | None:
        word = str(literal.value).lower()
        return word if literal.type in types and word in words else None

    return read


def _hexadecimal(digits: int) -> Callable[[Literal], Value | None]:
    """Return a function that checks ids of up to this many digits, and adds zeros in front."""

    def read(literal: Literal) -> Value | None:
        text = str(literal.value).lower()
        is_id = literal.type == "string" and len(text) <= digits and set(text) <= set("0123456789abcdef")
        return text.zfill(digits) if is_id else None

    return read


def _trace_id(literal: Literal) -> Value | None:
    return parse_trace_id(str(literal.value)) if literal.type == "string" else None


def _severity(literal: Literal) -> Value | None:
    word = str(literal.value).lower()
    return word if word in SEVERITIES else _SEVERITY_SYNONYMS.get(word)


def _whole(literal: Literal) -> Value | None:
    """Convert a number or duration to an int of 64 bits, or a float if it has a fraction. Returns None for others."""
    if not literal.is_number:
        return None
    value = literal.value if isinstance(literal.value, float) else int(literal.value)
    value = max(-MAX_INT64, min(value, MAX_INT64))
    return value if isinstance(value, float) and not value.is_integer() else int(value)


def _integer(literal: Literal) -> Value | None:
    value = literal.value
    if literal.type != "number" or isinstance(value, str) or value % 1 or abs(value) > MAX_INT64:
        return None
    return int(value)


def _not_negative(literal: Literal) -> Value | None:
    return _whole(literal) if literal.is_number and float(literal.value) >= 0 else None


_ORDER_OPERATORS = (*EQUALITY, *ORDER)
_ALL_OPERATORS = (*_ORDER_OPERATORS, *PATTERNS)
_STRING = "a string in double quotes"
_DURATION = ("a duration such as 250ms",)


@dataclass(frozen=True, slots=True)
class ValueTypes:
    """Types of the values with which fields and attributes can be compared, in filters or in TraceQL.

    text: type for all fields that are not in `fields`. attributes: types for attributes, by operator.
    """

    text: ValueType
    fields: Mapping[FieldName, ValueType]
    attributes: Mapping[Operator, ValueType]

    def of(self, name: Field | Attribute, operator: Operator = "=") -> ValueType:
        return self.fields.get(name.name, self.text) if isinstance(name, Field) else self.attributes[operator]


def _attribute_types(*types: str) -> dict[Operator, ValueType]:
    equality = ValueType(_ALL_OPERATORS, (_STRING, "a number", "true", "false"), _of_type(*types, "boolean"))
    order = ValueType(_ALL_OPERATORS, (_STRING, "a number"), _of_type(*types))
    pattern = ValueType(_ALL_OPERATORS, ("a regular expression (RE2) in double quotes",), _of_type("string"))
    return {**dict.fromkeys(EQUALITY, equality), **dict.fromkeys(ORDER, order), **dict.fromkeys(PATTERNS, pattern)}


_COUNT = ValueType(_ORDER_OPERATORS, ("a whole number",), _integer)
_SPAN_ID = ValueType(EQUALITY, ("up to 16 hexadecimal digits in double quotes",), _hexadecimal(16))
FILTER_TYPES = ValueTypes(
    ValueType((*EQUALITY, *PATTERNS), (_STRING,), _of_type("string")),
    {
        "kind": ValueType(EQUALITY, (*KINDS, ROOT, REQUEST), _one_of(*KINDS, ROOT, REQUEST, types=("word", "string"))),
        "status": ValueType(EQUALITY, STATUSES, _one_of(*STATUSES, types=("word", "string"))),
        "duration": ValueType(_ORDER_OPERATORS, _DURATION, _of_type("duration")),
        "trace_id": ValueType(EQUALITY, ("a trace id of 32 hexadecimal digits in double quotes",), _trace_id),
        "trace_duration": ValueType(_ORDER_OPERATORS, _DURATION, _of_type("duration")),
        "trace_spans": _COUNT,
        "trace_errors": _COUNT,
        "trace_services": _COUNT,
        "span_id": _SPAN_ID,
        "severity": ValueType(_ORDER_OPERATORS, SEVERITIES, _severity),
        "pattern": ValueType(EQUALITY, (_STRING,), _of_type("string")),
    },
    _attribute_types("string", "number"),
)


def read_value(token: Token, name: Field | Attribute, operator: Operator) -> Value:
    """Return the value with which a filter compares a name. Raises FilterError if the name does not allow it."""
    value_type = FILTER_TYPES.of(name, operator)
    value = value_type.read(parse_literal(token) or Literal("word", token.text))
    # Without quotes, the order of texts would hide a mistake such as `size > 5kB`.
    if value is None and token.kind in ("word", "number", "duration") and operator not in ORDER:
        value = value_type.read(Literal("string", token.text))
    if value is None:
        is_code = name == Field("status") and token.text[:1].isdecimal()
        raise token.error(*value_type.choices, hint="the code is in http.response.status_code" if is_code else "")
    return value


_TRACE_ID = ValueType(
    EQUALITY,
    ("up to 32 hexadecimal digits in double quotes",),
    lambda literal: _trace_id(literal) or _hexadecimal(32)(literal),
)
TRACEQL_TYPES = ValueTypes(
    ValueType(_ALL_OPERATORS, (_STRING,), _of_type("string")),
    {
        "duration": ValueType(_ORDER_OPERATORS, _DURATION, _not_negative),
        "trace_duration": ValueType(_ORDER_OPERATORS, _DURATION, _whole),
        "event_offset": ValueType(_ORDER_OPERATORS, _DURATION, _whole),
        "children": ValueType(_ORDER_OPERATORS, ("a number",), _whole),
        "sent_status": ValueType(EQUALITY, STATUSES, _one_of(*STATUSES)),
        "kind": ValueType(EQUALITY, KINDS, _one_of(*KINDS)),
        "trace_id": _TRACE_ID,
        "linked_trace_id": _TRACE_ID,
        "span_id": _SPAN_ID,
        "parent_id": _SPAN_ID,
        "linked_span_id": _SPAN_ID,
    },
    _attribute_types("string", "number", "duration", "word"),
)

"""Conversion of stored names and values of attributes to the syntax of the filter language."""

import json
import math
from typing import Literal

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.ast import Attribute, Exists, Field
from spanhouse_query.filters.fields import FieldName
from spanhouse_query.filters.trace_grammar import parse_traces

type ValueType = Literal["string", "number", "boolean", "duration", "word"]

_FIELD_TYPES: dict[FieldName, ValueType] = {
    "kind": "word",
    "status": "word",
    "severity": "word",
    "duration": "duration",
}
_ATTRIBUTE_TYPES: dict[str, ValueType] = {"i": "number", "d": "number", "b": "boolean"}


def value_type(name: Field | Attribute, typed_value: str) -> ValueType:
    """Return the type of a value in the filter language. typed_value: stored value after a letter for its type."""
    if isinstance(name, Field):
        return _FIELD_TYPES.get(name.name, "string")
    type_ = _ATTRIBUTE_TYPES.get(typed_value[:1], "string")
    return "string" if type_ == "number" and not math.isfinite(float(typed_value[1:])) else type_


def format_value(value: str, type_: ValueType) -> str:
    """Return a value in the syntax of the filter language, with quotes around strings."""
    match type_:
        case "string":
            return json.dumps(value, ensure_ascii=False)
        case "duration":
            return f"{value}ns"
        case _:
            return value


def format_name(scope: str, key: str, *, is_quoted: bool = False) -> str:
    """Return the name of an attribute in the filter language, such as `http.route` or `resource."host.name"`."""
    return (
        key
        if scope == "span" and not is_quoted and _is_plain(key)
        else f"{scope}.{json.dumps(key, ensure_ascii=False)}"
    )


def _is_plain(key: str) -> bool:
    """Return whether a key needs no quotes in a filter, which would otherwise read it as a field, keyword or error."""
    try:
        return parse_traces(f"({key} exists)") == Exists(Attribute("any", key))
    except FilterError:
        return False

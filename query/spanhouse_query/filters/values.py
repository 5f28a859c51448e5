"""SQL expressions for the fields and attributes of a span or log record, to group by them, aggregate or return them.

A value is a string that begins with a letter for its type, as in `attribute_types` (s string, i int, d double,
b bool, x bytes, a list, k map). If the span lacks the field or attribute, the text is empty.
"""

from collections.abc import Callable, Sequence
from typing import Any

from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.fields import COLUMNS, LIST_COLUMNS, FieldName
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.log_keys import LEVEL_KEYS, MESSAGE_KEYS
from spanhouse_query.filters.subject import LOG, SPAN, Subject
from spanhouse_query.store_access.time_range import SENDERS_OF_RANGE

SEVERITY_LEVEL = "intDiv(severity + 3, 4)"
"""SQL for the index of a log record's severity in SEVERITIES."""
EVENT_NAME = """multiIf(event_name != '', event_name,
    attributes['otel.event.name'] != '', attributes['otel.event.name'], attributes['event.name'])"""
"""SQL for the name of a log record's event. Logging libraries and older SDKs send it as an attribute."""
# A ClickHouse server accepts 128 KiB in one parameter.
_NUMBERS_PER_PARAMETER = 5000
# Fields that spans do not have, or store in another way.
LOG_COLUMNS: dict[FieldName, str] = {
    "severity": f"{list(SEVERITIES)}[{SEVERITY_LEVEL} + 1]",
    "body": "body",
    "event": EVENT_NAME,
}
_IDS = ("trace_id", "span_id", "parent_id")


class Bindings:
    """Parameters of an SQL statement. Calling the object adds a value, and returns the {placeholder} for it."""

    def __init__(self, prefix: str = "key") -> None:
        self.parameters: dict[str, Any] = {}
        self._prefix = prefix

    def __call__(self, value: Any, type_: str = "String") -> str:
        name = f"{self._prefix}{len(self.parameters)}"
        self.parameters[name] = value
        return f"{{{name}:{type_}}}"


type Bind = Callable[[str], str]


def is_among_numbers(expression: str, numbers: Sequence[int], bind: Bindings) -> str:
    """Return the SQL condition that an expression has one of many unsigned values."""
    starts = range(0, max(1, len(numbers)), _NUMBERS_PER_PARAMETER)
    lists = (bind(numbers[start : start + _NUMBERS_PER_PARAMETER], "Array(UInt64)") for start in starts)
    return f"{expression} IN arrayConcat({', '.join(lists)})"


def value_of(name: Field | Attribute, bind: Bind, subject: Subject = SPAN, *, in_range: bool = False) -> str:
    """Return an SQL expression for the value of a field or attribute.

    If several events or links of a span have the attribute, the first value is returned. The function `has_value` tells
    which fields are supported.
    bind: function that returns the SQL placeholder for the key of an attribute.
    in_range: whether no row is older than the parameter {from}, so that older resources need not be read.
    """
    if isinstance(name, Field):
        column = LOG_COLUMNS.get(name.name) if subject is LOG else None
        return f"if({column} = '', '', concat('s', {column}))" if column else _field_value(name)
    key = bind(name.key)
    if name.scope in ("event", "link"):
        first = f"arrayFirst(x -> mapContains(x.attributes, {key}), {name.scope}s)"
        return _attribute_value(f"{first}.attributes", f"{first}.attribute_types", key)
    if name.scope == "instrumentation":
        return _attribute_value("scope_attributes", "scope_attribute_types", key)
    own = _attribute_value("attributes", "attribute_types", key)
    # With an alias such as `level`, all records have the field's value, in one spelling.
    is_alias = name.scope == "any" and name.key in subject.aliases
    if subject is LOG and not is_alias and name.key in (*LEVEL_KEYS, *MESSAGE_KEYS):
        column, key_column = ("severity_text", "level_key") if name.key in LEVEL_KEYS else ("body", "message_key")
        has_own = f"mapContains(attributes, {key}) OR {key_column} = {key}"
        own = f"if({key_column} = {key} AND NOT mapContains(attributes, {key}), concat('s', {column}), {own})"
    else:
        has_own = f"mapContains(attributes, {key})"
    if name.scope in ("span", "log"):
        return own
    of_resource = _resource_value(key, subject.resources, in_range=in_range)
    return of_resource if name.scope == "resource" else f"if({has_own}, {own}, {of_resource})"


def all_values_of(name: Field | Attribute, bind: Bind, subject: Subject) -> str:
    """Return an SQL array of all values that a filter on a name compares. `value_of` returns only the first."""
    if isinstance(name, Attribute) and not is_single(name):
        return f"arrayMap(x -> {_attribute_value('x.attributes', 'x.attribute_types', bind(name.key))}, {name.scope}s)"
    if isinstance(name, Attribute) and name.scope == "any":
        return f"[{value_of(name, bind, subject)}, {_resource_value(bind(name.key), subject.resources)}]"
    return f"[{value_of(name, bind, subject)}]"


def fallbacks_of(text: str, name: Field | Attribute, subject: Subject) -> tuple[Field | Attribute, ...]:
    """Return what a name, written as `text`, stands for in rows without it, as `level` does for the severity."""
    has_aliases = subject is LOG and name == Attribute("any", text)
    meanings = subject.other_meanings(text, has_colon=False) if has_aliases else []
    return tuple(other for other in meanings if isinstance(other, Attribute) or has_value(other))


def first_value_of(names: Sequence[Field | Attribute], bind: Bind, subject: Subject) -> str:
    """Return an SQL expression for the value of the first name that a row of the time range has."""
    *values, last = (value_of(name, bind, subject, in_range=True) for name in names)
    branches = "".join(f"{value} != '', {value}, " for value in values)
    return f"multiIf({branches}{last})" if values else last


def number_of(name: Field | Attribute, bind: Bind) -> str:
    """Return an SQL expression for a span's field or attribute as a number. It is NULL for other values."""
    if name == Field("duration"):
        return "toFloat64(duration)"
    return f"toFloat64OrNull(substring({value_of(name, bind)}, 2))"


def has_value(field: Field) -> bool:
    """Return whether `value_of` supports a field. It does not support `pattern` and fields of the whole trace."""
    return field.name in COLUMNS or field.name in LIST_COLUMNS or field.name in LOG_COLUMNS


def is_single(name: Field | Attribute) -> bool:
    """Return whether a span has at most one value of a field or attribute. It can have several events and links."""
    return name.name in COLUMNS if isinstance(name, Field) else name.scope not in ("event", "link")


def _field_value(field: Field) -> str:
    if column := LIST_COLUMNS.get(field.name):
        first = f"{column}[1]" if field.name == "event" else f"lower(hex({column}[1]))"
        return f"if(empty({column}), '', concat('s', {first}))"
    column = COLUMNS[field.name]
    if field.name in _IDS:
        return f"concat('s', lower(hex({column})))"
    return f"concat('{'i' if field.name == 'duration' else 's'}', toString({column}))"


def _attribute_value(attributes: str, types: str, key: str) -> str:
    letter = f"substring({types}::String, indexOf(mapKeys({attributes}), {key}), 1)"
    return f"if(mapContains({attributes}, {key}), concat({letter}, {attributes}[{key}]), '')"


def _resource_value(key: str, table: str, *, in_range: bool = False) -> str:
    """Return an SQL expression for an attribute of the resource. It reads the resources first, as they are few."""
    senders = SENDERS_OF_RANGE if in_range else "tenant = {tenant:String}"
    values = f"""(SELECT arraySort(groupArray((id, {_attribute_value("attributes", "attribute_types", key)})))
    FROM {table} WHERE {senders})"""
    return f"transform(resource_id, arrayPushBack({values}.1, 0::UInt64), arrayPushBack({values}.2, ''), '')"

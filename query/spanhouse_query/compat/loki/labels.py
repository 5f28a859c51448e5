"""Loki's labels for the fields and attributes of log records. As in Loki, `k8s.pod.name` becomes `k8s_pod_name`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any

import orjson

from spanhouse_query.compat.loki.logql import ERROR_LABELS
from spanhouse_query.filters import LOG
from spanhouse_query.filters.ast import And, Attribute, Compare, Everything, Field, In, Node, Not, Operator, Or
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.filters.nested_values import shown_value
from spanhouse_query.filters.values import Bindings, value_of
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.logs.records import LogRecord
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange, range_parameters

_SEVERITY = Field("severity")
_FIELDS = {
    "service_name": Field("service"),
    "level": _SEVERITY,
    "detected_level": _SEVERITY,
    "scope_name": Field("library"),
    "trace_id": Field("trace_id"),
    "span_id": Field("span_id"),
}
_ID_DIGITS = {Field("trace_id"): 32, Field("span_id"): 16}
_LEVELS = dict(zip(SEVERITIES, ("unknown", *SEVERITIES[1:]), strict=True))
_OPPOSITES: dict[Operator, Operator] = {"=": "!=", "!=": "=", "=~": "!~", "!~": "=~"}
_NOTHING = Not(Everything())
_SEPARATORS = "[^a-zA-Z0-9_]"
_KEYS_SQL = f"""
SELECT DISTINCT key FROM %s ARRAY JOIN attributes.keys AS key
WHERE %s AND replaceRegexpAll(key, '{_SEPARATORS}', '_') IN {{labels:Array(String)}}
"""


def label_of(key: str) -> str:
    return re.sub(_SEPARATORS, "_", key)


def record_labels(log: LogRecord) -> dict[str, str]:
    """Return the labels of a record. Its attributes have priority over those of its resource."""
    labels = {label_of(key): _text(value) for key, value in (log.resource | log.attributes).items()}
    labels |= dict.fromkeys(("level", "detected_level"), _LEVELS[log.severity])
    labels |= {"service_name": log.service, "scope_name": log.scope}
    labels |= {"trace_id": log.trace_id or "", "span_id": log.span_id or ""}
    return {name: value for name, value in sorted(labels.items()) if value}


def _text(value: Any) -> str:
    return value if isinstance(value, str) else "" if value is None else orjson.dumps(value).decode()


class Labels:
    """Translates the labels of a query. keys: the stored keys of attributes, by their label."""

    def __init__(self, keys: Mapping[str, list[str]]) -> None:
        self._keys = keys

    @classmethod
    async def find(cls, reader: Reader, time_range: TimeRange, names: Iterable[str]) -> Labels:
        """Find the attributes that labels stand for. Records are only read for labels that no resource has."""
        keys: dict[str, list[str]] = {}
        for source in ((LOG.resources, "tenant = {tenant:String}"), (LOG.table, LOGS_IN_RANGE)):
            if unknown := sorted({name for name in names if "_" in name} - {*_FIELDS, *ERROR_LABELS, *keys}):
                for row in await reader.rows(_KEYS_SQL % source, range_parameters(time_range), labels=unknown):
                    keys.setdefault(label_of(row["key"]), []).append(row["key"])
        return cls(keys)

    def translate(self, node: Node) -> Node:
        """Return a condition of `parse_logql` with fields and stored attributes instead of labels."""
        match node:
            case And(operands) | Or(operands):
                return type(node)(tuple(map(self.translate, operands)))
            case Compare(Attribute(_, label), operator, str(value)) if operator in ("!=", "!~"):
                return Not(self._match(label, _OPPOSITES[operator], value))
            case Compare(Attribute(_, label), operator, str(value)):
                return self._match(label, operator, value)
            case Compare(Attribute(_, label), operator, number):
                if label in _FIELDS:
                    raise invalid_parameter("query", f"{label} is not a number")
                return Or(tuple(Compare(attribute, operator, number) for attribute in self._attributes(label)))
        return node

    def value_sql(self, label: str, bind: Bindings) -> str:
        """Return the SQL for the value of a label, which `value` converts to text."""
        names: Iterable[Field | Attribute] = [_FIELDS[label]] if label in _FIELDS else self._attributes(label)
        return f"arrayFirst(text -> text != '', [{', '.join(value_of(name, bind, LOG) for name in names)}])"

    @staticmethod
    def value(label: str, typed_value: str) -> str:
        text, field = shown_value(typed_value) if typed_value else "", _FIELDS.get(label)
        return _LEVELS[text] if field == _SEVERITY else "" if field in _ID_DIGITS and not text.strip("0") else text

    def _attributes(self, label: str) -> list[Attribute]:
        return [Attribute("any", key) for key in self._keys.get(label, [label])]

    def _match(self, label: str, operator: Operator, value: str) -> Node:
        """Translate = or =~. A missing label equals the empty text, and a pattern has to match the whole value."""
        field = _FIELDS.get(label)
        if field == _SEVERITY:
            names = tuple(name for name, level in _LEVELS.items() if _matches(level, operator, value))
            return In(field, names) if names else _NOTHING
        if field in _ID_DIGITS:
            if operator != "=":
                raise invalid_parameter("query", f"{label} can only be compared with = and !=")
            is_id = re.fullmatch("[0-9a-fA-F]*", value) and len(value) <= _ID_DIGITS[field]
            return Compare(field, "=", value.zfill(_ID_DIGITS[field])) if is_id else _NOTHING
        has_missing = _matches("", operator, value)
        value = value if operator == "=" else f"^(?:{value})$"
        if field:
            return Compare(field, operator, value)
        if has_missing:
            return Not(Or(tuple(Compare(name, _OPPOSITES[operator], value) for name in self._attributes(label))))
        return Or(tuple(Compare(name, operator, value) for name in self._attributes(label)))


def _matches(text: str, operator: Operator, value: str) -> bool:
    if operator == "=":
        return text == value
    import re2  # takes time and memory at the start

    options = re2.Options()
    options.log_errors = False
    try:
        return re2.fullmatch(value, text, options) is not None
    except re2.error as error:
        raise invalid_parameter("query", f"{value!r} is not a regular expression in the syntax of RE2") from error

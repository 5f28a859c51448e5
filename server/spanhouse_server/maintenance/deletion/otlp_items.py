"""Filters on the items of an OTLP request. SQL cannot do this for quarantined requests, which ClickHouse refuses."""

import json
import operator
import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_query.filters.ast import And, Attribute, Compare, Contains, Everything, Exists, Field, In, Node, Not, Or
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.text_search import encoded_text_pattern
from spanhouse_storage.ingest.frame import encode_frame
from spanhouse_storage.semantics.service_names import SERVICE_KEYS, find_service
from spanhouse_storage.semantics.span_columns import IMPLIED_FAILURE
lazy from spanhouse_native import SpanRow, read_spans

_KINDS = dict(enumerate(("unspecified", "internal", "server", "client", "producer", "consumer")))
_STATUSES = {1: "ok", 2: "error"}
_OPERATORS = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
# A short form of the rules in native/src/logs.
_LINE_KEYS = ("log", "message", "MESSAGE")
_MAX_WRAPPERS = 3
_COLOR_OR_RUNTIME_PREFIX = re.compile(r"\x1b\[[0-9;:?]*[A-Za-z]|^\S+ std(?:out|err) [FP] ")
_PAIR = re.compile(r"""(?:^|\s)[\[(]?([\w.@-]+)=("[^"]*"|'[^']*'|\S*[^\s,;)\]}])""")


@dataclass(frozen=True, slots=True)
class Item:
    """A span, log record or metric.

    values: of its attributes, and of the fields that are known without ClickHouse. texts: what else it has as text.
    """

    values: dict[Field | Attribute, list[str]]
    texts: list[str]

    @classmethod
    def read(cls, signal: str, resource_group: Any, scope_group: Any, item: Any) -> Item:
        """Read an item with the messages that contain it, such as ResourceSpans and ScopeSpans."""
        scope = scope_group.scope
        owners, fields = [("resource", resource_group.resource), ("instrumentation", scope)], dict[Any, list[str]]()
        texts = [resource_group.schema_url, scope_group.schema_url, scope.name, scope.version]
        members: list[tuple[Any, str, str]] = []
        if signal != "metrics":
            fields = {"trace_id": [item.trace_id.hex()], "span_id": [item.span_id.hex()]}
        if signal == "traces":
            owners += [("span", item), *(("event", e) for e in item.events), *(("link", link) for link in item.links)]
            texts += [item.trace_state, *(link.trace_state for link in item.links)]
            stored = _convert_alone(item)
            fields |= {
                "operation": [item.name, *filter(None, [stored.request])],
                "kind": [_KINDS.get(item.kind, "unspecified")],
                "status": [_STATUSES.get(item.status.code, "unset"), *["error"] * bool(stored.marks & IMPLIED_FAILURE)],
                "status_message": [item.status.message],
                "duration": [str(max(0, item.end_time_unix_nano - item.start_time_unix_nano))],
                "parent_id": [item.parent_span_id.hex().zfill(16)],
                "event": [event.name for event in item.events],
            }
        elif signal == "logs":
            owners.append(("log", item))
            texts.append(item.severity_text)
            members = [("log", key, text) for key, text in _line_members(_plain(item.body))]
            fields |= {"event": [item.event_name], "body": [text for _, _, text in members] or [""]}
            fields["trace_id"] += [text.lower() for _, key, text in members if key.lower() in ("trace_id", "traceid")]
            if item.severity_number:
                fields["severity"] = [str((item.severity_number + 3) // 4)]
        members += [(name, key, text) for name, owner in owners for key, text in _flatten("", _map(owner.attributes))]
        values = defaultdict[Field | Attribute, list[str]](list, {Field(name): texts for name, texts in fields.items()})
        for name, key, text in members:
            values[Attribute(name, key)].append(text)
        names = {key: values.get(Attribute("resource", key), [""])[0] for key in SERVICE_KEYS}
        values[Field("service")] = [find_service(names)]
        return cls(dict(values), texts)

    def matches(self, node: Node) -> bool | None:
        """Return whether the item satisfies a filter, or None if that depends on a field that is not known."""
        match node:
            case Everything():
                return True
            case And(operands) | Or(operands):
                results, decisive = [self.matches(operand) for operand in operands], isinstance(node, Or)
                return decisive if decisive in results else None if None in results else not decisive
            case Not(operand):
                return None if (result := self.matches(operand)) is None else not result
            case In(left, values):
                return self.matches(Or(tuple(Compare(left, "=", value) for value in values)))
            case Exists(attribute):
                return bool(self._find(attribute))
            case Contains(text):
                return search(encoded_text_pattern(text), "\0".join(self._searched_texts()).encode(errors="replace"))
            case Compare(left, sign, value) if isinstance(left, Attribute) or left in self.values:
                value = SEVERITIES.index(str(value)) if left == Field("severity") else value
                opposite = {"!=": "=", "!~": "=~"}.get(sign)
                results = [_compare(text, opposite or sign, value) for text in self._find(left)]
                return set(results) == {False} if opposite else True in results
        return None

    def _find(self, name: Field | Attribute) -> list[str]:
        if isinstance(name, Field) or name.scope != "any":
            return self.values.get(name, [])
        own = self._find(Attribute("span", name.key)) or self._find(Attribute("log", name.key))
        return own or self._find(Attribute("resource", name.key))

    def _searched_texts(self) -> Iterator[str]:
        yield from self.texts
        for name, texts in self.values.items():
            if isinstance(name, Attribute):
                yield from (name.key, *texts)
            elif name.name in ("operation", "status_message", "event"):
                yield from texts


def _convert_alone(span: Span) -> SpanRow:
    """Return a span as it would be stored without the others of its request, also if its ids are invalid."""
    request = ExportTraceServiceRequest()
    copy = request.resource_spans.add().scope_spans.add().spans.add()
    copy.CopyFrom(span)
    copy.DiscardUnknownFields()
    copy.trace_id, copy.span_id = b"1" * 16, b"1" * 8
    _, (row,) = read_spans(encode_frame("", 0, request.SerializeToString()))
    return row


def search(pattern: str, data: bytes) -> bool:
    import re2  # takes time and memory at the start

    return re2.search(pattern.encode(), data) is not None


def _compare(text: str, sign: str, value: str | float | bool) -> bool | None:
    """Compare as the filter language does. Return None if a number is compared with a text that is none."""
    if sign == "=~":
        return search(f"(?s){value}", text.encode(errors="replace"))
    if isinstance(value, str | bool):
        return bool(_OPERATORS[sign](text, json.dumps(value) if isinstance(value, bool) else value))
    for number in (int, float):
        with suppress(ValueError):
            return bool(_OPERATORS[sign](number(text), value))
    return None


def _line_members(body: Any, wrappers: int = _MAX_WRAPPERS) -> Iterator[tuple[str, str]]:
    """Yield the members and pairs of a log line, also within wrappers. A line of text has the empty key."""
    if isinstance(body, str):
        body = _COLOR_OR_RUNTIME_PREFIX.sub("", body)
        with suppress(ValueError, RecursionError):
            body = json.loads(body) if body.lstrip().startswith("{") else body
    for key, text in _flatten("", body):
        yield key, text
        if key in _LINE_KEYS and wrappers:
            yield from _line_members(text, wrappers - 1)
        elif key in ("", "msg"):
            yield from ((name, value.strip("\"'") or value) for name, value in _PAIR.findall(text))


def _map(attributes: Any) -> list[dict[str, Any]]:
    return [{attribute.key: _plain(attribute.value)} for attribute in attributes]  # keys can be repeated


def _plain(value: Any) -> Any:
    kind = value.WhichOneof("value")
    if kind == "array_value":
        return [_plain(member) for member in value.array_value.values]
    if kind == "kvlist_value":
        return _map(value.kvlist_value.values)
    return (
        value.bytes_value.decode(errors="replace") if kind == "bytes_value" else getattr(value, kind or "string_value")
    )


def _flatten(key: str, value: Any) -> Iterator[tuple[str, str]]:
    """Yield keys and values. A member of a map belongs to the key of the map, and to both keys joined by a dot."""
    if isinstance(value, list):
        for member in value:
            yield from _flatten(key, member)
    elif isinstance(value, dict):
        for name, member in value.items():
            pairs = list(_flatten(f"{key}.{name}" if key else name, member))
            yield from pairs
            yield from {(key, text) for _, text in pairs if key}
    else:
        yield key, value if isinstance(value, str) else json.dumps(value)

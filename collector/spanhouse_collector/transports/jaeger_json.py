"""Conversion of traces from the JSON of Jaeger's UI and of its API version 1 to OTLP/JSON.

This is the reverse of the specification's "OpenTelemetry to Jaeger Transformation".
"""

from collections.abc import Iterable, Iterator
from typing import Any

from spanhouse_storage.semantics.conventions import SCOPE_NAME, SCOPE_VERSION, SERVER_SERVICE, first_value

from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.conventions import database_attributes, messaging_attributes
from spanhouse_collector.transports.json_parser import JsonObject
from spanhouse_collector.transports.json_value_encoders import add_repair

_VALUE_FIELDS = {
    "string": "stringValue",
    "bool": "boolValue",
    "int64": "intValue",
    "float64": "doubleValue",
    "binary": "bytesValue",
}
_KINDS = ("internal", "server", "client", "producer", "consumer")
_STATUS_CODES = {"unset": 0, "ok": 1, "error": 2, "0": 0, "1": 1, "2": 2}
_ERROR = 2


def convert_trace(trace: JsonObject, repairs: Repairs) -> Iterator[JsonObject]:
    """Yield a ResourceSpans object for each process of a trace."""
    processes = trace.get("processes")
    groups: dict[str, tuple[Any, list[JsonObject]]] = {}
    for span in objects(trace.get("spans"), "span", repairs):
        process_id = str(span.get("processID"))
        process = processes.get(process_id) if isinstance(processes, dict) else None
        if process is None:
            process = span.get("process")
            process_id = repr(process)
        groups.setdefault(process_id, (process, []))[1].append(span)
    for process, spans in groups.values():
        if not isinstance(process, dict):
            add_repair(repairs, "processID", spans[0].get("processID"))
        yield _convert_process(process if isinstance(process, dict) else {}, spans, repairs)


def objects(value: Any, field: str, repairs: Repairs) -> list[JsonObject]:
    """Return the objects in a JSON list, and count other values as invalid."""
    items = value if isinstance(value, list) else [value] if value else []
    for item in items:
        if not isinstance(item, dict):
            add_repair(repairs, field, item)
    return [item for item in items if isinstance(item, dict)]


def pad_id(digits: Any, length: int) -> Any:
    """Restore the leading zeros of a hexadecimal id."""
    is_hexadecimal = isinstance(digits, str) and digits and not digits.strip("0123456789abcdefABCDEF")
    return digits.zfill(length) if is_hexadecimal else digits


def _convert_process(process: JsonObject, spans: Iterable[JsonObject], repairs: Repairs) -> JsonObject:
    tags = objects(process.get("tags"), "tag", repairs)
    if service := process.get("serviceName"):
        tags = [{"key": "service.name", "value": service}, *(tag for tag in tags if tag.get("key") != "service.name")]
    scopes: dict[tuple[str, str], list[JsonObject]] = {}
    for span in spans:
        scope, otlp_span = _convert_span(span, repairs)
        scopes.setdefault(scope, []).append(otlp_span)
    return {
        "resource": {"attributes": _attributes(tags)},
        "scopeSpans": [
            {"scope": {"name": name, "version": version}, "spans": otlp_spans}
            for (name, version), otlp_spans in scopes.items()
        ],
    }


def _convert_span(span: JsonObject, repairs: Repairs) -> tuple[tuple[str, str], JsonObject]:
    """Return name and version of the scope of a span, and the span."""
    tags = objects(span.get("tags"), "tag", repairs)
    scope = _pop(tags, *SCOPE_NAME), _pop(tags, *SCOPE_VERSION)
    kind, state, status = _pop(tags, "span.kind", allowed=_KINDS), _pop(tags, "w3c.tracestate"), _pop_status(tags)
    tags += _conventional_tags(kind.lower(), tags)
    if warnings := span.get("warnings"):
        tags.append({"key": "jaeger.warnings", "value": warnings})
    parent_id, links = _convert_references(span, repairs, is_opentelemetry=bool(scope[0]))
    start = _nanoseconds(span.get("startTime"), "startTime", repairs)
    return scope, {
        "traceId": pad_id(span.get("traceID"), 32),
        "spanId": pad_id(span.get("spanID"), 16),
        "parentSpanId": parent_id,
        "name": span.get("operationName"),
        "kind": kind or None,
        "startTimeUnixNano": start,
        "endTimeUnixNano": start + _nanoseconds(span.get("duration"), "duration", repairs),
        "attributes": _attributes(tags),
        "events": [_convert_log(log, repairs) for log in objects(span.get("logs"), "log", repairs)],
        "links": links,
        "status": status,
        "traceState": state,
        "flags": span.get("flags"),
    }


def _convert_references(span: JsonObject, repairs: Repairs, *, is_opentelemetry: bool) -> tuple[Any, list[JsonObject]]:
    """Return the parent id and the links of a span. In OpenTracing, a span may also follow from its parent."""
    references = objects(span.get("references"), "reference", repairs)
    trace_id = pad_id(span.get("traceID"), 32)
    in_trace = [reference for reference in references if pad_id(reference.get("traceID"), 32) == trace_id]
    child_of = next((reference for reference in in_trace if reference.get("refType") == "CHILD_OF"), None)
    parent = child_of or (in_trace[0] if in_trace and not is_opentelemetry else None)
    links = [
        {
            "traceId": pad_id(reference.get("traceID"), 32),
            "spanId": pad_id(reference.get("spanID"), 16),
            "attributes": _attributes(objects(reference.get("tags"), "tag", repairs))
            + ([{"key": "opentracing.ref_type", "value": "child_of"}] * (reference.get("refType") == "CHILD_OF")),
        }
        for reference in references
        if reference is not child_of
    ]
    parent_id = parent.get("spanID") if parent else span.get("parentSpanID")
    return pad_id(parent_id, 16) if str(parent_id).strip("0") else None, links


def _convert_log(log: JsonObject, repairs: Repairs) -> JsonObject:
    fields = objects(log.get("fields"), "field", repairs)[::-1]  # reversed, because the name is the first field `event`
    name = log.get("name") or _pop(fields, "event")
    time = _nanoseconds(log.get("timestamp"), "timestamp", repairs)
    return {"timeUnixNano": time, "name": name, "attributes": _attributes(reversed(fields))}


def _pop_status(tags: list[JsonObject]) -> JsonObject:
    code = _pop(tags, "otel.status_code", "status.code", allowed=_STATUS_CODES)
    has_error = bool(_pop(tags, "error", allowed=("true",)))
    message = _pop(tags, "otel.status_description", *(["status.message"] if code else []))
    return {"code": _STATUS_CODES.get(code.lower()) or has_error * _ERROR, "message": message}


def _pop(tags: list[JsonObject], *keys: str, allowed: Iterable[str] | None = None) -> str:
    """Remove the last tag that has one of the keys and an allowed value, and return the value as text."""
    for index in range(len(tags) - 1, -1, -1):
        if tags[index].get("key") in keys:
            value = tags[index].get("value")
            if isinstance(value, str | int) and (allowed is None or str(value).lower() in allowed):
                del tags[index]
                return str(value)
    return ""


def _conventional_tags(kind: str, tags: Iterable[JsonObject]) -> list[JsonObject]:
    texts = {str(tag.get("key")): tag["value"] for tag in tags if isinstance(tag.get("value"), str)}
    attributes = {}
    if kind in ("producer", "consumer"):
        attributes = messaging_attributes(texts, "")
    elif kind == "client":
        attributes = database_attributes(texts, first_value(texts, SERVER_SERVICE))
    return [{"key": key, "value": value} for key, value in attributes.items()]


def _attributes(tags: Iterable[JsonObject]) -> list[JsonObject]:
    return [{"key": tag.get("key"), "value": _any_value(tag.get("value"), tag.get("type"))} for tag in tags]


def _any_value(value: Any, jaeger_type: Any = None, depth: int = 0) -> Any:
    """Return an OTLP value. The encoder derives the type of a plain one, for the tags that Grafana saves."""
    if field := _VALUE_FIELDS.get(str(jaeger_type).lower()):
        return {field: value}
    if not isinstance(value, dict | list):
        return value
    if depth > 20:
        return {"stringValue": value}
    if isinstance(value, list):
        return [_any_value(item, None, depth + 1) for item in value]
    return {"kvlistValue": {"values": {key: _any_value(item, None, depth + 1) for key, item in value.items()}}}


def _nanoseconds(microseconds: Any, field: str, repairs: Repairs) -> int:
    try:
        number = microseconds if isinstance(microseconds, int) else float(microseconds or 0)
        return int(number) * 1000 + round((number - int(number)) * 1000)
    except ValueError, TypeError, OverflowError:
        add_repair(repairs, field, microseconds)
        return 0

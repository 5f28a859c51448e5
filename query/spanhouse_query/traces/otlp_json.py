"""Encoding of spans as OTLP/JSON. Fields with default values are omitted, except for the most important ones."""

import base64
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import orjson
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValueList

from spanhouse_query.traces.resources import ResourceGroup, StoredResource
from spanhouse_query.traces.stored_spans import Event, Link, Scope, StoredSpan, TypedAttributes

type Json = dict[str, Any]
_SPANS_AT_ONCE = 50


def encode_json(groups: Sequence[ResourceGroup]) -> bytes:
    """Encode spans as items of the array `resourceSpans` in OTLP/JSON, without the brackets of the array."""
    return orjson.dumps([_resource_spans(*group) for group in groups])[1:-1]


def encode_spans(convert: Callable[[StoredSpan], Json], spans: Sequence[StoredSpan]) -> bytes:
    """Encode spans as JSON, separated by commas. Few at a time, because other threads wait for `orjson`."""
    batches = (spans[start : start + _SPANS_AT_ONCE] for start in range(0, len(spans), _SPANS_AT_ONCE))
    return b",".join(orjson.dumps([*map(convert, batch)])[1:-1] for batch in batches)


def resource_json(resource: StoredResource) -> Json:
    """Return the members that describe the resource in `resourceSpans` and `resourceLogs`."""
    attributes, dropped = attribute_list(resource.attributes), resource.dropped_attributes
    return {
        "resource": without_defaults(attributes=attributes, droppedAttributesCount=dropped),
        **without_defaults(schemaUrl=resource.schema_url),
    }


def scope_json(scope: Scope) -> Json:
    return without_defaults(name=scope.name, version=scope.version, attributes=attribute_list(scope.attributes))


def _resource_spans(resource: StoredResource, scopes: list[tuple[Scope, list[StoredSpan]]]) -> Json:
    scope_spans = [
        {
            "scope": scope_json(scope),
            "spans": [orjson.Fragment(encode_spans(_span, spans))],
            **without_defaults(schemaUrl=scope.schema_url),
        }
        for scope, spans in scopes
    ]
    return resource_json(resource) | {"scopeSpans": scope_spans}


def _span(span: StoredSpan) -> Json:
    return {
        "traceId": span.trace_id,
        "spanId": span.span_id,
        **without_defaults(traceState=span.trace_state, parentSpanId=span.parent_span_id, flags=span.flags),
        "name": span.name,
        "kind": span.kind,
        "startTimeUnixNano": str(span.start),
        "endTimeUnixNano": str(span.start + span.duration),
        **without_defaults(
            attributes=attribute_list(span.attributes),
            droppedAttributesCount=span.dropped_attributes,
            events=[_event(event) for event in span.events],
            droppedEventsCount=span.dropped_events,
            links=[_link(link) for link in span.links],
            droppedLinksCount=span.dropped_links,
        ),
        "status": without_defaults(message=span.status_message, code=span.status),
    }


def _event(event: Event) -> Json:
    attributes = attribute_list(event.attributes)
    others = without_defaults(name=event.name, attributes=attributes, droppedAttributesCount=event.dropped_attributes)
    return {"timeUnixNano": str(event.time), **others}


def _link(link: Link) -> Json:
    return {
        "traceId": link.trace_id,
        "spanId": link.span_id,
        **without_defaults(
            traceState=link.trace_state,
            attributes=attribute_list(link.attributes),
            droppedAttributesCount=link.dropped_attributes,
            flags=link.flags,
        ),
    }


def without_defaults(**members: Any) -> Json:
    return {name: value for name, value in members.items() if value}


def attribute_list(attributes: TypedAttributes) -> list[Json]:
    return [
        {"key": key, "value": to_json_value(kind, value)}
        for (key, value), kind in zip(attributes.pairs, attributes.types, strict=True)
    ]


def to_json_value(letter: str, text: str) -> Json:
    """Convert a stored attribute value to OTLP/JSON. letter: type of the value, such as `s` for a string."""
    return _VALUES[letter](text)


def _array(message: ArrayValue) -> Json:
    return {"values": [_any_value(value) for value in message.values]}


def _key_values(message: KeyValueList) -> Json:
    return {"values": [{"key": pair.key, "value": _any_value(pair.value)} for pair in message.values]}


def _any_value(message: AnyValue) -> Json:
    match message.WhichOneof("value"):
        case "string_value":
            return {"stringValue": message.string_value}
        case "bool_value":
            return {"boolValue": message.bool_value}
        case "int_value":
            return {"intValue": str(message.int_value)}
        case "double_value":
            return {"doubleValue": json_double(message.double_value)}
        case "bytes_value":
            return {"bytesValue": base64.b64encode(message.bytes_value).decode()}
        case "array_value":
            return {"arrayValue": _array(message.array_value)}
        case "kvlist_value":
            return {"kvlistValue": _key_values(message.kvlist_value)}
        case _:
            return {}


def json_double(value: float) -> float | str:
    """Convert a number to OTLP/JSON. NaN and infinity become strings, because JSON has no such numbers."""
    if value != value:
        return "NaN"
    return value if abs(value) != float("inf") else ("Infinity" if value > 0 else "-Infinity")


# Conversions by the letter of the stored type.
_VALUES: Mapping[str, Callable[[str], Json]] = {
    "s": lambda text: {"stringValue": text},
    "i": lambda text: {"intValue": text},
    "b": lambda text: {"boolValue": text == "true"},
    "d": lambda text: {"doubleValue": json_double(float(text))},
    "x": lambda text: {"bytesValue": text},
    "a": lambda text: {"arrayValue": _array(ArrayValue.FromString(base64.b64decode(text)))},
    "k": lambda text: {"kvlistValue": _key_values(KeyValueList.FromString(base64.b64decode(text)))},
    "j": lambda text: {"stringValue": text},  # JSON from a log line, which may be cut off
    "n": lambda text: {},
}

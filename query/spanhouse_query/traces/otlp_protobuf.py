"""Encoding of spans as binary OTLP."""

import base64
from collections.abc import Callable, Mapping, Sequence

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, InstrumentationScope, KeyValue, KeyValueList
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans, Span, Status, TracesData

from spanhouse_query.traces.resources import ResourceGroup, StoredResource
from spanhouse_query.traces.stored_spans import Event, Link, Scope, StoredSpan, TypedAttributes


def encode_protobuf(groups: Sequence[ResourceGroup]) -> bytes:
    """Encode spans as a binary OTLP message of type TracesData. Concatenated messages are again a valid message."""
    return TracesData(resource_spans=[_resource_spans(*group) for group in groups]).SerializeToString()


def _resource_spans(resource: StoredResource, scopes: list[tuple[Scope, list[StoredSpan]]]) -> ResourceSpans:
    return ResourceSpans(
        resource=Resource(
            attributes=key_values(resource.attributes), dropped_attributes_count=resource.dropped_attributes
        ),
        scope_spans=[
            ScopeSpans(
                scope=InstrumentationScope(
                    name=scope.name, version=scope.version, attributes=key_values(scope.attributes)
                ),
                spans=[_span(span) for span in spans],
                schema_url=scope.schema_url,
            )
            for scope, spans in scopes
        ],
        schema_url=resource.schema_url,
    )


def _span(span: StoredSpan) -> Span:
    return Span(
        trace_id=bytes.fromhex(span.trace_id),
        span_id=bytes.fromhex(span.span_id),
        trace_state=span.trace_state,
        parent_span_id=bytes.fromhex(span.parent_span_id),
        name=span.name,
        kind=Span.SpanKind.ValueType(span.kind),
        start_time_unix_nano=span.start,
        end_time_unix_nano=span.start + span.duration,
        attributes=key_values(span.attributes),
        dropped_attributes_count=span.dropped_attributes,
        events=[_event(event) for event in span.events],
        dropped_events_count=span.dropped_events,
        links=[_link(link) for link in span.links],
        dropped_links_count=span.dropped_links,
        status=Status(message=span.status_message, code=Status.StatusCode.ValueType(span.status)),
        flags=span.flags,
    )


def _event(event: Event) -> Span.Event:
    return Span.Event(
        time_unix_nano=event.time,
        name=event.name,
        attributes=key_values(event.attributes),
        dropped_attributes_count=event.dropped_attributes,
    )


def _link(link: Link) -> Span.Link:
    return Span.Link(
        trace_id=bytes.fromhex(link.trace_id),
        span_id=bytes.fromhex(link.span_id),
        trace_state=link.trace_state,
        attributes=key_values(link.attributes),
        dropped_attributes_count=link.dropped_attributes,
        flags=link.flags,
    )


def key_values(attributes: TypedAttributes) -> list[KeyValue]:
    return [
        KeyValue(key=key, value=_VALUES[kind](value))
        for (key, value), kind in zip(attributes.pairs, attributes.types, strict=True)
    ]


# Conversions by the letter of the stored type.
_VALUES: Mapping[str, Callable[[str], AnyValue]] = {
    "s": lambda text: AnyValue(string_value=text),
    "i": lambda text: AnyValue(int_value=int(text)),
    "b": lambda text: AnyValue(bool_value=text == "true"),
    "d": lambda text: AnyValue(double_value=float(text)),
    "x": lambda text: AnyValue(bytes_value=base64.b64decode(text)),
    "a": lambda text: AnyValue(array_value=ArrayValue.FromString(base64.b64decode(text))),
    "k": lambda text: AnyValue(kvlist_value=KeyValueList.FromString(base64.b64decode(text))),
    "j": lambda text: AnyValue(string_value=text),  # JSON from a log line, which may be cut off
    "n": lambda text: AnyValue(),
}

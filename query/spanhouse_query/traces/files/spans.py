"""Conversion of OTLP to the form of stored spans, so that files share the code that merges and encodes these."""

from base64 import b64encode
from collections.abc import Iterable
from typing import NamedTuple

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, Span
from spanhouse_storage.service_names import SERVICE_KEYS, find_service
from spanhouse_storage.span_columns import IMPLIED_FAILURE

from spanhouse_query.filters.literals import KINDS, STATUSES
from spanhouse_query.traces.files.outcome import fails_by_attributes
from spanhouse_query.traces.resources import StoredResource
from spanhouse_query.traces.stored_spans import Event, Link, Scope, StoredSpan, TypedAttributes

# A file has the names of services and scopes once, but they are repeated for each span.
_MAX_NAME_LENGTH = 1024
_NO_ATTRIBUTES = TypedAttributes([], "")


class FileSpan(NamedTuple):
    """A span in a file, with what it shares with others."""

    span: Span
    service: str
    resource_id: int
    scope: Scope

    def outline(self) -> StoredSpan:
        """Return the span without attributes, events and links, which take most of the time to convert."""
        span, start, parent = self.span, self.span.start_time_unix_nano, self.span.parent_span_id
        return StoredSpan(
            trace_id=span.trace_id.hex(),
            start=start,
            ts=start,
            marks=IMPLIED_FAILURE if fails_by_attributes(span) else 0,
            span_id=span.span_id.hex(),
            parent_span_id=parent.hex() if any(parent) else "",
            service=self.service,
            name=span.name,
            kind=span.kind if 0 <= span.kind < len(KINDS) else 0,
            duration=max(0, span.end_time_unix_nano - start),
            status=span.status.code if 0 <= span.status.code < len(STATUSES) else 0,
            status_message=span.status.message,
            resource_id=self.resource_id,
            scope=self.scope,
            attributes=_NO_ATTRIBUTES,
            events=[],
            links=[],
            trace_state=span.trace_state,
            flags=span.flags,
            dropped_attributes=span.dropped_attributes_count,
            dropped_events=span.dropped_events_count,
            dropped_links=span.dropped_links_count,
        )

    def complete(self) -> StoredSpan:
        events, links = [*map(_event, self.span.events)], [*map(_link, self.span.links)]
        return self.outline()._replace(attributes=_attributes(self.span.attributes), events=events, links=links)


def group_by_trace(groups: Iterable[ResourceSpans]) -> tuple[dict[str, list[FileSpan]], dict[int, StoredResource]]:
    """Return the spans by trace id, and the resources by id. Equal resources have one id."""
    traces: dict[str, list[FileSpan]] = {}
    resources: dict[int, StoredResource] = {}
    ids: dict[bytes, int] = {}
    for group in groups:
        resource_id = ids.setdefault(group.resource.SerializeToString(), len(ids))
        if resource_id not in resources:
            resources[resource_id] = _resource(group)
        service = resources[resource_id].service
        for part in group.scope_spans:
            scope = Scope(part.scope.name[:_MAX_NAME_LENGTH], part.scope.version[:_MAX_NAME_LENGTH], _NO_ATTRIBUTES, "")
            for span in part.spans:
                traces.setdefault(span.trace_id.hex(), []).append(FileSpan(span, service, resource_id, scope))
    return traces, resources


def _resource(group: ResourceSpans) -> StoredResource:
    attributes = _attributes(group.resource.attributes)
    service = find_service({key: attributes.text(key) for key in SERVICE_KEYS})[:_MAX_NAME_LENGTH]
    return StoredResource(service, attributes, group.resource.dropped_attributes_count, group.schema_url)


def _event(event: Span.Event) -> Event:
    return Event(event.time_unix_nano, event.name, _attributes(event.attributes), event.dropped_attributes_count)


def _link(link: Span.Link) -> Link:
    attributes, dropped = _attributes(link.attributes), link.dropped_attributes_count
    return Link(link.trace_id.hex(), link.span_id.hex(), link.trace_state, attributes, dropped, link.flags)


def _attributes(attributes: Iterable[KeyValue]) -> TypedAttributes:
    values = [(attribute.key, *_typed_text(attribute.value)) for attribute in attributes]
    return TypedAttributes([(key, text) for key, _, text in values], "".join(letter for _, letter, _ in values))


def _typed_text(value: AnyValue) -> tuple[str, str]:
    """Return the letter of a value's type, and its text. This is the inverse of `to_json_value`."""
    match field := value.WhichOneof("value"):
        case "string_value":
            return "s", value.string_value
        case "bool_value" | "int_value" | "double_value":
            return field[0], str(getattr(value, field)).lower()
        case "array_value" | "kvlist_value":
            return field[0], b64encode(getattr(value, field).SerializeToString()).decode()
        case "bytes_value":
            return "x", b64encode(value.bytes_value).decode()
        case _:
            return "n", ""

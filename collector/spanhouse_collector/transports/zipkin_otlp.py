"""Conversion of the content of Zipkin spans to OTLP.

This is the reverse of the specification's "OpenTelemetry to Zipkin Transformation". In addition, addresses become
`network.*` attributes, annotations become events, and messaging and database tags get OpenTelemetry's names too.
"""

from collections.abc import Iterator, Mapping

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, InstrumentationScope, KeyValue
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans, Span, Status
from spanhouse_runtime.units import MICROSECOND_NS
from spanhouse_runtime.varint import encode_field
from spanhouse_storage.semantics.conventions import ENVIRONMENT, SERVER_SERVICE, first_value

from spanhouse_collector.transports.conventions import database_attributes, messaging_attributes
from spanhouse_collector.transports.zipkin_span import ZipkinSpan

_KINDS = {
    None: Span.SPAN_KIND_INTERNAL,
    "CLIENT": Span.SPAN_KIND_CLIENT,
    "SERVER": Span.SPAN_KIND_SERVER,
    "PRODUCER": Span.SPAN_KIND_PRODUCER,
    "CONSUMER": Span.SPAN_KIND_CONSUMER,
}
_STATUS_CODES = dict(Status.StatusCode.items())
# Zipkin has no resource, so reporters put these into the tags of each span.
_RESOURCE_TAGS = ("service.namespace", "service.version", *ENVIRONMENT)
type ScopeKey = tuple[str, ...]
"""Name of the service, the values of `_RESOURCE_TAGS`, and name and version of the instrumentation scope."""


def convert_content(zipkin_span: ZipkinSpan) -> tuple[ScopeKey, bytes]:
    """Return the scope of a span, and the serialized OTLP span without its ids."""
    tags = dict(zipkin_span.tags or {})
    scope = (
        zipkin_span.service,
        *(tags.get(key, "") for key in _RESOURCE_TAGS),
        tags.pop("otel.scope.name", "") or tags.get("otel.library.name", ""),
        tags.pop("otel.scope.version", "") or tags.get("otel.library.version", ""),
    )
    kind, peer = zipkin_span.kind, first_value(tags, SERVER_SERVICE) or zipkin_span.peer
    if kind in ("PRODUCER", "CONSUMER"):
        tags |= messaging_attributes(tags, peer)
    elif kind == "CLIENT" or (kind is None and zipkin_span.timestamp and not zipkin_span.shared):
        database = database_attributes(tags, peer)
        tags |= database
        # Zipkin counts a span without a kind as a call if it names both ends.
        kind = "CLIENT" if database or (zipkin_span.service and zipkin_span.peer) else kind
    start = zipkin_span.start * MICROSECOND_NS
    span = Span(
        name=zipkin_span.name or "",
        kind=_KINDS[kind],
        start_time_unix_nano=start,
        end_time_unix_nano=start + (zipkin_span.duration or 0) * MICROSECOND_NS,
        status=_pop_status(tags),
        events=[
            Span.Event(time_unix_nano=event.timestamp * MICROSECOND_NS, name=event.value)
            for event in zipkin_span.events
        ],
        attributes=[
            *_endpoint_attributes(zipkin_span, tags),
            *(_text_attribute(key, value) for key, value in tags.items()),
        ],
    )
    return scope, span.SerializeToString()


def encode_request(scopes: Mapping[ScopeKey, list[bytes]]) -> bytes:
    """Return an OTLP request with serialized spans."""
    return b"".join([encode_field(0x0A, _encode_resource_spans(scope, spans)) for scope, spans in scopes.items()])


def _encode_resource_spans(scope: ScopeKey, spans: list[bytes]) -> bytes:
    *values, name, version = scope
    attributes = dict(zip(("service.name", *_RESOURCE_TAGS), values, strict=True))
    resource = Resource(attributes=[_text_attribute(key, value) for key, value in attributes.items() if value])
    scope_spans = ScopeSpans(scope=InstrumentationScope(name=name, version=version))
    return ResourceSpans(resource=resource).SerializeToString() + encode_field(
        0x12, scope_spans.SerializeToString() + b"".join([encode_field(0x12, span) for span in spans])
    )


def _pop_status(tags: dict[str, str]) -> Status:
    """Remove the tags with a known status code and `error`, and return the OTLP span status that they describe."""
    code = Status.STATUS_CODE_UNSET
    # Applications use `status.code` too, so its value must have the prefix.
    for key, prefix in (("status.code", ""), ("otel.status_code", ""), ("otel.status_code", "STATUS_CODE_")):
        if key in tags and (name := prefix + tags[key].upper()) in _STATUS_CODES:
            code = _STATUS_CODES[name] or code
            del tags[key]
    error = tags.pop("error", "false")
    if code == Status.STATUS_CODE_OK or (code != Status.STATUS_CODE_ERROR and error.lower() == "false"):
        return Status(code=code)
    message = "" if error.lower() in ("true", "false") else error
    description = tags.get("otel.status_description") or tags.get("status.message", "")
    return Status(code=Status.STATUS_CODE_ERROR, message=message or description)


def _endpoint_attributes(zipkin_span: ZipkinSpan, tags: Mapping[str, str]) -> Iterator[KeyValue]:
    """Yield the addresses and ports of both sides of a span, except those that are already among its tags."""
    for side, endpoint in (("local", zipkin_span.localEndpoint), ("peer", zipkin_span.remoteEndpoint)):
        if endpoint is None:
            continue
        if side == "peer" and endpoint.serviceName and "peer.service" not in tags:
            yield _text_attribute("peer.service", endpoint.serviceName)
        address = endpoint.ipv4 or endpoint.ipv6
        if address and f"network.{side}.address" not in tags:
            yield _text_attribute(f"network.{side}.address", address)
        if endpoint.port and f"network.{side}.port" not in tags:
            yield KeyValue(key=f"network.{side}.port", value=AnyValue(int_value=endpoint.port))


def _text_attribute(key: str, value: str) -> KeyValue:
    return KeyValue(key=key, value=AnyValue(string_value=value))

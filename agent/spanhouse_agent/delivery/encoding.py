"""Encoding of points and spans as OTLP requests. Two requests of one signal can be joined by concatenating them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import lru_cache, partial

from spanhouse_instrumentation.export.request import split_body
from spanhouse_instrumentation.spans.batch_encoder import Batch
from spanhouse_instrumentation.spans.wire import double, fixed32, fixed64, length_delimited, text, varint

from spanhouse_agent.telemetry import Attributes, Metric, Point, Span

# The tag of a metric's data, and the fields after its points: temporality, and whether it is monotonic.
_KINDS = {"gauge": (b"\x2a", b""), "counter": (b"\x3a", b"\x10\x01\x18\x01"), "up_down_counter": (b"\x3a", b"\x10\x02")}
_SCOPE = b"\x0a" + length_delimited(b"\x0a" + text("spanhouse_agent"))
NO_RECORDED_VALUE = b"\x40\x01"
_CLIENT = b"\x30\x03"
_SAMPLED = b"\x85\x01" + fixed32(1)
_ERROR = b"\x18\x02"


def encode_points(resource: Attributes, points: Sequence[Point]) -> Batch:
    """Return an ExportMetricsServiceRequest."""
    by_metric: defaultdict[Metric, list[bytes]] = defaultdict(list)
    for point in points:
        by_metric[point.metric].append(_point(point))
    body = _request(resource, [_metric(metric, encoded_points) for metric, encoded_points in by_metric.items()])
    return Batch(body, len(points), partial(split_points, body))


def encode_spans(resource: Attributes, spans: Sequence[Span]) -> Batch:
    """Return an ExportTraceServiceRequest."""
    body = _request(resource, [_span(span) for span in spans])
    return Batch(body, len(spans), partial(split_body, body))


def split_points(body: bytes) -> Sequence[Batch]:
    """Split an encoded request into two, each with half of the points; return nothing for a single point."""
    return split_body(body, "metrics")


def _request(resource: Attributes, items: Sequence[bytes]) -> bytes:
    return encode_request(resource, _repeated(b"\x12", items))


def encode_request(resource: Attributes, items: bytes) -> bytes:
    """Return a request with encoded metrics or spans, each after its tag and length."""
    scope = _SCOPE + items
    return _message(b"\x0a", _message(b"\x0a", encode_attributes(b"\x0a", resource)), _message(b"\x12", scope))


def _metric(metric: Metric, points: Sequence[bytes]) -> bytes:
    tag, properties = _KINDS[metric.kind]
    return encode_metadata(metric) + _message(tag, _repeated(b"\x0a", points), properties)


def encode_metadata(metric: Metric) -> bytes:
    return b"\x0a" + text(metric.name) + b"\x12" + text(metric.description) + b"\x1a" + text(metric.unit)


def _point(point: Point) -> bytes:
    time = fixed64(point.at)
    fields = [b"\x11" + fixed64(point.start) if point.start else b"", b"\x19", time]
    fields.append(NO_RECORDED_VALUE if point.value is None else b"\x21" + double(point.value))
    if exemplar := point.exemplar:
        ids = _message(b"\x22", exemplar.span_id) + _message(b"\x2a", exemplar.trace_id)
        value = b"\x19" + double(point.value or 0)
        fields.append(_message(b"\x2a", b"\x11", time, value, ids, encode_attributes(b"\x3a", exemplar.attributes)))
    return b"".join(fields) + encode_attributes(b"\x3a", point.attributes)


def _span(span: Span) -> bytes:
    return b"".join(
        (
            _message(b"\x0a", span.trace_id),
            _message(b"\x12", span.span_id),
            _message(b"\x22", span.parent_id) if span.parent_id else b"",
            b"\x2a" + text(span.name) + _CLIENT,
            b"\x39" + fixed64(span.start) + b"\x41" + fixed64(span.end),
            encode_attributes(b"\x4a", span.attributes),
            *(_message(b"\x5a", b"\x09", fixed64(at), b"\x12", text(name)) for at, name in span.events),
            _message(b"\x7a", b"\x12", text(span.error), _ERROR) if span.error else b"",
            _SAMPLED,
        )
    )


def encode_attributes(tag: bytes, attributes: Attributes) -> bytes:
    return b"".join([_attribute(tag, key, value) for key, value in attributes.items()])


@lru_cache(maxsize=4096, typed=True)
def _attribute(tag: bytes, key: str, value: str | int) -> bytes:
    if isinstance(value, str):
        content = b"\x0a" + text(value)
    else:
        content = (b"\x10" if isinstance(value, bool) else b"\x18") + varint(value % 2**64)
    return _message(tag, b"\x0a", text(key), _message(b"\x12", content))


def _message(tag: bytes, *fields: bytes) -> bytes:
    return tag + length_delimited(b"".join(fields))


def _repeated(tag: bytes, messages: Sequence[bytes]) -> bytes:
    return b"".join([tag + length_delimited(message) for message in messages])

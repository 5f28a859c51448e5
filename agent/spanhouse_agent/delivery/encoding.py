"""Encoding of points and spans as OTLP requests. Two requests of one signal can be joined by concatenating them."""

from __future__ import annotations

import struct
from collections import defaultdict
from collections.abc import Sequence
from functools import lru_cache, partial
from typing import TypeAlias

from spanhouse_instrumentation.export.request import split_body
from spanhouse_instrumentation.spans.batch_encoder import Batch
from spanhouse_instrumentation.spans.wire import double, fixed32, fixed64, length_delimited, text, varint

from spanhouse_agent.telemetry import Attributes, Metric, Point, Span

# The tag of a metric's data, and the fields after its points: temporality, and whether it is monotonic.
_KINDS = {"gauge": (b"\x2a", b""), "counter": (b"\x3a", b"\x10\x01\x18\x01"), "up_down_counter": (b"\x3a", b"\x10\x02")}
_SCOPE = b"\x0a" + length_delimited(b"\x0a" + text("spanhouse_agent"))
_NO_RECORDED_VALUE = b"\x40\x01"
_CLIENT = b"\x30\x03"
_SAMPLED = b"\x85\x01" + fixed32(1)
_ERROR = b"\x18\x02"

# Scraped samples get the resource, unit and type that the collector gives to those of remote write.
_NO_SERVICE = {"service.name": ""}
_PROMETHEUS_UNIT = "{prometheus}"
_COUNTER_SUFFIXES = ("_total", "_count", "_sum", "_bucket")
_CUMULATIVE_COUNTER = (b"\x3a", b"\x10\x02\x18\x01")
_SAMPLE = struct.Struct("<BQBdBB")  # the time, the value and the flags, each after its tag

Header: TypeAlias = tuple[bytes, bytes]
"""The fields of a scraped metric before and after its points."""
Series: TypeAlias = tuple[Header, bytes]
"""A scraped metric, and the start of a point with its labels. A sample, which has a fixed size, completes the point."""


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


def encode_header(name: str, description: str) -> Header:
    tag, properties = _CUMULATIVE_COUNTER if name.endswith(_COUNTER_SUFFIXES) else _KINDS["gauge"]
    return _metadata(Metric(name, _PROMETHEUS_UNIT, description)) + tag, properties


def encode_series(header: Header, labels: Attributes) -> Series:
    """Return a series, which is equal for any order of the labels."""
    attributes = _attributes(b"\x3a", dict(sorted(labels.items())))
    return header, b"\x0a" + varint(len(attributes) + _SAMPLE.size) + attributes


def encode_sample(at_ms: int, value: float, is_stale: bool = False) -> bytes:
    return _SAMPLE.pack(0x19, at_ms * 1_000_000, 0x21, value, 0x40, is_stale)


def encode_samples(samples: Sequence[tuple[Series, bytes]]) -> Batch:
    """Return an ExportMetricsServiceRequest with scraped samples."""
    by_metric: defaultdict[Header, list[bytes]] = defaultdict(list)
    for (header, labels), sample in samples:
        by_metric[header].append(labels + sample)
    metrics = [start + length_delimited(b"".join(points) + end) for (start, end), points in by_metric.items()]
    body = _request(_NO_SERVICE, metrics)
    return Batch(body, len(samples), partial(split_points, body))


def split_points(body: bytes) -> Sequence[Batch]:
    """Split an encoded request into two, each with half of the points; return nothing for a single point."""
    return split_body(body, "metrics")


def _request(resource: Attributes, items: Sequence[bytes]) -> bytes:
    scope = _SCOPE + _repeated(b"\x12", items)
    return _message(b"\x0a", _message(b"\x0a", _attributes(b"\x0a", resource)), _message(b"\x12", scope))


def _metric(metric: Metric, points: Sequence[bytes]) -> bytes:
    tag, properties = _KINDS[metric.kind]
    return _metadata(metric) + _message(tag, _repeated(b"\x0a", points), properties)


def _metadata(metric: Metric) -> bytes:
    return b"\x0a" + text(metric.name) + b"\x12" + text(metric.description) + b"\x1a" + text(metric.unit)


def _point(point: Point) -> bytes:
    time = fixed64(point.at)
    fields = [b"\x11" + fixed64(point.start) if point.start else b"", b"\x19", time]
    fields.append(_NO_RECORDED_VALUE if point.value is None else b"\x21" + double(point.value))
    if exemplar := point.exemplar:
        ids = _message(b"\x22", exemplar.span_id) + _message(b"\x2a", exemplar.trace_id)
        value = b"\x19" + double(point.value or 0)
        fields.append(_message(b"\x2a", b"\x11", time, value, ids, _attributes(b"\x3a", exemplar.attributes)))
    return b"".join(fields) + _attributes(b"\x3a", point.attributes)


def _span(span: Span) -> bytes:
    return b"".join(
        (
            _message(b"\x0a", span.trace_id),
            _message(b"\x12", span.span_id),
            _message(b"\x22", span.parent_id) if span.parent_id else b"",
            b"\x2a" + text(span.name) + _CLIENT,
            b"\x39" + fixed64(span.start) + b"\x41" + fixed64(span.end),
            _attributes(b"\x4a", span.attributes),
            *(_message(b"\x5a", b"\x09", fixed64(at), b"\x12", text(name)) for at, name in span.events),
            _message(b"\x7a", b"\x12", text(span.error), _ERROR) if span.error else b"",
            _SAMPLED,
        )
    )


def _attributes(tag: bytes, attributes: Attributes) -> bytes:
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

"""The OTLP signal "traces", and the validation of spans.

Without spanhouse-native, span ids and times are extracted in C and compared with numpy. Python loops over the
spans only if some are invalid, to count them.
"""

from dataclasses import replace
from typing import Any

import numpy as np
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_storage import engine, native
from spanhouse_storage.span_columns import counted_time

from spanhouse_collector.signals.signal import Arrival, NativeValidation, OtlpSignal, SegmentTables, ValidationResult

INVALID_IDS = "with an invalid id: trace_id must be 16 bytes and span_id 8 bytes, neither all zero"
TOO_OLD = "older than retention_spans"

# A serialized span that has only ids and times: tag and length of each field, and its content.
_RECORD = np.dtype(
    [
        ("span_tag", "S2"),
        ("trace_id_tag", "S2"),
        ("trace_id", "<u8", 2),
        ("span_id_tag", "S2"),
        ("span_id", "<u8"),
        ("start_tag", "S1"),
        ("start", "<u8"),
        ("end_tag", "S1"),
        ("end", "<u8"),
    ]
)
_TAGS = {
    "span_tag": b"\x12\x2e",
    "trace_id_tag": b"\x0a\x10",
    "span_id_tag": b"\x12\x08",
    "start_tag": b"\x39",
    "end_tag": b"\x41",
}


def _create_ids_request() -> Any:
    """Create a message type for the ids and times in a request. `parts` leads to scopes and spans."""
    file = descriptor_pb2.FileDescriptorProto(name="span_ids.proto", syntax="proto3")
    for name, number, part in (("Request", 1, "Resource"), ("Resource", 2, "Scope"), ("Scope", 2, "Span")):
        parts = file.message_type.add(name=name).field.add(name="parts", number=number, type_name=f".{part}")
        parts.type, parts.label = parts.TYPE_MESSAGE, parts.LABEL_REPEATED
    span = file.message_type.add(name="Span")
    for name, number in (("trace_id", 1), ("span_id", 2), ("start_time_unix_nano", 7), ("end_time_unix_nano", 8)):
        field = span.field.add(name=name, number=number)
        field.type, field.label = field.TYPE_BYTES if number < 7 else field.TYPE_FIXED64, field.LABEL_OPTIONAL
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("Request"))


_IdsRequest = _create_ids_request()


def has_valid_ids(span: Span) -> bool:
    """Return whether a span has a valid trace id and span id. The views in storage's schema apply the same rule."""
    return len(span.trace_id) == 16 and len(span.span_id) == 8 and any(span.trace_id) and any(span.span_id)


def validate_spans(request: ExportTraceServiceRequest, body: bytes, arrival: Arrival) -> ValidationResult:
    """Count the spans of a request, and those that will not be stored because they are invalid or too old.

    Spans are invalid without valid ids, and too old beyond the retention period, because ClickHouse would delete them
    at once. The age of a long span counts from its end. A span with implausible times is stored with the arrival time
    instead, so it is never too old.
    """
    too_old = arrival.too_old
    ids_request = _IdsRequest.FromString(body)
    ids_request.DiscardUnknownFields()
    records = b"".join([scope.SerializeToString() for resource in ids_request.parts for scope in resource.parts])
    if _are_valid(records, too_old):
        return ValidationResult(len(records) // _RECORD.itemsize)
    errors = [
        _find_error(span, arrival.time, too_old)
        for resource_spans in request.resource_spans
        for scope_spans in resource_spans.scope_spans
        for span in scope_spans.spans
    ]
    return _create_result(len(errors), errors.count(INVALID_IDS), errors.count(TOO_OLD))


def validate_spans_natively(body: bytes, arrival: Arrival) -> NativeValidation | None:
    """Do the same as `validate_spans` with spanhouse-native. Return None if it is missing or refuses the request."""
    counts = native.check_traces(body, arrival.too_old)
    if counts is None:
        return None
    result = _create_result(counts.spans, counts.invalid_ids, counts.too_old)
    # A span with implausible times is stored at its arrival.
    result = replace(result, earliest=min(counts.earliest, arrival.time), trace_ids=counts.trace_ids)
    return NativeValidation(result, counts.messages, counts.values)


def _find_error(span: Span, arrival: int, too_old: range) -> str | None:
    if counted_time(span.start_time_unix_nano, span.end_time_unix_nano, arrival) in too_old:
        return TOO_OLD
    return None if has_valid_ids(span) else INVALID_IDS


def _create_result(spans: int, invalid_ids: int, too_old: int) -> ValidationResult:
    rejected = invalid_ids + too_old
    if not rejected:
        return ValidationResult(spans)
    counts = {INVALID_IDS: invalid_ids, TOO_OLD: too_old}
    reasons = "; ".join(f"{count} {error}" for error, count in counts.items() if count)
    return ValidationResult(spans, rejected, f"spans rejected: {rejected} of {spans}: {reasons}")


def _are_valid(records: bytes, too_old: range) -> bool:
    """Return whether all spans have valid ids and are not too old, or False if that needs a closer look."""
    if len(records) % _RECORD.itemsize:
        return False
    spans = np.frombuffer(records, _RECORD)
    return (
        all((spans[name] == tag).all() for name, tag in _TAGS.items())
        and bool(spans["trace_id"].any(axis=1).all() and spans["span_id"].all())
        and not any(((spans[name] >= too_old.start) & (spans[name] < too_old.stop)).any() for name in ("start", "end"))
    )


TRACES = OtlpSignal(
    name="traces",
    item_name="spans",
    storage_signal=engine.TRACES,
    request_type=ExportTraceServiceRequest,
    response_type=ExportTraceServiceResponse,
    rejected_field="rejected_spans",
    grpc_service="opentelemetry.proto.collector.trace.v1.TraceService",
    item_tags=(frozenset({0x0A}), frozenset({0x12}), frozenset({0x12})),
    retention_field="spans",
    max_item_bytes=1 << 30,  # up to max_body, because attributes may have long strings
    validate=validate_spans,
    validate_natively=validate_spans_natively,
    tables=SegmentTables("spans_v2", "arrivals"),
)

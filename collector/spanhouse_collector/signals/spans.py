"""The OTLP signal "traces". Rejected spans stay in their request, and the conversion leaves them out."""

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from spanhouse_storage.engine import interface
from spanhouse_storage.semantics.span_columns import EARLIEST_TIME
lazy from spanhouse_native import TraceCounts, check_traces

from spanhouse_collector.signals.signal import Arrival, OtlpSignal, SegmentTables, ValidationResult

INVALID_IDS = "with an invalid id: trace_id must be 16 bytes and span_id 8 bytes, neither all zero"
TOO_OLD = "older than retention_spans"


def _check(body: bytes, arrival: Arrival) -> TraceCounts:
    return check_traces(body, EARLIEST_TIME, max(0, arrival.retention_start))


def _conclude(_body: bytes, counts: TraceCounts, arrival: Arrival) -> ValidationResult:
    rejected, messages = counts.invalid_ids, []
    if rejected:
        messages.append(f"spans rejected: {rejected} of {counts.spans}: {rejected} {INVALID_IDS}")
    if counts.too_old:
        messages.append(f"spans archived: {counts.too_old} {TOO_OLD} open only by trace id")
    # A span with implausible times is stored at its arrival.
    earliest = min(counts.earliest, arrival.time)
    return ValidationResult(counts.spans, rejected, "; ".join(messages), earliest=earliest, trace_ids=counts.trace_ids)


TRACES = OtlpSignal(
    name="traces",
    item_name="spans",
    storage_signal=interface.TRACES,
    request_type=ExportTraceServiceRequest,
    response_type=ExportTraceServiceResponse,
    rejected_field="rejected_spans",
    grpc_service="opentelemetry.proto.collector.trace.v1.TraceService",
    item_tags=(frozenset({0x0A}), frozenset({0x12}), frozenset({0x12})),
    retention_field="spans",
    max_item_bytes=1 << 30,  # up to max_body, because attributes may have long strings
    check=_check,
    conclude=_conclude,
    tables=SegmentTables("spans_v2", "arrivals"),
)

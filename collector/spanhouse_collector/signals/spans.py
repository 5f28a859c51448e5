"""The OTLP signal "traces". Rejected spans stay in their request, and the conversion leaves them out."""

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from spanhouse_storage.engine import interface
from spanhouse_storage.semantics.span_columns import EARLIEST_TIME
lazy from spanhouse_native import TraceCounts, check_traces

from spanhouse_collector.signals.signal import MAX_DELAY, Arrival, OtlpSignal, SegmentTables, ValidationResult

INVALID_IDS = "with an invalid id: trace_id must be 16 bytes and span_id 8 bytes, neither all zero"
TOO_OLD = "older than retention_spans"


def _check(body: bytes, arrival: Arrival) -> TraceCounts:
    return check_traces(body, max(0, arrival.time - MAX_DELAY), max(0, arrival.retention_start))


def _count_archived(body: bytes, counts: TraceCounts, arrival: Arrival) -> int:
    end = min(arrival.time - MAX_DELAY, arrival.retention_start)
    if counts.earliest >= end:
        return 0
    old = check_traces(body, EARLIEST_TIME, end)  # counts an old span as such, even if its ids are invalid
    return old.too_old + old.invalid_ids - check_traces(body, 0, 0).invalid_ids


def _conclude(body: bytes, counts: TraceCounts, arrival: Arrival) -> ValidationResult:
    rejected, message = counts.invalid_ids + counts.too_old, ""
    if rejected:
        errors = {INVALID_IDS: counts.invalid_ids, TOO_OLD: counts.too_old}
        reasons = "; ".join(f"{count} {error}" for error, count in errors.items() if count)
        message = f"spans rejected: {rejected} of {counts.spans}: {reasons}"
    if archived := _count_archived(body, counts, arrival):
        message = "; ".join(filter(None, (message, f"spans archived: {archived} {TOO_OLD} open only by trace id")))
    # A span with implausible times is stored at its arrival.
    earliest = min(counts.earliest, arrival.time)
    return ValidationResult(counts.spans, rejected, message, earliest=earliest, trace_ids=counts.trace_ids)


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

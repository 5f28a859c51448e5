"""The OTLP signal "logs", and the validation of log records.

Only its age can make a record invalid. Old records are removed, because ClickHouse stores all that it gets.
"""

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest, ExportLogsServiceResponse
from opentelemetry.proto.logs.v1.logs_pb2 import LogRecord
from spanhouse_storage import engine, native

from spanhouse_collector.signals.signal import Arrival, NativeValidation, OtlpSignal, SegmentTables, ValidationResult

TOO_OLD = "older than retention_logs"


def validate_records(request: ExportLogsServiceRequest, _: bytes, arrival: Arrival) -> ValidationResult:
    """Remove the records that ClickHouse would delete at once, and give the arrival time to those without a time.

    Otherwise a program that sends the same message again would seem to repeat its request.
    """
    too_old = arrival.too_old
    total = rejected = without_time = 0
    for resource_logs in request.resource_logs:
        for scope_logs in resource_logs.scope_logs:
            records = scope_logs.log_records
            total += len(records)
            for record in records:
                if not _time(record):
                    record.observed_time_unix_nano = arrival.time
                    without_time += 1
            valid_records = [record for record in records if _time(record) not in too_old]
            if len(valid_records) < len(records):
                rejected += len(records) - len(valid_records)
                del records[:]
                records.extend(valid_records)
    if not rejected:
        return ValidationResult(total, body=request.SerializeToString() if without_time else None)
    message = f"records rejected: {rejected} of {total}: {rejected} {TOO_OLD}"
    return ValidationResult(total, rejected, message, body=request.SerializeToString())


def validate_records_natively(body: bytes, arrival: Arrival) -> NativeValidation | None:
    """Count the records with spanhouse-native. Return None if it is missing, or if the request must be changed."""
    counts = native.check_logs(body, arrival.too_old)
    if counts is None or counts.too_old or counts.without_time:
        return None
    return NativeValidation(ValidationResult(counts.records), counts.messages, counts.values)


def has_one_coarse_time(body: bytes) -> bool:
    """Return whether the first and last record of a request have the same times, in whole milliseconds or seconds.

    A program that logs the same line again within that time sends the same request, which is no retry.
    """
    request = ExportLogsServiceRequest.FromString(body)
    scopes = [scope for resource in request.resource_logs for scope in resource.scope_logs if scope.log_records]
    if not scopes:
        return False
    ends = (scopes[0].log_records[0], scopes[-1].log_records[-1])
    first, last = ((record.time_unix_nano, record.observed_time_unix_nano) for record in ends)
    return first == last and not any(time % 10**6 for time in first)


def _time(record: LogRecord) -> int:
    return record.time_unix_nano or record.observed_time_unix_nano


LOGS = OtlpSignal(
    name="logs",
    item_name="records",
    storage_signal=engine.LOGS,
    request_type=ExportLogsServiceRequest,
    response_type=ExportLogsServiceResponse,
    rejected_field="rejected_log_records",
    grpc_service="opentelemetry.proto.collector.logs.v1.LogsService",
    item_tags=(frozenset({0x0A}), frozenset({0x12}), frozenset({0x12})),
    retention_field="logs",
    max_item_bytes=1 << 30,  # up to max_body, because long bodies are cut later
    validate=validate_records,
    validate_natively=validate_records_natively,
    tables=SegmentTables("logs", "log_arrivals"),
    may_recur=has_one_coarse_time,
    share=0.5,
)

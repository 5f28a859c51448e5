"""The OTLP signal "logs".

Only its age can make a record invalid. Old records are removed, because ClickHouse stores all that it gets.
"""

from itertools import chain, repeat

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest, ExportLogsServiceResponse
from spanhouse_storage.engine import interface
from spanhouse_storage.semantics.span_columns import EARLIEST_TIME
lazy from spanhouse_native import ItemCounts, check_logs

from spanhouse_collector.signals.signal import Arrival, OtlpSignal, SegmentTables, ValidationResult

TOO_OLD = "older than retention_logs"
_IS_TOO_OLD, _LACKS_TIME = 1, 2  # verdicts of the module


def _check(body: bytes, arrival: Arrival) -> ItemCounts:
    return check_logs(body, EARLIEST_TIME, max(0, arrival.retention_start))


def _conclude(body: bytes, counts: ItemCounts, arrival: Arrival) -> ValidationResult:
    """Remove the records that ClickHouse would delete at once, and give the arrival time to those without a time.

    Otherwise a program that sends the same message again would seem to repeat its request.
    """
    if not counts.verdicts:
        return ValidationResult(counts.items)
    request, verdicts = ExportLogsServiceRequest.FromString(body), chain(counts.verdicts, repeat(0))
    for records in (scope.log_records for resource in request.resource_logs for scope in resource.scope_logs):
        valid_records = []
        for record, verdict in zip(records, verdicts, strict=False):
            if verdict == _LACKS_TIME:
                record.observed_time_unix_nano = arrival.time
            if verdict != _IS_TOO_OLD:
                valid_records.append(record)
        if len(valid_records) < len(records):
            del records[:]
            records.extend(valid_records)
    rejected = counts.verdicts.count(_IS_TOO_OLD)
    message = f"records rejected: {rejected} of {counts.items}: {rejected} {TOO_OLD}" if rejected else ""
    return ValidationResult(counts.items, rejected, message, body=request.SerializeToString())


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


LOGS = OtlpSignal(
    name="logs",
    item_name="records",
    storage_signal=interface.LOGS,
    request_type=ExportLogsServiceRequest,
    response_type=ExportLogsServiceResponse,
    rejected_field="rejected_log_records",
    grpc_service="opentelemetry.proto.collector.logs.v1.LogsService",
    item_tags=(frozenset({0x0A}), frozenset({0x12}), frozenset({0x12})),
    retention_field="logs",
    max_item_bytes=1 << 30,  # up to max_body, because long bodies are shortened later
    check=_check,
    conclude=_conclude,
    tables=SegmentTables("logs", "log_arrivals"),
    may_recur=has_one_coarse_time,
    share=0.5,
)

"""OTLP requests with log records for tests, built by hand from opentelemetry-proto."""

from __future__ import annotations

import tempfile
import uuid
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, InstrumentationScope, KeyValue, KeyValueList
from opentelemetry.proto.logs.v1.logs_pb2 import LogRecord, ResourceLogs, ScopeLogs
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_storage import LOGS, Store
from spanhouse_storage.ingest.frame import encode_frame

from tests.support.clock import current_time
from tests.support.polling import eventually
from tests.support.spans import any_value

TRACE, DEBUG, INFO, WARN, ERROR, FATAL = 1, 5, 9, 13, 17, 21


def record(
    body: Any = "message",
    *,
    at: int | None = None,
    severity: int = 0,
    span: Span | None = None,
    attributes: Mapping[str, Any] | None = None,
    **fields: Any,
) -> LogRecord:
    """Create a log record. at: Unix nanoseconds, by default now. span: sets both ids. fields: others of LogRecord."""
    ids = {} if span is None else {"trace_id": span.trace_id, "span_id": span.span_id}
    return LogRecord(
        time_unix_nano=current_time() if at is None else at,
        severity_number=severity,
        body=_value(body),
        attributes=_key_values(attributes or {}),
        **(ids | fields),
    )


def logs_request(
    records: Mapping[str, Sequence[LogRecord]],
    *,
    version: str | None = None,
    scope: str = "",
    resource: Mapping[str, Any] | None = None,
) -> ExportLogsServiceRequest:
    """Create a request with the records of each service. version: their service.version. resource: more attributes."""
    attributes = {**({} if version is None else {"service.version": version}), **(resource or {})}
    return ExportLogsServiceRequest(
        resource_logs=[
            ResourceLogs(
                resource=Resource(attributes=_key_values({"service.name": service, **attributes})),
                scope_logs=[ScopeLogs(scope=InstrumentationScope(name=scope), log_records=batch)],
            )
            for service, batch in records.items()
        ]
    )


def logs_segment(
    requests: Iterable[ExportLogsServiceRequest], *, tenant: str = "default", received_at: int | None = None
) -> bytes:
    """Create a WAL segment with one frame for each request."""
    return b"".join(
        encode_frame(tenant, received_at or current_time(), request.SerializeToString(), items=_count(request))
        for request in requests
    )


def store_logs(
    store: Store,
    *requests: ExportLogsServiceRequest,
    tenant: str = "default",
    received_at: int | None = None,
) -> None:
    """Insert requests as one segment, as the collector does."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, uuid.uuid4().hex)
        path.write_bytes(logs_segment(requests, tenant=tenant, received_at=received_at))
        store.insert_segment(path, path.name, LOGS)


def _count(request: ExportLogsServiceRequest) -> int:
    return sum(len(scope.log_records) for resource in request.resource_logs for scope in resource.scope_logs)


def _key_values(attributes: Mapping[str, Any]) -> list[KeyValue]:
    return [KeyValue(key=key, value=_value(value)) for key, value in attributes.items()]


def _value(value: Any) -> AnyValue:
    if value is None:
        return AnyValue()
    if isinstance(value, bytes):
        return AnyValue(bytes_value=value)
    if isinstance(value, Mapping):
        return AnyValue(kvlist_value=KeyValueList(values=_key_values(value)))
    if isinstance(value, list):
        return AnyValue(array_value=ArrayValue(values=map(_value, value)))
    return any_value(value)


def wait_for_records(server: Any, service: str, count: int, tenant: str = "default") -> list[dict[str, Any]]:
    """Wait until a running server has this number of records of a service, and return them, the oldest first."""

    def search() -> list[dict[str, Any]]:
        records = server.get_json("/api/v1/logs", tenant, service=service, limit=5000, to="now+1m")["logs"]
        return records[::-1] if len(records) >= count else []

    records = eventually(search)
    assert len(records) == count
    return records

"""The fields that filters and groups can name, and the columns of spans behind them."""

from typing import Literal

from spanhouse_storage.semantics.span_columns import IS_ERROR

type FieldName = Literal[
    "service",
    "operation",
    "kind",
    "status",
    "sent_status",
    "status_message",
    "duration",
    "trace_id",
    "span_id",
    "parent_id",
    "children",
    "library",
    "library_version",
    "trace_state",
    "event",
    "event_offset",
    "linked_trace_id",
    "linked_span_id",
    "trace_duration",
    "trace_spans",
    "trace_errors",
    "trace_services",
    "root_service",
    "root_operation",
    "severity",
    "body",
    "pattern",
]
SPAN_FIELDS: tuple[FieldName, ...] = ("service", "operation", "kind", "status", "duration", "trace_id")
"""Those of the filter language. TraceQL has more."""
OUTCOME = f"if({IS_ERROR}, 'error', status::String)"
"""SQL for the status of a span, which is also `error` if it fails by its attributes."""
COLUMNS: dict[FieldName, str] = {
    "service": "service",
    "operation": "name",
    "kind": "kind",
    "status": OUTCOME,
    "sent_status": "status",
    "status_message": "status_message",
    "duration": "duration",
    "trace_id": "trace_id",
    "span_id": "span_id",
    "parent_id": "parent_span_id",
    "library": "scope_name",
    "library_version": "scope_version",
    "trace_state": "trace_state",
}
# Columns with a value for each event or link of the span.
LIST_COLUMNS: dict[FieldName, str] = {
    "event": "events.name",
    "linked_trace_id": "links.trace_id",
    "linked_span_id": "links.span_id",
}
TEXT_COLUMNS = (
    "name",
    "request",
    "service",
    "status_message",
    "trace_state",
    "scope_name",
    "scope_version",
    "scope_schema_url",
)
"""The columns that can contain personal data, apart from attributes, events and links. Deletions search them."""

"""The traces of a file: a list of all, and everything that the web UI shows of one."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from pydantic import BaseModel, Field
from spanhouse_storage.ingest.frame import encode_frame
from spanhouse_storage.semantics.span_columns import IMPLAUSIBLE_TIME
lazy from spanhouse_native import SpanRow, read_spans

from spanhouse_query.http_api.problems import body_too_large, not_found
from spanhouse_query.traces.analysis.trace_analysis import CallGroup, TraceFindings, analyse_tree, group_calls
from spanhouse_query.traces.calls import calls_of
from spanhouse_query.traces.files.tree import tree_of
from spanhouse_query.traces.merged_spans import merge_traces
from spanhouse_query.traces.otlp_json import encode_json
from spanhouse_query.traces.resources import StoredResource, group_by_resource
from spanhouse_query.traces.stored_spans import Event, Link, Scope, StoredSpan, TypedAttributes
from spanhouse_query.traces.trace import to_columns

# As protobuf. Python's objects for a trace take about 50 times as much memory.
_MAX_TRACE_MIB = 8
_NO_ATTRIBUTES = TypedAttributes([], "")
_WITHOUT_DETAILS = {"scope": Scope("", "", _NO_ATTRIBUTES, ""), "attributes": _NO_ATTRIBUTES, "events": [], "links": []}
_PLAIN_FIELDS = [name for name in StoredSpan._fields if name not in _WITHOUT_DETAILS]


class FileTraceSummary(BaseModel):
    """A trace in a file. Without a root span, its first span names it."""

    trace_id: str
    root_service: str
    root_operation: str
    start: str = Field(description="Nanoseconds since 1970.")
    duration_ns: int
    spans: int
    errors: int


class FileTrace(BaseModel):
    """One trace of a file, in the forms in which the API returns a stored trace."""

    columns: dict[str, Any]
    otlp: dict[str, Any]
    analysis: TraceFindings
    calls: list[CallGroup]


class TraceFileAnswer(BaseModel):
    """The content of a trace file."""

    traces: list[FileTraceSummary] = Field(description="In the order of the file; with `trace_id`, only that trace.")
    trace: FileTrace | None = Field(description="Set if `traces` has one item.")
    warning: str = Field(description="What was invalid and therefore changed or left out, or an empty text.")


def describe_file(request: bytes, trace_id: str | None, warning: str) -> bytes:
    """List the traces of an OTLP request, or select one. Return a TraceFileAnswer as JSON. Raises Problem."""
    traces, resources = _convert(request)
    if trace_id and trace_id not in traces:
        raise not_found(f"the file has no trace {trace_id}")
    selected = [traces[trace_id]] if trace_id else list(traces.values())
    trace, otlp = _describe_trace(selected[0], resources) if len(selected) == 1 else (None, b"")
    answer = TraceFileAnswer(traces=[*map(_summarize, selected)], trace=trace, warning=warning)
    # Parsing and encoding the spans again would keep all other threads waiting. No string can contain this text.
    return answer.model_dump_json().encode().replace(b'"otlp":{}', b'"otlp":{"resourceSpans":[%b]}' % otlp, 1)


def _convert(request: bytes) -> tuple[dict[str, list[SpanRow]], dict[int, StoredResource]]:
    """Return the spans by trace id and the resources by id, as they would be stored."""
    try:
        resource_rows, rows = read_spans(encode_frame("", 0, request))
    except MemoryError:
        raise body_too_large("the scopes and services of the file are too large for its spans; split it") from None
    traces = defaultdict(list)
    for row in rows:
        traces[row.trace_id].append(row)
    resources = {
        resource_id: StoredResource(service, TypedAttributes(*attributes), dropped, url)
        for resource_id, service, attributes, dropped, url in resource_rows
    }
    return traces, resources


def _to_span(row: SpanRow, details: Mapping[str, Any]) -> StoredSpan:
    values: dict[str, Any] = {name: getattr(row, name) for name in _PLAIN_FIELDS}
    # A file may have any age, so its times are all plausible.
    values |= {"ts": row.start, "marks": row.marks & ~IMPLAUSIBLE_TIME}
    return StoredSpan(**values, **details)


def _read_details(row: SpanRow) -> dict[str, Any]:
    """Return the fields that take most of the time to convert."""
    name, version, scope_attributes, url = row.scope
    return {
        "scope": Scope(name, version, TypedAttributes(*scope_attributes), url),
        "attributes": TypedAttributes(*row.attributes),
        "events": [Event(time, name, TypedAttributes(*pairs), dropped) for time, name, pairs, dropped in row.events],
        "links": [Link(*link[:3], TypedAttributes(*link[3]), *link[4:]) for link in row.links],
    }


def _summarize(trace: Sequence[SpanRow]) -> FileTraceSummary:
    spans = merge_traces([_to_span(row, _WITHOUT_DETAILS) for row in trace])
    root = next((span for span in spans if not span.parent_span_id), spans[0])
    start = next((span.start for span in spans if span.start), 0)
    return FileTraceSummary(
        trace_id=root.trace_id,
        root_service=root.service,
        root_operation=root.name,
        start=str(start),
        duration_ns=max(span.start + span.duration for span in spans) - start,
        spans=len(spans),
        errors=sum(span.is_error for span in spans),
    )


def _describe_trace(trace: Sequence[SpanRow], resources: Mapping[int, StoredResource]) -> tuple[FileTrace, bytes]:
    """Return a trace with an empty `otlp`, and the items of its `resourceSpans` as JSON."""
    if sum(row.size for row in trace) > _MAX_TRACE_MIB << 20:
        raise body_too_large(f"the trace has more than {_MAX_TRACE_MIB} MiB as protobuf; import it at /v1/traces")
    spans = merge_traces([_to_span(row, _read_details(row)) for row in trace])
    tree, calls = tree_of(spans, resources), calls_of(spans)
    analysis = TraceFindings(trace_id=spans[0].trace_id, **analyse_tree(tree, calls))
    otlp = encode_json(group_by_resource(spans, resources))
    return FileTrace(columns=to_columns(spans), otlp={}, analysis=analysis, calls=group_calls(tree, calls)), otlp

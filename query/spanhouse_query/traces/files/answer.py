"""The traces of a file: a list of all, and everything that the web UI shows of one."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans
from pydantic import BaseModel, Field

from spanhouse_query.http_api.problems import body_too_large, not_found
from spanhouse_query.traces.analysis.trace_analysis import CallGroup, TraceFindings, analyse_tree, group_calls
from spanhouse_query.traces.calls import calls_of
from spanhouse_query.traces.files.spans import FileSpan, group_by_trace
from spanhouse_query.traces.files.tree import tree_of
from spanhouse_query.traces.merged_spans import merge_traces
from spanhouse_query.traces.otlp_json import encode_json
from spanhouse_query.traces.resources import StoredResource, group_by_resource
from spanhouse_query.traces.trace import to_columns

# As protobuf. Python's objects for a trace take about 50 times as much memory.
_MAX_TRACE_MIB = 8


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
    otlp: dict[str, Any] = Field(description="Scopes have only their name and version.")
    analysis: TraceFindings
    calls: list[CallGroup]


class TraceFileAnswer(BaseModel):
    """The content of a trace file."""

    traces: list[FileTraceSummary] = Field(description="In the order of the file; with `trace_id`, only that trace.")
    trace: FileTrace | None = Field(description="Set if `traces` has one item.")
    warning: str = Field(description="What was invalid and therefore changed or left out, or an empty text.")


def describe_file(groups: Iterable[ResourceSpans], trace_id: str | None, warning: str) -> bytes:
    """List the traces of a file, or select one. Return a TraceFileAnswer as JSON. Raises Problem (404, 413)."""
    traces, resources = group_by_trace(groups)
    if trace_id and trace_id not in traces:
        raise not_found(f"the file has no trace {trace_id}")
    selected = [traces[trace_id]] if trace_id else list(traces.values())
    trace, otlp = _describe_trace(selected[0], resources) if len(selected) == 1 else (None, b"")
    answer = TraceFileAnswer(traces=[*map(_summarize, selected)], trace=trace, warning=warning)
    # Parsing and encoding the spans again would keep all other threads waiting. No string can contain this text.
    return answer.model_dump_json().encode().replace(b'"otlp":{}', b'"otlp":{"resourceSpans":[%b]}' % otlp, 1)


def _summarize(trace: Sequence[FileSpan]) -> FileTraceSummary:
    spans = merge_traces([span.outline() for span in trace])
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


def _describe_trace(trace: Sequence[FileSpan], resources: Mapping[int, StoredResource]) -> tuple[FileTrace, bytes]:
    """Return a trace with an empty `otlp`, and the items of its `resourceSpans` as JSON."""
    if sum(item.span.ByteSize() for item in trace) > _MAX_TRACE_MIB << 20:
        raise body_too_large(f"the trace has more than {_MAX_TRACE_MIB} MiB as protobuf; import it at /v1/traces")
    spans = merge_traces([span.complete() for span in trace])
    tree, calls = tree_of(spans, resources), calls_of(spans)
    analysis = TraceFindings(trace_id=spans[0].trace_id, **analyse_tree(tree, calls))
    otlp = encode_json(group_by_resource(spans, resources))
    return FileTrace(columns=to_columns(spans), otlp={}, analysis=analysis, calls=group_calls(tree, calls)), otlp

"""Search for traces with the parameters of Jaeger's API."""

from collections.abc import Sequence
from functools import partial

from spanhouse_storage.semantics.conventions import SCOPE_NAME, SCOPE_VERSION

from spanhouse_query.compat.jaeger.answers import JaegerServiceSummary, JaegerTraceSummary
from spanhouse_query.compat.jaeger.parameters import FindTracesParameters, QueryParameters
from spanhouse_query.compat.jaeger.structured_filter import parse_filter
from spanhouse_query.filters.ast import And, Attribute, Compare, Field, Node, Or, Scope
from spanhouse_query.filters.literals import KINDS
from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange
from spanhouse_query.traces.extent import NO_TRACES, TraceExtent, locate_traces
from spanhouse_query.traces.search import find_recent_traces, locate_recent_traces

# Tags that Jaeger derives from fields of OTLP.
_FIELD_TAGS = {
    ("error", "true"): Compare(Field("sent_status"), "=", "error"),
    ("error", "false"): Compare(Field("sent_status"), "!=", "error"),
    ("otel.status_code", "ERROR"): Compare(Field("sent_status"), "=", "error"),
    ("otel.status_code", "OK"): Compare(Field("sent_status"), "=", "ok"),
    **{("span.kind", kind): Compare(Field("kind"), "=", kind) for kind in KINDS},
}
_TEXT_FIELDS = {
    **dict.fromkeys(SCOPE_NAME, Field("library")),
    **dict.fromkeys(SCOPE_VERSION, Field("library_version")),
    "otel.status_description": Field("status_message"),
    "w3c.tracestate": Field("trace_state"),
    "event": Field("event"),
}
_SCOPES: tuple[Scope, ...] = ("any", "event", "link", "instrumentation")


def _tag_condition(key: str, value: str) -> Node:
    if condition := _FIELD_TAGS.get((key, value)):
        return condition
    names: list[Field | Attribute] = [Attribute(scope, key) for scope in _SCOPES]
    if key in _TEXT_FIELDS:
        names.append(_TEXT_FIELDS[key])
    return Or(tuple(Compare(name, "=", value) for name in names))


async def find_extents(context: RequestContext, query: FindTracesParameters) -> list[TraceExtent]:
    """Search for traces, and return where each trace is stored, the most recent trace first."""
    time_range, where = await _build_filter(context, query)
    search = partial(locate_recent_traces, context.reader, time_range, where, query.limit)
    return await context.recent_data.read_traces(search, lambda extents: sum(extents, NO_TRACES).trace_ids)


def searched_range(context: RequestContext, query: QueryParameters) -> TimeRange:
    if query.start >= query.end:
        raise invalid_parameter("start", "the start of the time range must be earlier than its end")
    time_range = TimeRange(query.start, min(query.end, MAX_STORED_TIME))
    context.reader.note_expiry("spans", time_range.start)
    context.reader.warn_of_damage(time_range.start, time_range.end)
    return time_range


async def locate_requested_traces(context: RequestContext, trace_ids: Sequence[str]) -> list[TraceExtent]:
    context.reader.warn_of_damage()
    return await locate_traces(context.reader, trace_ids)


async def _build_filter(context: RequestContext, query: FindTracesParameters) -> tuple[TimeRange, SpanFilter]:
    time_range = searched_range(context, query)
    conditions = [_tag_condition(key, value) for key, value in query.attributes.items()]
    if query.filter:
        conditions.append(parse_filter(query.filter))
    if query.min_duration:
        conditions.append(Compare(Field("duration"), ">=", query.min_duration))
    if query.max_duration:
        conditions.append(Compare(Field("duration"), "<=", query.max_duration))
    where = await build_span_filter(
        context.reader,
        time_range,
        And(tuple(conditions)) if conditions else None,
        service=query.service or None,
        operation=query.operation,
        or_started=True,
    )
    return time_range, where


def counts_sql(extent: TraceExtent) -> str:
    """Return an SQL query that counts spans, errors and orphans (without a stored parent) by trace and service."""
    return f"""
SELECT
    lower(hex(trace_id)) AS id,
    service::String AS name,
    count()::Int64 AS spans,
    countIf(status = 'error')::Int64 AS errors,
    countIf(
        parent_span_id != toFixedString('', 8)
        AND (trace_id, parent_span_id) NOT IN (SELECT trace_id, span_id FROM spans_v2 WHERE {extent.where})
    )::Int64 AS orphans
FROM spans_v2
WHERE {extent.where}
GROUP BY id, name
ORDER BY id, name
"""


async def find_summaries(context: RequestContext, query: FindTracesParameters) -> list[JaegerTraceSummary]:
    """Search for traces, and return a summary of each trace without its spans, the most recent trace first."""
    time_range, where = await _build_filter(context, query)
    search = partial(find_recent_traces, context.reader, time_range, where, query.limit)
    traces = await context.recent_data.read_traces(search, lambda found: [trace.trace_id for trace in found])
    extent = sum(await locate_traces(context.reader, [trace.trace_id for trace in traces]), NO_TRACES)
    services: dict[str, list[JaegerServiceSummary]] = {trace.trace_id: [] for trace in traces}
    orphans = dict.fromkeys(services, 0)
    for row in await context.reader.rows(extent.with_copies(counts_sql(extent)), extent.parameters):
        services[row["id"]].append(
            JaegerServiceSummary(name=row["name"], spanCount=row["spans"], errorSpanCount=row["errors"])
        )
        orphans[row["id"]] += row["orphans"]
    return [
        JaegerTraceSummary(
            traceId=trace.trace_id,
            rootServiceName=trace.root_service,
            rootOperationName=trace.root_operation,
            minStartTimeUnixNano=trace.start,
            maxEndTimeUnixNano=str(int(trace.start) + trace.duration_ns),
            spanCount=trace.spans,
            errorSpanCount=trace.errors,
            orphanSpanCount=orphans[trace.trace_id],
            services=services[trace.trace_id],
        )
        for trace in traces
    ]

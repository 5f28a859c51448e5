"""Endpoint of Tempo's API that searches for the most recent traces with spans that match a TraceQL query."""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, TypeGuard

from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.compat.tempo.answers import (
    Inspected,
    ServiceStats,
    TempoKeyValue,
    TempoSpan,
    TempoSpanSet,
    TempoTrace,
    TempoTraces,
    any_value,
)
from spanhouse_query.compat.tempo.app import parse_query
from spanhouse_query.compat.tempo.parameters import MAX_SPANS, SearchParameters
from spanhouse_query.compat.tempo.span_values import SpanValues
from spanhouse_query.filters.ast import And, Attribute, Compare, Field, Node, names_in
from spanhouse_query.filters.literals import STATUSES
from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.filters.traceql import SearchQuery
from spanhouse_query.filters.traceql.names import format_name
from spanhouse_query.filters.traceql.queries import Numbering
from spanhouse_query.filters.values import Bindings, has_value, value_of
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.analysis.tree import SpanTree, read_trees
from spanhouse_query.traces.extent import NO_TRACES, TRACE_ID_IN, bind_trace_ids, locate_traces
from spanhouse_query.traces.resources import StoredResource, read_resources
from spanhouse_query.traces.search import find_recent_traces
from spanhouse_query.traces.summaries import TraceSummary, extent_of

# Of one trace; `by(span:id)` makes as many as the trace has spans.
_MAX_SPANSETS = 100
_MAX_SPANS_IN_ANSWER = 100_000
# Spans in answers have members for these.
_MEMBERS = (Field("operation"), Field("duration"), Field("trace_id"), Field("span_id"))
_NO_NUMBERS: dict[Numbering, int] = {"nestedSetParent": 0, "nestedSetLeft": 0, "nestedSetRight": 0}
# Tags that Tempo has columns for. Their values only have to contain the text, those of other tags have to equal it.
_TAG_FIELDS = {
    "root.service.name": Field("root_service"),
    "root.name": Field("root_operation"),
    "service.name": Field("service"),
    "name": Field("operation"),
}
_TAG_COLUMNS = (
    *("cluster", "namespace", "pod", "container", "http.method", "http.url"),
    *("k8s.cluster.name", "k8s.namespace.name", "k8s.pod.name", "k8s.container.name"),
)


async def tempo_search(context: RequestContext, parameters: SearchParameters) -> TempoTraces:
    query = _query(parameters)
    where = await build_span_filter(context.reader, parameters.range, query.spans, q=parameters.q, or_started=True)
    traces = await find_recent_traces(context.reader, parameters.range, where, parameters.limit)
    spansets = await _spansets(context, _in_traces(where, traces), query, traces, parameters.spss or MAX_SPANS)
    if query.numbers:
        await _add_numbers(context.reader, spansets, query.numbers)
    service_stats = await _service_stats(context.reader, traces)
    return TempoTraces(
        traces=[
            TempoTrace(
                traceID=trace.trace_id,
                rootServiceName=trace.root_service,
                rootTraceName=trace.root_operation,
                startTimeUnixNano=trace.start,
                durationMs=trace.duration_ns // 1_000_000,
                spanSets=spansets[trace.trace_id],
                serviceStats=service_stats[trace.trace_id],
            )
            for trace in traces
        ],
        metrics=Inspected(inspectedSpans=str(context.reader.rows_read)),
    )


def _query(parameters: SearchParameters) -> SearchQuery:
    """Return the TraceQL query of a request, with the conditions of older parameters such as `tags`."""
    query = parse_query(parameters.q or "{}")
    if not isinstance(query, SearchQuery):
        raise invalid_parameter("q", "a query that ends in a metric belongs to /api/metrics/query_range")
    conditions = [_tag_condition(key, value) for key, value in dict(parameters.tags).items()]
    if parameters.minDuration:
        conditions.append(Compare(Field("trace_duration"), ">=", parameters.minDuration))
    if parameters.maxDuration:  # as in Tempo, 0 is no limit
        conditions.append(Compare(Field("trace_duration"), "<=", parameters.maxDuration))
    return replace(query, spans=And((query.spans, *conditions))) if conditions else query


def _tag_condition(key: str, value: str) -> Node:
    if key == "status.code":
        if value not in STATUSES:
            raise invalid_parameter("tags", f"tags: status.code is one of {', '.join(STATUSES)}, not {value!r}")
        return Compare(Field("sent_status"), "=", value)
    if key in _TAG_FIELDS or key in _TAG_COLUMNS:
        return Compare(_TAG_FIELDS.get(key, Attribute("any", key)), "=~", re.escape(value))
    return Compare(Attribute("any", key), "=", value)


async def _service_stats(reader: Reader, traces: Sequence[TraceSummary]) -> dict[str, dict[str, ServiceStats]]:
    """Count spans and errors by trace id and service."""
    if not traces:
        return {}
    extent = extent_of(traces)
    sql = f"""
SELECT trace_id, service, count() AS spans, countIf(status = 'error') AS errors
FROM spans_v2 WHERE {extent.where} GROUP BY trace_id, service ORDER BY service"""
    stats: dict[str, dict[str, ServiceStats]] = {trace.trace_id: {} for trace in traces}
    for row in await reader.rows(sql, extent.parameters):
        stats[row["trace_id"].hex()][row["service"]] = ServiceStats(spanCount=row["spans"], errorCount=row["errors"])
    return stats


def _in_traces(where: SpanFilter, traces: Sequence[TraceSummary]) -> SpanFilter:
    """Limit a filter on spans to the time of the given traces, so that less data is read, with the same result."""
    starts = [int(trace.start) for trace in traces]
    ends = [start + trace.duration_ns + 1 for start, trace in zip(starts, traces, strict=True)]
    since, until = where.parameters["from"], where.parameters["to"]
    bounds = {"from": max(since, min(starts, default=since)), "to": min(until, max(ends, default=until))}
    return replace(where, parameters={**where.parameters, **bounds})


def spansets_sql(source: str, by: Sequence[str], values: Sequence[str], spans: int) -> str:
    """Return an SQL query for the matching spans of some traces, which `SpanValues.source` selects.

    Each row has a group of spans in a trace, with the earliest spans as (start, id, name, duration, values, resource).
    by: SQL expressions by which spans are grouped. values: SQL expressions for the attributes to return.
    spans: greatest number of spans to return for each group.
    """
    return f"""
SELECT
    trace_id,
    [{", ".join(by)}]::Array(String) AS keys,
    count() AS matched,
    groupArraySorted({spans})((
        {START_NS}, span_id, name, duration, [{", ".join(values)}]::Array(String), resource_id
    )) AS spans
FROM {source}
GROUP BY trace_id, keys
ORDER BY keys
LIMIT {_MAX_SPANSETS} BY trace_id
"""


async def _spansets(
    context: RequestContext, where: SpanFilter, query: SearchQuery, traces: Sequence[TraceSummary], spans: int
) -> dict[str, list[TempoSpanSet]]:
    """Read the matching spans by trace id, in groups if the query has `by`. spans: maximum number for each group."""
    spansets: defaultdict[str, list[TempoSpanSet]] = defaultdict(list)
    if not traces:
        return spansets
    names = list(dict.fromkeys([*_names_to_show(query.spans), *query.select]))
    bind = Bindings()
    by = [value_of(name, bind) for name in query.by]
    span_values = SpanValues(bind, TRACE_ID_IN)
    # Attributes of resources are read from the cache, because each needs a subquery.
    span_names = [name for name in names if not _is_of_resource(name)]
    values = await span_values.expressions(context.reader, where.range, span_names)
    if query.by:
        spans = min(spans, max(1, _MAX_SPANS_IN_ANSWER // (_MAX_SPANSETS * len(traces))))
    sql = spansets_sql(span_values.source(f"{where.sql} AND {TRACE_ID_IN}"), by, values, spans)
    trace_ids = bind_trace_ids(trace.trace_id for trace in traces)
    rows = await context.reader.rows(sql, {**where.parameters, **bind.parameters}, trace_ids=trace_ids)
    resource_ids = {span[-1] for row in rows for span in row["spans"]} if any(map(_is_of_resource, names)) else set()
    resources = await read_resources(context, resource_ids)
    for row in rows:
        spansets[row["trace_id"].hex()].append(
            TempoSpanSet(
                spans=[_span(span, names, resources) for span in row["spans"]],
                matched=row["matched"],
                attributes=_attributes([f"by({format_name(name)})" for name in query.by], row["keys"]),
            )
        )
    return spansets


def _names_to_show(node: Node) -> list[Field | Attribute]:
    """Return the fields and attributes in a TraceQL condition whose values the response shows for each span."""
    return [
        name for name in names_in(node) if name not in _MEMBERS and (isinstance(name, Attribute) or has_value(name))
    ]


def _is_of_resource(name: Field | Attribute) -> TypeGuard[Attribute]:
    return isinstance(name, Attribute) and name.scope == "resource"


def _span(row: Sequence[Any], names: Sequence[Field | Attribute], resources: Mapping[int, StoredResource]) -> TempoSpan:
    start, span_id, name, duration, own_values, resource_id = row
    keys = [shown.key if isinstance(shown, Attribute) else format_name(shown) for shown in names]
    remaining = iter(own_values)
    values = [
        resources[resource_id].attributes.typed_value(shown.key) if _is_of_resource(shown) else next(remaining)
        for shown in names
    ]
    return TempoSpan(
        spanID=span_id.hex(),
        name=name,
        startTimeUnixNano=str(start),
        durationNanos=str(duration),
        attributes=[pair for pair, value in zip(_attributes(keys, values), values, strict=True) if value],
    )


def _attributes(keys: Sequence[str], values: Sequence[str]) -> list[TempoKeyValue]:
    return [TempoKeyValue(key=key, value=any_value(value)) for key, value in zip(keys, values, strict=True)]


async def _add_numbers(reader: Reader, spansets: Mapping[str, list[TempoSpanSet]], names: Sequence[Numbering]) -> None:
    """Add attributes with the position in the trace to spans. names: names of the attributes, such as nestedSetLeft."""
    trees = await read_trees(reader, sum(await locate_traces(reader, list(spansets)), NO_TRACES))
    numbers = {trace_id: _nested_set_numbers(tree) for trace_id, tree in trees.items()}
    for trace_id, trace_spansets in spansets.items():
        for span in (span for spanset in trace_spansets for span in spanset.spans):
            position = numbers.get(trace_id, {}).get(span.spanID, _NO_NUMBERS)
            span.attributes += [TempoKeyValue(key=name, value={"intValue": str(position[name])}) for name in names]


def _nested_set_numbers(tree: SpanTree) -> dict[str, dict[Numbering, int]]:
    """Return Tempo's numbers for the position of each span in its trace. The keys are span ids.

    Grafana draws the structure of many traces from them. A walk through the tree of spans counts each span when it
    enters the span (left) and when it leaves the span (right). Spans that cannot be reached from a root have the number
    0. For a root, the number of the parent is -1.
    """
    numbers = {span.id: dict(_NO_NUMBERS) for span in tree.spans}
    count = 0
    # Places of spans to enter (True) or leave.
    steps = [(place, True) for place in reversed(tree.tops) if not tree.spans[place].parent_id]
    while steps:
        place, is_entry = steps.pop()
        count += 1
        own = numbers[tree.spans[place].id]
        if not is_entry:
            own["nestedSetRight"] = count
            continue
        parent = tree.parents[place]
        own["nestedSetLeft"] = count
        own["nestedSetParent"] = numbers[tree.spans[parent].id]["nestedSetLeft"] if parent >= 0 else -1
        steps += [(place, False), *((child, True) for child in reversed(tree.children[place]))]
    return numbers

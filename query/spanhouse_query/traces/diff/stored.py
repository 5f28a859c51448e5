"""The requests of stored traces: of some with known ids, or of a sample whose cost does not depend on the store."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import accumulate
from typing import Any

import orjson
from anyio import to_thread
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.semantics.span_columns import IS_ERROR, LIMITED_DURATION, REQUEST_NAME, START_NS

from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.filters.values import Bindings
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.compute_budget import charge
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.calls import CALL_COLUMNS_SQL, describe_call
from spanhouse_query.traces.diff.requests import (
    Request,
    RequestSet,
    SpanRecord,
    collect_requests,
    describe_work,
    name_request,
)
from spanhouse_query.traces.extent import MAX_SPANS, TRACE_ID_IN, TraceExtent, bind_trace_ids
from spanhouse_query.traces.normalization import normalize_sql
from spanhouse_query.traces.resources import read_resources
from spanhouse_query.traces.sample_plan import Plan, plan_reading

SAMPLE_SPANS = 40_000
"""The size of a sample."""
EVERY_SPAN = SpanFilter("true", {})

# A sample is chosen among this share of the spans that Explain reads, because it needs their attributes.
_PLAN_SIZE = 0.3
_MAX_TRACES = 5_000
_LONGEST_REQUEST = 10 * SECOND_NS
_OPERATIONS_PER_SPAN = 30_000
# As `SpanRow.is_request` of the native module.
_IS_REQUEST = "(class NOT IN ('none', 'library') AND entry_type != 'repeated')"

# The names of requests take turns, so that a frequent one does not displace the others.
_TRACES_SQL = f"""
SELECT lower(hex(trace_id)) AS id, spans, stratum, count() OVER (PARTITION BY stratum) AS total, count() OVER () AS all
FROM
(
    WITH (%(requests)s) AND (%(selected)s) AS is_selected
    SELECT trace_id, count() AS spans,
        argMinIf(cityHash64(service, {REQUEST_NAME}), (NOT is_selected, ts), {_IS_REQUEST}) AS stratum
    FROM spans_v2 WHERE tenant = {{tenant:String}} AND (%(reach)s)
    GROUP BY trace_id HAVING max(is_selected) AND max({_IS_REQUEST})
)
ORDER BY row_number() OVER (PARTITION BY stratum ORDER BY cityHash64(trace_id)), cityHash64(trace_id)
LIMIT {_MAX_TRACES}
"""
# Spans that do the same are grouped first, because normalizing a statement takes much longer than reading it.
_SPANS_SQL = f"""
SELECT service, name, kind, peer, pairs, %(statement)s, groupArray(span)
FROM
(
    SELECT
        service, name, kind, peer, {CALL_COLUMNS_SQL},
        (
            lower(hex(trace_id)), lower(hex(span_id)), lower(hex(parent_span_id)), {LIMITED_DURATION}, {IS_ERROR},
            ifNull((%(selected)s), false), {_IS_REQUEST} AS is_request, request, {START_NS},
            resource_id, adjusted_count,
            mapFilter((_, value) -> (is_request OR kind = 'server') AND length(value) <= 256, attributes)
        ) AS span
    FROM spans_v2
    WHERE %(where)s
    LIMIT {MAX_SPANS}
)
GROUP BY service, name, kind, peer, pairs, system, text
"""


async def read_sample(
    context: RequestContext, time_range: TimeRange, selected: SpanFilter, max_spans: int = SAMPLE_SPANS
) -> RequestSet:
    """Return the requests with a span that matches a filter, or some of each name. The filter must have the range."""
    kept = TimeRange(max(time_range.start, context.reader.kept_from("spans")), time_range.end)
    plan = await plan_reading(context, kept, _LONGEST_REQUEST, _PLAN_SIZE)
    if not plan.slices:
        return RequestSet()
    sql = _TRACES_SQL % {"requests": plan.requests_sql, "reach": plan.reach_sql, "selected": selected.sql}
    rows = await context.reader.rows(sql, selected.parameters)
    sizes = accumulate(row["spans"] for row in rows)
    chosen = rows[: max(1, sum(size <= max_spans for size in sizes))]
    if not chosen:
        return RequestSet(is_sample=plan.share < 1)
    result = await read_planned(context, [plan], [row["id"] for row in chosen], selected)
    # A request that began before the periods of the plan lacks its first calls.
    requests = [
        request
        for request in result.requests
        if request.duration <= _LONGEST_REQUEST
        or any(own.reach.start <= request.start <= own.reach.end - request.duration for own in plan.slices)
    ]
    strata = Counter(row["stratum"] for row in chosen)
    weights = {row["id"]: row["total"] / strata[row["stratum"]] / (plan.share or 1) for row in chosen}
    for request in requests:
        request.weight *= weights[request.trace_id]
    is_sample = plan.share < 1 or len(chosen) < rows[0]["all"] or len(requests) < len(result.requests)
    return replace(result, requests=requests, is_sample=is_sample)


async def read_planned(
    context: RequestContext, plans: Sequence[Plan], trace_ids: Iterable[str], selected: SpanFilter = EVERY_SPAN
) -> RequestSet:
    """Return the requests of some traces within the periods of plans."""
    periods = " OR ".join(plan.reach_sql for plan in plans if plan.slices)
    bind = Bindings("step")
    sql = _build_sql(f"tenant = {{tenant:String}} AND ({periods}) AND {TRACE_ID_IN}", selected.sql, bind)
    parameters = {**selected.parameters, **bind.parameters, "trace_ids": bind_trace_ids(trace_ids)}
    return await to_thread.run_sync(collect_requests, await _read_records(context, sql, parameters))


async def read_trace_records(context: RequestContext, extent: TraceExtent) -> list[SpanRecord]:
    bind = Bindings("step")
    sql = extent.with_copies(_build_sql(extent.where, EVERY_SPAN.sql, bind))
    return await _read_records(context, sql, extent.parameters | bind.parameters)


def _build_sql(where: str, selected: str, bind: Bindings) -> str:
    return _SPANS_SQL % {"where": where, "selected": selected, "statement": normalize_sql("text", "system", bind)}


async def _read_records(context: RequestContext, sql: str, parameters: Mapping[str, Any]) -> list[SpanRecord]:
    lines = await context.reader.json_lines(sql, **parameters)
    groups = await to_thread.run_sync(lambda: [orjson.loads(line) for line in lines])
    resource_ids = await to_thread.run_sync(lambda: {span[9] for group in groups for span in group[-1]})
    stored = await read_resources(context, resource_ids)
    resources = {resource_id: dict(resource.attributes.pairs) for resource_id, resource in stored.items()}
    return await to_thread.run_sync(lambda: list(_parse(groups, resources)))


def _parse(groups: Sequence[Any], resources: Mapping[int, Mapping[str, str]]) -> Iterator[SpanRecord]:
    count = sum(len(group[-1]) for group in groups)
    charge(count, _OPERATIONS_PER_SPAN, f"{count:,} spans")
    for service, name, kind, peer, pairs, statement, spans in groups:
        work = describe_work(kind, name, describe_call(kind, peer, dict(pairs), statement))
        for trace_id, span_id, parent_id, duration, has_failed, is_selected, is_request, *details in spans:
            request = None
            if is_request or kind == "server":
                request_name, start, resource_id, weight, attributes = details
                title = name_request(name, request_name)
                request = Request(
                    service, title, trace_id, start, duration, dict(attributes), resources[resource_id], weight
                )
            ids = trace_id, span_id, parent_id
            yield SpanRecord(*ids, service, kind, duration, has_failed, work, is_request, request, is_selected)

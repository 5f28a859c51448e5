"""Service maps of selected traces, or with values of a resource attribute as nodes instead of services.

Their calls are found by matching spans for each request, as far back as spans are stored. The topology reads busy
minutes from the rollups by resource instead.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from anyio import to_thread
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EDGE
from spanhouse_calls.parts import TraceShare
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import ceil_div
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL, HAS_FAILED

from spanhouse_query.filters.related_spans import spans_with
from spanhouse_query.filters.span_filter import (
    MAX_DURATION,
    SpanFilter,
    build_span_filter,
    has_sampled_spans,
    keep_on_shards,
)
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.edges import (
    WHOLE_RANGE,
    MapEdges,
    assign_nodes,
    matching,
    read_edges,
    read_live_addresses,
)
from spanhouse_query.service_map.former_names import restore_name
from spanhouse_query.service_map.late_spans import count_late_spans
from spanhouse_query.service_map.live_spans import minutes_of
from spanhouse_query.service_map.node_names import closest_names, resolve_nodes, show_peers
from spanhouse_query.service_map.nodes import ObservedNode, read_view
from spanhouse_query.service_map.peer_services import count_unmatched, is_unanswered
from spanhouse_query.service_map.rare_peers import join_rare_peers
from spanhouse_query.service_map.resource_groups import ResourceGroups
from spanhouse_query.service_map.resource_rollup import RolledMinutes
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.service_map.scope import read_workloads, select_rows
from spanhouse_query.services.percentiles import STANDARD_QUANTILES, build_latency, exact_percentiles_sql
from spanhouse_query.services.requests import RequestView
from spanhouse_query.store_access.check_spans import AGENT_SERVICE, IS_NO_CHECK
from spanhouse_query.store_access.inexact_calls import InexactCalls
from spanhouse_query.store_access.ownership import IN_ENVIRONMENT
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, Reader
from spanhouse_query.store_access.tiers import TierName
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

# More calls than fit into memory so often would take more than a minute to match.
_MAX_PARTS = 64
NO_VALUE = "(none)"
"""Name of the group of resources without the attribute."""

_GROUPS = f"""
    SELECT id, if(any(attributes)[{{key:String}}] = '', '{NO_VALUE}', any(attributes)[{{key:String}}]) AS value,
        any(r.service) AS service, any({ENVIRONMENT_SQL}) AS environment,
        toUnixTimestamp64Milli(min(first_seen)) AS first_ms, toUnixTimestamp64Milli(max(last_seen)) AS last_ms
    FROM resources AS r WHERE tenant = {{tenant:String}} GROUP BY id {ALL_ENVIRONMENTS}"""
_KEYS_SQL = "SELECT groupUniqArrayArray(mapKeys(attributes)) AS keys FROM resources WHERE tenant = {tenant:String}"


@dataclass(frozen=True, slots=True)
class Selection:
    """The traces that a service map shows, and the resource attribute whose values are its nodes.

    group_by: resource attribute whose values are the nodes; None if the nodes are services.
    traces: filter that selects each trace with a matching span; None for all traces.
    groups: SQL subquery that returns the `id` of each resource and the name of its node as `value`, for `group_by`,
    with its `service`, `environment` and the arrival of its first and last data, `first_ms` and `last_ms`.
    rolled: minutes whose edges are read from rollups, with `query`. This needs `group_by`, and all traces.
    one_in: if greater than 1, only a sample with one in so many traces is read.
    listed: SQL for the ids that `traces` has found. Statements use it instead of running the filter again.
    spans: about how many spans the sample has at most; 0 without a sample.
    """

    window: TimeRange
    group_by: str | None
    traces: SpanFilter | None
    groups: str = _GROUPS
    rolled: RolledMinutes = field(default_factory=RolledMinutes)
    query: EdgeQuery = WHOLE_RANGE
    one_in: int = 1
    listed: str | None = None
    spans: int = 0

    @property
    def share(self) -> TraceShare:
        return TraceShare(one_in=self.one_in)

    @property
    def parameters(self) -> dict[str, Any]:
        """Parameters of the SQL queries for the selected traces, except {tenant}."""
        key = {} if self.group_by is None else {"key": self.group_by}
        return {**range_parameters(self.window), **key, **(self.traces.parameters if self.traces else {})}

    @property
    def trace_ids(self) -> str | None:
        """SQL subquery for the ids of the selected traces. None if all traces are selected."""
        if self.listed or not self.traces:
            return self.listed
        return spans_with(f"{self.in_sample} AND ({self.traces.sql})", "DISTINCT trace_id")

    @property
    def in_sample(self) -> str:
        """SQL condition for the spans of the traces that `share` has."""
        return f"cityHash64(trace_id) % {self.one_in} = 0" if self.one_in > 1 else "true"


async def parse_selection(
    context: RequestContext, window: TimeRange, *, group_by: str | None, q: str | None
) -> Selection | None:
    """Check the parameters `group_by` and `q` of a request for the service map.

    Returns None if both are missing: then stored edges can answer the request. Raises Problem (400) if one is invalid.
    """
    if group_by is not None:
        await check_attribute(context.reader, group_by, "group_by")
    traces = None
    if q and q.strip():
        traces = await keep_on_shards(context.reader, await build_span_filter(context.reader, window, q=q))
    return Selection(window, group_by, traces) if group_by is not None or traces else None


async def check_attribute(reader: Reader, key: str, parameter: str) -> None:
    """Raise Problem (400) if no resource has the attribute `key`, which the request names in `parameter`."""
    keys = (await reader.rows(_KEYS_SQL))[0]["keys"]
    if key not in keys:
        suggestions = closest_names(key, keys)
        text = f"; the closest of {len(keys)}: {', '.join(suggestions)}" if suggestions else ""
        raise invalid_parameter(parameter, f"no resource has the attribute {key!r}{text}", allowed=suggestions)


async def _match_edges(
    context: RequestContext, selection: Selection, groups: ResourceGroups | None, parameters: Mapping[str, Any]
) -> MapEdges:
    values = {**selection.parameters, **parameters}
    matcher = matching(context, parts=_MAX_PARTS, traces=selection.trace_ids, parameters=values)
    # With a known size, the matcher needs no statement to find its parts.
    pieces = ceil_div(2 * selection.spans, matcher.max_spans) or 1
    matcher = replace(matcher, share=selection.share, announced=selection.spans // pieces)
    window, rolled = selection.window, selection.rolled.within(selection.window)
    gaps = rolled.gaps(window)
    tables = []
    tiers: list[TierName] = ["raw"] if gaps else []
    if groups and rolled.minutes:
        stored = await rolled.read_edges(context, selection.query)
        tables.append(await to_thread.run_sync(groups.rename_edges, stored, context.reader.environment))
        tiers.append("minute")
    rename = groups.rename if groups else None
    periods = _divide([minutes_of(gap) for gap in gaps], pieces)
    results = [await matcher.edges(minutes, by_minute=False, renamed=rename) for minutes in periods]
    matched = EdgeTable.concatenate([table for result in results for table in result.edges])
    matched, _ = await select_rows(context, matched, window)
    inexact = None
    if gaps and selection.one_in > 1:
        inexact = InexactCalls(TimeRange(gaps[0].start, gaps[-1].end), 1 / selection.one_in)
    context.reader.record_inexact_calls(inexact)
    return MapEdges(
        EdgeTable.concatenate([*tables, matched]),
        window,
        tiers,
        live=gaps[-1] if gaps and gaps[-1].end == window.end else None,
        inexact=inexact,
        waiting=sum(result.waiting for result in results),
        addresses=frozenset(address for result in results for address in result.addresses),
    )


def _divide(periods: Sequence[Sequence[int]], pieces: int) -> list[Sequence[int]]:
    """Divide runs of minutes, so that none has more than an equal share of them."""
    length = ceil_div(sum(map(len, periods)), pieces)
    return [minutes[start : start + length] for minutes in periods for start in range(0, len(minutes), length)]


async def read_selected_services(
    context: RequestContext, selection: Selection, *, with_checks: bool = False
) -> list[ObservedNode]:
    """Return the services in the selected traces, or their groups of resources, with their requests."""
    is_weighted = await has_sampled_spans(
        context.reader, SpanFilter(SPANS_IN_RANGE, range_parameters(selection.window))
    )
    view = await read_view(context, selection.window)
    sql = selected_services_sql(selection, view, is_weighted=is_weighted, with_checks=with_checks)
    rows = await context.reader.rows(sql, {**selection.parameters, **view.parameters})
    workloads = await read_workloads(context, selection.window)
    return [
        ObservedNode(
            place=Place(row["name"], "service"),
            stored_spans=row["stored"],
            requests=row["requests"] * selection.one_in,
            errors=row["errors"] * selection.one_in,
            latency_ns=build_latency(row["percentiles"], row["timed"], row["largest"], error=0.0),
            period=(row["first"], row["last"]),
        )
        for row in rows
        if workloads.get(row["name"], row["name"]) == row["name"]
    ]


def selected_services_sql(
    selection: Selection, view: RequestView, *, is_weighted: bool = False, with_checks: bool = True
) -> str:
    """Return an SQL query for the requests to each node. is_weighted: whether a span can represent several."""
    name, join = "node::String", ""
    if selection.group_by is not None:
        name, join = "groups.value", f"\nANY LEFT JOIN ({_GROUPS}) AS groups ON s.resource_id = groups.id"
    traces = f" AND trace_id IN ({selection.trace_ids})" if selection.traces else ""
    checks = "" if with_checks else f" AND {IS_NO_CHECK}"
    environment = f" AND {IN_ENVIRONMENT}" if view.environment else ""
    duration = f"least(duration, {MAX_DURATION})"
    return f"""
SELECT
    {name} AS name,
    countIf(is_request) AS stored,
    countIf(is_timed) AS timed,
    sumIf(adjusted_count, is_request) AS requests,
    sumIf(adjusted_count, is_request AND {HAS_FAILED}) AS errors,
    maxIf({duration}, is_timed)::UInt64 AS largest,
    toUnixTimestamp64Nano(minIf(ts, is_request)) AS first,
    toUnixTimestamp64Nano(maxIf(ts, is_request)) AS last,
    {exact_percentiles_sql(STANDARD_QUANTILES, duration, "is_timed", is_weighted=is_weighted)}
        AS percentiles
FROM
(
    SELECT ts, {view.service_of_span} AS node, resource_id, status, marks, duration, adjusted_count,
        {view.is_request_span} AS is_request, is_request AND {view.is_timed_span} AS is_timed
    FROM spans_v2
    WHERE {SPANS_IN_RANGE} AND {selection.in_sample}{traces}{checks}{environment}
) AS s{join}
GROUP BY name
ORDER BY name
"""


async def with_former_name(reader: Reader, edges: MapEdges, name: str) -> MapEdges:
    """Return the edges of a service map on which a queue or database has its former name, if `name` is one."""
    table = restore_name(edges.table, name, await reader.fetch_node_names())
    return edges if table is edges.table else replace(edges, table=table.merge(*EDGE))


async def read_map_edges(
    context: RequestContext,
    window: TimeRange,
    selection: Selection | None,
    *,
    with_checks: bool = False,
    named_peer: str | None = None,
    query: EdgeQuery = WHOLE_RANGE,
    **parameters: Any,
) -> MapEdges:
    """Return the edges of a service map, with one row for each edge.

    selection: the traces and nodes to show; None for the whole service map.
    with_checks: whether to keep the calls that checks make. named_peer: keeps its node also if it is rare.
    query: the measures that are needed without a selection.
    parameters: further parameters of the SQL subquery `selection.groups`.
    """
    groups = None
    if selection and selection.group_by is not None:
        rows = await context.reader.rows(selection.groups, selection.parameters | parameters)
        groups = ResourceGroups(rows, with_checks=with_checks)
    reading = _match_edges(context, selection, groups, parameters) if selection else read_edges(context, window, query)
    edges, node_names = await run_both(reading, context.reader.fetch_node_names())
    if "named" in query.measures:  # without it, there is no completeness to lower
        edges = await count_late_spans(context, edges)
    table, recent = edges.table, edges.addresses
    if not with_checks:
        table = table[~table.has_name("client", [AGENT_SERVICE])]
    if selection and selection.traces and is_unanswered(table).any():
        recent |= await read_live_addresses(context, window)  # the answers may be in other traces
    table = count_unmatched(table)
    if groups:
        table = await groups.assign_peers(context.reader, table, window, node_names.services, recent)
    else:
        table = await assign_nodes(context, replace(edges, table=table, addresses=recent), node_names.services)
    table = await to_thread.run_sync(join_rare_peers, table, edges.live, [named_peer])
    resolve = show_peers if groups else resolve_nodes
    return replace(edges, table=await to_thread.run_sync(lambda: resolve(table, node_names).merge(*EDGE)))

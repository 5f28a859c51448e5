"""Endpoint for the operations behind an edge of the service map. Rollups lack them, so they are read from spans."""

from pydantic import BaseModel, Field
from spanhouse_calls.spans import Trait
from spanhouse_storage.semantics.span_columns import has_failed

from spanhouse_query.filters.related_spans import has_relative
from spanhouse_query.filters.span_filter import MAX_DURATION, SpanFilter, has_sampled_spans, keep_on_shards
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.node_names import check_name
from spanhouse_query.service_map.scope import SidecarParameters, list_sidecars, read_workloads
from spanhouse_query.services.percentiles import STANDARD_QUANTILES, Latency, build_latency, exact_percentiles_sql
from spanhouse_query.store_access.ownership import in_environment
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.request_definition import RequestDefinition
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, range_parameters

_OF_SERVER = f"{SPANS_IN_RANGE} AND service = {{server:String}} AND bitAnd(sides, {Trait.REPEATED}) = 0"
_FROM_USERS = "kind = 'server' AND parent_span_id = toFixedString('', 8)"
_IS_CLIENT = "service IN {clients:Array(String)}"
_IS_SIDECAR = "(workload = {server:String} OR service IN {sidecars:Array(String)})"
# Within one service, only a SERVER span below a CLIENT or PRODUCER span is a call.
_IS_CALLER = f"{_IS_CLIENT} AND (kind IN ('client', 'producer') OR service != {{server:String}})"
_FROM_CLIENT = f"(kind = 'server' OR NOT {_IS_CLIENT}) AND {has_relative('parent', _IS_CALLER)}"


class EdgeOperationsParameters(SidecarParameters):
    """Parameters of the operations of an edge."""

    server: str = Field(description="Name of the called service.")
    client: str | None = Field(None, description="Name of the calling service. Without it, requests without a parent.")
    limit: int = Field(50, ge=1, le=1000, description="Maximum number of operations.")


class EdgeOperation(BaseModel):
    """The spans of the called service with one name."""

    operation: str = Field(description="Name of the span.")
    requests: int = Field(description="Number of requests.")
    errors: int = Field(description="Number of failed requests.")
    latency_ns: Latency = Field(description="Durations of the requests, without streams.")


class EdgeOperations(BaseModel):
    """The operations with the most errors first, and then those with the longest total duration."""

    operations: list[EdgeOperation] = Field(description="One entry for each called operation.")
    meta: Meta


def edge_operations_sql(where: SpanFilter, definition: RequestDefinition, *, is_weighted: bool = False) -> str:
    duration = f"least(duration, {MAX_DURATION})"
    return f"""
WITH {definition.is_timed_span} AND bitAnd(sides, {Trait.STREAM}) = 0 AS is_timed
SELECT
    name::String AS operation,
    countIf(is_timed) AS timed,
    sum(adjusted_count) AS requests,
    sumIf(adjusted_count, {has_failed()}) AS errors,
    maxIf({duration}, is_timed)::UInt64 AS largest,
    {exact_percentiles_sql(STANDARD_QUANTILES, duration, "is_timed", is_weighted=is_weighted)}
        AS percentiles
FROM spans_v2
WHERE {where.sql}
GROUP BY operation
ORDER BY errors DESC, sumIf({duration} * adjusted_count, is_timed) DESC, operation
LIMIT {{limit:UInt32}}
"""


def _list_conditions(origin: str, has_sidecars: bool) -> list[tuple[str, str]]:
    """Return conditions for the spans of the server and for their caller. The second pair is for only sidecars."""
    if not has_sidecars:
        return [(_OF_SERVER, origin)]
    is_direct = f"{origin} AND NOT {has_relative('parent', _IS_SIDECAR)}"
    is_behind_sidecar = has_relative("parent", f"{_IS_SIDECAR} AND kind = 'server' AND {origin}")
    return [
        (f"{_OF_SERVER} AND workload = ''", f"({is_direct} OR {is_behind_sidecar})"),
        (f"{SPANS_IN_RANGE} AND {_IS_SIDECAR} AND kind = 'server'", origin),
    ]


async def edge_operations(context: RequestContext, parameters: EdgeOperationsParameters) -> EdgeOperations:
    """Return the operations of the spans of `server` whose parent span belongs to `client`."""
    reader, client, limit = context.reader, parameters.client, parameters.limit
    context = await parameters.scope(context, client, parameters.server)
    workloads = await read_workloads(context, parameters.range)
    definition = RequestDefinition(await read_roles(reader, parameters.range))
    sidecars = list_sidecars(workloads, parameters.server)
    values = {
        **range_parameters(parameters.range),
        "server": parameters.server,
        "sidecars": [name for name in sidecars if name != parameters.server],
        "clients": [client or "", *list_sidecars(workloads, client or "")],
    }
    for spans, origin in _list_conditions(_FROM_USERS if client is None else _FROM_CLIENT, bool(sidecars)):
        is_weighted = await has_sampled_spans(reader, SpanFilter(spans, values))
        where = await keep_on_shards(
            reader, SpanFilter(f"{spans} AND {in_environment(context.reader)} AND {origin}", values)
        )
        sql = edge_operations_sql(where, definition, is_weighted=is_weighted)
        if rows := await reader.rows(sql, {**values, **definition.parameters}, limit=limit + 1):
            break
    else:
        services = (await reader.fetch_node_names()).services.union(workloads.values())
        for name in filter(None, (client, parameters.server)):
            await check_name(reader, name, services)
    operations = [
        EdgeOperation(
            operation=row["operation"],
            requests=round(row["requests"]),
            errors=round(row["errors"]),
            latency_ns=build_latency(row["percentiles"], row["timed"], row["largest"], error=0.0),
        )
        for row in rows[:limit]
    ]
    kept_from = context.spans_missing_before(parameters.range.start)
    meta = await reader.meta(tiers=["raw"], kept_from=kept_from, truncated=len(rows) > limit)
    return EdgeOperations(operations=operations, meta=meta)

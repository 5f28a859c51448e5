"""Queries for service instances that sent spans in two time ranges, and for the calls between them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from anyio import to_thread
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.span_columns import HAS_FAILED

from spanhouse_query.filters.span_filter import IS_ENTRY_SPAN, MAX_DURATION, SPAN_WEIGHT, SpanFilter, has_sampled_spans
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.edges import MapEdges
from spanhouse_query.service_map.nodes import ObservedNode
from spanhouse_query.service_map.selection import Selection, read_map_edges
from spanhouse_query.service_map.topology.answer import Location
from spanhouse_query.services.percentiles import STANDARD_QUANTILES, build_latency
from spanhouse_query.store_access import compute_budget
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

INSTANCE = "service.instance.id"
_NOWHERE = Location(region=None, zone=None, host=None)
_COST = 100_000
"""Operations that a peer of the topology or an edge costs, see `compute_budget`."""

# The name of each resource's peer, as `value`. Resources without the attribute are named by their service. Instance ids
# are only unique within a service: if several services have the same one, the service is put before it (cart/0).
PEERS = f"""
    SELECT id, service, attribute_value = '' AS lacks_attribute, first_seen, region, zone, host,
        toUnixTimestamp64Milli(first_seen) AS first_ms, last_ms,
        multiIf(lacks_attribute, service,
            {{key:String}} = '{INSTANCE}' AND uniqExact(service) OVER (PARTITION BY attribute_value) > 1,
            concat(service, '/', attribute_value), attribute_value) AS value
    FROM
    (
        SELECT
            id,
            any(r.service) AS service,
            any(attributes) AS attribute,
            attribute[{{key:String}}] AS attribute_value,
            attribute[{{region_by:String}}] AS region,
            attribute['cloud.availability_zone'] AS zone,
            attribute['host.name'] AS host,
            min(r.first_seen) AS first_seen,
            toUnixTimestamp64Milli(max(r.last_seen)) AS last_ms
        FROM resources AS r WHERE tenant = {{tenant:String}} GROUP BY id
    )"""
_LEVELS = ", ".join(f"{quantile!r}" for quantile in STANDARD_QUANTILES)
_IS_CURRENT = "ts >= fromUnixTimestamp64Nano({from:Int64}, 'UTC')"
_IS_REQUEST = f"{IS_ENTRY_SPAN} AND {_IS_CURRENT}"
_DURATION = f"least(duration, {MAX_DURATION})"


def peers_sql(*, is_weighted: bool = False) -> str:
    """Return an SQL query for the peers in two time ranges. is_weighted: whether a span can represent several."""
    function = "quantilesExactWeightedInterpolated" if is_weighted else "quantilesExactInclusive"
    value = f"{_DURATION}, {SPAN_WEIGHT}" if is_weighted else _DURATION
    return f"""
SELECT
    value AS name,
    arraySort(groupUniqArray(peer.service)) AS services,
    max(lacks_attribute) AS is_named_by_service,
    max(s.is_present) AS is_present,
    sum(s.stored) AS stored,
    sum(s.requests) AS requests,
    sum(s.errors) AS errors,
    max(s.largest)::UInt64 AS largest,
    arrayMap(v -> if(isFinite(v), round(v), 0)::UInt64, {function}Merge({_LEVELS})(s.durations))
        AS percentiles,
    toUnixTimestamp64Milli(min(peer.earliest)) AS first_seen,
    toUnixTimestamp64Nano(max(s.latest)) AS last_seen,
    argMax((region, zone, host), (s.latest, s.resource_id)) AS location
FROM
(
    SELECT
        resource_id,
        max({_IS_CURRENT}) AS is_present,
        countIf({_IS_REQUEST}) AS stored,
        sumIf(adjusted_count, {_IS_REQUEST}) AS requests,
        sumIf(adjusted_count, {_IS_REQUEST} AND {HAS_FAILED}) AS errors,
        maxIf({_DURATION}, {_IS_REQUEST}) AS largest,
        {function}StateIf({_LEVELS})({value}, {_IS_REQUEST}) AS durations,
        max(ts) AS latest
    FROM all_spans
    WHERE tenant = {{tenant:String}} AND ts >= fromUnixTimestamp64Nano({{previous:Int64}}, 'UTC')
        AND ts < fromUnixTimestamp64Nano({{to:Int64}}, 'UTC') AND {IS_NO_CHECK}
    GROUP BY resource_id
) AS s
ANY LEFT JOIN (SELECT *, min(first_seen) OVER (PARTITION BY value) AS earliest FROM ({PEERS})) AS peer
    ON s.resource_id = peer.id
GROUP BY name
ORDER BY name
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class TopologyPeer(ObservedNode):
    """A service instance that sends spans, with its location. Other nodes only have the default values.

    is_present: whether the instance sent spans in the current time range.
    first_seen: time when its first data arrived, in unix nanoseconds.
    """

    services: Sequence[str] = ()
    is_named_by_service: bool = False
    is_present: bool = False
    location: Location = _NOWHERE
    first_seen: int | None = None


async def read_observations(
    context: RequestContext, current: TimeRange, previous: TimeRange, *, group_by: str, region_by: str
) -> tuple[list[TopologyPeer], MapEdges, MapEdges]:
    """Read the service instances that sent spans in one of two time ranges, and the calls between them in each.

    group_by: resource attribute that identifies an instance. region_by: resource attribute with its region.
    Raises Problem (422) for too many instances, before calls are read.
    """
    is_weighted = await has_sampled_spans(context.reader, SpanFilter(SPANS_IN_RANGE, range_parameters(current)))
    attributes = {"key": group_by, "region_by": region_by}
    bounds = {"previous": previous.start, "from": current.start, "to": current.end}
    rows = await context.reader.rows(peers_sql(is_weighted=is_weighted), bounds, **attributes)
    await to_thread.run_sync(charge_analysis, len(rows), "peers")

    async def read_window(window: TimeRange) -> MapEdges:
        return await read_map_edges(
            context, window, Selection(window, group_by, None, groups=PEERS), region_by=region_by
        )

    return [_parse_peer(row) for row in rows], *await run_both(read_window(current), read_window(previous))


def charge_analysis(count: int, unit: str) -> None:
    """Charge the request for the analysis of peers or edges. Raises Problem (422) for too many. unit: what they are."""
    try:
        compute_budget.charge(count, _COST, unit)
    except compute_budget.ComputationTooLarge as error:
        limit = compute_budget.MAX_OPERATIONS // _COST
        raise query_too_large(
            f"the topology has {count:,} {unit}, and a query may analyse {limit:,} peers and edges; use a group_by "
            "with fewer values, or a shorter range"
        ) from error


def _parse_peer(row: dict[str, Any]) -> TopologyPeer:
    region, zone, host = (value or None for value in row["location"])
    return TopologyPeer(
        place=Place(row["name"], "service"),
        services=row["services"],
        is_named_by_service=bool(row["is_named_by_service"]),
        is_present=bool(row["is_present"]),
        location=Location(region=region, zone=zone, host=host),
        first_seen=row["first_seen"] * MILLISECOND_NS,
        last_seen=row["last_seen"],
        stored_spans=row["stored"],
        requests=row["requests"],
        errors=row["errors"],
        latency_ns=build_latency(row["percentiles"], row["stored"], row["largest"], error=0.0),
    )

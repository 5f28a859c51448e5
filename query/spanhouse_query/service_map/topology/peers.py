"""Queries for service instances that sent spans in two time ranges, and for the calls between them."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Any

import numpy as np
from anyio import to_thread
from spanhouse_calls.resource_rollups import IS_REQUEST, RESOURCE_REQUESTS, request_measures
from spanhouse_calls.sketches import Sketches
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.service_map.answer import Place, build_latencies
from spanhouse_query.service_map.edges import WHOLE_RANGE, MapEdges
from spanhouse_query.service_map.nodes import ObservedNode
from spanhouse_query.service_map.resource_rollup import RolledMinutes, RollupChanged, in_periods, period_parameters
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.service_map.selection import Selection, read_map_edges
from spanhouse_query.service_map.selection_sample import read_in_time
from spanhouse_query.service_map.topology.answer import Location
from spanhouse_query.services.percentiles import Latency
from spanhouse_query.store_access import compute_budget
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.ownership import in_environment
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS
from spanhouse_query.store_access.time_range import TimeRange

INSTANCE = "service.instance.id"
_NOWHERE = Location(region=None, zone=None, host=None)
_ATTEMPTS = 2
"""After so many attempts with rollups that change meanwhile, all minutes are read from spans."""
_COST = 100_000
"""Operations that a peer of the topology or an edge costs, see `compute_budget`."""

# The name of each resource's peer, as `value`. Resources without the attribute are named by their service. Instance ids
# are only unique within a service: if several services have the same one, the service is put before it (cart/0).
PEERS = f"""
    SELECT id, service, attribute_value = '' AS lacks_attribute, first_seen, region, zone, host, environment,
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
            any({ENVIRONMENT_SQL}) AS environment,
            min(r.first_seen) AS first_seen,
            toUnixTimestamp64Milli(max(r.last_seen)) AS last_ms
        FROM resources AS r WHERE tenant = {{tenant:String}} GROUP BY id {ALL_ENVIRONMENTS}
    )"""
_START = "fromUnixTimestamp64Nano({from:Int64}, 'UTC')"
# Of the previous time range, the topology only needs to know who called whom.
_PREVIOUS_EDGES = EdgeQuery(("stored", "calls", "errors", "last"))


def peers_sql(rolled: RolledMinutes, gaps: Sequence[TimeRange], where: str = "true") -> str:
    """Return an SQL query for the peers in two time ranges. gaps: their parts that are read from spans.

    where: condition for `resource_id`. Other resources only count in `rolled_rows`, under an empty name.
    """
    sources = []
    if rolled.minutes:
        sources.append(f"""
    SELECT resource_id, minute >= {_START} AS is_current, 1 AS rolled_rows,
        latest, stored, requests, errors, smallest, largest, buckets
    FROM {RESOURCE_REQUESTS}
    WHERE {rolled.condition} AND {IS_NO_CHECK}""")
    if gaps:
        sources.append(f"""
    SELECT resource_id, ts >= {_START} AS is_current, 0 AS rolled_rows,
        {request_measures(f"is_current AND {IS_REQUEST}")}
    FROM spans_v2
    WHERE tenant = {{tenant:String}} AND {in_periods("ts", "gap", gaps)} AND {IS_NO_CHECK}
    GROUP BY resource_id, is_current""")
    return f"""
SELECT
    if({where}, value, '') AS name,
    arraySort(groupUniqArray(peer.service)) AS services,
    max(lacks_attribute) AS is_named_by_service,
    max(is_current) AS is_present,
    sum(s.rolled_rows) AS rolled_rows,
    sumIf(s.stored, is_current) AS stored,
    sumIf(s.requests, is_current) AS requests,
    sumIf(s.errors, is_current) AS errors,
    minIf(s.smallest, is_current AND s.stored > 0) AS smallest,
    maxIf(s.largest, is_current) AS largest,
    mapKeys(sumMapIf(s.buckets, is_current)) AS bucket_numbers,
    mapValues(sumMapIf(s.buckets, is_current)) AS weights,
    toUnixTimestamp64Milli(min(peer.earliest)) AS first_seen,
    toUnixTimestamp64Nano(max(s.latest)) AS last_seen,
    argMax((region, zone, host), (s.latest, s.resource_id)) AS location
FROM ({" UNION ALL ".join(sources)}) AS s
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
    both = TimeRange(previous.start, current.end)

    async def read(rolled: RolledMinutes) -> tuple[list[TopologyPeer], MapEdges, MapEdges]:
        peers = await _read_peers(
            context, rolled, both, {"from": current.start, "key": group_by, "region_by": region_by}
        )

        async def read_window(window: TimeRange, query: EdgeQuery) -> MapEdges:
            selection = Selection(window, group_by, None, groups=PEERS, rolled=rolled, query=query)
            read_edges = partial(read_map_edges, context, window, region_by=region_by)
            return await read_in_time(context, selection, read_edges, windows=2)

        return peers, *await run_both(read_window(current, WHOLE_RANGE), read_window(previous, _PREVIOUS_EDGES))

    for _ in range(_ATTEMPTS):
        with suppress(RollupChanged):
            return await read(await RolledMinutes.read(context.reader, both))
    return await read(RolledMinutes())


async def _read_peers(
    context: RequestContext, rolled: RolledMinutes, window: TimeRange, parameters: Mapping[str, Any]
) -> list[TopologyPeer]:
    gaps = rolled.gaps(window)
    bounds = period_parameters("gap", gaps) | (rolled.parameters if rolled.minutes else {})
    sql = peers_sql(rolled, gaps, in_environment(context.reader))
    rows = await context.reader.rows(sql, {**parameters, **bounds})
    if sum(row["rolled_rows"] for row in rows) != sum(minute.request_rows for minute in rolled.minutes.values()):
        raise RollupChanged
    rows = [row for row in rows if row["name"] or not context.reader.environment]
    await to_thread.run_sync(charge_analysis, len(rows), "peers")
    latencies = await to_thread.run_sync(_build_latencies, rows)
    return await to_thread.run_sync(lambda: list(map(_parse_peer, rows, latencies, strict=True)))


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


def _build_latencies(rows: Sequence[dict[str, Any]]) -> list[Latency]:
    sketches = Sketches(
        n=np.array([row["stored"] for row in rows], np.int64),
        smallest=np.array([row["smallest"] for row in rows], np.uint64),
        largest=np.array([row["largest"] for row in rows], np.uint64),
        row=np.repeat(np.arange(len(rows)), [len(row["weights"]) for row in rows]),
        bucket=np.fromiter(chain.from_iterable(row["bucket_numbers"] for row in rows), np.int16),
        weight=np.fromiter(chain.from_iterable(row["weights"] for row in rows), np.float64),
    )
    return build_latencies(sketches)


def _parse_peer(row: dict[str, Any], latency: Latency) -> TopologyPeer:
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
        latency_ns=latency,
    )

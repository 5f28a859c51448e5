"""Rollups of calls and requests by resource and minute (schema/service_map.sql)."""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray
from spanhouse_storage.semantics.span_columns import HAS_FAILED, IS_TIMED, LIMITED_DURATION

from spanhouse_calls.calls import DATABASE_VIEW, WORKLOAD_VIEW
from spanhouse_calls.matching import MatchedCalls
from spanhouse_calls.rollup_tables import MINUTES
from spanhouse_calls.sketches import BUCKETS_PER_OCTAVE, ZERO_BUCKET
from spanhouse_calls.spans import EXTERNAL, SERVICE
from spanhouse_calls.unmarked_streams import unmarked_streams_sql

RESOURCE_EDGES = replace(MINUTES, edges="resource_edges_1m")
RESOURCE_REQUESTS = "resource_requests_1m"

_BUCKET = f"if(duration = 0, {ZERO_BUCKET}, ceil(log2({LIMITED_DURATION}) * {BUCKETS_PER_OCTAVE}) - 1)::Int16"

# Rows by resource cannot wait for the roles of services. So the collector chooses the classes from the recent days.
_RECENT_DAYS = "tenant = {tenant:String} AND day >= now() - INTERVAL 4 DAY"
IS_REQUEST = f"""(class = 'sidecar'
    OR class IN ('request', 'stream') AND entry_type != 'repeated'
    OR class = 'library' AND service NOT IN (
        SELECT service FROM red_1d WHERE {_RECENT_DAYS} AND class IN ('request', 'stream')))"""
_IS_TIMED = f"{IS_TIMED} AND NOT (kind = 'server' AND (service, name) IN ({unmarked_streams_sql('now()', 'now()')}))"


def request_measures(is_request: str = IS_REQUEST) -> str:
    """Return SQL for the columns of RESOURCE_REQUESTS from `latest` on, which add up the spans of a resource."""
    return f"""max(ts) AS latest,
        countIf(({is_request}) AS is_counted) AS stored,
        sumIf(adjusted_count, is_counted) AS requests,
        sumIf(adjusted_count, is_counted AND {HAS_FAILED}) AS errors,
        minIf({LIMITED_DURATION}, (is_counted AND {_IS_TIMED}) AS is_timed)::UInt64 AS smallest,
        maxIf({LIMITED_DURATION}, is_timed)::UInt64 AS largest,
        sumMapIf(map({_BUCKET}, adjusted_count), is_timed)::Map(Int16, Float64) AS buckets"""


def name_by_resource(part: MatchedCalls) -> MatchedCalls:
    """Replace services in calls by the ids of their resources, as decimal numbers.

    A sidecar is a resource of its own, and an id determines the environment. So each edge has one row.
    """
    calls = part.calls[~np.isin(part.calls.view, (WORKLOAD_VIEW, DATABASE_VIEW))]
    calls = replace(calls, environment=np.zeros_like(calls.environment), view=np.zeros_like(calls.view))
    part = replace(part, calls=calls)
    resources = np.union1d(np.unique(part.calls.client_resource), np.unique(part.calls.server_resource))
    clients, servers = (
        np.searchsorted(resources, ids) + len(part.names)
        for ids in (part.calls.client_resource, part.calls.server_resource)
    )
    return replace_services(part, clients, servers, [str(resource) for resource in resources.tolist()])


def replace_services(
    part: MatchedCalls, clients: NDArray[np.int64], servers: NDArray[np.int64], names: list[str]
) -> MatchedCalls:
    """Give new names to the nodes that send spans. Other nodes keep theirs, and no longer have the type service.

    clients, servers: the index of the new name for each call. names: these are added after `part.names`.
    """
    calls = part.calls
    is_peer = calls.server_resource == 0
    renamed_calls = replace(
        calls,
        client=np.where(calls.client_resource == 0, calls.client, clients),
        server=np.where(is_peer, calls.server, servers),
        server_type=np.where(is_peer & (calls.server_type == SERVICE), np.uint8(EXTERNAL), calls.server_type),
    )
    return replace(part, calls=renamed_calls, names=[*part.names, *names])

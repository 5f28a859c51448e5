"""Rollup of calls and requests by resource, from the calls that the rollup of the service map has matched."""

# ruff: noqa: S608 - only constants are inserted into statements

import logging
from collections.abc import Sequence

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.resource_rollups import RESOURCE_EDGES, RESOURCE_REQUESTS, request_measures
from spanhouse_calls.rollup_tables import encode_resource_edges
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage import StoreError

from spanhouse_collector.background_job import DatabaseTask

logger = logging.getLogger(__name__)

MIN_CALLS = 500
"""A minute with fewer calls is cheaper to match on request than to store."""
MAX_EDGES = 20_000
"""With more edges in a minute, the rollup would be nearly as large as the spans."""

_REQUESTS = f"""
SELECT tenant, toStartOfMinute(ts)::DateTime('UTC') AS minute, {{version:UInt64}} AS version, service, resource_id,
    count() AS spans, {request_measures()}
FROM spans_v2
WHERE tenant = {{tenant:String}}
    AND ts >= toDateTime64({{since:Int64}}, 9, 'UTC') AND ts < toDateTime64({{until:Int64}}, 9, 'UTC')
GROUP BY tenant, minute, service, resource_id
HAVING toUnixTimestamp(minute) IN {{minutes:Array(UInt32)}}
"""


class ResourceRollup(DatabaseTask):
    """Stores versions of minutes. Queries use one once the service map has the same version."""

    async def save(self, tenant: str, minutes: Sequence[int], edges: EdgeTable, version: int) -> None:
        """Store the edges between resources and the requests of those minutes for which that pays off.

        Errors of the store are only logged: queries can read the spans instead, and the service map must not wait.
        """
        minutes = [minute for minute in minutes if _pays_off(edges.counts["stored"][edges.start == minute])]
        if not minutes:
            return
        rows = await to_thread.run_sync(encode_resource_edges, edges[np.isin(edges.start, minutes)], tenant, version)
        since, until = minutes[0], minutes[-1] + MINUTE_S
        try:
            await self._store.queries.insert(RESOURCE_EDGES.edges, (), rows, limits=self._limits)
            requests = await self._raw(
                _REQUESTS, tenant=tenant, version=version, since=since, until=until, minutes=minutes
            )
            if requests:
                await self._store.queries.insert(RESOURCE_REQUESTS, (), requests, limits=self._limits)
        except StoreError as error:
            logger.warning("cannot roll up some minutes by resource: %s; the topology reads their spans", error)


def _pays_off(calls_by_edge: NDArray[np.float64]) -> bool:
    return bool(calls_by_edge.sum() >= MIN_CALLS and len(calls_by_edge) <= MAX_EDGES)

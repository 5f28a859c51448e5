"""Rollup of calls and requests by resource, from the calls that the rollup of the service map has matched."""

# ruff: noqa: S608 - only constants are inserted into statements

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import numpy as np
from anyio import to_thread
from spanhouse_calls import EdgeTable, MatchedCalls
from spanhouse_calls.edges import EDGE
from spanhouse_calls.resource_rollups import RESOURCE_EDGES, RESOURCE_REQUESTS, name_by_resource, request_measures
from spanhouse_calls.rollup_tables import encode_resource_edges
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage import QueryLimits, Store, StoreError

from spanhouse_collector.background_job import DatabaseTask

logger = logging.getLogger(__name__)

MIN_CALLS = 500
"""A minute with fewer calls is cheaper to match on request than to store."""
MAX_EDGES = 20_000
"""With more edges in a minute, the rollup would be nearly as large as the spans."""

_REQUESTS = f"""
SELECT tenant, toStartOfMinute(ts)::DateTime('UTC') AS minute, {{version:UInt64}} AS version, service, resource_id,
    count() AS spans, {request_measures()}
FROM all_spans
WHERE tenant = {{tenant:String}}
    AND ts >= toDateTime64({{since:Int64}}, 9, 'UTC') AND ts < toDateTime64({{until:Int64}}, 9, 'UTC')
GROUP BY tenant, minute, service, resource_id
HAVING toUnixTimestamp(minute) IN {{minutes:Array(UInt32)}}
"""


class ResourceRollup(DatabaseTask):
    """Stores one version of some minutes of a tenant. Queries use it once the service map has the same version.

    Errors of the store are only logged: queries can read the spans instead, and the service map must not wait.
    """

    def __init__(self, store: Store, limits: QueryLimits, tenant: str, version: int) -> None:
        super().__init__(store, limits)
        self._tenant = tenant
        self._version = version
        self._tables: list[EdgeTable] = []
        self._minutes: set[int] = set()  # of the tables
        self._skipped: set[int] = set()
        self._stored: set[int] = set()
        self._has_failed = False

    async def add(self, part: MatchedCalls) -> None:
        """Add up the calls of some minutes, or of a slice of one. The slices of a minute must follow each other."""
        if self._has_failed:
            return
        minutes, counts = await to_thread.run_sync(lambda: np.unique(part.calls.minute, return_counts=True))
        if self._minutes.isdisjoint(minutes.tolist()) and len(minutes):
            with self._logging_errors():
                await self._store_edges()
        self._skipped.update(minutes[counts < MIN_CALLS].tolist())
        if not self._skipped.issuperset(minutes.tolist()):
            part = await to_thread.run_sync(name_by_resource, part)
            self._tables.append(await EdgeTable.build(part.calls, part.names))
            self._minutes.update(minutes.tolist())

    async def finish(self, published: Sequence[int]) -> None:
        """Store the remaining edges, and the requests of the minutes that the service map publishes."""
        if self._has_failed:
            return
        with self._logging_errors():
            await self._store_edges()
            if minutes := sorted(self._stored.intersection(published) - self._skipped):
                await self._store_requests(minutes)

    @contextmanager
    def _logging_errors(self) -> Iterator[None]:
        try:
            yield
        except StoreError as error:
            self._has_failed = True
            logger.warning("cannot roll up some minutes by resource: %s; the topology reads their spans", error)

    async def _store_requests(self, minutes: Sequence[int]) -> None:
        bounds = {"since": minutes[0], "until": minutes[-1] + MINUTE_S, "minutes": minutes}
        parameters = {"tenant": self._tenant, "version": self._version, **bounds}
        queries = self._store.queries
        rows = await queries.raw(_REQUESTS, parameters, output="Native", settings=self._settings, limits=self._limits)
        if rows:
            await queries.insert(RESOURCE_REQUESTS, (), rows, limits=self._limits)

    async def _store_edges(self) -> None:
        if not self._tables:
            return
        edges = await to_thread.run_sync(self._combine_tables)
        self._tables, self._minutes = [], set()
        if len(edges):
            rows = await to_thread.run_sync(encode_resource_edges, edges, self._tenant, self._version)
            await self._store.queries.insert(RESOURCE_EDGES.edges, (), rows, limits=self._limits)
            self._stored.update(np.unique(edges.start).tolist())

    def _combine_tables(self) -> EdgeTable:
        edges = EdgeTable.concatenate(self._tables)
        if len(self._tables) > 1:
            edges = edges.merge("start", *EDGE).with_unique_buckets()
        minutes, counts = np.unique(edges.start, return_counts=True)
        self._skipped.update(minutes[counts > MAX_EDGES].tolist())
        return edges[~np.isin(edges.start, list(self._skipped))]

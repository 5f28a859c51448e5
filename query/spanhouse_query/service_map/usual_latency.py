"""The latency of the nodes and edges of the service map, and its usual value: that of the day before a time range."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EDGE, LATENCIES, EdgeKey
from spanhouse_calls.spans import SERVICE
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.answer import Place, build_latencies
from spanhouse_query.service_map.edges import align_window
from spanhouse_query.service_map.node_names import resolve_nodes
from spanhouse_query.service_map.nodes import ObservedNode, read_requests
from spanhouse_query.service_map.peer_services import assign_peers
from spanhouse_query.service_map.rollup import EdgeQuery, read_rollup
from spanhouse_query.services.percentiles import percentile_intervals
from spanhouse_query.store_access.time_range import TimeRange

_CALLS = EdgeQuery(("stored", "calls", "errors", *LATENCIES))


class LatencySample(NamedTuple):
    """Stored calls or requests. intervals: confidence intervals of their median and their p95."""

    stored: int
    p95: int
    intervals: list[list[float]]


@dataclass(frozen=True, slots=True)
class MapLatencies:
    """The latencies in a period. That of an edge is the one that its caller sees, or the wait in a queue."""

    nodes: dict[Place, LatencySample] = field(default_factory=dict)
    edges: dict[EdgeKey, LatencySample] = field(default_factory=dict)

    @property
    def nbytes(self) -> int:
        names = [*(place.name for place in self.nodes), *(edge.client + edge.server for edge in self.edges)]
        return sum(600 + len(name) for name in names)


def measure_latencies(requests: EdgeTable, edges: EdgeTable) -> MapLatencies:
    """Return the latencies of a map. requests: the result of `read_requests`."""
    calls = edges.calls.merge(*EDGE)
    latencies = MapLatencies()
    for table, side in ((requests, "server_ns"), (calls[calls.server_type != SERVICE], "client_ns")):
        callees = table.merge("server", "server_type")
        for edge, sample in _list_samples(callees, side):
            latencies.nodes[Place(edge.server, edge.server_type)] = sample
    for side in ("server_ns", "client_ns"):
        latencies.edges.update(row for row in _list_samples(calls, side) if row[0].client_type != "messaging")
    latencies.edges.update(row for row in _list_samples(calls, "gap_ns") if row[0].client_type == "messaging")
    return latencies


def _list_samples(table: EdgeTable, side: str) -> Iterator[tuple[EdgeKey, LatencySample]]:
    sketches = table.latencies[side]
    p95 = np.round(sketches.quantiles([0.95])[:, 0]).astype(np.int64)
    intervals = np.stack(list(percentile_intervals(side, sketches).values()), axis=1)
    samples = map(LatencySample, sketches.n.tolist(), p95.tolist(), intervals.tolist())
    return (row for row in zip(table.edges(), samples, strict=True) if row[1].stored)


async def read_usual_latencies(context: RequestContext, window: TimeRange) -> MapLatencies:
    """Return the latencies of the day before a time range, from rollups. They are cached for up to a minute."""
    start = (window.start - DAY_NS) // HOUR_NS * HOUR_NS
    day = align_window(TimeRange(start, window.start), context.reader.now, context.settings.retention)
    minute = context.reader.now // MINUTE_NS
    return await context.cache.read(("usual latencies", day), lambda: _read(context, day), version=minute)


async def read_usual_p95(context: RequestContext, window: TimeRange, min_calls: int) -> dict[Place, int]:
    """Return the usual p95 of each node that had at least `min_calls` requests."""
    nodes = (await read_usual_latencies(context, window)).nodes
    return {place: sample.p95 for place, sample in nodes.items() if sample.stored >= min_calls}


async def read_usual_call_p95(
    context: RequestContext, window: TimeRange, min_calls: int
) -> dict[tuple[Place, Place], int]:
    """Return the same for the calls from one node to another. Of several connections, the busiest one counts."""
    edges = (await read_usual_latencies(context, window)).edges
    return {
        (Place(edge.client, edge.client_type), Place(edge.server, edge.server_type)): sample.p95
        for edge, sample in sorted(edges.items(), key=lambda item: item[1].stored)
        if sample.stored >= min_calls
    }


async def _read(context: RequestContext, day: TimeRange) -> MapLatencies:
    requests, ((tables, _), names) = await run_both(
        read_requests(context, day),
        run_both(read_rollup(context, day, _CALLS, lambda *_: True, use_cache=True), context.reader.fetch_node_names()),
    )
    edges = await to_thread.run_sync(EdgeTable.concatenate, tables)
    edges = await assign_peers(context.reader, edges, day, names.services, ())
    return await to_thread.run_sync(lambda: measure_latencies(requests, resolve_nodes(edges, names)))


def list_calls(edges: EdgeTable) -> dict[tuple[Place, Place], ObservedNode]:
    """Return each callee as one of its callers sees it, by caller and callee."""
    calls = edges.calls.merge("client", "client_type", "server", "server_type")
    counts = (calls.counts[name].tolist() for name in ("stored", "calls", "errors"))
    rows = zip(calls.edges(), *counts, build_latencies(calls.latencies["client_ns"]), strict=True)
    return {
        (Place(edge.client, edge.client_type), callee): ObservedNode(
            place=callee, stored_spans=stored, requests=requests, errors=errors, latency_ns=latency
        )
        for edge, stored, requests, errors, latency in rows
        for callee in [Place(edge.server, edge.server_type)]
    }

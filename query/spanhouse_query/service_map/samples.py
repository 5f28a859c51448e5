"""The errors and the latency by which the nodes and edges of the service map are judged, and their usual values."""

from collections.abc import Mapping
from functools import partial

import numpy as np
from anyio import to_thread
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EDGE, LATENCIES, EdgeKey
from spanhouse_calls.spans import SERVICE
from spanhouse_runtime.concurrently import run_both

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.answer import Place, build_latencies
from spanhouse_query.service_map.edges import MapEdges, align_window, assign_nodes
from spanhouse_query.service_map.node_names import resolve_nodes
from spanhouse_query.service_map.nodes import ObservedNode, read_requests
from spanhouse_query.service_map.rollup import EdgeQuery, read_rollup
from spanhouse_query.service_map.scope import select_rows
from spanhouse_query.services.judgement import SampleSource, usual_period
from spanhouse_query.services.percentiles import percentile_intervals
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import Sample

_CALLS = EdgeQuery(("stored", "calls", "errors", *LATENCIES))

type MapSamples = Mapping[Place | EdgeKey, Sample]


def measure_map(requests: EdgeTable, edges: EdgeTable) -> MapSamples:
    """Return the samples of a map. requests: the result of `read_requests`."""
    calls = edges.calls
    services, peers = measure_callees(requests, "server_ns"), measure_callees(calls[calls.server_type != SERVICE])
    return dict([*services.items(), *peers.items(), *measure_edges(edges).items()])


def measure_callees(calls: EdgeTable, side: str = "client_ns") -> dict[Place, Sample]:
    """Return a sample for each node that is called. side: the latency that counts."""
    callees = calls.merge("server", "server_type")
    samples = zip(callees.edges(), _list_samples(callees, side), strict=True)
    return {Place(edge.server, edge.server_type): sample for edge, sample in samples}


def measure_edges(edges: EdgeTable) -> dict[EdgeKey, Sample]:
    """Return a sample for each edge. Its latency is the wait in a queue, or else that of the caller if it is known."""
    calls = edges.calls.merge(*EDGE)
    rows = zip(
        calls.edges(), *(_list_samples(calls, side) for side in ("gap_ns", "client_ns", "server_ns")), strict=True
    )
    return {
        edge: wait if edge.client_type == "messaging" else callee if caller.p95 is None else caller
        for edge, wait, caller, callee in rows
    }


def _list_samples(table: EdgeTable, side: str) -> list[Sample]:
    sketches = table.latencies[side]
    values = np.round(sketches.quantiles([0.95])[:, 0]).astype(np.int64).tolist()
    p95 = [value if n else None for value, n in zip(values, sketches.n.tolist(), strict=True)]
    intervals = np.stack(list(percentile_intervals(side, sketches).values()), axis=1)
    counts = (table.counts[name].tolist() for name in ("stored", "calls", "errors"))
    return list(map(Sample, *counts, p95, intervals.tolist(), strict=True))


async def read_usual_samples(context: RequestContext, window: TimeRange) -> MapSamples:
    """Return the samples of the `usual_period` of a time range, from rollups. They are cached for up to a minute."""
    period = align_window(usual_period(context, window), context.reader.now, context.settings.retention)
    name = "map rollups", context.shows_sidecars
    return await SampleSource(context, name, partial(_read, context)).read_past(period)


async def read_usual_p95(context: RequestContext, window: TimeRange, min_calls: int) -> dict[Place, int]:
    """Return the usual p95 of each node that had at least `min_calls` requests."""
    samples = await read_usual_samples(context, window)
    nodes = ((key, sample) for key, sample in samples.items() if isinstance(key, Place))
    return {place: sample.p95 for place, sample in nodes if sample.p95 and sample.stored >= min_calls}


async def _read(context: RequestContext, day: TimeRange) -> MapSamples:
    requests, ((tables, _), names) = await run_both(
        read_requests(context, day),
        run_both(read_rollup(context, day, _CALLS, lambda *_: True, use_cache=True), context.reader.fetch_node_names()),
    )
    edges, _ = await select_rows(context, await to_thread.run_sync(EdgeTable.concatenate, tables), day)
    edges = await assign_nodes(context, MapEdges(edges, day, tiers=(), live=None), names.services)
    return await to_thread.run_sync(lambda: measure_map(requests, resolve_nodes(edges, names)))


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

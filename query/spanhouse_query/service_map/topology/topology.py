"""The topology: service instances with their location and health, and the calls between them.

It depends only on the stored spans and on the time that it describes. `topology.reports` adds reported values.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Literal

import numpy as np
from anyio import to_thread
from pydantic import Field
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import MINUTE_NS
from starlette.responses import Response

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, WindowParameters
from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.drawing import Drawing, DrawnNode
from spanhouse_query.service_map.edges import MapEdges, align_window
from spanhouse_query.service_map.nodes import list_nodes, summarize_requests
from spanhouse_query.service_map.samples import read_usual_p95
from spanhouse_query.service_map.selection import check_attribute
from spanhouse_query.service_map.service_map import build_edges
from spanhouse_query.service_map.topology.answer import (
    Analysis,
    HealthStatus,
    NodeState,
    Topology,
    TopologyEdge,
    TopologyNode,
)
from spanhouse_query.service_map.topology.graph import GraphAnalysis, analyze_graph, count_pairs
from spanhouse_query.service_map.topology.health import build_network, build_regions, find_problems
from spanhouse_query.service_map.topology.links import EdgeCalls, Link, find_links, find_neighbors, list_calls
from spanhouse_query.service_map.topology.partitions import find_partitions
from spanhouse_query.service_map.topology.peers import INSTANCE, TopologyPeer, charge_analysis, read_observations
from spanhouse_query.store_access import compute_budget
from spanhouse_query.store_access.reader import Meta, format_range
from spanhouse_query.store_access.time_range import TimeRange

REGION = "cloud.region"
MAX_NODES = 5_000
MAX_EDGES = 10_000
# From the best status to the worst.
_COLORS: dict[HealthStatus, str] = {"healthy": "green", "degraded": "yellow", "unhealthy": "red", "unknown": "gray"}
_WORST_STATE_FIRST: tuple[NodeState, ...] = ("failing", "silent", "slower")


class TopologyParameters(WindowParameters):
    """Parameters of the topology."""

    always_compares = True

    group_by: str = Field(
        INSTANCE,
        min_length=1,
        examples=["host.name"],
        description="The resource attribute that identifies peers. Resources without it are named by their service.",
    )
    region_by: str = Field(
        REGION,
        min_length=1,
        examples=["cloud.availability_zone"],
        description="The resource attribute with the region of a peer.",
    )
    slow: Duration | None = Field(
        None,
        examples=["200ms"],
        description="Nodes with this p95 or a higher one are degraded. By default, the limit of a node is twice its "
        "p95 of the day before.",
    )
    min_calls: int = Field(
        10,
        ge=1,
        description="Number of requests that a node needs for its errors and latency to count, and of calls that two "
        "nodes need for their absence in the next window not to be chance.",
    )
    format: Literal["json", "dot", "mermaid"] = Field("json", description="JSON, Graphviz DOT or a Mermaid flowchart.")


async def topology(context: RequestContext, parameters: TopologyParameters) -> Topology | Response:
    """Return the topology at the end of the time range, or now if that is earlier."""
    return await compute_budget.within_deadline(_topology(replace(context, shows_sidecars=True), parameters))


async def _topology(context: RequestContext, parameters: TopologyParameters) -> Topology | Response:
    if parameters.group_by != INSTANCE:
        await check_attribute(context.reader, parameters.group_by, "group_by")
    if parameters.region_by != REGION:
        await check_attribute(context.reader, parameters.region_by, "region_by")
    now = context.reader.now
    window = align_window(parameters.range, now)
    # The previous window is as long as the elapsed part of this one, in whole minutes.
    minutes = window.elapsed(now).align(MINUTE_NS)
    previous_window = align_window(TimeRange(2 * minutes.start - minutes.end, minutes.start), now)

    async def read_usual() -> dict[Place, int]:
        return await read_usual_p95(context, window, parameters.min_calls) if parameters.slow is None else {}

    # One deadline covers about 25 statements, so those that are independent run at the same time.
    (peers, current, previous), usual_p95 = await run_both(
        read_observations(
            context, window, previous_window, group_by=parameters.group_by, region_by=parameters.region_by
        ),
        read_usual(),
    )
    meta = await context.reader.meta(
        **current.meta,
        kept_from=context.spans_missing_before(previous_window.start),
        sampling=current.sampling or summarize_requests(peers),
    )
    answer = await to_thread.run_sync(
        _analyze, peers, current, previous, usual_p95, window.elapsed(now), parameters, meta, abandon_on_cancel=True
    )
    return answer if parameters.format == "json" else _draw(answer).response(parameters.format)


def _analyze(
    peers: Sequence[TopologyPeer],
    current_edges: MapEdges,
    previous_edges: MapEdges,
    usual_p95: Mapping[Place, int],
    elapsed: TimeRange,
    parameters: TopologyParameters,
    meta: Meta,
) -> Topology:
    """Compute the response for the end of `elapsed`. Raises TimeoutError soon after the request's deadline."""
    current, previous = list_calls(current_edges.table), _list_previous(previous_edges, current_edges, elapsed.end)
    charge_analysis(len(current) + len(previous), "edges")
    present = {peer.place for peer in peers if peer.is_present} | {place for edge in current for place in edge.ends}
    links = find_links(current, previous, present, parameters.min_calls)
    graph = analyze_graph((place for place in present if place.type != "user"), count_pairs(current))
    compute_budget.check_deadline()
    nodes = build_nodes(
        list_nodes(peers, current_edges.table, TopologyPeer, is_grouped=True),
        links,
        graph,
        usual_p95,
        elapsed,
        parameters,
    )
    compute_budget.check_deadline()
    shown_nodes, shown_edges = limit_size(nodes, current)
    keys = {(*edge.client, *edge.server, edge.connection) for edge in shown_edges}
    rows = np.array([key in keys for key in current_edges.table.edges()], bool)
    edges = build_edges(replace(current_edges, table=current_edges.table[rows]), elapsed.end)
    compute_budget.check_deadline()
    analysis = Analysis(
        betweenness="exact" if graph.pivots is None else "sampled",
        pivots=graph.pivots,
        closeness="exact" if graph.pivots is None else "left out",
        clusters="modularity" if graph.uses_modularity else "components",
        nodes_left_out=len(nodes) - len(shown_nodes),
        edges_left_out=len(current) - len(shown_edges),
    )
    return Topology(
        nodes=shown_nodes,
        edges=[TopologyEdge(**vars(edge), reliability=1 - edge.error_ratio) for edge in edges],
        clusters=list(graph.clusters),
        partitions=find_partitions(current, previous, present, parameters.min_calls),
        regions=build_regions(nodes, links, elapsed.end),
        network=build_network(nodes, links, elapsed.end),
        analysis=analysis,
        previous=format_range(previous_edges.window),
        previous_sampling=previous_edges.sampling,
        meta=meta.model_copy(update={"truncated": bool(analysis.nodes_left_out or analysis.edges_left_out)}),
    )


def _list_previous(previous: MapEdges, current: MapEdges, now: int) -> list[EdgeCalls]:
    """List the previous calls, with only as many stored ones as the current sample would have shown.

    One in 15 traces lacks a link with ten calls half of the time, which must not look like a partition.
    """
    edges = list_calls(previous.table)
    seconds, previous_seconds = current.matched_seconds(now), previous.matched_seconds(now)
    if not current.inexact or seconds >= previous_seconds:
        return edges
    return [replace(edge, stored_calls=int(edge.stored_calls * seconds / previous_seconds)) for edge in edges]


def build_nodes(
    observed_nodes: Sequence[TopologyPeer],
    links: Sequence[Link],
    graph: GraphAnalysis,
    usual_p95: Mapping[Place, int],
    elapsed: TimeRange,
    parameters: TopologyParameters,
) -> list[TopologyNode]:
    """Return service instances and other nodes for the response, with their health at the end of `elapsed`."""
    neighbors = find_neighbors(links)
    clusters = {Place(node.name, node.type): cluster.id for cluster in graph.clusters for node in cluster.nodes}
    nodes = []
    for node in observed_nodes:
        works: Mapping[Place, bool] = neighbors.get(node.place, {})
        # An instance is compared with its service, because it may have replaced another one.
        places = [Place(name, "service") for name in node.services] or [node.place]
        usual = max(usual_p95.get(place, 0) for place in places) or None
        problems = list(
            find_problems(node, works, elapsed, slow=parameters.slow, usual_p95=usual, min_calls=parameters.min_calls)
        )
        status: HealthStatus = max((status for status, _, _ in problems), key=list(_COLORS).index, default="healthy")
        state: NodeState = min((state for _, _, state in problems), key=_WORST_STATE_FIRST.index, default="healthy")
        nodes.append(
            TopologyNode(
                name=node.place.name,
                type=node.place.type,
                services=list(node.services),
                named_by_service=node.is_named_by_service,
                location=node.location,
                status="unknown" if node.place.type == "user" else status,
                state="unknown" if node.place.type == "user" else state,
                reasons=[reason for _, reason, _ in problems],
                first_seen=None if node.first_seen is None else str(node.first_seen),
                last_seen=None if node.last_seen is None else str(node.last_seen),
                requests=round(node.requests),
                errors=round(node.errors),
                latency_ns=node.latency_ns,
                reliability=1 - node.errors / node.requests if node.requests else None,
                neighbours=len(works),
                reachable=sum(works.values()),
                centrality=graph.centrality.get(node.place),
                cluster=clusters.get(node.place),
            )
        )
    return nodes


def limit_size(
    nodes: Sequence[TopologyNode],
    edges: Sequence[EdgeCalls],
    *,
    max_nodes: int = MAX_NODES,
    max_edges: int = MAX_EDGES,
) -> tuple[list[TopologyNode], list[EdgeCalls]]:
    """Select the most important nodes and edges, so that the response does not become too large.

    Nodes that are not healthy come first, then those with the most requests. Of the edges between selected nodes, those
    with the most calls are returned.
    """
    by_importance = sorted(nodes, key=lambda node: (node.status == "healthy", -node.requests))
    places = {node.place for node in by_importance[:max_nodes]}
    between = [edge for edge in edges if places.issuperset(edge.ends)]
    busiest = sorted(range(len(between)), key=lambda number: -between[number].calls)[:max_edges]
    return [node for node in nodes if node.place in places], [between[number] for number in sorted(busiest)]


def _draw(topology: Topology) -> Drawing:
    """Draw the topology. Colors show health, dashed edges the calls between nodes that are now separated."""
    nodes = {}
    for node in topology.nodes:
        # The service is left out if the name of the instance starts with it.
        service = [name for name in node.services if len(node.services) == 1 and not node.name.startswith(name)]
        lines = [*service, node.name, *([node.location.region] if node.location.region else [])]
        nodes[node.place] = DrawnNode(lines, f"fillcolor={_COLORS[node.status]}", ("((", f")):::{node.status}"))
    lost_calls = [calls for partition in topology.partitions for calls in partition.lost]
    ends = [(Place(calls.client, calls.client_type), Place(calls.server, calls.server_type)) for calls in lost_calls]
    return Drawing(
        name="topology",
        nodes=nodes,
        edges=topology.edges,
        is_sampled=topology.meta.has_estimated_counts,
        lost=[pair for pair in dict.fromkeys(ends) if nodes.keys() >= set(pair)],
        dot="shape=circle, style=filled, fontname=Helvetica",
        mermaid=[
            f"  classDef {status} fill:{color},color:{'white' if color in ('green', 'red') else 'black'}"
            for status, color in _COLORS.items()
        ],
    )

"""Rules for the health of the nodes of a topology, of its regions and of the whole network.

A node is a service instance, a database or a queue. It is healthy unless `find_problems` finds that it is silent, fails
or is slow. Regions and the network are summaries of their service instances, which the API calls peers. They have two
main figures: the share of healthy peers, and the connectivity, which is the share of links on which calls succeed.

The manual has these rules in docs/reference/service-map.md and docs/reference/health.md.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from spanhouse_runtime.units import MINUTE_NS, humanize_duration

from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.nodes import ObservedNode
from spanhouse_query.service_map.topology.answer import (
    HealthStatus,
    Network,
    NodeState,
    Region,
    RegionStatus,
    TopologyNode,
)
from spanhouse_query.service_map.topology.links import Link, measure_connectivity
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import (
    INSTANCE_SLOWDOWN,
    UNHEALTHY_RATIO,
    is_failing,
)

_MIN_SILENCE = 5 * MINUTE_NS
_DEGRADED_SILENCE = 0.25  # as a share of the time range

# A healthy region reaches both of its limits. A degraded one reaches at least one of its own.
_HEALTHY_PEER_RATIO = 0.8
_HEALTHY_CONNECTIVITY = 0.9
_DEGRADED_PEER_RATIO = 0.5
_DEGRADED_CONNECTIVITY = 0.7


class NodeProblem(NamedTuple):
    """Why a node is not healthy. status: how severe the problem is. state: what kind of problem it is."""

    status: HealthStatus
    reason: str
    state: NodeState


def find_problems(
    node: ObservedNode,
    neighbors: Mapping[Place, bool],
    window: TimeRange,
    *,
    slow: int | None,
    usual_p95: int | None,
    min_calls: int,
) -> Iterator[NodeProblem]:
    """Yield the reasons why a node is not healthy at the end of a time range, each with its status and state.

    neighbors: for each node that exchanges calls with this node, whether a call between them succeeded.
    slow: the 95th percentile of latency, in nanoseconds, from which a node is degraded.
    usual_p95: the percentile in its past. Without `slow`, the node is compared with it.
    min_calls: number of requests that a node needs for its errors and latency to count.
    """
    for status, reason in _judge_silence(node, window):
        yield NodeProblem(status, reason, "silent")
    for status, reason in judge_errors(node, min_calls):
        yield NodeProblem(status, reason, "failing")
    for status, reason in judge_latency(node, slow, usual_p95, min_calls):
        yield NodeProblem(status, reason, "slower")
    if neighbors and not any(neighbors.values()):
        reason = f"no call between it and any of its neighbours ({len(neighbors)}) succeeds"
        yield NodeProblem("degraded", reason, "failing")


def _judge_silence(node: ObservedNode, window: TimeRange) -> Iterator[tuple[HealthStatus, str]]:
    """Yield a status and a reason if a service has stopped sending spans. Other nodes never send any."""
    if node.place.type != "service" or node.last_seen is None:
        return
    silence = window.end - node.last_seen
    if silence <= _MIN_SILENCE:
        return
    window_length = window.end - window.start
    reason = f"no span for {silence // MINUTE_NS} min"
    if silence > window_length:
        yield "unhealthy", reason
    elif silence > _DEGRADED_SILENCE * window_length:
        yield "degraded", reason


def judge_errors(node: ObservedNode, min_calls: int) -> Iterator[tuple[HealthStatus, str]]:
    """Yield a status and a reason if too many requests of a node fail."""
    # With sampling, these are estimates. Only the stored spans count as evidence.
    requests, errors = round(node.requests), round(node.errors)
    if node.stored_spans < min_calls or not is_failing(node.stored_spans, requests, errors, min_calls):
        return
    ratio = errors / requests if requests else 0.0
    status: HealthStatus = "unhealthy" if ratio >= UNHEALTHY_RATIO else "degraded"
    yield status, f"{ratio:.1%} of {requests} requests failed"


def judge_latency(
    node: ObservedNode, slow: int | None, usual_p95: int | None, min_calls: int
) -> Iterator[tuple[HealthStatus, str]]:
    """Yield a status and a reason if p95 reaches the limit `slow`, or without a limit, if it is higher than usual."""
    if node.stored_spans < min_calls:
        return
    p95 = node.latency_ns.p95 or 0
    if slow is not None and p95 >= slow:
        yield "degraded", f"p95 is {humanize_duration(p95)}, {humanize_duration(slow)} or more"
    elif slow is None and usual_p95 and INSTANCE_SLOWDOWN.is_slower(usual_p95, p95):
        yield "degraded", f"p95 is {humanize_duration(p95)}, usually {humanize_duration(usual_p95)}"


def build_regions(nodes: Iterable[TopologyNode], links: Iterable[Link], end: int) -> list[Region]:
    """Return the health of each region at the time `end`, sorted by name. Peers without a region come last."""
    peers: dict[str | None, list[TopologyNode]] = {}
    for node in nodes:
        if node.type == "service":
            peers.setdefault(node.location.region, []).append(node)
    region_of = {peer.place: region for region, members in peers.items() for peer in members}
    inside: dict[str | None, list[Link]] = {region: [] for region in peers}
    across: dict[str | None, list[Link]] = {region: [] for region in peers}
    for link in links:
        # Only services count here, so a link to a database or queue is inside the region of its service.
        regions = {region_of[place] for place in (link.client, link.server) if place in region_of}
        for region in regions:
            if len(regions) == 1:
                inside[region].append(link)
            else:
                across[region].append(link)
    names = sorted(peers, key=lambda name: (name is None, name or ""))
    return [_build_region(name, peers[name], inside[name], across[name], end) for name in names]


def _build_region(
    name: str | None, peers: Sequence[TopologyNode], inside: Sequence[Link], across: Sequence[Link], end: int
) -> Region:
    healthy = sum(peer.status == "healthy" for peer in peers)
    health_ratio = healthy / len(peers)
    connectivity = measure_connectivity(inside)
    return Region(
        region=name,
        status=judge_region(health_ratio, connectivity),
        total_peers=len(peers),
        healthy_peers=healthy,
        health_ratio=health_ratio,
        connectivity=connectivity,
        cross_region_health=measure_connectivity(across) if across else None,
        last_assessed=str(end),
    )


def judge_region(health_ratio: float, connectivity: float) -> RegionStatus:
    if health_ratio >= _HEALTHY_PEER_RATIO and connectivity >= _HEALTHY_CONNECTIVITY:
        return "healthy"
    if health_ratio >= _DEGRADED_PEER_RATIO or connectivity >= _DEGRADED_CONNECTIVITY:
        return "degraded"
    return "critical"


def build_network(nodes: Iterable[TopologyNode], links: Sequence[Link], end: int) -> Network:
    """Return the summary of all peers. Its latency is the mean of their medians, whatever their traffic."""
    peers = [node for node in nodes if node.type == "service"]
    statuses = [peer.status for peer in peers]
    medians = [peer.latency_ns.p50 for peer in peers if peer.latency_ns.p50 is not None]
    return Network(
        total_peers=len(peers),
        healthy_peers=statuses.count("healthy"),
        degraded_peers=statuses.count("degraded"),
        unhealthy_peers=statuses.count("unhealthy"),
        average_latency_ns=round(sum(medians) / len(medians)) if medians else 0,
        connectivity=measure_connectivity(links),
        last_updated=str(end),
    )

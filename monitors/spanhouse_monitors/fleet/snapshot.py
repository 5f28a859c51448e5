"""The present state of the hosts and checks of this store, as histograms that upstream tiers can merge."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from functools import partial

from anyio import to_thread
from spanhouse_query.interface.tenant_data import Reader

from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.checks.state import CheckState
from spanhouse_monitors.nodes.node import Node
from spanhouse_monitors.nodes.nodes import Nodes
from spanhouse_monitors.nodes.signals import read_peer_durations
from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.places import Place, merge_small_places
from spanhouse_monitors.upstream.rollups import Rollups, build_key

FLEET = "fleet."
REPORT, NODES, CHECKS = "fleet.report", "fleet.nodes", "fleet.checks"
CPU, MEMORY, DISK = "fleet.cpu", "fleet.memory", "fleet.disk"
LINKS, LINK_DURATION = "fleet.links", "fleet.link.duration"
PEER = "peer."


async def read_snapshot(
    nodes: Nodes, agreement: Agreement, reader: Reader, min_nodes: int, *, withholds: bool = False
) -> Rollups:
    """Return the snapshot at the time of the reader. min_nodes: size of the smallest group."""
    now = reader.now // 1_000_000
    all_nodes, states = await nodes.read_machines(reader.tenant, now), await agreement.states(reader.tenant, now)
    window = nodes.peer_window(reader.tenant)
    durations = await read_peer_durations(reader, now, window) if any(node.watchers for node in all_nodes) else {}
    return await to_thread.run_sync(
        partial(build_snapshot, withholds=withholds), all_nodes, dict(states), durations, min_nodes
    )


def build_snapshot(
    nodes: Sequence[Node],
    states: Mapping[str, CheckState],
    durations: Mapping[tuple[str, str], float],
    min_nodes: int,
    *,
    withholds: bool = False,
) -> Rollups:
    """Return histograms in which each node, check and pair of a watcher and a node is one value.

    withholds: whether to leave out the groups that have fewer than `min_nodes` nodes even after merging.
    """
    rollups: Rollups = defaultdict(Histogram)

    def record(metric: str, attributes: Mapping[str, str], value: float | None = 1, unit: str = "") -> None:
        if value is not None:
            rollups[build_key(metric, unit, attributes)].record(value)

    # Also without hosts, so that the upstream tier learns that they are gone.
    record(REPORT, {})
    zones = {node.agent.id: Place(node.agent.region, node.agent.zone) for node in nodes}
    groups = merge_small_places(Counter(zones.values()), min_nodes)
    sizes = Counter(groups[zone] for zone in zones.values())
    withheld_groups = {group for group, size in sizes.items() if withholds and size < min_nodes}
    groups_of_location: defaultdict[str, set[Place]] = defaultdict(set)
    for node in nodes:
        group = groups[zones[node.agent.id]]
        if group in withheld_groups:
            continue
        groups_of_location[node.agent.location].add(group)
        record(NODES, {**group.attributes(), "status": node.status})
        for metric, share in ((CPU, node.cpu), (MEMORY, node.memory), (DISK, node.disk)):
            record(metric, group.attributes(), share)
        for watcher in node.watchers:
            if watcher.is_reachable is not None and groups[zones[watcher.agent.id]] not in withheld_groups:
                link = groups[zones[watcher.agent.id]].attributes() | group.attributes(PEER)
                record(LINKS, link, int(watcher.is_reachable))
                if watcher.is_reachable:
                    record(LINK_DURATION, link, durations.get((watcher.agent.id, node.agent.id)), "s")
    # A check runs from several groups, so its count in a region is not the sum of those in the zones.
    for state in states.values():
        in_zones = {group for location in state.locations for group in groups_of_location[location]}
        in_regions = {Place(group.region) for group in in_zones}
        for level, places in (("zone", in_zones), ("region", in_regions), ("total", {Place()})):
            for place in places:
                record(CHECKS, {**place.attributes(), "level": level, "state": state.state})
    for key, histogram in list(rollups.items()):
        if withholds and key.metric in (CPU, MEMORY, DISK, LINKS, LINK_DURATION) and histogram.count < min_nodes:
            del rollups[key]
    return rollups

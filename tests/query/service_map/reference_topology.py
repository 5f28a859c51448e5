"""Reference of the topology in plain Python (docs/guides/service-map.md)."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from tests.query.service_map.instances import Instance

QUEUE = ("queue", "messaging")
DATABASE = ("db", "database")
MIN_CALLS = 10
Node = tuple[str, str]
Pair = tuple[Node, Node]


@dataclass(frozen=True)
class Calls:
    """Calls of one minute. A caller or callee may be the queue, a callee the database."""

    client: Node
    server: Node
    times: int
    failed: int = 0


@dataclass(frozen=True)
class Plan:
    """Calls and instances that are alive, in the previous window (before) and the current one (now)."""

    instances: Sequence[Instance]
    before: Sequence[Calls]
    now: Sequence[Calls]
    alive_before: Collection[Node]
    alive_now: Collection[Node]


def name_of(instance):
    return instance.id or instance.service, "service"


def check_topology(plan, topology):
    """Check the topology of a plan."""
    homes = {name_of(instance): instance.region or None for instance in plan.instances}
    present = set(plan.alive_now) | _ends(plan.now)
    nodes_of_windows = present | set(plan.alive_before) | {place for place in _ends(plan.before) if place in homes}
    links = _links(plan, present)
    nodes = {(node["name"], node["type"]): node for node in topology["nodes"]}
    assert set(nodes) == nodes_of_windows
    for place, node in nodes.items():
        neighbors = {other for ends in links if place in ends for other in ends if other != place}
        reachable = {other for other in neighbors if links.get((place, other)) or links.get((other, place))}
        assert (node["neighbours"], node["reachable"]) == (len(neighbors), len(reachable)), place
        assert node["status"] == _status(plan, place, present, bool(neighbors), bool(reachable)), place
        assert (node["centrality"] is not None) == (place in present), place
    assert _partitions(plan, present, homes) == [
        ({frozenset(part) for part in partition["parts"]}, partition["calls"]) for partition in topology["partitions"]
    ]
    _check_regions(topology, homes, links, {place: node["status"] for place, node in nodes.items()})


def _ends(calls):
    return {place for call in calls for place in (call.client, call.server)}


def _total(calls, ends, of):
    return sum(of(call) for call in calls if (call.client, call.server) == ends)


def _links(plan, present):
    """Return links, and whether each works."""
    links = {}
    for client, server in {(call.client, call.server) for call in (*plan.before, *plan.now)}:
        if client == server or client not in present or server not in present:
            continue
        ends = (client, server)
        good = _total(plan.now, ends, lambda call: call.times - call.failed)
        most = max(_total(calls, ends, lambda call: call.times) for calls in (plan.before, plan.now))
        if good or most >= MIN_CALLS:
            links[ends] = good > 0
    return links


def _status(plan, place, present, has_neighbors, has_reachable):
    """Return the status of a node. All durations are short."""
    if place not in present:
        return "unhealthy"
    requests_to_place = [call for call in plan.now if call.server == place]
    requests, errors = sum(call.times for call in requests_to_place), sum(call.failed for call in requests_to_place)
    if requests >= MIN_CALLS and errors / requests >= 0.25:
        return "unhealthy"
    if requests >= MIN_CALLS and errors / requests >= 0.05:
        return "degraded"
    return "degraded" if has_neighbors and not has_reachable else "healthy"


def _groups(pairs, nodes):
    """Return connected components."""
    groups = [{place} for place in nodes]
    for node, other in pairs:
        connected = [group for group in groups if node in group or other in group]
        groups = [group for group in groups if group not in connected] + [set().union(*connected)]
    return groups


def _partitions(plan, present, homes):
    def passes_on(ends):
        return ends[0] != ends[1] and DATABASE not in ends

    frequent = [
        call
        for call in plan.before
        if passes_on((call.client, call.server))
        and all(place == QUEUE or place in present for place in (call.client, call.server))
        and _total(plan.before, (call.client, call.server), lambda calls: calls.times)
        + _total(plan.before, (call.server, call.client), lambda calls: calls.times)
        >= MIN_CALLS
    ]
    before = _without_dead_end(frequent, frequent)
    everyone = {*homes, QUEUE}
    after = _without_dead_end(plan.now, [*plan.before, *plan.now])
    now = _groups([(call.client, call.server) for call in after if passes_on((call.client, call.server))], everyone)
    partitions = []
    for group in _groups([(call.client, call.server) for call in before], _ends(before)):
        parts = [{place for place in group & part if place != QUEUE} for part in now]
        lost_calls = [
            call
            for call in before
            if call.client in group and not any(call.client in part and call.server in part for part in now)
        ]
        if sum(bool(part) for part in parts) > 1:
            names = {frozenset(name for name, _ in part) for part in parts if part}
            partitions.append((names, sum(call.times for call in lost_calls)))
    return sorted(
        partitions, key=lambda partition: (-partition[1], sorted((sorted(part) for part in partition[0]), key=_by_size))
    )


def _without_dead_end(calls, observed_calls):
    """Leave out the queue, unless it was both sent to and received from in `observed_calls`."""
    if any(call.client == QUEUE for call in observed_calls) and any(call.server == QUEUE for call in observed_calls):
        return calls
    return [call for call in calls if QUEUE not in (call.client, call.server)]


def _by_size(part):
    return -len(part), part


def _check_regions(
    topology,
    homes,
    links,
    statuses,
):
    peers = {place: home for place, home in homes.items() if place in statuses}
    assert [region["region"] for region in topology["regions"]] == sorted(
        set(peers.values()), key=lambda name: name or "~"
    )
    for region in topology["regions"]:
        members = {place for place, home in peers.items() if home == region["region"]}
        healthy = sum(statuses[place] == "healthy" for place in members)
        assert (region["total_peers"], region["healthy_peers"]) == (len(members), healthy)
        assert region["health_ratio"] == healthy / len(members)
        touching = {ends: works for ends, works in links.items() if members & set(ends)}
        across = [works for ends, works in touching.items() if (set(ends) & set(peers)) - members]
        inside = [works for ends, works in touching.items() if not (set(ends) & set(peers)) - members]
        assert region["connectivity"] == _share(inside)
        assert region["cross_region_health"] == (_share(across) if across else None)
        is_healthy = healthy / len(members) >= 0.8 and _share(inside) >= 0.9
        is_degraded = healthy / len(members) >= 0.5 or _share(inside) >= 0.7
        assert region["status"] == ("healthy" if is_healthy else "degraded" if is_degraded else "critical")
    network = topology["network"]
    assert network["connectivity"] == _share(list(links.values()))
    for status in ("healthy", "degraded", "unhealthy"):
        assert network[f"{status}_peers"] == sum(statuses[place] == status for place in peers)


def _share(works):
    return sum(works) / len(works) if works else 1.0

"""Detection of partitions: service instances that called each other before, and still run, but no longer do so."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence

from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.topology.answer import LostCalls, Partition
from spanhouse_query.service_map.topology.graph import number_components
from spanhouse_query.service_map.topology.links import EdgeCalls

_MAX_LOST = 20


def find_partitions(
    current: Sequence[EdgeCalls], previous: Sequence[EdgeCalls], present: Collection[Place], min_calls: int
) -> list[Partition]:
    """Find groups of service instances that called each other before, and are now separated.

    The groups with the most lost calls come first. Instances are connected by calls in either direction, directly or
    through queues. In the previous time range this takes at least `min_calls` calls between two nodes, as fewer can be
    missing by chance, and both nodes must still be present. In the current time range, one call is enough, even if it
    failed.
    """
    now = number_components(
        edge.ends for edge in _without_dead_ends(filter(_connects_peers, current), [*current, *previous])
    )
    candidates = [
        edge
        for edge in previous
        if _connects_peers(edge) and all(place.type == "messaging" or place in present for place in edge.ends)
    ]
    frequent = _with_min_calls(candidates, min_calls)
    connecting = _without_dead_ends(frequent, frequent)
    before = number_components(edge.ends for edge in connecting)
    lost_calls: dict[int, list[EdgeCalls]] = {}
    for edge in connecting:
        if now.get(edge.client, edge.client) != now.get(edge.server, edge.server):
            lost_calls.setdefault(before[edge.client], []).append(edge)
    parts: dict[int, dict[int | Place, list[str]]] = {component: {} for component in lost_calls}
    for place, component in before.items():
        if place.type == "service" and component in lost_calls:
            parts[component].setdefault(now.get(place, place), []).append(place.name)
    partitions = [
        _describe(list(names.values()), lost_calls[component]) for component, names in parts.items() if len(names) > 1
    ]
    return sorted(partitions, key=lambda partition: (-partition.calls, partition.parts))


def _describe(parts: Sequence[list[str]], lost_calls: Sequence[EdgeCalls]) -> Partition:
    return Partition(
        parts=sorted((sorted(part) for part in parts), key=lambda part: (-len(part), part)),
        calls=sum(edge.calls for edge in lost_calls),
        last_minute=str(max(edge.last_minute for edge in lost_calls) * SECOND_NS),
        lost=[
            LostCalls(
                client=edge.client.name,
                client_type=edge.client.type,
                server=edge.server.name,
                server_type=edge.server.type,
                connection=edge.connection,
                calls=edge.calls,
                minute=str(edge.last_minute * SECOND_NS),
                trace=edge.trace,
            )
            for edge in sorted(lost_calls, key=lambda edge: (-edge.calls, edge.ends, edge.connection))[:_MAX_LOST]
        ],
    )


def _connects_peers(edge: EdgeCalls) -> bool:
    """Return whether an edge can connect peers. Databases and external hosts do not forward calls."""
    return edge.client != edge.server and all(place.type in ("service", "messaging") for place in edge.ends)


def _without_dead_ends(edges: Iterable[EdgeCalls], observed_edges: Sequence[EdgeCalls]) -> list[EdgeCalls]:
    """Remove edges of queues that forward no messages: in `observed_edges`, they only receive or only send."""
    queues = {edge.client for edge in observed_edges} & {edge.server for edge in observed_edges}
    return [edge for edge in edges if all(place.type == "service" or place in queues for place in edge.ends)]


def _with_min_calls(edges: Sequence[EdgeCalls], min_calls: int) -> list[EdgeCalls]:
    """Return the edges between nodes that exchanged at least `min_calls` calls, in both directions together."""
    call_counts: Counter[frozenset[Place]] = Counter()
    for edge in edges:
        call_counts[frozenset(edge.ends)] += edge.stored_calls
    return [edge for edge in edges if call_counts[frozenset(edge.ends)] >= min_calls]

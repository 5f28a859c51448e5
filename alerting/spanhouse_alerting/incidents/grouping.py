"""The decision which alerts belong to the same incident."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence

from spanhouse_alerting.alert import Alert
from spanhouse_alerting.incidents.call_graph import CallGraph, Reachability
from spanhouse_alerting.incidents.incident import nodes_of

_PATTERN_NODES = 5


def nodes_of_alerts(alerts: Iterable[Alert]) -> list[str]:
    """Return the nodes of alerts in the order of their first mention."""
    return list(dict.fromkeys(node for alert in alerts for node in nodes_of(alert.labels)))


def connect(groups: Sequence[Sequence[Alert]], graph: CallGraph) -> list[list[int]]:
    """Return the indexes of the groups of alerts that belong together, in ascending order.

    Two groups belong together if they have a node in common, if a node of one calls a node of the other over edges that
    became worse, if both call a node over edges that fail or became slower, or if they have alerts whose name or
    `type` fires on five nodes. Fewer calls to a common node connect nothing: any failing client makes fewer calls.
    """
    worse = Reachability(graph.calls_with("failing", "slower", "quieter"))
    degraded = Reachability(graph.calls_with("failing", "slower"))
    alerting_nodes = set(nodes_of_alerts(alert for group in groups for alert in group))
    patterns = _find_patterns(alert for group in groups for alert in group)
    parents = list(range(len(groups)))

    def root_of(index: int) -> int:
        while parents[index] != index:
            parents[index] = parents[parents[index]]
            index = parents[index]
        return index

    owners: dict[Hashable, int] = {}
    for index, group in enumerate(groups):
        nodes = nodes_of_alerts(group)
        related_nodes = degraded.called_by(nodes) | (worse.called_by(nodes) & alerting_nodes)
        for feature in (*related_nodes, *(kind for alert in group for kind in _kinds(alert) if kind in patterns)):
            parents[root_of(index)] = root_of(owners.setdefault(feature, index))
    components: defaultdict[int, list[int]] = defaultdict(list)
    for index in range(len(groups)):
        components[root_of(index)].append(index)
    return list(components.values())


def _kinds(alert: Alert) -> list[tuple[str, str]]:
    return [("name", alert.name), *([("type", alert.labels["type"])] if alert.labels.get("type") else [])]


def _find_patterns(alerts: Iterable[Alert]) -> set[tuple[str, str]]:
    """Return the names and types of alerts that fire on many nodes. Each alert without a node counts as one."""
    places: defaultdict[tuple[str, str], set[Hashable]] = defaultdict(set)
    for alert in alerts:
        for kind in _kinds(alert):
            places[kind].add(nodes_of(alert.labels) or alert.key)
    return {kind for kind, own in places.items() if len(own) >= _PATTERN_NODES}

"""The origins that explain each alert. An origin is a node at which a considerable part of some alert's harm begins.

    proxy → frontend → catalog: 60 failures
                     → payment: 30 failures, and 3 more of `frontend` begin there

The alerts of `proxy` and `frontend` have the origins `catalog` and `payment`, of which `catalog` is the main one.
`frontend` is none. Nodes with a common reason, such as one new error of all their callers, are one origin.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Set
from typing import NamedTuple

from spanhouse_alerting.incidents.call_graph import CallGraph, call_of, symptom_of
from spanhouse_alerting.incidents.grouping import environments_of, nodes_of_alerts
from spanhouse_alerting.incidents.harm_paths import HarmPaths
from spanhouse_alerting.incidents.incident import nodes_of
from spanhouse_alerting.records.alert import Alert

# An alert needs more to choose an origin than to stay with it, so that the noise of a minute does not move it.
_MIN_SHARE, _MIN_SHARE_TO_STAY = 0.25, 0.1
_MIN_UNPROVEN_SHARE = 0.6


class Origin(NamedTuple):
    """share: of the harm of an alert. is_own: whether the alert is about one of the nodes."""

    nodes: frozenset[str]
    share: float
    is_own: bool


class Origins:
    """The origins of alerts according to one call graph.

    independent: nodes that have been origins for too long to be the effect of a fault that shows only now.
    """

    def __init__(self, graph: CallGraph, alerts: Collection[Alert], independent: Set[str]) -> None:
        self._graph = graph
        self._independent = independent
        slow_alerts = (alert for alert in alerts if alert.state == "firing" and symptom_of(alert) == "slower")
        self._slow_nodes = set(nodes_of_alerts(slow_alerts))
        self._paths: dict[int, HarmPaths] = {}
        for alert in sorted(alerts, key=lambda alert: nodes_of(alert.labels)):  # the order decides where cycles end
            self._prove_main_origin(alert)
        self._candidates = {id(alert): self._trace(alert) for alert in alerts}
        # An alert about a call knows of harm that the graph does not show, so the graph cannot speak for its client.
        unexplained = (alert for alert in alerts if alert.state == "firing" and not self._candidates[id(alert)])
        self._doubtful = {call[0] for alert in unexplained if symptom_of(alert) and (call := call_of(alert))}

    def of(self, alert: Alert) -> list[Origin]:
        """Return the origins of an alert: its own node first, and then the largest. Many small ones leave only one."""
        origins = self._candidates[id(alert)]
        origins = [origin for origin in origins if origin.share >= _MIN_SHARE] or origins[:1]
        origins.sort(key=lambda origin: not origin.is_own)
        is_in_doubt = not self._doubtful.isdisjoint(nodes_of(alert.labels))
        return [origin for origin in origins if origin.is_own or not is_in_doubt]

    def explains(self, nodes: Iterable[str], alert: Alert) -> bool:
        """Return whether an alert may stay with the origins of its incident."""
        share = sum(origin.share for origin in self._candidates[id(alert)] if not origin.nodes.isdisjoint(nodes))
        return share >= _MIN_SHARE_TO_STAY

    def _follow(self, alert: Alert) -> tuple[CallGraph, HarmPaths, Mapping[str, float]]:
        """Return the graph of an alert, its paths, and the share of the alert's harm that begins at each node."""
        symptom, nodes = symptom_of(alert), nodes_of(alert.labels)
        graph = self._graph.of(environments_of([alert]))
        if id(graph) not in self._paths:
            self._paths[id(graph)] = HarmPaths(
                graph, follows_effects=True, independent=self._independent, slow_nodes=self._slow_nodes
            )
        paths = self._paths[id(graph)]
        return graph, paths, paths.shares(symptom, nodes[-1]) if symptom and nodes else {}

    def _prove_main_origin(self, alert: Alert) -> None:
        """Accept the node below an alert that has most of its harm as an origin, also for other alerts.

        The alert itself shows that its harm is no chance. That it has no deeper origin needs more evidence.
        """
        _, paths, shares = self._follow(alert)
        main_nodes = {node for node, share in shares.items() if share >= _MIN_UNPROVEN_SHARE}
        paths.proven |= main_nodes.difference(nodes_of(alert.labels)[-1:])

    def _trace(self, alert: Alert) -> list[Origin]:
        """Return the proven origins of an alert, the largest first, unless they leave most of its harm unexplained."""
        graph, paths, node_shares = self._follow(alert)
        nodes = nodes_of(alert.labels)
        shares: defaultdict[frozenset[str], float] = defaultdict(float)
        for node, share in node_shares.items():
            if node in paths.proven:
                shares[graph.common_reasons.get(node, frozenset([node]))] += share
        if sum(shares.values()) < _MIN_SHARE:
            return []
        origins = [Origin(group, share, nodes[-1] in group) for group, share in shares.items()]
        return sorted(origins, key=lambda origin: -origin.share)

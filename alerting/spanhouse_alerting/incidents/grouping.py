"""The decision which groups of alerts belong to the same incident: those with one origin, or else connected ones.

Alerts that the graph does not explain, such as those of users' rules for other metrics, join an open incident of their
node and environment. They also join one if calls that have become worse, or that have an alert with `client` and
`server`, lead from both to a common node. They never connect two origins. An incident that has only such alerts, all
older than 15 minutes, takes no alerts about failures or latency.

The kinds of harm are failures, latency and missing requests. If failures begin while a slowdown lasts, they stay in its
incident. A relapse continues an incident, unless the origin had recovered and now fails with another error.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence, Set
from functools import cache
from itertools import chain
from typing import NamedTuple

from spanhouse_query.interface.tenant_data import Reader

from spanhouse_alerting.incidents.call_graph import Call, CallGraph, Reachability, Symptom, symptom_of
from spanhouse_alerting.incidents.incident import nodes_of
from spanhouse_alerting.records.alert import Alert

_PATTERN_NODES = 5
_SERVICE_LABELS = ("service", "service_name", "spanhouse_service", "server")


def nodes_of_alerts(alerts: Iterable[Alert]) -> list[str]:
    """Return the nodes of alerts in the order of their first mention."""
    return list(dict.fromkeys(node for alert in alerts for node in nodes_of(alert.labels)))


def environments_of(alerts: Iterable[Alert]) -> set[str]:
    """Return the environments in the labels of alerts, and in those of the series that they stand for."""
    names = set()
    for alert in alerts:
        series = alert.coverage.series if alert.coverage else ()
        names |= {labels.get("environment", "") for labels in (alert.all_labels, *series)}
    return names - {""}


def select_alerts(reader: Reader, alerts: Iterable[Alert]) -> list[Alert]:
    """Return the alerts of the reader's environment, and those without one."""
    return [alert for alert in alerts if not reader.environment or reader.shows(environments_of([alert]))]


def are_apart(environments: Set[str], others: Set[str]) -> bool:
    """Return whether alerts concern different environments. Those without any may concern each."""
    return bool(environments and others) and environments.isdisjoint(others)


class Extent(NamedTuple):
    """Where the harm of a group begins, and the nodes that it has reached.

    is_old: whether no alert has come lately.
    kind: its worst kind of harm. noticed_at: when a rule last began to report harm.
    noticeable_until: if the harm has ended, until when a rule can begin to report it.
    """

    origins: Collection[str] = ()
    harmed: Collection[str] = ()
    is_old: bool = False
    kind: Symptom | None = None
    noticed_at: int = 0
    noticeable_until: int | None = None

    def is_followed_by(self, other: Extent) -> bool:
        """Return whether another kind of harm has begun after the end of this one. The same kind is a relapse."""
        is_later = self.noticeable_until is not None and self.noticeable_until < other.noticed_at
        return is_later and self.kind is not None and other.kind not in (None, self.kind)


class _Components:
    """Disjoint sets of groups. Each is represented by its lowest index."""

    def __init__(
        self,
        groups: Sequence[Sequence[Alert]],
        incidents: int,
        pinned: Collection[int],
        extents: Sequence[Extent],
        graph: CallGraph,
    ) -> None:
        self._parents = list(range(len(groups)))
        self._groups = groups
        self._environments = [environments_of(group) for group in groups]
        self._incidents = incidents
        self._pinned = pinned
        self._extents = extents
        self._origins = [frozenset(extent.origins) for extent in extents]
        self._harmed = [set(extent.harmed) for extent in extents]
        self._with_callers = cache(graph.with_callers)

    def join(self, index: int, candidates: Iterable[int]) -> bool:
        """Join a group to the first of the candidates that may take it, and return whether there is one."""
        own, roots = self._root_of(index), set(map(self._root_of, candidates))
        if own in roots:
            return True
        for other in sorted(roots):
            if are_apart(self._environments[own], self._environments[other]) or self._have_other_origins(own, other):
                continue
            if self._is_before_harm(own, other) or self._is_before_harm(other, own):
                continue
            if max(own, other) >= self._incidents or not (own in self._pinned or other in self._pinned):
                self._parents[max(own, other)] = min(own, other)
                for values in (self._environments, self._harmed):
                    values[min(own, other)] |= values[max(own, other)]
                self._origins[min(own, other)] |= self._origins[max(own, other)]
                return True
        return False

    def members(self) -> dict[int, list[int]]:
        members: defaultdict[int, list[int]] = defaultdict(list)
        for index in range(len(self._parents)):
            members[self._root_of(index)].append(index)
        return members

    def alerts(self, environments: Set[str] = frozenset()) -> dict[int, list[Alert]]:
        """Return the alerts of each set that may concern some environments."""
        return {
            root: [alert for index in members for alert in self._groups[index]]
            for root, members in self.members().items()
            if not are_apart(environments, self._environments[root])
        }

    def _have_other_origins(self, first: int, second: int) -> bool:
        """Return whether the origins of two sets differ, or those of one cannot explain the harm in the other."""
        known, other = (first, second) if self._origins[first] else (second, first)
        if self._origins[other]:
            return self._origins[known].isdisjoint(self._origins[other])
        return bool(self._origins[known]) and not self._harmed[other] <= self._with_callers(self._origins[known])

    def _is_before_harm(self, index: int, other: int) -> bool:
        """Return whether a set would hide the outage in another, as that of an old full disk or a past fault would."""
        if self._extents[index].is_followed_by(self._extents[other]):
            return True
        has_harm = self._harmed[index] or self._origins[index]
        return self._extents[index].is_old and not has_harm and bool(self._harmed[other])

    def _root_of(self, index: int) -> int:
        while self._parents[index] != index:
            self._parents[index] = self._parents[self._parents[index]]
            index = self._parents[index]
        return index


def has_calls(alert: Alert, graph: CallGraph) -> bool:
    """Return whether an alert is about a node of the graph. A service may be newer than the graph."""
    if "check_name" in alert.labels:
        return False
    may_be_new = alert.active_at > graph.read_at and any(map(alert.labels.get, _SERVICE_LABELS))
    return (may_be_new and not graph.is_overdue) or not graph.nodes.isdisjoint(nodes_of(alert.labels))


def connect(
    groups: Sequence[Sequence[Alert]],
    graph: CallGraph,
    incidents: int = 0,
    pinned: Collection[int] = (),
    *,
    names_since: int = 0,
    extents: Sequence[Extent] = (),
) -> list[list[int]]:
    """Return the indexes of the groups of alerts that belong together, in ascending order.

    incidents: how many of the first groups are incidents already.
    pinned: those of them that accept new alerts, but are not merged with another incident.
    names_since: a group is joined by the names of its alerts only if one has fired since this time.
    extents: that of each group. Groups with different origins stay apart, whatever else connects them.
    """
    extents = extents or [Extent()] * len(groups)
    components = _Components(groups, incidents, pinned, extents, graph)
    origins = [extent.origins for extent in extents]
    # An alert without an origin prefers the incident that begins at its node to one that only affects it.
    by_origin = sorted(range(len(groups)), key=lambda index: not origins[index])
    _join_equal(components, {index: origins[index] or nodes_of_alerts(groups[index]) for index in by_origin})
    _join_equal(components, {index: [*nodes_of_alerts(own), *_objectives(own)] for index, own in enumerate(groups)})
    for environments in [{name} for name in sorted(environments_of(chain(*groups)))] + [set()]:
        alerts = components.alerts(environments)
        if not environments:
            alerts = {index: own for index, own in alerts.items() if not environments_of(own)}
        _join_by_calls(components, alerts, graph.of(environments))
    without_calls = {
        index: own
        for index, own in components.alerts().items()
        if not any(has_calls(alert, graph) for alert in own)
        and (index >= incidents or any((alert.fired_at or 0) >= names_since for alert in own))
    }
    patterns = _find_patterns(chain(*without_calls.values()))
    kinds = {index: sorted(patterns.intersection(chain(*map(_kinds, own)))) for index, own in without_calls.items()}
    _join_equal(components, kinds)
    return list(components.members().values())


def _join_equal(components: _Components, features: Mapping[int, Iterable[Hashable]]) -> None:
    """Join the groups that have a feature in common."""
    owners: defaultdict[Hashable, list[int]] = defaultdict(list)
    for index, own in features.items():
        for feature in own:
            if not components.join(index, owners[feature]):
                owners[feature].append(index)


def _join_by_calls(components: _Components, groups: Mapping[int, Sequence[Alert]], graph: CallGraph) -> None:
    if len(groups) > 1:
        alerts = list(chain(*groups.values()))
        nodes = {index: set(nodes_of_alerts(own)) for index, own in groups.items()}
        graph = graph.with_alerts(alerts)
        _join_callers(components, nodes, Reachability(_explaining_calls(alerts, graph)))
        _join_quiet_callees(components, nodes, graph)


def _join_callers(components: _Components, nodes: dict[int, set[str]], calls: Reachability) -> None:
    """Join the groups whose problems lead to a common node.

    Only the deepest nodes of a group count, and a caller joins only one of the problems below it. So a shared caller
    connects nothing.
    """
    below = cache(lambda node: calls.called_by([node]))
    origins: dict[int, set[str]] = {}
    for index, own in nodes.items():
        deepest = (node for node in own if all(node in below(callee) for callee in below(node) & own))
        origins[index] = calls.called_by(deepest)
    owners: defaultdict[str, list[int]] = defaultdict(list)
    for index in sorted(origins, key=lambda index: len(origins[index])):
        if not components.join(index, (owner for node in origins[index] for owner in owners[node])):
            for node in origins[index]:
                owners[node].append(index)


def _join_quiet_callees(components: _Components, nodes: dict[int, set[str]], graph: CallGraph) -> None:
    """Join each group whose only symptom is that it gets fewer calls to one of its callers."""
    degraded = {node for call in graph.calls_with("failing", "slower") for node in call}
    callers = Reachability((server, client) for client, server in graph.calls_with("failing", "slower", "quieter"))
    owners: defaultdict[str, list[int]] = defaultdict(list)
    for index, own in nodes.items():
        for node in own:
            owners[node].append(index)
    for index, own in nodes.items():
        if degraded.isdisjoint(own):
            components.join(index, (owner for node in callers.called_by(own) - own for owner in owners[node]))


def _explaining_calls(alerts: Iterable[Alert], graph: CallGraph) -> list[Call]:
    """Return the edges that fail or became slower. A node that has edges with the symptom of its alerts keeps those."""
    symptoms: defaultdict[str, set[Symptom]] = defaultdict(set)
    for alert in alerts:
        if symptom := symptom_of(alert):
            for node in nodes_of(alert.labels):
                symptoms[node].add(symptom)
    calls = graph.calls_with("failing", "slower")
    matching = {call for call in calls if graph.symptoms[call] & symptoms[call[0]]}
    explained = {client for client, _ in matching}
    return [call for call in calls if call in matching or call[0] not in explained]


def _objectives(alerts: Iterable[Alert]) -> list[tuple[str, str]]:
    """Return the objectives that have no node to connect their alerts."""
    return [("slo", alert.labels["slo"]) for alert in alerts if "slo" in alert.labels and not nodes_of(alert.labels)]


def _kinds(alert: Alert) -> list[tuple[str, str]]:
    return [("name", alert.name), *([("type", alert.labels["type"])] if alert.labels.get("type") else [])]


def _find_patterns(alerts: Iterable[Alert]) -> set[tuple[str, str]]:
    """Return the names and types of alerts that fire on many nodes. Each alert without a node counts as one."""
    places: defaultdict[tuple[str, str], set[Hashable]] = defaultdict(set)
    for alert in alerts:
        for kind in _kinds(alert):
            places[kind].add(nodes_of(alert.labels) or alert.key)
    return {kind for kind, own in places.items() if len(own) >= _PATTERN_NODES}

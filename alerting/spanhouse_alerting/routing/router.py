"""The router, which knows where an alert goes and what suppresses it."""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, product
from typing import NamedTuple

from spanhouse_alerting.incidents.call_graph import harm_of
from spanhouse_alerting.incidents.case import is_budget_alert
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.alert import AUTOMATIC_LABELS, INCIDENT_LABEL, SEVERITIES, Alert, Labels, Severity
from spanhouse_alerting.records.matchers import matches
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.alertmanager_file import AlertmanagerFile
from spanhouse_alerting.routing.policies import Escalation, Maintenance
from spanhouse_alerting.routing.silence_index import MatchingSilences, SilenceIndex
from spanhouse_alerting.routing.time_intervals import TimeInterval
from spanhouse_alerting.routing.tree import GroupIdentity, Node, build_tree, escalation_node, subscription_node

type _Inhibition = tuple[int, tuple[str, ...], bool]
"""The index of an inhibit rule, the values of its `equal` labels, and whether an alert may match both of its sides."""

_MAX_CACHED = 50_000
_ANY_AUTOMATIC_VALUE = "\0"


class Placement(NamedTuple):
    node: Node
    group: GroupIdentity


@dataclass(frozen=True, slots=True)
class Suppression:
    """Why nobody is notified of an alert: ids of silences, fingerprints of alerts and names of time intervals."""

    silenced_by: tuple[str, ...] = ()
    inhibited_by: tuple[str, ...] = ()
    muted_by: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.silenced_by or self.inhibited_by or self.muted_by)


@dataclass(frozen=True, slots=True)
class AlertGroup:
    """The firing alerts that a route groups together. route: the one that they have matched."""

    receiver: str
    key: str
    labels: Labels
    alerts: tuple[Alert, ...]
    route: Node


@dataclass(slots=True)
class Routing:
    """What follows from the labels of an alert."""

    labels: Labels
    routes: tuple[Placement, ...]
    escalations: tuple[Placement, ...]
    maintenance: tuple[TimeInterval, ...]
    source_of: tuple[_Inhibition, ...]
    target_of: tuple[_Inhibition, ...]
    silences: MatchingSilences


def named_receivers(labels: Labels) -> set[str]:
    """Return the names that the label `receiver` lists with commas."""
    return {name.strip() for name in labels.get("receiver", "").split(",")} - {""}


class Router:
    """The routing configuration of a tenant. The file must define the names that the policies use.

    subscriptions: receivers without a route. They get the alerts that name them, and all from their severity on.
    """

    def __init__(
        self,
        file: AlertmanagerFile,
        maintenance: Sequence[Maintenance] = (),
        escalations: Sequence[Escalation] = (),
        subscriptions: Mapping[str, Severity | None] | None = None,
    ) -> None:
        intervals = file.intervals_by_name
        self.file = file
        self.subscriptions = subscriptions or {}
        self._forwarding = {receiver.name for receiver in file.receivers if receiver.alertmanager_configs}
        self._root = build_tree(file)
        self._subscription_nodes = {name: subscription_node(name, self._root) for name in self.subscriptions}
        self._escalations = [escalation_node(escalation, self._root) for escalation in escalations]
        self._windows = [(window.matchers, intervals[name]) for window in maintenance for name in window.time_intervals]
        self._inhibit_rules = [(rule.source, rule.target, rule.equal) for rule in file.inhibit_rules]
        self._routings: dict[Hashable, Routing] = {}
        self._indexed_state: tuple[TenantState, int] | None = None
        self._sources: dict[_Inhibition, str] = {}

    def receivers_of(self, alert: Alert) -> list[str]:
        """Return the receivers of all matching routes, each once."""
        return list(dict.fromkeys(node.receiver for node, _ in self.routing(alert.key, alert).routes))

    def follows_label(self, receiver: str) -> bool:
        """Return whether the routes of the file send an alert to the receiver that its label `receiver` names."""
        return any(node.receiver == receiver for node in self._root.match({"receiver": receiver}))

    def follows_incidents(self, node: Node) -> bool:
        """Return whether a route reports incidents. An Alertmanager needs each alert, because it groups them itself."""
        groups_by_incident = INCIDENT_LABEL in node.group_by or "incident" in node.group_by
        return groups_by_incident and node.receiver not in self._forwarding

    def is_in_maintenance(self, labels: Labels, now: int) -> bool:
        return any(matches(matchers, labels) and interval.contains(now) for matchers, interval in self._windows)

    def groups(self, state: TenantState) -> list[AlertGroup]:
        """Return the firing alerts, including suppressed ones, by their current routes and `group_by`."""
        placements: dict[str, Placement] = {}
        alerts: defaultdict[str, list[Alert]] = defaultdict(list)
        for key, alert in state[Alert].items():
            for node, group in self.routing(key, alert).routes if alert.state == "firing" else ():
                placements[group.id] = Placement(node, group)
                alerts[group.id].append(alert)
        groups = (
            AlertGroup(group.receiver, group.key, group.labels, tuple(alerts[group.id]), node)
            for node, group in placements.values()
        )
        return sorted(groups, key=lambda group: (list(group.labels.items()), group.receiver))

    def suppression(self, alert: Alert, state: TenantState, now: int) -> Suppression:
        """Return what suppresses an alert. Time intervals of routes count only if they mute all its routes."""
        routing = self.routing(alert.key, alert)
        silenced_by, muted_by = self.find_mutes(alert, state, now)
        if all(by_route := [node.muted_by(now) for node, _ in routing.routes]):
            muted_by += [name for names in by_route for name in names]
        sources = self.inhibiting_alerts(state) if routing.target_of else {}
        return Suppression(
            tuple(dict.fromkeys(silenced_by)),
            tuple(dict.fromkeys(sources[target] for target in routing.target_of if target in sources)),
            tuple(dict.fromkeys(muted_by)),
        )

    def find_mutes(self, alert: Alert, state: TenantState, now: int) -> tuple[list[str], list[str]]:
        """Return the ids of the silences and the names of the maintenance windows that cover an alert.

        The alert of a caller is also covered if the same alert about each origin of its harm would be.
        """
        index = SilenceIndex.at(state, now)
        silence_ids, windows = list[str](), list[str]()
        for alerts in ([alert], _restate_for_origins(alert, state)) if index.active or self._windows else ():
            ids, names = list[Sequence[str]](), list[Sequence[str]]()
            for routing in (self.routing(own.key, own) for own in alerts):
                ids.append(routing.silences.ids(index))
                names.append([interval.name for interval in routing.maintenance if interval.contains(now)])
                if not (ids[-1] or names[-1]):
                    break
            else:
                silence_ids += chain(*ids)
                windows += chain(*names)
        return silence_ids, windows

    def routing(self, key: str, alert: Alert) -> Routing:
        """Return the routing of the alert with a fingerprint, from the cache if possible."""
        cache_key = key, alert.incident, alert.merged_from, alert.former_names, *alert.service_labels.items()
        routing = self._routings.get(cache_key)
        if routing is None:
            if len(self._routings) >= _MAX_CACHED:
                self._routings.clear()
            routing = self._routings[cache_key] = self._route(alert)
        return routing

    def inhibiting_alerts(self, state: TenantState) -> dict[_Inhibition, str]:
        """Return the fingerprint of a firing source for each inhibition that is in effect. Silenced sources count."""
        if self._inhibit_rules and self._indexed_state != (state, state.revision):
            self._indexed_state = state, state.revision
            self._sources = {
                source: key
                for key, alert in state[Alert].items()
                if alert.state == "firing"
                for source in self.routing(key, alert).source_of
            }
        return self._sources

    def _match(self, labels: Labels, severity: Severity) -> list[Node]:
        named, reached = named_receivers(labels), SEVERITIES[: SEVERITIES.index(severity) + 1]
        names = (name for name, minimum in self.subscriptions.items() if name in named or minimum in reached)
        return [*self._root.match(labels), *(self._subscription_nodes[name] for name in names)]

    def _route(self, alert: Alert) -> Routing:
        labels, severity = alert.routed_labels, alert.severity
        source_of: list[_Inhibition] = []
        target_of: list[_Inhibition] = []
        for index, (source, target, equal) in enumerate(self._inhibit_rules):
            is_source, is_target = matches(source, labels), matches(target, labels)
            # Alerts that match both sides inhibit neither themselves nor each other.
            for values in _list_equal_values(alert, equal, is_source=True) if is_source else ():
                source_of += [(index, values, True), (index, values, is_target)]
            if is_target:
                target_of += [(index, own, not is_source) for own in _list_equal_values(alert, equal, is_source=False)]
        return Routing(
            labels,
            tuple(Placement(node, node.group_of(labels)) for node in self._match(labels, severity)),
            tuple(Placement(node, node.group_of(labels)) for node in self._escalations if node.match(labels)),
            tuple(interval for matchers, interval in self._windows if matches(matchers, labels)),
            tuple(source_of),
            tuple(target_of),
            MatchingSilences(labels),
        )


def _restate_for_origins(alert: Alert, state: TenantState) -> Iterator[Alert]:
    """Yield an alert about harm as it would be for each origin, unless that harm may also begin elsewhere."""
    incident = state[Incident].get(alert.incident)
    if incident and not incident.suspects and (harm_of(alert) or is_budget_alert(alert)):
        for node in incident.origins:
            yield replace(alert, labels={**alert.labels, "service": node, "server": node})


def _list_equal_values(alert: Alert, names: Sequence[str], *, is_source: bool) -> Iterator[tuple[str, ...]]:
    """Yield the values by which a source and a target find each other.

    An automatic label also equals a missing one, because only some alerts can get it.
    """
    labels, automatic, choices = alert.routed_labels, alert.automatic_labels, []
    for name in names:
        values = [labels.get(name, "")]
        if name in automatic:
            values.append(_ANY_AUTOMATIC_VALUE if is_source else "")
        elif name in AUTOMATIC_LABELS and name not in labels and not is_source:
            values.append(_ANY_AUTOMATIC_VALUE)
        choices.append(values)
    return product(*choices)

"""The edges of the service map, and which of them have become worse. `graph_reading.py` reads them from rollups."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Literal

from spanhouse_alerting.incidents.call_errors import Obstacle
from spanhouse_alerting.incidents.incident import nodes_of
from spanhouse_alerting.records.alert import Alert

type Call = tuple[str, str]
"""The names of a client and a server."""
type Symptom = Literal["failing", "slower", "quieter"]

_SYMPTOMS: dict[str, Symptom] = {"errors": "failing", "high-latency": "slower"}
TRAFFIC_ALERTS = ("TrafficCollapsed", "ServiceSilent")


@dataclass(frozen=True, slots=True)
class Harm:
    """The failures, or the nanoseconds, that exceed the usual ones.

    nodes: in the requests or calls that each node received.
    calls: on each edge.
    affected: the nodes at which that is more than chance.
    scattered: edges with too few calls to be judged, which together explain most of the harm of their client.
    """

    nodes: Mapping[str, float] = field(default_factory=dict)
    calls: Mapping[Call, float] = field(default_factory=dict)
    affected: Set[str] = frozenset()
    scattered: Sequence[Call] = ()


@dataclass(frozen=True, slots=True)
class Reason:
    """The error of the calls to a node. culprit: the client, if a database has rejected its statements."""

    error: str
    is_unanswered: bool = False
    obstacle: Obstacle | None = None
    culprit: str = ""


@dataclass(frozen=True)
class CallGraph:
    """Who calls whom. Times are in milliseconds.

    first_calls: when each edge was first seen in the compared ranges.
    peers: the nodes that are no services, such as databases and queues.
    services: all that have sent spans, also those without calls, such as workers of jobs.
    requests: the number of recent requests or calls to each node.
    common_reasons: for a node that fails for the same reason as others, all these nodes, and their dead host or flooded
    queue. For a database that rejects the statements of a client, only this client.
    reasons: the dominant new error of the calls to each node.
    unreached: the services that have no span for most of the failures that begin at them.
    dead_hosts: the only host of an unreached service, if nothing runs on it any more.
    floods: for a queue that delivers far more messages than usual, how many times as many.
    failing_routes: the services and request names with a failure in the last two minutes; None if that is unknown.
    read_at: the end of the compared ranges. Nothing is known about what began later.
    by_environment: the graph of each environment, if the spans have several.
    is_overdue: whether a newer graph has not come in time. Alerts then join on less evidence, to avoid a flood.
    """

    first_calls: Mapping[Call, int] = field(default_factory=dict)
    symptoms: Mapping[Call, Set[Symptom]] = field(default_factory=dict)
    peers: Set[str] = frozenset()
    services: Set[str] = frozenset()
    harm: Mapping[Symptom, Harm] = field(default_factory=dict)
    requests: Mapping[str, float] = field(default_factory=dict)
    common_reasons: Mapping[str, frozenset[str]] = field(default_factory=dict)
    reasons: Mapping[str, Reason] = field(default_factory=dict)
    unreached: Set[str] = frozenset()
    dead_hosts: Mapping[str, str] = field(default_factory=dict)
    floods: Mapping[str, float] = field(default_factory=dict)
    failing_routes: Set[tuple[str, str]] | None = None
    read_at: int = 0
    by_environment: Mapping[str, CallGraph] = field(default_factory=dict)
    is_overdue: bool = False

    @cached_property
    def nodes(self) -> Set[str]:
        return {*self.services, *(node for call in self.first_calls for node in call)}

    @cached_property
    def _reversed_calls(self) -> Reachability:
        return Reachability((server, client) for client, server in self.first_calls)

    def of(self, environments: Collection[str]) -> CallGraph:
        """Return the graph of the only one of these environments, or else that of all."""
        return self.by_environment.get(next(iter(environments)), self) if len(environments) == 1 else self

    def has_recovered(self, alert: Alert) -> bool:
        """Return whether the route of an alert no longer fails, so that the failures of its service are not its own."""
        if self.failing_routes is None or "request" not in alert.labels or symptom_of(alert) != "failing":
            return False
        return (alert.labels.get("service", ""), alert.labels["request"]) not in self.failing_routes

    def calls_with(self, *symptoms: Symptom) -> list[Call]:
        return [call for call, own in self.symptoms.items() if not own.isdisjoint(symptoms)]

    def with_callers(self, nodes: Iterable[str]) -> set[str]:
        """Return some nodes and those that call them, also indirectly."""
        return self._reversed_calls.called_by(nodes)

    def callers_of(self, node: str, alerts: Iterable[Alert]) -> set[str]:
        """Return the nodes that call a node, also indirectly, according to the graph or to the labels of alerts."""
        labelled = Reachability((server, client) for client, server in filter(None, map(call_of, alerts)))
        nodes = self._reversed_calls.called_by([node])
        while (extended := labelled.called_by(nodes)) != nodes:
            nodes = self._reversed_calls.called_by(extended)
        return nodes - {node}

    def without_symptoms(self) -> CallGraph:
        """Return only who calls whom, which stays true for much longer than the rest."""
        plain = CallGraph(self.first_calls, peers=self.peers, services=self.services, read_at=self.read_at)
        return replace(plain, by_environment=dict.fromkeys(self.by_environment, plain))

    def as_overdue(self) -> CallGraph:
        graphs = {name: graph.as_overdue() for name, graph in self.by_environment.items()}
        return replace(self, by_environment=graphs, is_overdue=True)

    def with_alerts(self, alerts: Sequence[Alert]) -> CallGraph:
        """Return the graph with the symptoms that alerts reveal."""
        symptoms = defaultdict(set, {call: set(own) for call, own in self.symptoms.items()})
        for alert in alerts:
            if call := call_of(alert):
                symptoms[call].add(symptom_of(alert) or "failing")
        for symptom in _SYMPTOMS.values():
            own_alerts = [alert for alert in alerts if symptom_of(alert) == symptom]
            for call in self._infer_calls(own_alerts):
                symptoms[call].add(symptom)
            alerting_nodes = (node for alert in own_alerts for node in nodes_of(alert.labels))
            for call in replace(self, symptoms=symptoms).find_harmed_calls(symptom, alerting_nodes):
                symptoms[call].add(symptom)
        return replace(self, symptoms=dict(symptoms))

    def find_harmed_calls(self, symptom: Symptom, alerting_nodes: Iterable[str] = ()) -> set[Call]:
        """Return the edges with a symptom, and the scattered ones below a node that suffers from it.

        Elsewhere, a scattered edge may have only a stray error or delay, which must not join two incidents.
        """
        harm, calls = self.harm.get(symptom, Harm()), self.calls_with(symptom)
        suffering = Reachability([*harm.scattered, *calls]).called_by([*harm.affected, *alerting_nodes])
        return {*calls, *(call for call in harm.scattered if call[0] in suffering)}

    def _infer_calls(self, alerts: Iterable[Alert]) -> list[Call]:
        """Return the edges between the nodes that have begun to alert since the graph was read."""
        nodes = {node for alert in alerts if alert.active_at > self.read_at for node in nodes_of(alert.labels)}
        if len(nodes) < 2:
            return []
        if self.is_overdue:  # also those that lead through nodes without an alert
            nodes = Reachability(self.first_calls).called_by(nodes) & self._reversed_calls.called_by(nodes)
        return [call for call in self.first_calls if nodes.issuperset(call)]


class Reachability:
    """The nodes that a node calls over some edges, directly or indirectly."""

    def __init__(self, calls: Iterable[Call]) -> None:
        self._servers: defaultdict[str, set[str]] = defaultdict(set)
        for client, server in calls:
            self._servers[client].add(server)

    def called_by(self, clients: Iterable[str]) -> set[str]:
        """Return the clients and all nodes that they call."""
        nodes = set(clients)
        frontier = set(nodes)
        while frontier:
            frontier = {server for client in frontier for server in self._servers.get(client, ())} - nodes
            nodes |= frontier
        return nodes


def symptom_of(alert: Alert) -> Symptom | None:
    return _SYMPTOMS.get(alert.labels.get("type", ""))


def harm_of(alert: Alert) -> Symptom | None:
    """Return the kind of harm that an alert reports. Missing requests are one too, but lead to no origin."""
    return "quieter" if alert.name in TRAFFIC_ALERTS else symptom_of(alert)


def call_of(alert: Alert) -> Call | None:
    """Return the edge that an alert is about."""
    client, server = alert.labels.get("client"), alert.labels.get("server")
    return (client, server) if client and server else None

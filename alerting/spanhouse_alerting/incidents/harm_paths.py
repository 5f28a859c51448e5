"""Where the failures or the added time of a node begin, according to the call graph.

The harm of a node is passed on along its calls, as far as these have harm too:

    web: 100 requests fail      web → auth: 90 calls fail      auth → db: 60 calls fail

So 10 % of the failures of `web` begin at `web`, 30 % at `auth`, and 60 % at `db`.

What remains at a node can still be the effect of a fault below it, in another form. Requests time out because a call
is slow, wait for a thread because others wait for that call, or are refused by a circuit breaker. To find origins, such
harm is passed on too.

Slow calls can be too rare for a significant change. They still count if they make up half of their client's added time,
and that client or one of its callers is slow. A node that becomes slow while its calls fail counts as an effect of
these, even if it has a second fault.
"""

from collections import defaultdict
from collections.abc import Mapping, Set
from functools import cached_property

from spanhouse_runtime.units import SECOND_NS

from spanhouse_alerting.incidents.call_graph import Call, CallGraph, Harm, Symptom

type _Place = tuple[Symptom, str]

_MAX_DEPTH = 30
_MAX_ORIGINS = 16
_MIN_OWN_SHARE = 0.3  # less can be the difference between the counts of requests and of calls
_MIN_TIMEOUT = SECOND_NS
_MIN_BLOCKING_SHARE = 0.2  # a busy process makes all its calls look a little slower


class HarmPaths:
    """follows_effects: whether to pass on effects in another form, except those of the nodes in `independent`.

    slow_nodes: those with an alert about latency, which the graph may have too few requests to confirm.
    proven: the nodes seen so far whose harm is more than chance, and begins there to a considerable part.
    """

    def __init__(
        self,
        graph: CallGraph,
        *,
        follows_effects: bool = False,
        independent: Set[str] = frozenset(),
        slow_nodes: Set[str] = frozenset(),
    ) -> None:
        self._graph = graph
        self._follows_effects = follows_effects
        self._independent = independent
        self._slow_nodes = slow_nodes
        self._calls: defaultdict[_Place, dict[str, float]] = defaultdict(dict)
        self._waits: defaultdict[str, float] = defaultdict(float)
        for symptom, harm in graph.harm.items():
            for (client, server), amount in sorted(harm.calls.items()):
                if client not in graph.peers:
                    self._calls[symptom, client][server] = amount
                elif symptom == "slower":  # a queue does not wait for its consumers
                    self._waits[server] += amount
        self._shares: dict[_Place, Mapping[str, float]] = {}
        self._path: list[_Place] = []
        self.proven: set[str] = set()

    def shares(self, symptom: Symptom, node: str) -> Mapping[str, float]:
        """Return the share of a node's harm that begins at each node, the largest first."""
        place = symptom, node
        if place not in self._shares and node in self._harm(symptom).nodes:
            self._path.append(place)
            largest = sorted(self._divide(symptom, node).items(), key=lambda item: (-item[1], item[0]))
            self._shares[place] = dict(largest[:_MAX_ORIGINS])
            self._path.pop()
        return self._shares.get(place, {})

    def own_harm(self, symptom: Symptom, node: str) -> float:
        return self._harm(symptom).nodes[node] - sum(self._calls[symptom, node].values())

    def _divide(self, symptom: Symptom, node: str) -> Mapping[str, float]:
        harm = self._harm(symptom)
        parts = self._select_open({(symptom, server): part for server, part in self._calls[symptom, node].items()})
        whole = max(harm.nodes[node], sum(parts.values()))
        own = whole - sum(parts.values())
        shares: defaultdict[str, float] = defaultdict(float)
        if reasons := self._select_open(self._find_reasons(symptom, node)):
            for place, weight in reasons.items():
                parts[place] = parts.get(place, 0) + own * weight / sum(reasons.values())
        elif own > 0:
            shares[node] = own / whole
            if node in harm.affected and own >= _MIN_OWN_SHARE * whole:
                self.proven.add(node)
        for place, part in parts.items():
            for origin, share in self.shares(*place).items():
                shares[origin] += share * part / whole
        return shares

    def _find_reasons(self, symptom: Symptom, node: str) -> dict[_Place, float]:
        """Return the harm below a node of which its own harm may be an effect."""
        if not self._follows_effects or node in self._independent:
            return {}
        graph, added_time = self._graph, self._harm("slower").nodes.get(node, 0)
        failing, slower = self._select_changed("failing", node), self._select_changed("slower", node)
        if symptom == "slower":
            limit = _MIN_BLOCKING_SHARE * (added_time - self._waits[node])
            return {place: part for place, part in slower.items() if part >= limit} or failing
        if sum(slower.values()) >= _MIN_TIMEOUT * self.own_harm(symptom, node) > 0:
            return slower
        return {place: part for place, part in failing.items() if "quieter" in graph.symptoms[node, place[1]]}

    @cached_property
    def _changed_calls(self) -> Mapping[Symptom, Set[Call]]:
        """The edges that can have effects. Rare slow calls count too, because their time must match the effect."""
        slower = self._graph.find_harmed_calls("slower", self._slow_nodes)
        return {"failing": set(self._graph.calls_with("failing")), "slower": slower}

    def _select_changed(self, symptom: Symptom, client: str) -> dict[_Place, float]:
        """Return the harm of those calls of a client that have changed."""
        calls, changed = self._calls[symptom, client].items(), self._changed_calls[symptom]
        return {(symptom, server): part for server, part in calls if (client, server) in changed}

    def _select_open(self, parts: Mapping[_Place, float]) -> dict[_Place, float]:
        """Leave out the calls that close a cycle. Their harm stays at the last node."""
        is_too_deep = len(self._path) > _MAX_DEPTH
        return {place: part for place, part in parts.items() if place not in self._path and not is_too_deep}

    def _harm(self, symptom: Symptom) -> Harm:
        return self._graph.harm.get(symptom, Harm())

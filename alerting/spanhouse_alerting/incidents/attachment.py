"""How incidents get their origins, and how alerts follow these.

`proxy → frontend → {catalog, payment}`. `catalog` fails from minute 0 to 6, and `payment` from minute 8:

    minute   origins of frontend's alert   incident of catalog           incident of payment
    2        catalog                       catalog, frontend, proxy
    10       catalog, payment              catalog, frontend, proxy      payment
    12       payment                       nothing fires                 payment, frontend, proxy
    17       payment                       has ended                     payment, frontend, proxy

An origin without a new alert takes one from another incident once two successive graphs show it. No alert leaves an
incident that a user has split or merged. One whose route no longer fails stays where it is, until it ends.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.incidents.call_graph import CallGraph, symptom_of
from spanhouse_alerting.incidents.case import Case, fired_at
from spanhouse_alerting.incidents.grouping import are_apart, environments_of, nodes_of_alerts
from spanhouse_alerting.incidents.origins import Origin, Origins
from spanhouse_alerting.records.alert import Alert

_CORRECTION_TIME = 4 * MINUTE_MS
"""The harm of an origin stays in the graph for five minutes. If it vanishes sooner, it had begun elsewhere."""
_DETECTION_TIME = 2 * MINUTE_MS
"""About how long an origin has existed when the graph shows it."""


class Attachment:
    """Changes the open cases of one round."""

    def __init__(self, cases: Iterable[Case], graph: CallGraph, now: int) -> None:
        self._cases = [case for case in cases if case.incident.ended_at is None and not case.is_closed(now)]
        self._cases.sort(key=lambda case: (case.is_tentative, *case.precedence))
        self._graph = graph
        self._now = now
        independent = {node for case in self._cases if not self._is_young(case) for node in case.incident.origins}
        self._origins = Origins(graph, [alert for case in self._cases for alert in case.alerts], independent)
        self._owners: defaultdict[str, list[Case]] = defaultdict(list)

    def find_origins(self) -> None:
        """Give origins to the cases that have none, or a wrong one. Cases with equal ones are to be merged."""
        settled, open_ = list[Case](), list[Case]()
        for case in self._cases:
            (open_ if self._needs_origin(case) else settled).append(case)
        for case in settled:
            self._set_origins(case, [*case.incident.origins, *self._list_related_nodes(case)])
        # Alerts of callers prefer an origin that has an incident, so the others go first.
        for has_own in (True, False):
            batch = [case for case in open_ if self._has_own_origin(case) == has_own]
            for case, nodes in [(case, self._choose_origins(case)) for case in batch]:
                self._set_origins(case, nodes)

    def move_alerts(self, open_case: Callable[[Alert], Case], *, has_new_graph: bool) -> None:
        """Move the firing alerts that another origin explains. open_case: returns a new, empty case for an alert."""
        self._cases = [case for case in self._cases if case.incident.ended_at is None]
        self._owners.clear()
        for case in self._cases:
            self._set_origins(case, case.incident.origins)
        self._follow_origins()
        if has_new_graph:
            for case in [case for case in self._cases if not case.incident.is_arranged]:
                self._share_alerts(case, open_case)
            self._follow_origins()
            self._list_shared_alerts()
            for case in self._cases:
                self._track_harm(case)

    def _follow_origins(self) -> None:
        """Move alerts to origins that have an incident."""
        for case in [case for case in self._cases if not case.incident.is_arranged]:
            moves: dict[str, tuple[Case, list[Alert]]] = {}
            for alert in _firing(case):
                if self._must_leave(case, alert) and (owner := self._find_owner(self._choose(alert), alert)):
                    moves.setdefault(owner.incident.id, (owner, []))[1].append(alert)
            for owner, alerts in moves.values():
                case.remove(alerts)
                owner.add(alerts)

    def _needs_origin(self, case: Case) -> bool:
        origins = case.incident.origins
        if not origins or case.is_tentative:
            return True
        is_explained = any(self._origins.explains(origins, alert) for alert in case.alerts)
        return not is_explained and self._is_young(case) and not case.incident.is_arranged

    def _choose_origins(self, case: Case) -> Collection[str]:
        incident = case.incident
        if incident.is_arranged:  # its alerts stay together
            return {node for alert in _firing(case) for node in self._find_free_origin(alert)}
        origins = [self._choose(alert) for alert in _firing(case) if self._origins.of(alert)]
        # An origin must be below the former one, and below the alerts that the graph does not explain.
        former = () if case.is_tentative else incident.origins
        unexplained = [alert for alert in case.alerts if symptom_of(alert) and not self._origins.of(alert)]
        above = {*former, *nodes_of_alerts(unexplained)}
        graph, cause = self._graph.of(environments_of(case.alerts)), incident.cause
        origins.sort(key=lambda origin: (not (cause and cause.node in origin.nodes), not origin.is_own))
        fitting = (origin.nodes for origin in origins if not above or above <= graph.with_callers(origin.nodes))
        return next(fitting, former)

    def _choose(self, alert: Alert) -> Origin:
        """Return the origin for an alert: its own node, or else the latest that is firing, or else the main one.

        The graph does not tell the routes of a caller apart, but an earlier origin would have raised its alert earlier.
        """
        origins = self._origins.of(alert)
        if origins[0].is_own:
            return origins[0]
        owners = ((origin, self._find_owner(origin, alert)) for origin in origins)
        origin_times = {
            origin: owner.incident.origin_found_at
            for origin, owner in owners
            if owner and not owner.incident.recovered_at
        }
        return max(origin_times, key=origin_times.__getitem__, default=origins[0])

    def _find_free_origin(self, alert: Alert) -> Collection[str]:
        """Return the nodes of an alert's own origin, or else of the main one that has no incident."""
        origins = self._origins.of(alert)
        return next((origin.nodes for origin in origins if origin.is_own or not self._find_owner(origin, alert)), ())

    def _must_leave(self, case: Case, alert: Alert) -> bool:
        if not (origins := self._origins.of(alert)) or self._has_recovered(alert):
            return False
        if origins[0].is_own:
            return origins[0].nodes.isdisjoint(case.incident.origins)
        return not self._origins.explains(case.incident.origins, alert)

    def _share_alerts(self, case: Case, open_case: Callable[[Alert], Case]) -> None:
        """Give an alert to each origin without an incident that the previous graph has shown too."""
        earlier, suspects = case.incident.suspects, set[str]()
        harmed = [alert for alert in _firing(case) if not self._has_recovered(alert)]
        claims = [(origin, alert) for alert in harmed for origin in self._origins.of(alert)]
        claims.sort(key=lambda claim: (not claim[0].is_own, -claim[0].share, -fired_at(claim[1])))
        for origin, alert in claims:
            if self._find_owner(origin, alert) or (self._origins.of(alert)[0].is_own and not origin.is_own):
                continue
            suspects |= origin.nodes
            if origin.nodes.isdisjoint(earlier) or not any(alert is own for own in case.alerts):
                continue
            if len(_firing(case)) > 1 or self._must_leave(case, alert):
                case.remove([alert])
                self._adopt(open_case(alert), origin, alert)
        case.incident = replace(case.incident, suspects=tuple(sorted(suspects)))

    def _track_harm(self, case: Case) -> None:
        """Record since when the origins are quiet. Harm that returns may have another reason, so its cause is new."""
        incident = case.incident
        if not any(self._origins.explains(incident.origins, alert) for alert in case.alerts):
            if incident.origins and incident.quiet_since is None:
                case.incident = replace(incident, quiet_since=self._now)
        elif incident.quiet_since is not None:
            case.incident = replace(incident, quiet_since=None)
            if self._now - incident.quiet_since >= _DETECTION_TIME:
                case.incident = replace(case.incident, cause=None, noticed_at=self._now - _DETECTION_TIME)
                case.revise(self._now)

    def _list_shared_alerts(self) -> None:
        shared: defaultdict[int, list[str]] = defaultdict(list)
        for case in self._cases:
            for alert in _firing(case):
                for origin in self._origins.of(alert):
                    if (owner := self._find_owner(origin, alert)) and origin.nodes.isdisjoint(case.incident.origins):
                        shared[id(owner)].append(alert.key)
        for case in self._cases:
            case.incident = replace(case.incident, shared_alerts=tuple(sorted(shared[id(case)])))

    def _adopt(self, case: Case, origin: Origin, alert: Alert) -> None:
        """Make an empty case that of an origin, with a first alert."""
        case.incident = replace(case.incident, noticed_at=max(alert.active_at, self._now - _DETECTION_TIME))
        case.add([alert])
        self._cases.append(case)
        self._set_origins(case, origin.nodes)

    def _set_origins(self, case: Case, nodes: Iterable[str]) -> None:
        case.set_origins(nodes, self._now)
        for node in case.incident.origins:
            self._owners[node].append(case)

    def _find_owner(self, origin: Origin, alert: Alert) -> Case | None:
        environments = environments_of([alert])
        owners = (case for node in sorted(origin.nodes) for case in self._owners.get(node, ()))
        return next((case for case in owners if not are_apart(environments, case.environments)), None)

    def _has_own_origin(self, case: Case) -> bool:
        return any(origin.is_own for alert in _firing(case) for origin in self._origins.of(alert))

    def _list_related_nodes(self, case: Case) -> list[str]:
        """Return the nodes with the same reason as an origin, and the origins among those that a user has merged."""
        reasons = self._graph.of(case.incident.environments).common_reasons
        nodes = [other for node in case.incident.origins for other in reasons.get(node, ())]
        if case.incident.is_arranged:
            origins = (origin for alert in _firing(case) for origin in self._origins.of(alert))
            nodes += [node for origin in origins if origin.is_own for node in origin.nodes]
        return nodes

    def _has_recovered(self, alert: Alert) -> bool:
        return self._graph.of(environments_of([alert])).has_recovered(alert)

    def _is_young(self, case: Case) -> bool:
        return self._now - case.incident.origin_found_at < _CORRECTION_TIME


def _firing(case: Case) -> Sequence[Alert]:
    return [alert for alert in case.alerts if alert.state == "firing"]

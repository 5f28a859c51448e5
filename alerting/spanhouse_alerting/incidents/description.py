"""The title and the severity of an incident, and the words for its alerts.

A node is what an alert is about: a service, database, queue or host. The title is the first of these that applies:

1. A likely cause with evidence, or else the origin: "payments 1.4 fails, and with it checkout; alerts also on search",
   or "Connections to payments are refused, which affects checkout".
2. A fault that an alert names: "payments 1.4 raises KeyError", or "payments is killed for memory (OOMKilled)". A single
   alert keeps its own summary.
3. The summary of the most severe alert: "Node web-1 is down; alerts also on web-2".
4. The names of users' alerts that have no summary, and the nodes: "HighLatency on cart, checkout and 3 others".

The title also names the only route of the cause, or else of all alerts: "POST /orders in checkout fails".
"""

import re
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from spanhouse_alerting.incidents.call_errors import find_obstacle
from spanhouse_alerting.incidents.call_graph import symptom_of
from spanhouse_alerting.incidents.grouping import nodes_of_alerts
from spanhouse_alerting.incidents.incident import Cause, nodes_of
from spanhouse_alerting.records.alert import SEVERITIES, Alert, Severity, fingerprint

_MANY_ALERTS = 3
_MAX_TITLE_LENGTH = 200
_MAX_ENUMERATED_NAMES = 3
# What a node does, by the basis of the cause. A mechanism, by the type of the strongest evidence, is more specific.
_CONDITIONS = {"failures": "fails", "latency": "is slow", "usage": "nears its limits"}
_MECHANISMS = {
    "status": "rejects requests",
    "timeout": "gives up on its calls too early",
    "pool": "waits for connections",
    "loop": "has a blocked event loop",
}
# By the name of the alert. A kill explains a loop, so it comes first.
_POD_FAULTS = {"PodOutOfMemory": "is killed for memory (OOMKilled)", "PodRestartLoop": "restarts in a loop"}


class _Route(NamedTuple):
    service: str
    request: str

    def name(self, node: str) -> str:
        """Return the name of a node, with the route if it is that of this service."""
        return f"{self.request} in {node}" if node == self.service else node


def rate_severity(alerts: Sequence[Alert], at_least: Severity) -> Severity:
    """Return the highest severity of the alerts, and at least `error` if one node has three of them.

    Alerts that differ only in their route count once.
    """
    severities = {at_least, *(alert.severity for alert in alerts)}
    distinct = {fingerprint({**alert.labels, "request": "", "span_name": ""}): alert for alert in alerts}
    alerts_per_node = Counter(node for alert in distinct.values() for node in nodes_of(alert.labels))
    if max(alerts_per_node.values(), default=0) >= _MANY_ALERTS:
        severities.add("error")
    return max(severities, key=SEVERITIES.index)


def write_title(
    alerts: Sequence[Alert],
    cause: Cause | None,
    environment: str = "",
    origins: Sequence[str] = (),
    shared_alerts: Sequence[Alert] = (),
) -> str:
    """Return one line that names the cause if it is likely and has evidence, or else the origin, or else the alerts.

    The fault of a pod and a new exception are the most specific facts, so they stay in the title when other alerts
    join. A changed path says less than the alerts do.

    environment: that of the incident, if there are others from which it must be told apart.
    shared_alerts: those of other incidents that the origins explain too.
    """
    if cause and cause.basis in _CONDITIONS and (cause.is_likely or cause.node in origins):
        named: Cause | None = cause
    else:
        named = _assume_cause(alerts, origins) if origins else None
    route = _find_route(alerts, named or cause) if len(origins) < 2 else None
    if named:
        title = _describe_cause(named, alerts, route) + _describe_effects(named, alerts, route, origins, shared_alerts)
    else:
        title = _describe_alerts(alerts, nodes_of_alerts(alerts), cause)
    if route and route.request not in title and len(alerts) > 1:
        title += f"; it affects {route.name(route.service)}"
    if environment and not re.search(rf" in {re.escape(environment)}(?![\w-])", title):
        title = f"{environment}: {title}"
    return shorten(one_line(title), _MAX_TITLE_LENGTH)


def _assume_cause(alerts: Sequence[Alert], origins: Sequence[str]) -> Cause:
    """Return the origin as a cause, with the symptom of its own alerts, or else of those of its callers."""
    harmed = list(filter(symptom_of, alerts))
    node = next((node for node in nodes_of_alerts(harmed) if node in origins), origins[0])
    symptoms = {symptom_of(alert) for alert in [own for own in harmed if node in nodes_of(own.labels)] or harmed}
    callers = tuple(other for other in nodes_of_alerts(harmed) if other not in origins)
    return Cause(
        node=node, verdict="unclear", basis="latency" if symptoms == {"slower"} else "failures", callers=callers
    )


def _find_route(alerts: Sequence[Alert], cause: Cause | None) -> _Route | None:
    """Return the only route of the cause's alerts, or else of all alerts."""
    routes = {_Route(alert.labels.get("service", ""), alert.labels.get("request", "")) for alert in alerts}
    routes = set(filter(all, routes))
    routes = {route for route in routes if cause and route.service == cause.node} or routes
    return routes.pop() if len(routes) == 1 else None


def _describe_effects(
    cause: Cause, alerts: Sequence[Alert], route: _Route | None, origins: Sequence[str], shared: Sequence[Alert]
) -> str:
    """Return the rest of a title after the cause: the alerting nodes that call it, and then the others."""
    nodes, all_callers = nodes_of_alerts(alerts), {*cause.callers, *nodes_of_alerts(shared)} - {cause.node}
    callers = [
        route.name(node) if route else node for node in nodes_of_alerts([*alerts, *shared]) if node in all_callers
    ]
    named = {cause.node, *origins, *all_callers, *_name_reason(cause).split()}
    others = [node for node in nodes if node not in named]
    pod_alerts = _select_pod_alerts(alerts)
    is_pod_fault = any(alert.labels["service"] == cause.node for alert in pod_alerts)
    rest = _name_others(others)
    if pod_alerts and not is_pod_fault:
        others = [node for node in others if node != pod_alerts[0].labels["service"]]
        rest = f"; {_describe_pod_fault(pod_alerts[0])}{_name_others(others)}"
    if not callers:
        return rest
    link = "which affects" if is_pod_fault or _name_reason(cause) or _name_mechanism(cause) else "and with it"
    victims = enumerate_names(callers) if len(callers) <= _MAX_ENUMERATED_NAMES else f"{len(callers):,} services"
    return f", {link} {victims}{rest}"


def _describe_alerts(alerts: Sequence[Alert], nodes: Sequence[str], cause: Cause | None) -> str:
    """Return the title of an incident without a likely cause. Of equally severe alerts, one of the cause is first."""

    def rank(alert: Alert) -> tuple[int, bool]:
        return -SEVERITIES.index(alert.severity), not (
            cause and cause.has_evidence and cause.node in nodes_of(alert.labels)
        )

    by_severity = sorted(alerts, key=rank)
    exception_alert = next(filter(_names_exception, alerts), None)
    pod_alert = next(iter(_select_pod_alerts(by_severity)), None)
    main_alert = pod_alert or exception_alert or by_severity[0]
    summary = _summary_of(main_alert)
    if summary and len(alerts) == 1:
        return summary
    others = [node for node in nodes if node not in nodes_of(main_alert.labels)]
    if pod_alert:
        return _describe_pod_fault(pod_alert) + _name_others(others)
    if exception_alert:
        return _describe_exception(exception_alert) + _name_others(others)
    if summary:
        checks = [name for name in _list_checks(by_severity) if name != main_alert.labels.get("check_name")]
        return summary + _name_others(others or checks)
    return _list_alerts(by_severity, nodes_of_alerts(by_severity))


def _list_alerts(alerts: Sequence[Alert], nodes: Sequence[str]) -> str:
    """Return the names of the alerts without a summary, with all nodes, or else with all checks."""
    names = dict.fromkeys(alert.name or "Alert" for alert in alerts if not _summary_of(alert))
    text = enumerate_names(list(names))
    subjects = nodes or _list_checks(alerts)
    if subjects:
        text += f" on {enumerate_names(subjects)}"
    return text


def _summary_of(alert: Alert) -> str:
    return alert.annotations.get("summary", "").strip()


def _list_checks(alerts: Sequence[Alert]) -> list[str]:
    return list(dict.fromkeys(alert.labels["check_name"] for alert in alerts if "check_name" in alert.labels))


def _name_others(nodes: Sequence[str]) -> str:
    return f"; alerts also on {enumerate_names(nodes)}" if nodes else ""


def _describe_cause(cause: Cause, alerts: Sequence[Alert], route: _Route | None) -> str:
    """Return a clause with the node, its version if that is new, and its problem."""
    versions = [new.version for new in cause.changes if new.service == cause.node]
    for alert in _select_pod_alerts(alerts):
        if alert.labels["service"] == cause.node:
            return _describe_pod_fault(alert, *versions[:1])
    if reason := _name_reason(cause):
        return reason
    for alert in filter(_names_exception, alerts):
        if cause.basis == "failures" and alert.labels["service"] == cause.node:
            return _describe_exception(alert)
    name = route.name(cause.node) if route else cause.node
    subject = f"{name} {versions[0]}" if versions else name
    problem = _name_mechanism(cause) or _CONDITIONS[cause.basis]
    return f"{subject} {problem}"


def _name_reason(cause: Cause) -> str:
    """Return a clause with the error of the calls to the node, from the call graph or from the explanation."""
    if cause.is_estimate:
        return cause.headline
    details = (item.detail or "" for item in cause.evidence[:1] if item.type == "errors" and item.caller)
    obstacle = find_obstacle("".join(details))
    return obstacle.clause.format(cause.node) if obstacle else ""


def _name_mechanism(cause: Cause) -> str:
    if not cause.evidence:
        return ""
    strongest = cause.evidence[0]
    if strongest.type == "status" and strongest.caller == cause.node:
        return "sends requests that are rejected"
    return _MECHANISMS.get(strongest.type, "")


def _select_pod_alerts(alerts: Sequence[Alert]) -> list[Alert]:
    """Return the alerts about the faults of a service's pods, the most specific first."""
    return [alert for name in _POD_FAULTS for alert in alerts if alert.name == name and "service" in alert.labels]


def _describe_pod_fault(alert: Alert, version: str = "") -> str:
    return f"{alert.labels['service']} {version} {_POD_FAULTS[alert.name]}"


def _names_exception(alert: Alert) -> bool:
    return bool(alert.labels.get("service") and alert.labels.get("exception_type"))


def _describe_exception(alert: Alert) -> str:
    labels = alert.labels
    return f"{labels['service']} {labels.get('version', '')} raises {labels['exception_type']}"


def name_alert(alert: Alert) -> str:
    """Return a name such as "HighLatency of cart", without repeating a node that the alert's own name has."""
    subjects = nodes_of(alert.labels) or _list_checks([alert])
    nodes = [node for node in subjects if f" of {node} " not in f"{alert.name} "]
    return f"{alert.name} of {', '.join(nodes)}" if nodes else alert.name


def enumerate_names(names: Sequence[str]) -> str:
    """Return "a, b and c", or "a, b and 2 others" for more names."""
    if len(names) > _MAX_ENUMERATED_NAMES:
        first_names = names[: _MAX_ENUMERATED_NAMES - 1]
        names = [*first_names, f"{len(names) - len(first_names)} others"]
    *first, last = names
    return f"{', '.join(first)} and {last}" if first else last


def one_line(text: str) -> str:
    return " ".join(text.split())


def shorten(text: str, length: int) -> str:
    return text if len(text) <= length else f"{text[: length - 1]}…"

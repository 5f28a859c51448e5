"""The incident of an outage that has used up an error budget. Alerts of objectives can fire long after the others.

Such an alert keeps the incident open, but changes neither its title, its cause nor its duration. The next fault opens a
new incident.
"""

from collections.abc import Iterable

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.incidents.call_graph import CallGraph, Reachability
from spanhouse_alerting.incidents.case import Case
from spanhouse_alerting.incidents.grouping import are_apart, environments_of

_REOPEN_WINDOW = 15 * MINUTE_MS
# Alerts of other types, such as one about a certificate, say nothing about requests.
_OUTAGE_TYPES = ("", "errors", "high-latency", "performance-degradation", "peer-down", "slo")


def find_outage(budget: Case, cases: Iterable[Case], graph: CallGraph, now: int) -> Case | None:
    """Return the incident, open or just ended, that concerns the service of an objective or a cause below it."""
    nodes, graph = set(budget.incident.services), graph.of(environments_of(budget.alerts))
    # Failures burn the budget of every objective, so they are the more probable reason.
    failing = Reachability(graph.calls_with("failing")).called_by(nodes)
    degraded = failing if failing != nodes else Reachability(graph.calls_with("slower")).called_by(nodes)
    outages = []
    for case in cases:
        incident, cause = case.incident, case.incident.cause
        is_new = case is budget or case.is_new or incident.provisional_since is not None
        if is_new or incident.merged_into or now - (incident.ended_at or now) > _REOPEN_WINDOW:
            continue
        if are_apart(environments_of(budget.alerts), environments_of(case.alerts)):
            continue
        affected = {cause.node, *cause.callers} if cause and cause.has_evidence else set()
        is_outage = affected or any(own.labels.get("type", "") in _OUTAGE_TYPES for own in case.alerts)
        explains_all = degraded <= {*incident.services, *affected}
        if is_outage and (explains_all or (incident.ended_at is None and not degraded.isdisjoint(incident.services))):
            outages.append(case)

    def rank(case: Case) -> tuple[bool, bool, int, str]:
        incident = case.incident
        return incident.ended_at is not None, nodes.isdisjoint(incident.services), -incident.started_at, incident.id

    return min(outages, key=rank, default=None)

"""What new alerts and a new call graph change in the cause and the description of an incident."""

from collections.abc import Collection, Sequence, Set
from dataclasses import replace

from spanhouse_alerting.incidents.call_graph import CallGraph, symptom_of
from spanhouse_alerting.incidents.case import Case, fired_at, is_budget_alert
from spanhouse_alerting.incidents.cause import find_first_cause
from spanhouse_alerting.incidents.description import rate_severity, write_title
from spanhouse_alerting.incidents.examination import other_nodes, replaces
from spanhouse_alerting.incidents.grouping import environments_of, nodes_of_alerts
from spanhouse_alerting.incidents.incident import Cause, Incident, nodes_of
from spanhouse_alerting.records.alert import Alert

_MAX_PAST_ALERTS = 1000
_MAX_CALLERS_WITHOUT_ALERTS = 200
_SYMPTOMS_OF_BASES = {"failures": "failing", "latency": "slower"}


def describe_case(case: Case, cases: Collection[Case], graph: CallGraph, now: int) -> None:
    """Write the cause, title and severity of an incident. cases: all of them."""
    all_alerts = sorted(case.alerts, key=lambda alert: (fired_at(alert), alert.key))
    keys = [*case.incident.alerts[-_MAX_PAST_ALERTS:], *(alert.key for alert in all_alerts)]
    case.incident = replace(case.incident, alerts=tuple(dict.fromkeys(keys)))
    alerts = sorted(case.harm_alerts, key=lambda alert: (fired_at(alert), alert.key))
    if case.is_closed(now) or not alerts:
        return
    if case.incident.has_outlasted_origins:
        alerts = [alert for alert in alerts if not (alert.state == "resolved" and symptom_of(alert))] or alerts
    environments, nodes = environments_of(alerts), nodes_of_alerts(alerts)
    is_one_of_several = len(environments) == 1 and len(graph.by_environment.keys() - {""}) > 1
    graph = graph.of(environments)
    _revise(case, graph, now)
    incident = case.incident
    cause = incident.cause
    if not (cause and cause.is_from_traces and cause.is_likely):
        has_harm = any(node in harm.nodes for harm in graph.harm.values() for node in nodes)
        first = find_first_cause(alerts, graph, other_nodes(case, cases) if has_harm else set(), incident.origins)
        cause = _choose_cause(cause, first, now)
    if cause:
        cause = replace(cause, callers=_list_callers(cause, alerts, graph))
    budget_alerts = list(filter(is_budget_alert, all_alerts))
    environment, shared = min(environments) if is_one_of_several else "", _list_shared_alerts(incident, cases)
    case.incident = replace(
        incident,
        title=write_title(alerts, cause, environment, incident.origins, shared),
        severity=rate_severity(alerts if incident.repaired_at else [*alerts, *budget_alerts], incident.severity),
        services=tuple(nodes_of_alerts([*alerts, *budget_alerts])),
        environments=tuple(sorted(environments)),
        cause=cause,
    )


def _list_shared_alerts(incident: Incident, cases: Collection[Case]) -> list[Alert]:
    keys = set(incident.shared_alerts)
    return [alert for case in cases for alert in case.alerts if alert.key in keys] if keys else []


def _revise(case: Case, graph: CallGraph, now: int) -> None:
    """Ask for a new search if an alert has joined that the cause does not explain."""
    joined, cause = {id(alert) for alert in case.joined}, case.incident.cause
    earlier = [alert for alert in case.alerts if id(alert) not in joined]
    unexplained = [alert for alert in case.harm_alerts if id(alert) in joined]
    if unexplained and cause and cause.has_evidence:
        nodes = {cause.node, *nodes_of_alerts(earlier), *cause.callers, *graph.callers_of(cause.node, case.alerts)}
        symptoms = {None, _SYMPTOMS_OF_BASES.get(cause.basis), *map(symptom_of, earlier)}
        unexplained = [alert for alert in unexplained if not _is_explained(alert, nodes, symptoms)]
        failing_since = [alert.active_at for alert in unexplained if symptom_of(alert) == "failing"]
        if failing_since and "failing" not in symptoms:  # the analysis of the slow time does not explain failures
            began_at, noticed_at = case.incident.harm_start, min(failing_since)
            case.incident = replace(case.incident, cause=None, began_at=began_at, noticed_at=noticed_at)
    if unexplained:
        case.revise(now)


def _is_explained(alert: Alert, nodes: set[str], symptoms: Set[str | None]) -> bool:
    return symptom_of(alert) in symptoms and nodes.issuperset(nodes_of(alert.labels))


def _choose_cause(previous: Cause | None, first: Cause | None, now: int) -> Cause | None:
    """Return the better of the present cause and the one that the graph or the alerts now show."""
    if first is None:
        return previous if previous and previous.has_evidence else None
    if previous is None:
        return replace(first, determined_at=now)
    is_same = (previous.node, previous.basis) == (first.node, first.basis)
    if is_same and previous.is_from_traces and first.is_likely:
        return replace(previous, verdict="likely")
    if is_same and previous.is_estimate and (previous.verdict, previous.headline) == (first.verdict, first.headline):
        return previous  # new figures alone are not worth a commit each minute
    if not replaces(first, previous):
        return previous
    # Only an examination finds new releases and calls.
    first = replace(first, changes=previous.changes, new_edges=previous.new_edges)
    is_unchanged = replace(first, callers=previous.callers, determined_at=previous.determined_at) == previous
    return previous if is_unchanged else replace(first, determined_at=now)


def _list_callers(cause: Cause, alerts: Sequence[Alert], graph: CallGraph) -> tuple[str, ...]:
    """Return all callers with alerts, and some others. A new leader has no graph yet, so known callers remain."""
    callers, nodes = {*cause.callers, *graph.callers_of(cause.node, alerts)}, set(nodes_of_alerts(alerts))
    return (*sorted(callers & nodes), *sorted(callers - nodes)[:_MAX_CALLERS_WITHOUT_ALERTS])

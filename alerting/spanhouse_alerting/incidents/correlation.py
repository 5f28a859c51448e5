"""The stage that assigns alerts to incidents, searches for their causes, and ends them."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace

import anyio
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.tenant_queries import TenantQueries

from spanhouse_alerting.alert import SEVERITIES, Alert, fingerprint
from spanhouse_alerting.incidents.call_graph import CallGraph, Period, read_call_graph
from spanhouse_alerting.incidents.cause import find_cause, guess_cause
from spanhouse_alerting.incidents.description import rate_severity, write_title
from spanhouse_alerting.incidents.grouping import connect, nodes_of_alerts
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.record import Record
from spanhouse_alerting.state import TenantState

logger = logging.getLogger(__name__)

JOIN_WINDOW = 5 * 60_000
"""How long after its latest alert an incident accepts others, and its cause is searched again."""
END_DELAY = 5 * 60_000
EXAMINATION_INTERVAL = 60_000
QUERY_SECONDS = 8.0
_MAX_EXAMINATIONS = 5
_MAX_PAST_ALERTS = 1000


@dataclass(slots=True)
class _Case:
    """An open incident with its current alerts. has_changed: whether its description must be written again."""

    incident: Incident
    alerts: list[Alert] = field(default_factory=list)
    has_changed: bool = False

    def add(self, alerts: Sequence[Alert]) -> None:
        self.alerts += alerts
        latest = max([self.incident.last_alert_at, *map(_fired_at, alerts)])
        self.incident = replace(self.incident, last_alert_at=latest)
        self.has_changed = True

    @property
    def active_at(self) -> int:
        return min((alert.active_at for alert in self.alerts), default=self.incident.started_at)


async def correlate(
    queries: TenantQueries, state: TenantState, now: int, *, query_seconds: float = QUERY_SECONDS
) -> list[Record]:
    """Return the incidents that have changed, and the alerts that now belong to another incident.

    If queries fail or take more than `query_seconds` together, alerts are grouped by their labels alone. The next
    attempt follows in a minute, and merges the incidents that turn out to be connected.
    """
    cases, new_cases = _collect_cases(state)
    joinable = [case for case in cases if now - case.incident.last_alert_at <= JOIN_WINDOW] + new_cases
    cases += new_cases
    due = [case for case in cases if _is_due(case.incident, now)]
    merged: list[Incident] = []
    graph = CallGraph()
    if due or new_cases:
        deadline = anyio.current_time() + query_seconds
        # One old incident must not move the comparison of all others into the past.
        period = Period.since(max([now - 2 * JOIN_WINDOW, min(case.active_at for case in joinable + due)]), now)
        with queries.context(now) as context:
            if due:
                with _optional_queries(queries.tenant, deadline):
                    graph = await read_call_graph(context, period)
            merged = _merge(joinable, graph, now)
            merged_ids = {incident.id for incident in merged}
            cases = [case for case in cases if case.incident.id not in merged_ids]
            await _examine(context, cases, graph, period, now, deadline)
    records: list[Record] = [incident for incident in merged if incident.id in state[Incident]]
    for case in cases:
        if case.has_changed:
            _describe(case, graph)
            own_id = case.incident.id
            records += [
                replace(alert, incident=own_id, first_incident=alert.first_incident or alert.incident)
                for alert in case.alerts
                if alert.incident != own_id
            ]
        incident = _track_recovery(case, now)
        if incident is not state[Incident].get(incident.id):
            records.append(incident)
    return records


def next_correlation(state: TenantState, now: int) -> int | None:
    """Return when an incident ends or its cause is searched again, if no alert changes until then."""
    times = [
        _next_examination(incident) if incident.recovered_at is None else incident.recovered_at + END_DELAY
        for incident in state[Incident].values()
        if incident.ended_at is None
    ]
    return min((max(time, now) for time in times if time is not None), default=None)


def _collect_cases(state: TenantState) -> tuple[list[_Case], list[_Case]]:
    """Return the open incidents, and a new one for each alert that has none. An alert that fires again keeps its."""
    cases = {key: _Case(incident) for key, incident in state[Incident].items() if incident.ended_at is None}
    unassigned: dict[str, Alert] = {}
    for key, alert in state[Alert].items():
        if alert.fired_at is None or alert.state == "pending":
            continue
        if case := cases.get(alert.incident):
            case.alerts.append(alert)
        elif alert.state == "firing" or not alert.incident:
            unassigned[key] = alert
    for case in cases.values() if unassigned else ():
        if returning := [unassigned.pop(key) for key in case.incident.alerts if key in unassigned]:
            case.add(returning)
    return list(cases.values()), [_open_case(key, alert, state) for key, alert in unassigned.items()]


def _open_case(key: str, alert: Alert, state: TenantState) -> _Case:
    """Return a new incident, with an id that every leader would choose."""
    fired_at = _fired_at(alert)
    incident_id = fingerprint({key: str(fired_at)})[:12]
    while incident_id in state[Incident]:  # Another program can send an alert again with the same start.
        incident_id = fingerprint({key: incident_id})[:12]
    nodes = tuple(nodes_of_alerts([alert]))
    incident = Incident(
        id=incident_id, title="", severity=alert.severity, started_at=fired_at, last_alert_at=fired_at, services=nodes
    )
    return _Case(incident, [alert], has_changed=True)


def _merge(cases: Sequence[_Case], graph: CallGraph, now: int) -> list[Incident]:
    """Move the alerts of connected incidents to the one that was opened first. Return the others, which end."""
    cases = sorted(cases, key=lambda case: (not case.incident.alerts, case.incident.started_at, case.incident.id))
    merged = []
    for first, *others in connect([case.alerts for case in cases], graph):
        if others:
            survivor = cases[first]
            survivor.add([alert for index in others for alert in cases[index].alerts])
            survivor.incident = replace(survivor.incident, services=tuple(nodes_of_alerts(survivor.alerts)))
            merged += [
                replace(cases[index].incident, ended_at=now, merged_into=survivor.incident.id) for index in others
            ]
    return merged


async def _examine(
    context: RequestContext, cases: Sequence[_Case], graph: CallGraph, period: Period, now: int, deadline: float
) -> None:
    """Search traces for the causes that are due. Beyond a few, those on the service map wait for the next call."""
    due = [case for case in cases if _is_due(case.incident, now)]
    due.sort(key=lambda case: (case.incident.examined_at, -SEVERITIES.index(case.incident.severity)))
    map_nodes, examinations = graph.nodes, 0
    for case in due:
        is_on_map = not map_nodes.isdisjoint(nodes_of_alerts(case.alerts))
        examinations += is_on_map
        if is_on_map and examinations > _MAX_EXAMINATIONS:
            continue
        case.incident, case.has_changed = replace(case.incident, examined_at=now), True
        if is_on_map and anyio.current_time() < deadline:
            with _optional_queries(context.reader.tenant, deadline):
                cause = await find_cause(context.reader, case.alerts, graph, period)
                # Traces of a short fault leave the examined range, but remain the best evidence.
                if cause and (cause.basis != "alerts" or not _has_evidence(case.incident)):
                    case.incident = replace(case.incident, cause=cause)


def _describe(case: _Case, graph: CallGraph) -> None:
    if not case.alerts:
        return
    incident, alerts = case.incident, sorted(case.alerts, key=lambda alert: (_fired_at(alert), alert.key))
    cause = incident.cause if _has_evidence(incident) else guess_cause(alerts, graph)
    if cause and incident.cause:
        cause = replace(cause, changes=incident.cause.changes, new_edges=incident.cause.new_edges)
    case.incident = replace(
        incident,
        title=write_title(alerts, cause),
        severity=rate_severity(alerts, at_least=incident.severity),
        alerts=tuple(dict.fromkeys([*incident.alerts[-_MAX_PAST_ALERTS:], *(alert.key for alert in alerts)])),
        services=tuple(nodes_of_alerts(alerts)),
        cause=cause,
    )


def _track_recovery(case: _Case, now: int) -> Incident:
    """Return the incident with the time since which no alert fires, and ended if that is long enough."""
    incident = case.incident
    if any(alert.state == "firing" for alert in case.alerts):
        return incident if incident.recovered_at is None else replace(incident, recovered_at=None)
    recovered_at = max((alert.resolved_at or now for alert in case.alerts), default=incident.recovered_at or now)
    recovered_at = max(recovered_at, incident.recovered_at or 0)
    if now >= recovered_at + END_DELAY:
        return replace(incident, recovered_at=recovered_at, ended_at=recovered_at + END_DELAY)
    return incident if recovered_at == incident.recovered_at else replace(incident, recovered_at=recovered_at)


def _next_examination(incident: Incident) -> int | None:
    is_settled = incident.examined_at >= incident.last_alert_at + JOIN_WINDOW or incident.recovered_at is not None
    return None if is_settled or not incident.services else incident.examined_at + EXAMINATION_INTERVAL


def _is_due(incident: Incident, now: int) -> bool:
    time = _next_examination(incident)
    return time is not None and time <= now


def _has_evidence(incident: Incident) -> bool:
    return incident.cause is not None and incident.cause.basis != "alerts"


def _fired_at(alert: Alert) -> int:
    return alert.active_at if alert.fired_at is None else alert.fired_at


@contextmanager
def _optional_queries(tenant: str, deadline: float) -> Iterator[None]:
    """Stop queries at a deadline, and log their failure: an alert matters more than its explanation."""
    try:
        with anyio.fail_after(deadline - anyio.current_time()):
            yield
    except Exception as error:
        reason = str(error) or type(error).__name__
        logger.warning("cannot examine the incidents of tenant %s: %s; trying again in a minute", tenant, reason)

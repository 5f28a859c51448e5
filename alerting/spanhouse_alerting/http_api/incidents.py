"""Endpoints that list and describe incidents."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from spanhouse_query.interface.endpoints import Parameters, conflict, not_found
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_alerting.acknowledgement import Acknowledgement
from spanhouse_alerting.alert import RESOLVED_RETENTION, SEVERITIES, Alert
from spanhouse_alerting.http_api.alerts import alert_order, current_alert_answer
from spanhouse_alerting.http_api.answers import (
    AnalysisAnswer,
    CauseAnswer,
    EventAnswer,
    IncidentAnswer,
    IncidentDetailsAnswer,
    IncidentsAnswer,
)
from spanhouse_alerting.http_api.handling import find_acknowledged, find_silenced
from spanhouse_alerting.http_api.listing import MAX_VERSIONS, ListParameters, list_records
from spanhouse_alerting.http_api.notifications import notification_answer
from spanhouse_alerting.incidents.description import name_alert
from spanhouse_alerting.incidents.examination import next_examination
from spanhouse_alerting.incidents.incident import Cause, Incident
from spanhouse_alerting.notification import Notification
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.snapshots import Snapshot

_MAX_ALERTS = 1000
_RECURRENCE_WINDOW = 86_400_000
_MAX_NOTIFICATION_VERSIONS = 2000
"""Lower than for other records, because a stored notification contains up to 100 alerts."""


class IncidentParameters(Parameters):
    id: str


async def list_incidents(alerting: Alerting, context: RequestContext, parameters: ListParameters) -> IncidentsAnswer:
    tenant = context.reader.tenant
    incidents, meta = await list_records(
        alerting,
        tenant,
        Incident,
        parameters,
        period=lambda incident: (incident.started_at, incident.ended_at),
        includes=lambda incident: not incident.merged_into,
        order=_incident_order,
    )
    answers = await alerting.compute(tenant, lambda snapshot: [_incident_answer(snapshot, item) for item in incidents])
    return IncidentsAnswer(incidents=answers, meta=meta)


async def get_incident(
    alerting: Alerting, context: RequestContext, parameters: IncidentParameters
) -> IncidentDetailsAnswer:
    tenant, now, history = context.reader.tenant, alerting.clock(), alerting.journal.history
    state = alerting.state(tenant)
    versions = await history(tenant, Incident, 0, now, keys=[parameters.id], limit=MAX_VERSIONS)
    incident = state[Incident].get(parameters.id) or (versions[-1][1] if versions else None)
    if incident is None:
        raise not_found(f"there is no incident {parameters.id!r}")
    # The notification of the end may follow the end.
    period = incident.started_at, min(now, (incident.ended_at or now) + RESOLVED_RETENTION)
    keys = incident.alerts[:_MAX_ALERTS]
    alert_versions = await history(tenant, Alert, *period, keys=keys, limit=MAX_VERSIONS)
    acks = await history(tenant, Acknowledgement, *period, keys=[incident.id, *keys], limit=MAX_VERSIONS)
    messages = await history(tenant, Notification, *period, limit=_MAX_NOTIFICATION_VERSIONS)
    earlier = await _read_earlier(alerting, tenant, incident)

    def describe(snapshot: Snapshot) -> IncidentDetailsAnswer:
        state = snapshot.state
        alerts = [*(alert for _, alert in alert_versions), *(state[Alert][key] for key in keys if key in state[Alert])]
        episodes = {(alert.key, alert.fired_at): alert for alert in alerts if alert.incident == incident.id}.values()
        notifications = {
            notification.key: notification
            for notification in (*(notification for _, notification in messages), *state[Notification].values())
            if incident.id in notification.incidents
        }.values()
        events = [
            *_incident_events(incident, versions),
            *_alert_events(episodes),
            *_other_events((ack for _, ack in acks), notifications),
        ]
        latest = sorted({alert.key: alert for alert in episodes}.values(), key=alert_order)
        return IncidentDetailsAnswer(
            incident=_incident_answer(snapshot, incident),
            alerts=[current_alert_answer(snapshot, alert) for alert in latest],
            history=sorted(events, key=lambda event: event.at),
            earlier=[_incident_answer(snapshot, item) for item in earlier],
            notifications=[notification_answer(notification) for notification in notifications],
            truncated=len(incident.alerts) > _MAX_ALERTS
            or max(len(versions), len(alert_versions)) >= MAX_VERSIONS
            or len(messages) >= _MAX_NOTIFICATION_VERSIONS,
        )

    return await alerting.compute(tenant, describe)


def find_open_incident(alerting: Alerting, tenant: str, incident_id: str, verb: str) -> Incident:
    """Return the incident that a user wants to change. Raises Problem."""
    incident = alerting.state(tenant)[Incident].get(incident_id)
    if incident is None:
        raise not_found(f"there is no current incident {incident_id!r}")
    if incident.merged_into:
        raise conflict(f"the incident has become a part of {incident.merged_into}; {verb} that one")
    if incident.ended_at is not None:
        raise conflict("the incident has ended")
    return incident


async def _read_earlier(alerting: Alerting, tenant: str, incident: Incident) -> list[Incident]:
    """Return the incidents of the day before an incident that had one of its alerts, the latest first."""
    start, alerts = incident.started_at - _RECURRENCE_WINDOW, set(incident.alerts)
    versions = await alerting.journal.history(tenant, Incident, start, incident.started_at, limit=MAX_VERSIONS)
    earlier = [
        other
        for other in {version.id: version for _, version in versions}.values()
        if start <= (other.ended_at or start) and other.started_at < incident.started_at
        if not other.merged_into and other.id != incident.merged_into and not alerts.isdisjoint(other.alerts)
    ]
    return sorted(earlier, key=lambda other: -other.started_at)


def _incident_order(incident: Incident) -> tuple[int, int]:
    return -SEVERITIES.index(incident.severity) if incident.ended_at is None else 1, -incident.started_at


def _incident_answer(snapshot: Snapshot, incident: Incident) -> IncidentAnswer:
    acknowledgement = find_acknowledged(snapshot, incident)
    return IncidentAnswer(
        id=incident.id,
        status="acknowledged" if acknowledgement and incident.ended_at is None else incident.status,
        recovering=incident.ended_at is None and incident.recovered_at is not None,
        severity=incident.severity,
        title=incident.title,
        started=incident.started_at,
        ended=incident.ended_at,
        alerts=len(incident.alerts),
        services=list(incident.services),
        acknowledged=acknowledgement,
        silenced=find_silenced(snapshot, incident),
        cause=_cause_answer(incident.cause) if incident.cause else None,
        analysis=AnalysisAnswer(
            pending=incident.awaits_examination,
            succeeded=incident.examined_at or None,
            failure=incident.failure,
            retry=(next_examination(incident) or None) if incident.failure else None,
        ),
        merged_into=incident.merged_into or None,
    )


def _cause_answer(cause: Cause) -> CauseAnswer:
    return CauseAnswer.model_validate(cause).model_copy(update={"verdict": "likely" if cause.is_likely else "unclear"})


def _incident_events(incident: Incident, versions: Sequence[tuple[int, Incident]]) -> Iterator[EventAnswer]:
    yield EventAnswer(at=incident.started_at, type="opened", text=versions[0][1].title if versions else incident.title)
    for (_, before), (at, after) in pairwise(versions):
        if after.severity != before.severity:
            yield EventAnswer(at=at, type="severity", text=f"Severity changed to {after.severity}")
        if after.failure and not before.failure:
            yield EventAnswer(at=at, type="analysis", text=f"The analysis {after.failure}; it is retried")
        if before.ended_at is not None and after.ended_at is None:
            yield EventAnswer(at=at, type="opened", text="Opened again, because an error budget burns")
    notes = (note for version in (*(version for _, version in versions), incident) for note in version.notes)
    yield from map(EventAnswer.model_validate, dict.fromkeys(notes))
    named = None
    for at, version in versions:
        # Without evidence, the only service of an incident would be named as its cause.
        is_informative = version.cause and (version.cause.has_evidence or len(version.services) > 1)
        if version.cause and is_informative and (version.cause.node, version.cause.verdict) != named:
            named = version.cause.node, version.cause.verdict
            yield EventAnswer(at=at, type="cause", text=version.cause.summary)
    if incident.ended_at is not None:
        text = f"Became a part of {incident.merged_into}" if incident.merged_into else "The incident ended"
        yield EventAnswer(at=incident.ended_at, type="ended", text=text)


def _alert_events(alerts: Iterable[Alert]) -> Iterator[EventAnswer]:
    for alert in alerts:
        if alert.fired_at is None:  # An alert that is pending again still has its incident.
            continue
        name = name_alert(alert)
        yield EventAnswer(at=alert.fired_at, type="fired", text=f"{name} fired")
        if alert.resolved_at is not None:
            reason = "rule changed, switched off or deleted" if alert.resolution == "rule deleted" else alert.resolution
            yield EventAnswer(at=alert.resolved_at, type="resolved", text=f"{name} resolved: {reason}")


def _other_events(acks: Iterable[Acknowledgement], notifications: Iterable[Notification]) -> Iterator[EventAnswer]:
    for ack in {(ack.at, ack.until, ack.by, ack.comment): ack for ack in acks}.values():
        text = "Acknowledged" if ack.until > ack.at else "Acknowledgement withdrawn"
        text += (f" by {ack.by}" if ack.by else "") + (f": {ack.comment}" if ack.comment else "")
        yield EventAnswer(at=ack.at, type="acknowledged", text=text)
    for notification in notifications:
        text = f"Notification to {notification.receiver}: {notification.outcome}"
        yield EventAnswer(at=notification.finished_at or notification.created_at, type="notified", text=text)

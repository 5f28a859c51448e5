"""Endpoints that list and describe incidents.

They have two sources. The state has the current version of recent records. The journal has the stored versions, also of
records that have left the state, as pairs of a time and a record, the oldest first. Where both have a record, the state
counts.

The timeline of an incident is not stored. `get_incident` derives it from the differences between the incident's
versions, and from its alerts, acknowledgements and notifications. Reads from the journal are limited, and `truncated`
says that versions of the incident, or of its alerts, acknowledgements or notifications, may be missing.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise

from spanhouse_query.interface.endpoints import Parameters, conflict, not_found
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_MS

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
from spanhouse_alerting.incidents.case import fired_at
from spanhouse_alerting.incidents.description import name_alert, one_line
from spanhouse_alerting.incidents.examination import next_examination
from spanhouse_alerting.incidents.incident import Incident, find_unlisted, nodes_of
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import ENDINGS, RESOLVED_RETENTION, SEVERITIES, Alert
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.snapshots import Snapshot

_MAX_ALERTS = 1000
_RECURRENCE_WINDOW = DAY_MS
_MAX_NOTIFICATION_VERSIONS = 2000
"""Lower than for other records, because a stored notification contains up to 100 alerts."""


class IncidentParameters(Parameters):
    id: str


async def list_incidents(alerting: Alerting, context: RequestContext, parameters: ListParameters) -> IncidentsAnswer:
    tenant = context.reader.tenant
    unlisted = find_unlisted(alerting.state(tenant)[Incident].values(), alerting.clock())
    incidents, meta = await list_records(
        alerting,
        tenant,
        Incident,
        parameters,
        period=lambda incident: (incident.started_at, incident.ended_at),
        includes=lambda incident: (
            not (incident.merged_into or incident.id in unlisted) and context.reader.shows(incident.environments)
        ),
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
    incident = state[Incident].get(parameters.id)
    if incident is None and versions:
        _, incident = versions[-1]
    if incident is None:
        raise not_found(f"there is no incident {parameters.id!r}")
    # The notification of the end may follow the end.
    start, end = incident.started_at, min(now, (incident.ended_at or now) + RESOLVED_RETENTION)
    keys = incident.alerts[:_MAX_ALERTS]
    alert_versions = await history(tenant, Alert, start, end, keys=keys, limit=MAX_VERSIONS)
    acks = await history(tenant, Acknowledgement, start, end, keys=[incident.id, *keys], limit=MAX_VERSIONS)
    notification_versions = await history(tenant, Notification, start, end, limit=_MAX_NOTIFICATION_VERSIONS)
    earlier = await _read_earlier(alerting, tenant, incident)
    is_truncated = (
        len(incident.alerts) > _MAX_ALERTS
        or max(len(versions), len(alert_versions), len(acks)) >= MAX_VERSIONS
        or len(notification_versions) >= _MAX_NOTIFICATION_VERSIONS
    )

    def describe(snapshot: Snapshot) -> IncidentDetailsAnswer:
        episodes = _collect_episodes(snapshot, incident, keys, alert_versions)
        notifications = _collect_notifications(snapshot, incident, notification_versions)
        events = [
            *_incident_events(incident, versions),
            *_alert_events(episodes, alert_versions),
            *_acknowledgement_events(ack for _, ack in acks),
            *_notification_events(notifications),
        ]
        latest = sorted({alert.key: alert for alert in episodes}.values(), key=alert_order)
        keys_of_shared = incident.shared_alerts[:_MAX_ALERTS] if incident.ended_at is None else ()
        shared = sorted(filter(None, map(snapshot.state[Alert].get, keys_of_shared)), key=alert_order)
        return IncidentDetailsAnswer(
            incident=_incident_answer(snapshot, incident),
            alerts=[current_alert_answer(snapshot, alert) for alert in latest],
            shared_alerts=[current_alert_answer(snapshot, alert) for alert in shared],
            history=sorted(events, key=lambda event: event.at),
            earlier=[_incident_answer(snapshot, item) for item in earlier],
            notifications=[notification_answer(notification) for notification in notifications],
            truncated=is_truncated,
        )

    return await alerting.compute(tenant, describe)


def _collect_episodes(
    snapshot: Snapshot, incident: Incident, keys: Sequence[str], versions: Sequence[tuple[int, Alert]]
) -> list[Alert]:
    """Return the last version of an alert for each time that it fired in an incident. It may have moved since."""
    current = snapshot.state[Alert]
    alerts = [alert for _, alert in versions]
    alerts += [current[key] for key in keys if key in current]
    episodes = {(alert.key, alert.fired_at) for alert in alerts if alert.incident == incident.id and alert.fired_at}
    latest = {(alert.key, alert.fired_at): alert for alert in alerts}
    return [alert for episode, alert in latest.items() if episode in episodes]


def _collect_notifications(
    snapshot: Snapshot, incident: Incident, versions: Sequence[tuple[int, Notification]]
) -> list[Notification]:
    """Return the last version of each notification about an incident."""
    notifications = [notification for _, notification in versions]
    notifications += snapshot.state[Notification].values()
    latest = {notification.key: notification for notification in notifications if incident.id in notification.incidents}
    return list(latest.values())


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
    latest = {version.id: version for _, version in versions}
    earlier = []
    for other in latest.values():
        if other.merged_into or other.id == incident.merged_into:
            continue
        reaches_into_window = not other.ended_at or other.ended_at >= start
        if reaches_into_window and other.started_at < incident.started_at and not alerts.isdisjoint(other.alerts):
            earlier.append(other)
    return sorted(earlier, key=lambda other: -other.started_at)


def _incident_order(incident: Incident) -> tuple[int, int]:
    """Sort open incidents by falling severity, then all that have ended. Among equals, the newest is first."""
    urgency = SEVERITIES.index(incident.severity)
    if incident.ended_at is not None:
        urgency = -1
    return -urgency, -incident.started_at


def _incident_answer(snapshot: Snapshot, incident: Incident) -> IncidentAnswer:
    acknowledgement = find_acknowledged(snapshot, incident)
    is_open = incident.ended_at is None
    retry_at = None
    if incident.failure:
        retry_at = next_examination(incident) or None  # 0 means at once, which `pending` shows
    return IncidentAnswer(
        id=incident.id,
        status="acknowledged" if acknowledgement and is_open else incident.status,
        recovering=is_open and incident.harm_end is not None,
        severity=incident.severity,
        title=incident.title,
        started=incident.started_at,
        began=incident.harm_start,
        repaired=incident.harm_end,
        ended=incident.ended_at,
        resolution=incident.resolution,
        ending=ENDINGS.get(incident.resolution, ""),
        origins=list(incident.origins),
        alerts=len(incident.alerts),
        services=list(incident.services),
        acknowledged=acknowledgement,
        silenced=find_silenced(snapshot, incident),
        cause=CauseAnswer.model_validate(incident.cause) if incident.cause else None,
        analysis=AnalysisAnswer(
            pending=incident.awaits_examination,
            succeeded=incident.examined_at or None,
            failure=incident.failure,
            retry=retry_at,
        ),
        merged_into=incident.merged_into or None,
    )


def _incident_events(incident: Incident, versions: Sequence[tuple[int, Incident]]) -> Iterator[EventAnswer]:
    states = [version for _, version in versions] + [incident]
    yield EventAnswer(at=incident.started_at, type="opened", text=f"The incident opened: {states[0].title}")
    for (_, before), (at, after) in pairwise(versions):
        if after.severity != before.severity:
            yield EventAnswer(at=at, type="severity", text=f"Severity changed to {after.severity}")
        if after.failure and not before.failure:
            yield EventAnswer(at=at, type="analysis", text=f"The analysis {after.failure}; it is retried")
        if before.ended_at is not None and after.ended_at is None:
            yield EventAnswer(at=at, type="opened", text="Opened again, because an error budget burns")
    # Each version has only the latest notes.
    distinct_notes = dict.fromkeys(note for state in states for note in state.notes)
    yield from map(EventAnswer.model_validate, distinct_notes)
    yield from _cause_events(versions)
    if incident.ended_at is not None:
        text = f"Became a part of {incident.merged_into}" if incident.merged_into else "The incident ended"
        yield EventAnswer(at=incident.ended_at, type="ended", text=text)


def _cause_events(versions: Sequence[tuple[int, Incident]]) -> Iterator[EventAnswer]:
    """Yield an event whenever the cause has another node or verdict. It has the first figures from traces."""
    # Without evidence, the only service of an incident would be named as its cause.
    causes = [(at, own.cause) for at, own in versions if own.cause and (own.cause.has_evidence or own.services[1:])]
    for _, group in groupby(causes, key=lambda item: (item[1].node, item[1].verdict)):
        times, equal_causes = zip(*group, strict=True)
        cause = next((own for own in equal_causes if own.is_from_traces), equal_causes[0])
        yield EventAnswer(at=times[0], type="cause", text=cause.summary)


def _alert_events(alerts: Iterable[Alert], versions: Sequence[tuple[int, Alert]]) -> Iterator[EventAnswer]:
    # Later versions have the figures of a later time in their summary.
    first_versions = {(alert.key, alert.fired_at): alert for _, alert in reversed(versions)}
    for alert in alerts:
        summary = _summarize(first_versions.get((alert.key, alert.fired_at), alert))
        subject = f'The alert "{summary}"' if summary else name_alert(alert)
        yield EventAnswer(at=fired_at(alert), type="fired", text=summary or f"{subject} fired")
        if alert.resolved_at is not None:
            text = f"{subject} {alert.ending or 'resolved: recovered'}"
            yield EventAnswer(at=alert.resolved_at, type="resolved", text=text)


def _summarize(alert: Alert) -> str:
    """Return the summary of an alert, if it has one. A rule can give all its alerts the same, so add their nodes."""
    summary, nodes = one_line(alert.annotations.get("summary", "")), nodes_of(alert.labels)
    is_ambiguous = summary and nodes and not any(node in summary for node in nodes)
    return f"{summary} ({', '.join(nodes)})" if is_ambiguous else summary


def _acknowledgement_events(acks: Iterable[Acknowledgement]) -> Iterator[EventAnswer]:
    distinct = {(ack.at, ack.until, ack.by, ack.comment): ack for ack in acks}
    for ack in distinct.values():
        text = "Acknowledged" if ack.until > ack.at else "Acknowledgement withdrawn"
        if ack.by:
            text += f" by {ack.by}"
        if ack.comment:
            text += f": {ack.comment}"
        yield EventAnswer(at=ack.at, type="acknowledged", text=text)


def _notification_events(notifications: Iterable[Notification]) -> Iterator[EventAnswer]:
    for notification in notifications:
        text = f"Notification to {notification.receiver}: {notification.outcome}"
        yield EventAnswer(at=notification.finished_at or notification.created_at, type="notified", text=text)

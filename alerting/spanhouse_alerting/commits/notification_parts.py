"""Storage of large notifications in parts, which are written once and dropped when the notification has an outcome.

So a retry, the history and a finished notification hold only the first alerts of a group.
"""

from collections.abc import Iterator
from dataclasses import replace

from spanhouse_alerting.records.notification import MAX_ALERTS, Notification, NotificationPart
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState


def split_notification(notification: Notification, state: TenantState) -> list[Record]:
    """Return the records that store a new version of a notification."""
    alerts, changes = notification.alerts, notification.changes
    if len(alerts) <= MAX_ALERTS:
        return [notification]
    head = replace(
        notification,
        alerts=alerts[:MAX_ALERTS],
        changes=changes[:MAX_ALERTS],
        omitted_alerts=notification.omitted_alerts + len(alerts) - MAX_ALERTS,
        omitted_names=tuple(dict.fromkeys(alert.name for alert in alerts[MAX_ALERTS:])),
        omitted_incidents=tuple(sorted({alert.incident for alert in alerts[MAX_ALERTS:] if alert.incident})),
    )
    if notification.outcome != "due":
        # After a restart, the other members are told again which updates the receiver has got.
        if notification.outcome in ("delivered", "failed") and notification.reason != "repeated":
            head = replace(head, changes=changes)
        ends = (NotificationPart(id=part.id, finished_at=head.finished_at) for part in _stored_parts(head, state))
        return [head, *ends]
    parts = (
        NotificationPart(
            id=f"{head.id} {start // MAX_ALERTS}",
            alerts=alerts[start : start + MAX_ALERTS],
            changes=changes[start : start + MAX_ALERTS],
        )
        for start in range(MAX_ALERTS, max(len(alerts), len(changes)), MAX_ALERTS)
    )
    return [head, *(part for part in parts if part != state[NotificationPart].get(part.id))]


def join_notification(head: Notification, state: TenantState) -> Notification:
    """Return a stored notification with the alerts and changes of its parts."""
    parts = list(_stored_parts(head, state))
    alerts = tuple(alert for part in parts for alert in part.alerts)
    return replace(
        head,
        alerts=head.alerts + alerts,
        changes=head.changes + tuple(change for part in parts for change in part.changes),
        omitted_alerts=head.omitted_alerts - len(alerts),
        omitted_names=(),
        omitted_incidents=(),
    )


def _stored_parts(head: Notification, state: TenantState) -> Iterator[NotificationPart]:
    number = 1
    while part := state[NotificationPart].get(f"{head.id} {number}"):
        yield part
        number += 1

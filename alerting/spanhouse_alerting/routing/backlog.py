"""Limits on the notifications that wait for a receiver that is down."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

from spanhouse_alerting.records.alert import SEVERITIES, Alert, fingerprint
from spanhouse_alerting.records.notification import (
    ALL_RESOLVED,
    FIRST_NOTIFICATION,
    NEW_ALERTS,
    SOME_RESOLVED,
    Change,
    Notification,
)

MAX_PER_GROUP = 10
"""Undelivered notifications of a group, from which on a new one absorbs the last."""
MAX_ENDED_GROUPS = 100
"""Groups that began and ended during the outage of a receiver, from which on further ones are summarized."""
SUMMARY_DELAY = 3_600_000
"""How long a receiver must be behind for that, so that a burst of notifications is delivered in full."""
MAX_ENDED_ALERTS = 50_000
"""Resolved alerts that a notification takes over from those that it supersedes. Further ones are only counted."""

_SUMMARY_KEY = "backlog:{}"


def by_importance(alerts: Iterable[Alert]) -> tuple[Alert, ...]:
    """Sort the alerts of a notification: firing before resolved, then by severity, then the latest."""
    ordered = sorted(
        alerts, key=lambda alert: (alert.state != "firing", -SEVERITIES.index(alert.severity), -(alert.fired_at or 0))
    )
    return tuple(ordered)


class Backlog:
    """The undelivered notifications of each group, in order. changes: the new versions of notifications, by id."""

    def __init__(self, notifications: Iterable[Notification], now: int) -> None:
        self.changes: dict[str, Notification] = {}
        self._now = now
        self._queues: defaultdict[str, defaultdict[str, list[Notification]]] = defaultdict(lambda: defaultdict(list))
        due = (
            item for item in notifications if item.outcome == "due" and item.reason not in ("test", "failure", "report")
        )
        for notification in sorted(due, key=lambda item: item.created_at):
            self._queues[notification.receiver][notification.group_key].append(notification)

    def add(self, notification: Notification) -> None:
        """Add a notification. It supersedes the last of its group if it says all that this says, or at the limit."""
        queue = self._queues[notification.receiver][notification.group_key]
        if queue and (len(queue) >= MAX_PER_GROUP or _covers(notification, queue[-1])):
            notification = _absorb(notification, queue[-1])
            self._supersede([queue.pop()])
        queue.append(notification)
        self.changes[notification.id] = notification

    def summarize(self) -> None:
        """Merge groups that began and ended while their receiver was down into one notification, beyond the limit."""
        for receiver in {notification.receiver for notification in self.changes.values()}:
            queues = self._queues[receiver]
            down_since = min(queue[0].created_at for queue in queues.values())
            if self._now - down_since < SUMMARY_DELAY:
                continue
            summaries = queues.pop(_SUMMARY_KEY, [])
            ended = [queue for queue in queues.values() if _began_and_ended(queue, down_since)]
            if excess := [item for queue in ended[MAX_ENDED_GROUPS:] for item in queue]:
                self._supersede([*summaries, *excess])
                summary = self._summary([*summaries, *excess])
                self.changes[summary.id] = summary

    def _summary(self, notifications: Sequence[Notification]) -> Notification:
        ended = [alert for item in notifications for alert in item.alerts if alert.state == "resolved"]
        alerts = by_importance(ended)[:MAX_ENDED_ALERTS]
        omitted = sum(item.omitted_alerts for item in notifications)
        return Notification(
            id=fingerprint({item.id: "" for item in notifications}),
            receiver=notifications[0].receiver,
            group_key=_SUMMARY_KEY,
            reason="past",
            created_at=self._now,
            alerts=alerts,
            omitted_alerts=omitted + len(ended) - len(alerts),
            title=f"{omitted + len(ended)} alerts fired and resolved while notifications could not be delivered",
            retry_interval=notifications[-1].retry_interval,
            changes=_latest_changes(notifications),
            route_labels=notifications[-1].route_labels,
            alertmanager_reason=ALL_RESOLVED,
        )

    def _supersede(self, notifications: Iterable[Notification]) -> None:
        for notification in notifications:
            self.changes[notification.id] = replace(notification, outcome="superseded", finished_at=self._now)


def _facts(notification: Notification) -> set[tuple[str, str, int | None]]:
    return {(alert.key, alert.state, alert.fired_at) for alert in notification.alerts}


def _latest_changes(notifications: Iterable[Notification]) -> tuple[Change, ...]:
    return tuple({change.subject: change for item in notifications for change in item.changes}.values())


def _covers(newer: Notification, older: Notification) -> bool:
    return not older.omitted_alerts and _facts(newer) >= _facts(older)


def _absorb(newer: Notification, older: Notification) -> Notification:
    """Return a notification that also reports the ended alerts of an older one, to the integrations that it was for."""
    listed = {alert.key for alert in newer.alerts}
    carried = [alert for alert in older.alerts if alert.state == "resolved" and alert.key not in listed]
    alerts = by_importance([*newer.alerts, *carried[:MAX_ENDED_ALERTS]])
    omitted = older.omitted_alerts + len(carried[MAX_ENDED_ALERTS:])
    reason = newer.reason
    if reason in ("repeated", "resolved") and older.reason != "resolved":
        reason = older.reason if newer.status == "firing" else "past"
    return replace(
        newer,
        alerts=alerts,
        omitted_alerts=omitted,
        reason=reason,
        alertmanager_reason=_merged_reason(newer, older),
        changes=_latest_changes([older, newer]),
    )


def _merged_reason(newer: Notification, older: Notification) -> str:
    """Return `alertmanager_reason` for a receiver that has not got the older notification."""
    if newer.status == "resolved":
        return ALL_RESOLVED
    reasons = newer.alertmanager_reason, older.alertmanager_reason
    return next((reason for reason in (FIRST_NOTIFICATION, NEW_ALERTS, SOME_RESOLVED) if reason in reasons), reasons[0])


def _began_and_ended(queue: Sequence[Notification], down_since: int) -> bool:
    """Return whether a group has ended and began during the outage, so that its end closes nothing at the recipient."""
    fired = (alert.fired_at or 0 for item in queue for alert in item.alerts)
    return queue[-1].status == "resolved" and min(fired) > down_since

"""When notifications are sent and retried."""

from __future__ import annotations

from collections import Counter

from spanhouse_alerting.notification import Notification
from spanhouse_alerting.state import TenantState

RETRY_DELAYS = (1000, 5000, 25_000)


def next_attempt_at(notification: Notification) -> int:
    """Return the time of the next attempt, if no earlier notification holds it up."""
    if not notification.attempts:
        return notification.created_at
    rounds = max(Counter(attempt.integration for attempt in notification.attempts).values())
    delay = RETRY_DELAYS[rounds - 1] if rounds <= len(RETRY_DELAYS) else notification.retry_interval
    return max(attempt.at for attempt in notification.attempts) + delay


def due_notifications(state: TenantState, now: int) -> list[Notification]:
    """Return the notification that each receiver should get now, the oldest first."""
    by_receiver: dict[str, Notification] = {}
    for notification in _unblocked(state):
        if next_attempt_at(notification) <= now:
            by_receiver.setdefault(notification.receiver, notification)
    return list(by_receiver.values())


def next_delivery(state: TenantState) -> int | None:
    """Return the time from which `due_notifications` returns something, or None if no notification waits."""
    return min(map(next_attempt_at, _unblocked(state)), default=None)


def _unblocked(state: TenantState) -> list[Notification]:
    """Return the notifications without an outcome that need not wait for an earlier one, the oldest first.

    A notification holds up all later ones of its receiver. Once an integration has accepted it, it only holds up
    those of its group. Otherwise a webhook that is down would also stop the emails of its receiver.
    """
    waiting = [notification for notification in state[Notification].values() if notification.outcome == "due"]
    unblocked = []
    blocked: set[tuple[str, str | None]] = set()
    for notification in sorted(waiting, key=lambda notification: (notification.created_at, notification.id)):
        receiver, group = (notification.receiver, None), (notification.receiver, notification.group_key)
        if receiver not in blocked and group not in blocked:
            unblocked.append(notification)
            blocked.add(group if any(attempt.is_delivered for attempt in notification.attempts) else receiver)
    return unblocked

"""When notifications are sent and retried."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import replace

from spanhouse_alerting.notification import Attempt, Notification
from spanhouse_alerting.state import TenantState

RETRY_DELAYS = (1000, 5000, 25_000)


def next_attempt_at(notification: Notification) -> int:
    """Return the time of the next attempt, if no earlier notification holds it up."""
    failing = failing_integrations(notification.attempts).difference(notification.held_integrations)
    failures = [attempt for attempt in notification.attempts if attempt.integration in failing]
    if not failures:
        return notification.created_at
    rounds = min(Counter(attempt.integration for attempt in failures).values())
    delay = RETRY_DELAYS[rounds - 1] if rounds <= len(RETRY_DELAYS) else notification.retry_interval
    return max(failures[-1].at + delay, *(attempt.at + attempt.retry_after for attempt in failures))


def due_notifications(state: TenantState, now: int) -> list[Notification]:
    """Return the notification that each receiver should get now, the oldest first.

    The order is kept for each integration, so a webhook that is down does not stop the emails of its receiver.
    `held_integrations` of the results names the integrations that must first deliver an earlier notification.
    """
    waiting = [notification for notification in state[Notification].values() if notification.outcome == "due"]
    due: dict[str, Notification] = {}
    busy: defaultdict[str, set[str]] = defaultdict(set)
    for notification in sorted(waiting, key=lambda notification: (notification.created_at, notification.id)):
        if notification.receiver in due:
            continue
        blocked = busy[notification.receiver]
        held, failing = set(notification.held_integrations), failing_integrations(notification.attempts)
        is_new = not held and not notification.attempts
        if held - blocked or ((is_new or failing - blocked) and next_attempt_at(notification) <= now):
            due[notification.receiver] = replace(notification, held_integrations=tuple(sorted(blocked)))
        blocked |= held | failing
    return list(due.values())


def last_attempts(attempts: Iterable[Attempt]) -> dict[str, Attempt]:
    return {attempt.integration: attempt for attempt in attempts}


def failing_integrations(attempts: Iterable[Attempt]) -> set[str]:
    """Return the integrations that need a retry."""
    return {name for name, last in last_attempts(attempts).items() if not (last.is_delivered or last.is_permanent)}

"""When notifications are sent and retried."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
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


def due_notifications(
    state: TenantState, now: int, integration_ids: Mapping[str, Mapping[str, str]]
) -> list[Notification]:
    """Return the notification that each receiver should get now, the oldest first.

    The order is kept for each integration, so a webhook that is down does not stop the emails of its receiver.
    `held_integrations` of the results names the integrations that must first deliver an earlier notification.
    integration_ids: `Receiver.integration_ids` of each receiver.
    """
    waiting = [notification for notification in state[Notification].values() if notification.outcome == "due"]
    due: dict[str, Notification] = {}
    busy: defaultdict[str, set[str]] = defaultdict(set)
    for stored in sorted(waiting, key=lambda notification: (notification.created_at, notification.id)):
        if stored.receiver in due:
            continue
        notification = follow_integrations(stored, integration_ids.get(stored.receiver, {}))
        blocked = busy[notification.receiver]
        held, failing = set(notification.held_integrations), failing_integrations(notification.attempts)
        is_new = not held and not notification.attempts
        if held - blocked or ((is_new or failing - blocked) and next_attempt_at(notification) <= now):
            due[notification.receiver] = replace(notification, held_integrations=tuple(sorted(blocked)))
        blocked |= held | failing
    return list(due.values())


def follow_integrations(notification: Notification, ids: Mapping[str, str]) -> Notification:
    """Give each attempt the current position of its integration, which a reload may have moved or removed.

    A new address in the place of a failing one counts as its correction. ids: `Receiver.integration_ids`.
    """
    if all(ids.get(attempt.integration) == attempt.integration_id for attempt in notification.attempts):
        return notification
    names = {integration_id: name for name, integration_id in ids.items()}
    attempted = {names.get(attempt.integration_id) for attempt in notification.attempts}
    corrected = failing_integrations(notification.attempts) & (ids.keys() - attempted)

    def follow(attempt: Attempt) -> Attempt:
        if not attempt.integration_id:
            return attempt
        if attempt.integration_id not in names and attempt.integration in corrected:
            return replace(attempt, integration_id=ids[attempt.integration])
        return replace(attempt, integration=names.get(attempt.integration_id, f"removed {attempt.integration_id}"))

    return replace(notification, attempts=tuple(map(follow, notification.attempts)))


def last_attempts(attempts: Iterable[Attempt]) -> dict[str, Attempt]:
    return {attempt.integration: attempt for attempt in attempts}


def failing_integrations(attempts: Iterable[Attempt]) -> set[str]:
    """Return the integrations that need a retry."""
    return {name for name, last in last_attempts(attempts).items() if not (last.is_delivered or last.is_permanent)}

"""When notifications are sent and retried.

Each integration has its own queue. It gets one notification at a time, which suits rate limits, and a crash repeats
only that one. While it is slow or has a long queue, it gets several at once. A notification always waits for earlier
ones of its group or its alerts, but not for the retries of others: a recipient may refuse just one message or channel.
"""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field

from spanhouse_alerting.notifier.destinations import Destinations, attempts_of
from spanhouse_alerting.records.notification import Notification

RETRY_DELAYS = (1000, 5000, 25_000)
MAX_PARALLEL = 32
SLOW_AFTER = 1000
LONG_QUEUE = 100


@dataclass(slots=True, eq=False)
class Delivery:
    """An attempt, from its start until its outcome is stored. has_response: whether only storing is left."""

    notification: Notification
    integration: str
    integration_id: str
    started_at: int
    has_response: bool = False


@dataclass(slots=True)
class _Queue:
    """The deliveries to one recipient, while the next ones are chosen.

    subjects: the groups and alerts of the notifications that are ahead.
    ready: those that can be sent.
    """

    running: list[Delivery] = field(default_factory=list)
    subjects: set[str] = field(default_factory=set)
    ready: list[tuple[int, Delivery]] = field(default_factory=list)
    paused_until: int = 0

    def opens_at(self) -> int | None:
        """Return when another attempt can start, or None if one has to end first."""
        if len(self.running) >= MAX_PARALLEL:
            return None
        if not self.running or len(self.ready) >= LONG_QUEUE:
            return self.paused_until
        starts = [delivery.started_at for delivery in self.running if not delivery.has_response]
        return max(self.paused_until, min(starts) + SLOW_AFTER) if starts else None


class Schedule:
    """What to do with the notifications that are due.

    deliveries: the attempts to start now. finished: notifications that need no attempt. next_at: when another attempt
    can start, even if none ends.
    """

    def __init__(
        self, notifications: Iterable[Notification], running: Iterable[Delivery], destinations: Destinations, now: int
    ) -> None:
        self.deliveries: list[Delivery] = []
        self.finished: list[Notification] = []
        self.next_at: int | None = None
        self._now = now
        self._queues: defaultdict[tuple[str, str], _Queue] = defaultdict(_Queue)
        running_ids = set()
        for delivery in running:
            queue = self._queues[delivery.notification.receiver, delivery.integration_id]
            queue.running.append(delivery)
            queue.subjects.update(_subjects(delivery.notification))
            running_ids.add(delivery.notification.id)
        due = []
        for notification in notifications:
            if notification.outcome == "due":
                due.append(destinations.follow(notification))
            for attempt in (attempt for attempt in notification.attempts if attempt.retry_after):
                queue = self._queues[notification.receiver, attempt.integration_id]
                queue.paused_until = max(queue.paused_until, attempt.at + attempt.retry_after)
        for notification in sorted(due, key=lambda notification: (notification.created_at, notification.id)):
            names = destinations.unfinished(notification)
            if not names and notification.id not in running_ids:
                self.finished.append(notification)
            for name in names:
                self._add(notification, name, destinations.id_of(notification.receiver, name))
        for queue in self._queues.values():
            self._start(queue)

    def _add(self, notification: Notification, integration: str, integration_id: str) -> None:
        queue, subjects = self._queues[notification.receiver, integration_id], _subjects(notification)
        if queue.subjects.isdisjoint(subjects) and self._has_come(next_attempt_at(notification, integration)):
            since = max([notification.created_at, *(attempt.at for attempt in attempts_of(notification, integration))])
            queue.ready.append((since, Delivery(notification, integration, integration_id, self._now)))
        queue.subjects.update(subjects)

    def _start(self, queue: _Queue) -> None:
        """Start the attempts that have waited the longest, so that retries cannot starve new notifications."""
        for _, delivery in sorted(queue.ready, key=lambda entry: entry[0]):
            if (opens_at := queue.opens_at()) is None or not self._has_come(opens_at):
                return
            self.deliveries.append(delivery)
            queue.running.append(delivery)

    def _has_come(self, instant: int) -> bool:
        if instant > self._now:
            self.next_at = min(instant, self.next_at or instant)
        return instant <= self._now


def next_attempt_at(notification: Notification, integration: str) -> int:
    """Return the time of an integration's next attempt, if nothing else holds it up."""
    failures = attempts_of(notification, integration)
    if not failures:
        return notification.created_at
    delay = RETRY_DELAYS[len(failures) - 1] if len(failures) <= len(RETRY_DELAYS) else notification.retry_interval
    return failures[-1].at + max(delay, failures[-1].retry_after, RETRY_DELAYS[0])


def _subjects(notification: Notification) -> list[str]:
    return [notification.group_key, *(change.subject for change in notification.changes)]

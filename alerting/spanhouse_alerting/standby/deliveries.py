"""What the members have told each receiver, so that a new primary neither repeats nor loses a notification.

Members group alerts at different times, and may see an alert begin or end at different times. Therefore they compare
single changes and their periods, not the ids of notifications.
"""

import json
from dataclasses import replace
from typing import NamedTuple

from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Change, Notification
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.standby.member import Entry, GroupMember

# By how much later than another member one may notice a change.
_TOLERANCE = 300_000
_PATIENCE = 3_600_000
_RETENTION = 7 * 86_400_000
_OBSOLETE = "the primary did not send it within an hour, and it is out of date"


class _Delivery(NamedTuple):
    """The latest change of an alert that a receiver has got."""

    member: str
    at: int
    phase: str
    start: int
    end: int | None

    def covers(self, change: Change) -> bool:
        """Return whether the receiver knows of a change, or of a later one."""
        if change.end is None:
            if self.end is not None:
                return self.end > change.since
            return self.phase == change.phase and self.at >= change.since - _TOLERANCE
        if self.end is None:
            return self.start >= change.end and self.start != change.start
        return self.end > change.start or self.start == change.start


class Deliveries:
    """The deliveries of all members for one tenant."""

    def __init__(self, member: GroupMember, tenant: str) -> None:
        self._member = member
        self._topic = f"deliveries {tenant}"
        self._standby_since: int | None = None

    def share(self, notification: Notification, *, is_latest: bool = True) -> None:
        """Tell the other members of a notification, if this member has finished to deliver it.

        is_latest: whether it has just been sent. It then also replaces what a member with a fast clock has shared.
        """
        at = notification.finished_at
        is_partly_delivered = notification.outcome == "failed" and any(a.is_delivered for a in notification.attempts)
        if at is None or not (notification.outcome == "delivered" or is_partly_delivered):
            return
        for change in notification.changes:
            known = self._member.entries(self._topic).get(change.subject)
            version = max(at, known.version + 1) if known and is_latest else at
            value = json.dumps(_Delivery(self._member.name, at, change.phase, change.start, change.end))
            self._member.share(Entry(self._topic, change.subject, version, at + _RETENTION, value))

    def find_needless(self, state: TenantState, now: int) -> list[Notification]:
        """Return new versions of the due notifications that this member need not send, now or as a later primary."""
        if self._member.primary() in (None, self._member.name):
            self._standby_since = None
        elif self._standby_since is None:
            self._standby_since = now
        due = (item for item in state[Notification].values() if item.outcome == "due")
        waiting: set[str] = set()
        skipped = []
        for notification in sorted(due, key=lambda item: item.created_at):
            subjects = {change.subject for change in notification.changes}
            # If an earlier notification of the same alert may still be sent, this one must be able to follow it.
            if waiting.isdisjoint(subjects) and (reason := self._why_needless(notification, state, now)):
                skipped.append(replace(notification, outcome="skipped", skip_reason=reason, finished_at=now))
            else:
                waiting |= subjects
        return skipped

    def _why_needless(self, notification: Notification, state: TenantState, now: int) -> str | None:
        if (senders := self._senders(notification)) and self._member.name not in senders:
            return f"delivered by {', '.join(sorted(senders))}"
        if notification.report:  # it is not out of date before the next one
            is_replaced = now - notification.created_at >= _RETENTION
            return "it was not sent within a week" if is_replaced else None
        if self._standby_since is None or now - max(self._standby_since, notification.created_at) < _PATIENCE:
            return None
        for change in notification.changes:
            alert, delivery = state[Alert].get(change.alert), self._latest(change)
            is_firing = alert is not None and (alert.state == "firing" or alert.is_flapping)
            if is_firing != (delivery is not None and delivery.end is None):
                return None
        return _OBSOLETE

    def _senders(self, notification: Notification) -> set[str]:
        """Return the members that have delivered the changes of a notification, or none if a change is missing."""
        senders = set()
        for change in notification.changes:
            delivery = self._latest(change)
            if delivery is None or not delivery.covers(change):
                return set()
            senders.add(delivery.member)
        return senders

    def _latest(self, change: Change) -> _Delivery | None:
        entry = self._member.entries(self._topic).get(change.subject)
        return _Delivery(*json.loads(entry.value)[: len(_Delivery._fields)]) if entry else None

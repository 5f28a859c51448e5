"""Notifications and the attempts to deliver them."""

from dataclasses import dataclass, field
from typing import ClassVar, Literal, NamedTuple

from spanhouse_alerting.records.alert import ENDINGS, Alert, Labels, last_resolution
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.report import Report

type Reason = Literal["changed", "resolved", "past", "repeated", "escalated", "flapping", "test", "failure", "report"]
"""resolved: all updates are resolved alerts, so integrations without `send_resolved` do not get it, even if other
alerts still fire. past: alerts fired and resolved before the receiver was notified, so all integrations get it.
report: it has a report and one resolved alert. All integrations get it."""
type Outcome = Literal["due", "delivered", "failed", "superseded", "skipped"]
"""skipped: this member of a group need not send it, usually because another one has."""

# The values of `alertmanager_reason`.
FIRST_NOTIFICATION = "first notification"
NEW_ALERTS = "new alerts added"
SOME_RESOLVED = "some alerts resolved"
ALL_RESOLVED = "all alerts resolved"
REPETITION = "repeat interval elapsed"

MAX_ALERTS = 100
"""The most alerts in one stored record. Those beyond it are stored as `NotificationPart`."""
FINISHED_RETENTION = 3_600_000
"""How long a notification with an outcome stays in the current state."""
# A report stays until the next one is due, as the proof that it need not be sent again. The beginning of a thread stays
# as long, for the replies.
_LONG_RETENTION = 8 * 86_400_000


class Thread(NamedTuple):
    """A message in a chat, to which later ones can reply. channel, message: the ids that the service has given."""

    channel: str
    message: str


class Change(NamedTuple):
    """What a notification reports about an alert.

    subject: hash of the alert, its route and the receiver. alert: its fingerprint. start, end: when it fired and
    resolved. since: a notification before this time did not report the change.
    """

    subject: str
    alert: str
    phase: str
    start: int
    end: int | None
    since: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Attempt:
    """An attempt to deliver a notification.

    integration: position of an entry of the receiver, such as `webhook[0]`. integration_id: identity of that entry,
    which stays when it moves. response: the recipient's answer or the error, without secrets. is_permanent: whether a
    retry would fail too. needs_correction: whether it would until somebody corrects a key or an address. retry_after:
    how long the recipient has asked to wait. accepted_recipients: the email addresses that need no retry.
    thread: the message that the attempt has posted, if later notifications of the group continue it.
    """

    integration: str
    at: int
    is_delivered: bool
    response: str
    integration_id: str = ""
    is_permanent: bool = False
    needs_correction: bool = False
    retry_after: int = 0
    accepted_recipients: tuple[str, ...] = ()
    thread: Thread | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification(Record):
    """A message to a receiver about a group of alerts.

    id: derived from what changed and since when, so recipients can recognize a repetition. alerts: the whole group,
    firing and severe ones first. omitted_alerts: number of those beyond the limit of a backlog or, in finished
    notifications and in the history, beyond MAX_ALERTS. omitted_names, omitted_incidents: of the latter. title, cause:
    of the incident, if all alerts have the same. retry_interval: time between attempts after the first quick ones.
    changes: its updates or what it repeats, also of omitted alerts.
    route_labels: templates from the key `labels` of its route. alertmanager_reason: `reason` in Alertmanager's words.
    """

    kind: ClassVar[str] = "notification"

    id: str
    receiver: str
    group_key: str
    reason: Reason
    created_at: int
    alerts: tuple[Alert, ...]
    omitted_alerts: int = 0
    omitted_names: tuple[str, ...] = ()
    omitted_incidents: tuple[str, ...] = ()
    group_labels: Labels = field(default_factory=dict)
    title: str = ""
    cause: str = ""
    retry_interval: int = 300_000
    outcome: Outcome = "due"
    finished_at: int | None = None
    attempts: tuple[Attempt, ...] = ()
    changes: tuple[Change, ...] = ()
    skip_reason: str = ""
    route_labels: Labels = field(default_factory=dict)
    alertmanager_reason: str = "unknown"
    report: Report | None = None

    @property
    def key(self) -> str:
        return self.id

    @property
    def expires_at(self) -> int | None:
        if self.finished_at is None:
            return None
        is_needed_later = self.report or any(attempt.thread for attempt in self.attempts)
        return self.finished_at + (_LONG_RETENTION if is_needed_later else FINISHED_RETENTION)

    def is_recent(self, now: int) -> bool:
        return self.finished_at is None or now < self.finished_at + FINISHED_RETENTION

    @property
    def ignores_send_resolved(self) -> bool:
        return self.reason in ("past", "report")

    @property
    def status(self) -> Literal["firing", "resolved"]:
        return "firing" if any(alert.state == "firing" for alert in self.alerts) else "resolved"

    @property
    def ending(self) -> str:
        """Why its group has ended without a recovery. Empty if an alert fires, or the group has recovered."""
        return ENDINGS.get(last_resolution(self.alerts), "") if self.status == "resolved" else ""

    @property
    def display_status(self) -> Literal["firing", "resolved", "ended"]:
        """The status as subjects and colours show it to people."""
        return "ended" if self.ending else self.status

    @property
    def alert_names(self) -> list[str]:
        return list(dict.fromkeys([*(alert.name for alert in self.alerts), *self.omitted_names]))

    @property
    def incidents(self) -> set[str]:
        return {alert.incident for alert in self.alerts if alert.incident}.union(self.omitted_incidents)


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationPart(Record):
    """Further alerts and changes of a notification that is due. id: that of the notification, and a number."""

    kind: ClassVar[str] = "notification_part"

    id: str
    alerts: tuple[Alert, ...] = ()
    changes: tuple[Change, ...] = ()
    finished_at: int | None = None

    @property
    def key(self) -> str:
        return self.id

    @property
    def expires_at(self) -> int | None:
        return self.finished_at

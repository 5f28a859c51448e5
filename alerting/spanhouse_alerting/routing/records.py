"""The record with which dispatch remembers what a group of alerts has reported."""

from dataclasses import dataclass
from typing import ClassVar

from spanhouse_alerting.records.alert import Severity
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.routing.tree import GroupIdentity

CLOSED_RETENTION = 3_600_000


@dataclass(frozen=True, slots=True, kw_only=True)
class NotificationGroup(Record):
    """A group whose receiver has been notified.

    closed_at: since when it has no alerts.
    severity: the highest reported one whose alerts have not long ended.
    cause_node: the place of the cause in its last notification, if that had one.
    is_cause_firm: whether that cause was likely and had evidence.
    """

    kind: ClassVar[str] = "notification_group"

    identity: GroupIdentity
    notification_id: str
    notified_at: int
    severity: Severity
    closed_at: int | None = None
    cause_node: str = ""
    is_cause_firm: bool = False

    @property
    def key(self) -> str:
        return self.identity.id

    @property
    def expires_at(self) -> int | None:
        return None if self.closed_at is None else self.closed_at + CLOSED_RETENTION

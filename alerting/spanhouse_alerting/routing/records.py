"""The records with which dispatch remembers what receivers have been told."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Literal

from spanhouse_alerting.alert import Alert, Severity
from spanhouse_alerting.record import Record
from spanhouse_alerting.routing.tree import GroupIdentity

type Phase = Literal["firing", "flapping", "resolved"]
type Hold = Literal["", "silence", "inhibition", "maintenance"]

CLOSED_RETENTION = 3_600_000


def phase_of(alert: Alert) -> Phase:
    if alert.state != "firing":
        return "resolved"
    return "flapping" if alert.is_flapping else "firing"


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


@dataclass(frozen=True, slots=True, kw_only=True)
class Announcement(Record):
    """What receivers know about an alert. It is separate from the group, so that a change writes one small record.

    alert: its version when it last began or ceased to fire, or changed its incident; this outlasts the alert.
    changed_at: when dispatch saw its phase change or its suppression end. announced: the phase that each group has
    reported, unless that was `resolved`. missed_by: receivers that must still hear that it fired in the past.
    hold: what suppresses it. released_at: when a suppression last ended. withdrawals: how often a group has ended
    while it was suppressed, or it has moved, after which it is an update again. left: the groups in `announced` from
    which it has moved away, each with the id of its incident.
    """

    kind: ClassVar[str] = "announcement"

    fingerprint: str
    alert: Alert
    changed_at: int
    announced: Mapping[str, Phase] = field(default_factory=dict)
    missed_by: tuple[str, ...] = ()
    hold: Hold = ""
    released_at: int = 0
    withdrawals: int = 0
    left: Mapping[str, str] = field(default_factory=dict)

    @property
    def key(self) -> str:
        return self.fingerprint

    @property
    def expires_at(self) -> int | None:
        return None if self.announced or self.missed_by else self.alert.expires_at

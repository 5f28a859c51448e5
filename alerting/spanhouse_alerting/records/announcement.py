"""What receivers have been told about an alert."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Literal

from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.record import Record

type Phase = Literal["firing", "flapping", "resolved"]
type Hold = Literal["", "silence", "inhibition", "maintenance"]


def phase_of(alert: Alert) -> Phase:
    if alert.state != "firing":
        return "resolved"
    return "flapping" if alert.is_flapping else "firing"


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

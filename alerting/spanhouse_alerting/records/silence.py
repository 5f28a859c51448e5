"""Silences, with which users suppress notifications for some time."""

from dataclasses import dataclass, field
from typing import ClassVar, Literal

from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.records.matchers import Matcher
from spanhouse_alerting.records.record import Record

EXPIRED_RETENTION = 5 * 86_400_000
"""How long a silence is listed after its end, as in Alertmanager."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Silence(Record):
    """A period in which no receiver is notified of the alerts that satisfy all matchers."""

    kind: ClassVar[str] = "silence"

    id: str
    matchers: tuple[Matcher, ...]
    starts_at: int
    ends_at: int
    updated_at: int = 0
    created_by: str = ""
    comment: str = ""
    annotations: Labels = field(default_factory=dict)

    @property
    def key(self) -> str:
        return self.id

    @property
    def expires_at(self) -> int:
        return self.ends_at + EXPIRED_RETENTION

    def status(self, now: int) -> Literal["pending", "active", "expired"]:
        if now >= self.ends_at:
            return "expired"
        return "active" if now >= self.starts_at else "pending"

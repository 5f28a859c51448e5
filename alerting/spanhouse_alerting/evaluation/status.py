"""The progress of rule groups and the health of their rules."""

from dataclasses import dataclass
from typing import ClassVar, Literal

from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.record import Record

type Health = Literal["ok", "no data", "error"]


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleStatus:
    """The result of the last evaluation of a rule.

    id: what the alerts of the rule have as `rule`. failures: number of consecutive evaluations with an error.
    value: of the series that is nearest to the threshold, or furthest beyond it. nearness: this value divided by the
    threshold, or the reverse for a lower limit, so that 1 means reached. Both are finite, or None if they are unknown.
    waits_since: the first instant that is still to be evaluated, because its calls were not exact.
    """

    id: str
    name: str
    health: Health = "ok"
    error: str = ""
    failures: int = 0
    value: float | None = None
    nearness: float | None = None
    waits_since: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupStatus(Record):
    """The last evaluation of a rule group.

    group: key of the group. evaluated_at: the last instant. duration: of the round that evaluated it, together with
    other groups. digest: of the group's definition. rules: in the order of the group. retried_at: the last minute
    after that instant in which its waiting rules were evaluated again, or 0.
    """

    kind: ClassVar[str] = "group_status"

    group: str
    evaluated_at: int
    duration: int = 0
    digest: str = ""
    rules: tuple[RuleStatus, ...] = ()
    retried_at: int = 0
    deleted_at: int | None = None

    @property
    def key(self) -> str:
        return self.group

    @property
    def expires_at(self) -> int | None:
        return self.deleted_at

    @property
    def attempted_at(self) -> int:
        return max(self.evaluated_at, self.retried_at)

    def is_behind(self, group: RuleGroup, now: int) -> bool:
        """Return whether the next evaluation is late by more than an interval. Use a status of the leader."""
        return now - self.evaluated_at > 2 * group.interval

"""Insights, which are the results of analyses."""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import ClassVar

from spanhouse_alerting.records.alert import Labels, fingerprint
from spanhouse_alerting.records.record import Record


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """What one run of an analysis has found.

    type: the subject, such as `capacity`. category: the verdict, such as `normal`, `learning` or `failure`. labels: of
    the series that it concerns. start, end: the time range that it concerns. values: finite numbers behind the summary.
    An analysis has one finding for each combination of type and labels.
    """

    type: str
    category: str
    summary: str
    labels: Labels = field(default_factory=dict)
    start: int | None = None
    end: int | None = None
    values: Mapping[str, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Insight(Finding, Record):
    """A stored finding.

    analysis: id of the analysis, such as `capacity/disk`. at: when it was found. ended_at: when it was no longer found.
    """

    kind: ClassVar[str] = "insight"

    analysis: str
    at: int
    ended_at: int | None = None

    @classmethod
    def from_finding(cls, finding: Finding, analysis: str, at: int) -> Insight:
        return cls(analysis=analysis, at=at, **{item.name: getattr(finding, item.name) for item in fields(Finding)})

    @property
    def key(self) -> str:
        return f"{self.analysis}/{self.type}/{fingerprint(self.labels)}"

    @property
    def expires_at(self) -> int | None:
        return self.ended_at

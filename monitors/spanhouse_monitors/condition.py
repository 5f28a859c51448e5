"""Problems of checks and hosts, which become alerts."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Self

from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.alert import Labels, Resolution


@dataclass(frozen=True, slots=True, kw_only=True)
class Condition:
    """A problem that exists now.

    labels: those of its alert, with `alertname` and `severity`. since: unix milliseconds. It is derived from the times
    of stored points, so that all members that have these points report the same alert.
    path: of the page that shows the problem, such as `/checks?check=shop`.
    """

    labels: Labels
    annotations: Labels
    since: int
    path: str = ""

    @classmethod
    def continuing(cls, alert: ExternalAlert, path: str) -> Self:
        return cls(labels=alert.labels, annotations=alert.annotations, since=alert.starts_at, path=path)


class Verdict(NamedTuple):
    """What a source knows now.

    explain_end: returns why the alert with some labels has no condition, or None while data is missing to decide that.
    """

    conditions: Sequence[Condition]
    explain_end: Callable[[Labels], Resolution | None]

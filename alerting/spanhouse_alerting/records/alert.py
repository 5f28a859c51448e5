"""Alerts and their severities."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Literal

import xxhash

from spanhouse_alerting.records.record import Record

type Labels = Mapping[str, str]
type Severity = Literal["info", "warning", "error", "critical"]
type AlertState = Literal["pending", "firing", "resolved"]
type Resolution = Literal[
    "recovered",
    "no data",
    "rule deleted",
    "expired",
    "check deleted",
    "host removed",
    "replaced",
    "accepted",
    "retired",
]

ENDINGS: Mapping[Resolution | None, str] = {
    "no data": "ended because there is no data",
    "rule deleted": "ended because its rule was deleted, changed or turned off",
    "expired": "ended because it is no longer sent",
    "check deleted": "ended because its check was deleted or paused",
    "host removed": "ended because its host was removed",
    "replaced": "ended because another alert has replaced it",
    "accepted": "ended because it was accepted as usual",
    "retired": "ended because its service was marked as retired",
}
"""The words for each resolution that is no recovery."""

SEVERITIES: tuple[Severity, ...] = ("info", "warning", "error", "critical")
"""In ascending order."""
SEVERITY_ALIASES: Mapping[str, Severity] = {
    **{severity: severity for severity in SEVERITIES},
    "none": "info",
    "low": "info",
    "medium": "warning",
    "high": "error",
    "page": "critical",
}
RESOLVED_RETENTION = 3_600_000
"""How long a resolved alert stays in the current state, for notifications, flapping and its incident."""
INCIDENT_LABEL = "spanhouse_incident"
"""The label with the id of the incident, for alerts that have their own label `incident`."""
BUILTIN = "builtin"
"""The first part of the keys of built-in groups."""
SERIES_LABELS = ("environment", "request")
"""The labels by which built-in rules divide the requests and calls of a service."""
AUTOMATIC_LABELS = ("team", *SERIES_LABELS)


def fingerprint(labels: Labels) -> str:
    """Return 16 hexadecimal digits that identify a label set."""
    fields = (text.encode(errors="surrogatepass") for pair in sorted(labels.items()) for text in pair)
    return xxhash.xxh3_64_hexdigest(b"\xff".join(fields))


def severity_of(labels: Labels, aliases: Mapping[str, Severity] = SEVERITY_ALIASES) -> Severity:
    """Return the severity that the label `severity` names, or `warning` if it is missing or unknown."""
    return aliases.get(labels.get("severity", "").lower(), "warning")


@dataclass(frozen=True, slots=True)
class FormerName:
    """A value that a label had. is_split: whether the present value names only a part of what this one named."""

    label: str
    name: str
    is_split: bool


class RenamedLabels(dict[str, str]):
    """Labels that matchers also find by their former values."""

    def __init__(self, labels: Labels, former_names: tuple[FormerName, ...]) -> None:
        super().__init__(labels)
        self.former_names = former_names


@dataclass(frozen=True, slots=True)
class Coverage:
    """The series with other labels that an alert stands for. They raise no alerts while it lasts."""

    series: tuple[Labels, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Alert(Record):
    """The state of an alert.

    labels: its identity, with `alertname`. active_at: since when its condition is true. fired_at: None if it has not
    fired. value: the last value of its expression. group: key of its rule group; empty if another program sent it.
    incident: id of its incident. false_since: since when it fires only because of `keep_firing_for`. missing_since:
    since when its series are missing. ends_at: when an alert of another program resolves unless it is sent again.
    recent_firings: when it began to fire in the last hour. rule: id of the rule that evaluates it. first_incident: the
    one that it had before a merge moved it. moved_at: when a merge last did. merged_from: the ids that its
    incident had before merges, by which silences still find it. former_names: of the queues and databases in its
    labels.

    service_labels: the team and environment of its service when it began. They are no part of its identity.
    """

    kind: ClassVar[str] = "alert"

    labels: Labels
    state: AlertState
    active_at: int
    fired_at: int | None = None
    resolved_at: int | None = None
    resolution: Resolution | None = None
    severity: Severity = "warning"
    value: float | None = None
    annotations: Labels = field(default_factory=dict)
    group: str = ""
    rule: str = ""
    generator_url: str = ""
    incident: str = ""
    first_incident: str = ""
    moved_at: int = 0
    merged_from: tuple[str, ...] = ()
    false_since: int | None = None
    missing_since: int | None = None
    ends_at: int | None = None
    service_labels: Labels = field(default_factory=dict)
    coverage: Coverage | None = None
    recent_firings: tuple[int, ...] = ()
    is_flapping: bool = False
    former_names: tuple[FormerName, ...] = ()

    @property
    def key(self) -> str:
        return fingerprint(self.labels)

    @property
    def expires_at(self) -> int | None:
        if self.resolved_at is None:
            return None
        if self.fired_at is None:  # earlier firings still count for flapping
            return max([self.resolved_at, *(firing + RESOLVED_RETENTION for firing in self.recent_firings)])
        return self.resolved_at + RESOLVED_RETENTION

    @property
    def name(self) -> str:
        return self.labels.get("alertname", "")

    @property
    def ending(self) -> str:
        """Why it has ended without a recovery. Empty if it lasts or has recovered."""
        return ENDINGS.get(self.resolution, "")

    @property
    def sent_annotations(self) -> Labels:
        """The annotations for other programs, which know only that an alert is resolved."""
        return {**self.annotations, "resolution": self.ending} if self.ending else self.annotations

    @property
    def all_labels(self) -> Labels:
        return {**self.service_labels, **self.labels} if self.service_labels else self.labels

    @property
    def series(self) -> tuple[Labels, ...]:
        """The labels of the alert, and those of the series that it stands for."""
        return self.labels, *(self.coverage.series if self.coverage else ())

    @property
    def automatic_labels(self) -> set[str]:
        """The names of the labels that no user has written."""
        names = SERIES_LABELS if self.group.startswith(f"{BUILTIN};") else ()
        return {*self.service_labels, *(name for name in names if name in self.labels)}

    @property
    def routed_labels(self) -> Labels:
        """The labels that routes, silences and receivers see: those of the alert, and the id of its incident."""
        name = INCIDENT_LABEL if "incident" in self.labels else "incident"
        labels = self.all_labels
        labels = {**labels, name: self.incident} if self.incident and name not in labels else labels
        former_names = (*self.former_names, *(FormerName(name, former, is_split=False) for former in self.merged_from))
        return RenamedLabels(labels, former_names) if former_names else labels


def last_resolution(alerts: Iterable[Alert]) -> Resolution | None:
    """Return how a group of alerts has ended, which is like the last of them.

    If the alert about a host's CPU loses its data, and `NodeNotReporting` ends later, the group has recovered.
    """
    fired = (alert for alert in alerts if alert.fired_at is not None)
    last = max(fired, key=lambda alert: (alert.resolved_at or 0, bool(alert.ending)), default=None)
    return last.resolution if last else None

"""Alerts that other programs evaluate and send, as Prometheus sends them to an Alertmanager."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import ClassVar

from spanhouse_alerting.evaluation.transitions import begin, calm_down, fire, resolve
from spanhouse_alerting.records.alert import (
    RESOLVED_RETENTION,
    SEVERITY_ALIASES,
    Alert,
    Labels,
    Resolution,
    Severity,
    fingerprint,
    severity_of,
)
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState

_EXTENSION = 5 * 60_000

type AlertCensor = Callable[[str, Labels, Labels, str], tuple[Labels, Labels, str]]
"""Applies the privacy rules of a tenant to the labels, the annotations and the generator URL of an alert."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExternalAlert(Record):
    """The latest message of another program about an alert.

    ends_at: when the alert resolves unless it is sent again. It is not after `received_at` if the sender resolved it.
    source: the part of Spanhouse that reported it, or empty for another program. Such an alert outlasts `ends_at` and
    any pause of Spanhouse, because its source ends it. resolution: why the sender resolved it.
    """

    kind: ClassVar[str] = "external_alert"

    labels: Labels
    starts_at: int
    ends_at: int
    received_at: int
    annotations: Labels = field(default_factory=dict)
    generator_url: str = ""
    source: str = ""
    resolution: Resolution = "recovered"

    @property
    def key(self) -> str:
        return fingerprint(self.labels)

    @property
    def is_resolved(self) -> bool:
        return self.ends_at <= self.received_at

    @property
    def is_watched(self) -> bool:
        return bool(self.source) and not self.is_resolved

    @property
    def expires_at(self) -> int | None:
        return None if self.is_watched else self.ends_at + RESOLVED_RETENTION

    def resolved(self, now: int, resolution: Resolution) -> ExternalAlert:
        return replace(self, ends_at=now, received_at=now, resolution=resolution)


def merge_external_alerts(
    state: TenantState, now: int, severities: Mapping[str, Severity] = SEVERITY_ALIASES
) -> list[Alert]:
    """Return the alerts that change because other programs sent them, or stopped sending them.

    While a rule has an active alert with the same labels, the rule decides.
    """
    alerts, externals = state[Alert], state[ExternalAlert]
    merged = {key: alert for key, alert in alerts.items() if alert.ends_at is not None}
    for key, external in externals.items():
        if external.is_watched and external.ends_at <= now:
            external = replace(external, ends_at=(now // _EXTENSION + 2) * _EXTENSION)
        if alert := _merge(external, alerts.get(key), now, severities):
            merged[key] = alert
    changes = []
    for key, alert in merged.items():
        if alert.state == "firing" and alert.ends_at is not None and alert.ends_at <= now:
            # The message itself has expired if there was no leader for an hour.
            is_reported = key in externals and alert.ends_at <= externals[key].received_at
            resolution = externals[key].resolution if is_reported else "expired"
            alert = resolve(alert, max(alert.ends_at, alert.active_at), resolution)
        if alert.is_flapping:
            alert = calm_down(alert, now)
        if alert is not (previous := alerts.get(key)) and alert != previous:
            changes.append(alert)
    return changes


def _merge(external: ExternalAlert, alert: Alert | None, now: int, severities: Mapping[str, Severity]) -> Alert | None:
    """Return the firing alert that a message describes, or None if the message has no effect."""
    if alert is None or alert.resolved_at is not None:
        previous_end = 0 if alert is None else alert.resolved_at or 0
        is_new_episode = previous_end <= external.starts_at and previous_end < external.ends_at
        if external.ends_at + RESOLVED_RETENTION <= now or (external.ends_at <= now and not is_new_episode):
            return None
        # A sender that was silent for too long still names the start of the episode that has expired since.
        start = min(external.starts_at if is_new_episode else external.received_at, now)
        alert = fire(begin(alert, Alert(labels=external.labels, state="pending", active_at=start)), start)
    elif alert.group:
        return None
    severity, annotations, url = severity_of(external.labels, severities), external.annotations, external.generator_url
    # Every round merges all alerts, and a copy takes most of the time.
    current = alert.severity, alert.annotations, alert.generator_url, alert.ends_at
    if current == (severity, annotations, url, external.ends_at):
        return alert
    return replace(alert, severity=severity, annotations=annotations, generator_url=url, ends_at=external.ends_at)

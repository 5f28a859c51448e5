"""Incidents together with their current alerts, while a round changes them."""

from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from spanhouse_alerting.incidents.grouping import environments_of, nodes_of_alerts
from spanhouse_alerting.incidents.incident import Incident, Note, NoteType
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import INCIDENT_LABEL, Alert, fingerprint
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState

_MAX_NOTES = 10


class HarmTime(NamedTuple):
    """amount: of failures, added seconds or missing requests. end: None while the harm lasts.

    is_over: whether enough requests since its end prove the repair.
    """

    start: int
    amount: float
    end: int | None = None
    is_over: bool = False


@dataclass(slots=True)
class Case:
    """An incident with its current alerts.

    joined: those that were added in this round.
    is_new: whether the incident is not stored yet.
    has_changed: whether its description must be written again.
    harm: the last measurement, if it has found any.
    """

    incident: Incident
    alerts: list[Alert] = field(default_factory=list)
    joined: list[Alert] = field(default_factory=list)
    is_new: bool = False
    has_changed: bool = False
    harm: HarmTime | None = None

    @classmethod
    def open(cls, incident_id: str, alerts: Sequence[Alert]) -> Case:
        first = min(alerts, key=fired_at)
        start, noticed_at = fired_at(first), min(alert.active_at for alert in alerts)
        incident = Incident(id=incident_id, title="", severity=first.severity, started_at=start, noticed_at=noticed_at)
        case = cls(incident, is_new=True)
        case.add(alerts)
        return case

    @property
    def environments(self) -> set[str]:
        return set(self.incident.environments) or environments_of(self.alerts[:1])

    @property
    def is_tentative(self) -> bool:
        """Whether it may still turn out to be a part of another incident."""
        return (self.is_new or self.incident.provisional_since is not None) and not self.incident.is_arranged

    @property
    def precedence(self) -> tuple[bool, int, str]:
        """The order in which incidents take an alert: those whose harm lasts, and then the oldest."""
        return self.incident.repaired_at is not None, self.incident.started_at, self.incident.id

    @property
    def harm_alerts(self) -> list[Alert]:
        """The alerts that tell its story. Those of error budgets only repeat an outage, for hours after its end."""
        alerts = [alert for alert in self.alerts if not is_budget_alert(alert)]
        return alerts if alerts or self.incident.repaired_at else self.alerts

    def is_closed(self, now: int) -> bool:
        """Return whether its story is complete, and only an error budget keeps it open."""
        closes_at, alerts = self.incident.closes_at, self.harm_alerts
        is_quiet = closes_at is not None and closes_at <= now and all(alert.state != "firing" for alert in alerts)
        return is_quiet and len(alerts) < len(self.alerts)

    def add(self, alerts: Sequence[Alert]) -> None:
        if alerts:
            self.alerts += alerts
            self.joined += alerts
            latest = max([self.incident.last_alert_at, *map(fired_at, alerts)])
            services = tuple(nodes_of_alerts(self.alerts))
            self.incident = replace(self.incident, services=services, last_alert_at=latest, ended_at=None)
            self.has_changed = True

    def remove(self, alerts: Sequence[Alert]) -> None:
        removed = set(map(id, alerts))
        self.alerts = [alert for alert in self.alerts if id(alert) not in removed]
        self.joined = [alert for alert in self.joined if id(alert) not in removed]
        self.has_changed = True

    def set_origins(self, nodes: Iterable[str], now: int) -> None:
        """Record the origins. If they are new, a cause elsewhere is wrong."""
        incident, origins = self.incident, tuple(sorted(set(nodes)))
        if origins == incident.origins:
            return
        self.incident, self.has_changed = replace(incident, origins=origins), True
        if origins and set(origins).isdisjoint(incident.origins):
            self.incident = replace(self.incident, origin_found_at=now)
            if incident.origins and incident.cause and incident.cause.node not in origins:
                self.incident = replace(self.incident, cause=None)
                self.revise(now)

    def revise(self, now: int) -> None:
        """Ask for a new search for the cause, because the alerts or the origins have changed."""
        services, revision = tuple(nodes_of_alerts(self.alerts)), self.incident.revision + 1
        self.incident = replace(self.incident, services=services, revision=revision, revised_at=now)
        self.has_changed = True

    def note(self, note_type: NoteType, text: str, now: int) -> None:
        notes = (*self.incident.notes, Note(at=now, type=note_type, text=text))
        self.incident = replace(self.incident, notes=notes[-_MAX_NOTES:])

    def absorb(self, *others: Case, now: int, by: str = "") -> None:
        """Take over the alerts of other incidents, which end. Pass all at once, because each call reads all alerts."""
        self.add([alert for other in others for alert in other.alerts])
        self.set_origins([node for case in (self, *others) for node in case.incident.origins], now)
        for other in others:
            if not other.is_new and other.incident.provisional_since is None:
                alerts = (*self.incident.alerts, *other.incident.alerts)
                began_at = min(self.incident.harm_start, other.incident.harm_start)
                self.incident = replace(self.incident, alerts=alerts, began_at=began_at)
                self.note("merged", f"Merged with {other.incident.id}{by}: {other.incident.title}", now)
            other.incident = replace(other.incident, ended_at=now, merged_into=self.incident.id)
            other.alerts = []


def collect_cases(state: TenantState) -> dict[str, Case]:
    """Return the incidents by id, including those that have ended, but not those that have become part of others."""
    cases = {key: Case(incident) for key, incident in state[Incident].items() if not incident.merged_into}
    for alert in state[Alert].values():
        if alert.fired_at is not None and alert.state != "pending" and alert.incident in cases:
            cases[alert.incident].alerts.append(alert)
    return cases


def is_handled(incident: Incident, state: TenantState, now: int) -> bool:
    """Return whether an incident is acknowledged or has a silence. Both would apply to all alerts that it absorbs."""
    acknowledgement = state[Acknowledgement].get(incident.id)
    return (acknowledgement is not None and now < acknowledgement.until) or any(
        matcher.name in ("incident", INCIDENT_LABEL) and incident.id in matcher.value
        for silence in state[Silence].values()
        if now < silence.ends_at
        for matcher in silence.matchers
    )


def choose_id(alert: Alert, state: TenantState, taken: Container[str] = ()) -> str:
    """Return the id of a new incident, which every leader would choose."""
    incident_id = fingerprint({alert.key: str(fired_at(alert))})[:12]
    # Another program can send an alert again with the same start.
    while incident_id in state[Incident] or incident_id in taken:
        incident_id = fingerprint({alert.key: incident_id})[:12]
    return incident_id


def is_budget_alert(alert: Alert) -> bool:
    return "slo" in alert.labels


def fired_at(alert: Alert) -> int:
    return alert.active_at if alert.fired_at is None else alert.fired_at

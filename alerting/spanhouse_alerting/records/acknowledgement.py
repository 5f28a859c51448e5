"""Acknowledgements, with which users say that they work on an alert or incident."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar

from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.record import Record


@dataclass(frozen=True, slots=True, kw_only=True)
class Acknowledgement(Record):
    """An acknowledgement, which stops repetitions and escalations. target: fingerprint of an alert, or incident id."""

    kind: ClassVar[str] = "acknowledgement"

    target: str
    by: str
    comment: str = ""
    at: int
    until: int

    @property
    def key(self) -> str:
        return self.target

    @property
    def expires_at(self) -> int:
        return self.until


def find_acknowledgement(
    alert: Alert, acknowledgements: Mapping[str, Acknowledgement], now: int
) -> Acknowledgement | None:
    """Return the acknowledgement of an alert or of its incident. One of the alert ends when the alert resolves."""
    own = acknowledgements.get(alert.key)
    if own and alert.active_at <= own.at and now < own.until:
        return own
    of_incident = acknowledgements.get(alert.incident)
    # The leader can merge incidents before it has seen an acknowledgement that another process has stored.
    return of_incident if of_incident and alert.moved_at <= of_incident.at and now < of_incident.until else None

"""Levels of errors, latency or traffic that users have accepted as usual."""

from dataclasses import dataclass
from functools import lru_cache
from typing import ClassVar

from spanhouse_detection.compare.question import UNUSUAL_GAUGE, Question
from spanhouse_detection.compare.series_index import Level
from spanhouse_query.interface.promql import parse, selectors_in
from spanhouse_runtime.units import SECOND_MS

from spanhouse_alerting.records.alert import BUILTIN, Alert, Labels
from spanhouse_alerting.records.record import NamedRecord
from spanhouse_alerting.records.state import TenantState

_RULE_LABELS = ("alertname", "severity")


@dataclass(frozen=True, slots=True, kw_only=True)
class AcceptedLevel(NamedRecord):
    """The history of the series of an alert begins anew, at `since`. name: the fingerprint of the alert."""

    kind: ClassVar[str] = "accepted_level"

    family: str
    series: tuple[Labels, ...]
    since: int

    def covers(self, alert: Alert, expression: str) -> bool:
        """Return whether it was accepted during a built-in alert for the same series. expression: that of its rule."""
        if self.is_deleted or self.updated_at < alert.active_at or not alert.group.startswith(f"{BUILTIN};"):
            return False
        if find_family(expression) != self.family:
            return False
        subjects = [_subject(labels) for labels in self.series]
        # The level of a route is a part of that of its service.
        return any(_subject(labels).items() <= subject.items() for labels in alert.series for subject in subjects)


@lru_cache
def find_family(expression: str) -> str | None:
    """Return the family of the measures that a built-in rule reads, if their level can be accepted."""
    selectors = (own for own in selectors_in(parse(expression)) if own.metric_name == UNUSUAL_GAUGE)
    return next((Question.parse(own).family for own in selectors), None)


def reports_silence(alert: Alert) -> bool:
    """Return whether an alert says that a service has no requests. To accept that is to retire the service."""
    is_silence = alert.name == "ServiceSilent" or (alert.name == "TrafficCollapsed" and alert.value == 0)
    return is_silence and alert.group.startswith(f"{BUILTIN};")


def _subject(labels: Labels) -> Labels:
    return {"environment": ""} | {name: value for name, value in labels.items() if name not in _RULE_LABELS}


def list_levels(state: TenantState) -> list[Level]:
    records = (record for _, record in sorted(state[AcceptedLevel].items()) if not record.is_deleted)
    return [
        Level(record.family, labels, record.since // SECOND_MS, record.updated_at // SECOND_MS)
        for record in records
        for labels in record.series
    ]

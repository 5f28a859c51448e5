"""Planned maintenance, which does not count against uptime."""

from dataclasses import dataclass

from spanhouse_alerting.records.matchers import matches
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.service import Alerting
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.agreement.conditions import DOWN_ALERT, alert_labels
from spanhouse_monitors.agreement.tally import Tally
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import Checkpoint
from spanhouse_monitors.timeline import periods


@dataclass(frozen=True, slots=True)
class Maintenance:
    """The maintenance windows and silences that apply to checks. alerting: None if it is switched off."""

    alerting: Alerting | None = None

    def is_planned(self, tenant: str, check: Check, down_since: int, time: int) -> bool:
        """Return whether a check is in maintenance at a time. A silence that reacts to its failure is no plan."""
        if self.alerting is None:
            return False
        labels = alert_labels(check, DOWN_ALERT, "critical")
        return self.alerting.config(tenant).router.is_in_maintenance(labels, time) or any(
            silence.starts_at <= down_since and time < silence.ends_at and matches(silence.matchers, labels)
            for silence in self.alerting.state(tenant)[Silence].values()
        )

    def find_minutes(
        self, tenant: str, tally: Tally, after: int, until: int, last: Checkpoint | None
    ) -> set[tuple[str, int]]:
        """Return the minutes in which checks are down as planned, each as the name of the check and its end."""
        minutes = set()
        for name, check in tally.checks.items():
            for end in range(after + MINUTE_MS, until + 1, MINUTE_MS):
                for time, _, state in periods(tally.timelines[name], end - MINUTE_MS, end):
                    if state == "down" and self.is_planned(tenant, check, tally.state(name, time, last)[1] or 0, time):
                        minutes.add((name, end))
        return minutes

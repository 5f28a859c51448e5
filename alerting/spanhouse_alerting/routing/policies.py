"""The sections of `alerting_file` that concern routing: maintenance windows and escalations."""

from typing import Self

from pydantic import Field, model_validator
from spanhouse_runtime.config_file import Duration, Section

from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.matchers import Matcher, Matchers

_FIRINGS_RETENTION = 3_600_000
_DEFAULT_DELAY = 900_000


class Maintenance(Section):
    """Recurring periods in which no receiver is notified of the matching alerts, or of any alert without matchers.

    time_intervals: names of time intervals in the Alertmanager file.
    """

    matchers: Matchers = ()
    time_intervals: tuple[str, ...] = Field(min_length=1)


class Escalation(Section):
    """An additional receiver for alerts that nobody has acknowledged. By default, critical ones after 15 minutes.

    after: how long an alert must have fired without being suppressed. repeats, within: how often it must have begun to
    fire in that time. If both conditions are given, either is enough. Silences, inhibition and maintenance also
    suppress escalations; the time intervals of routes do not.
    """

    receiver: str
    matchers: Matchers = (Matcher("severity", "=", "critical"),)
    after: Duration | None = None
    repeats: int | None = Field(None, ge=2)
    within: Duration = _FIRINGS_RETENTION

    @model_validator(mode="after")
    def _check_window(self) -> Self:
        if self.repeats is None and "within" in self.model_fields_set:
            raise ValueError("within needs repeats")
        if not 0 < self.within <= _FIRINGS_RETENTION:
            raise ValueError("within must be more than 0s and at most 1h")
        return self

    def due_at(self, alert: Alert, since: int) -> int | None:
        """Return when a matching alert escalates that has fired and not been suppressed since a time, if it does."""
        if self.repeats is None:
            return since + (_DEFAULT_DELAY if self.after is None else self.after)
        fired_at = alert.fired_at or since
        if len({fired_at, *(at for at in alert.recent_firings if at >= fired_at - self.within)}) >= self.repeats:
            return 0
        return None if self.after is None else since + self.after

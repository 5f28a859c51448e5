"""Correction of the records that were written while the clock was ahead.

Each wait of alerting counts from the time of a past event. If that time is in the future, it is moved to the present.
Times that users have chosen, such as those of silences, stay. Rule groups and analyses check their own progress.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from spanhouse_runtime.clock_steps import CLOCK_TOLERANCE_MS, ClockWatch, warn_of_setback
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.analysis.insight import Insight
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.announcement import Announcement
from spanhouse_alerting.records.notification import Attempt, Notification
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.records import NotificationGroup

# Fields with a time, a tuple of times, or other objects of these types.
_PAST_EVENTS: Mapping[type, tuple[str, ...]] = {
    Alert: ("active_at", "fired_at", "resolved_at", "moved_at", "false_since", "missing_since", "recent_firings"),
    Announcement: ("alert", "changed_at", "released_at"),
    Attempt: ("at",),
    ExternalAlert: ("received_at",),
    Incident: (
        "started_at",
        "ended_at",
        "last_alert_at",
        "examined_at",
        "recovered_at",
        "revised_at",
        "attempted_at",
        "provisional_since",
        "origin_found_at",
        "quiet_since",
        "noticed_at",
        "began_at",
        "repaired_at",
    ),
    Insight: ("at", "ended_at"),
    Notification: ("created_at", "finished_at", "attempts"),
    NotificationGroup: ("notified_at", "closed_at"),
}
# Work that began before the clock was set back can still commit its times.
_SEARCH_TIME = 2 * MINUTE_MS


class FutureTimes:
    """Searches the records of a tenant for a short time after a start, and after the clock was set back."""

    def __init__(self, tenant: str, clock: Callable[[], int]) -> None:
        self._tenant = tenant
        self._clock = clock
        self._watch = ClockWatch(clock)
        self._search_until: int | None = None

    def correct(self, state: TenantState) -> list[Record]:
        """Return the new versions, which must be committed together."""
        now = self._clock()
        if self._watch.read_setback() or self._search_until is None:
            self._search_until = now + _SEARCH_TIME
        elif now > self._search_until:
            return []
        records = [record for kind in _PAST_EVENTS if issubclass(kind, Record) for record in state[kind].values()]
        records = [record for record in records if max(_times(record), default=0) > now]
        times = sorted({at for record in records for at in _times(record) if at > now}, reverse=True)
        if not times or times[0] <= now + CLOCK_TOLERANCE_MS:
            return []
        warn_of_setback("the state of alerts and notifications", times[0] - now, tenant=self._tenant)
        self._search_until = now + _SEARCH_TIME
        new_times = {at: now - rank for rank, at in enumerate(times)}  # notifications are sent in this order
        return [_move(record, new_times) for record in records]


def _times(value: Any) -> Iterator[int]:
    for part in value if isinstance(value, tuple) else [getattr(value, name) for name in _PAST_EVENTS[type(value)]]:
        if isinstance(part, int):
            yield part
        elif part:
            yield from _times(part)


def _move(value: Any, new_times: Mapping[int, int]) -> Any:
    if isinstance(value, tuple):
        return tuple(_move(part, new_times) for part in value)
    if type(value) not in _PAST_EVENTS:
        return new_times.get(value, value)
    moved = replace(value, **{name: _move(getattr(value, name), new_times) for name in _PAST_EVENTS[type(value)]})
    if isinstance(value, ExternalAlert):  # it stays valid for as long as before
        at = moved.received_at
        ends_at = min(value.ends_at, at + max(0, value.ends_at - value.received_at))
        return replace(moved, starts_at=min(value.starts_at, at), ends_at=ends_at)
    return moved

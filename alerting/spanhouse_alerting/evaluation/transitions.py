"""The state machine of an alert. Each function returns the next version, or the same object if nothing changes."""

from dataclasses import replace

from spanhouse_alerting.files.rule_file import Rule
from spanhouse_alerting.records.alert import Alert, Resolution

FLAPPING_EPISODES = 4
FLAPPING_WINDOW = 3_600_000
QUIET_PERIOD = 900_000
# Receivers hear of these ends at once, even if the alert was flapping.
_DELIBERATE: tuple[Resolution, ...] = ("rule deleted", "check deleted", "host removed", "accepted", "retired")


def changed_at(alert: Alert) -> int:
    """Return the last instant that the alert shows. Evaluating it or an earlier one again must have no effect."""
    times = (alert.active_at, alert.fired_at, alert.resolved_at, alert.false_since, alert.missing_since)
    return max(time for time in times if time is not None)


def begin(previous: Alert | None, pending: Alert) -> Alert:
    """Begin an episode, which remembers the earlier ones."""
    if previous is None:
        return pending
    return replace(
        pending,
        incident=previous.incident,
        recent_firings=previous.recent_firings,
        is_flapping=previous.is_flapping,
        coverage=previous.coverage if previous.is_flapping else None,
    )


def fire(alert: Alert, at: int) -> Alert:
    return replace(alert, state="firing", fired_at=at, incident="", recent_firings=(*_recent_firings(alert, at), at))


def resolve(alert: Alert, at: int, resolution: Resolution) -> Alert:
    is_flapping = alert.is_flapping or (
        alert.state == "firing" and len(_recent_firings(alert, at)) >= FLAPPING_EPISODES
    )
    return replace(
        alert,
        state="resolved",
        resolved_at=at,
        resolution=resolution,
        false_since=None,
        missing_since=None,
        is_flapping=is_flapping and resolution not in _DELIBERATE,
    )


def when_true(alert: Alert, at: int, rule: Rule) -> Alert:
    """Advance a pending or firing alert whose condition is true."""
    if alert.state == "pending":
        return fire(alert, at) if at - alert.active_at >= rule.for_ else alert
    if alert.false_since is None and alert.missing_since is None:
        return alert
    return replace(alert, false_since=None, missing_since=None)


def when_false(alert: Alert, at: int, rule: Rule, missing_data: int, *, is_missing: bool) -> Alert:
    """Advance a pending or firing alert that the expression does not return. is_missing: whether it has no data."""
    false_since = at if alert.false_since is None else alert.false_since
    missing_since = (at if alert.missing_since is None else alert.missing_since) if is_missing else None
    waits_for_data = missing_since is not None and at - missing_since < missing_data
    if alert.state == "pending" or not (waits_for_data or at - false_since < rule.keep_firing_for):
        return resolve(alert, at, "no data" if is_missing else "recovered")
    times = false_since if rule.keep_firing_for else None, missing_since if missing_data else None
    if times == (alert.false_since, alert.missing_since):
        return alert
    return replace(alert, false_since=times[0], missing_since=times[1])


def calm_down(alert: Alert, at: int) -> Alert:
    """End the flapping of an alert that has neither fired nor resolved for a while."""
    resolved_at = alert.resolved_at if alert.fired_at is not None else None
    is_quiet = at - (resolved_at or max(alert.recent_firings, default=0)) >= QUIET_PERIOD
    return replace(alert, is_flapping=False) if is_quiet else alert


def _recent_firings(alert: Alert, at: int) -> tuple[int, ...]:
    return tuple(firing for firing in alert.recent_firings if at - firing < FLAPPING_WINDOW)

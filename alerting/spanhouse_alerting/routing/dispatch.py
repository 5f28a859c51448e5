"""Dispatch, which decides when the receiver of a group is notified.

- A new group waits `group_wait`. Further updates wait as long, and until `group_interval` after the last notification.
  In a group that reports an incident, only some updates are news (news.py). The others go with the next notification.
- An alert that is seen to end within `group_wait` is not reported. Other unsuppressed alerts that end before their
  first notification are reported as "past". Until then, their announcements list the receiver in `missed_by`.
- When all alerts of a group have resolved, the notification follows after `group_wait`.
- When a silence ends and its alert still fires, the notification is due at once, unless the alert is both announced
  and acknowledged.
- Without updates, the notification is repeated after `repeat_interval`, unless all alerts are acknowledged.
- A receiver that was told of an alert is told of its end, unless the alert is no longer routed to it. If the alert is
  suppressed then, the end is reported afterwards.
- An alert that moves to another incident is new to that one's group, which also reports its end.
- A flapping alert counts as firing. That it begins and ceases to flap is an update.

A group is the alerts that a route reports together, and a member is one alert in one group. The `Announcement` of an
alert stores the phase (firing or flapping) that each group has last reported. A member is an *update* if its phase now
is another one, *urgent* if its silence has just ended, and *visible* unless something such as a silence suppresses it.
An announced member is *withdrawn* if its group is reported as resolved while the member is suppressed.

Each call derives the members from the state, and computes when each group is due. For a due group, it returns a
notification, and the records that remember it. Nothing is sent or stored here. Times are in milliseconds.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple
from weakref import WeakKeyDictionary

from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_alerting.incidents.case import is_budget_alert
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import Alert, fingerprint
from spanhouse_alerting.records.announcement import Announcement, phase_of
from spanhouse_alerting.records.notification import (
    ALL_RESOLVED,
    FIRST_NOTIFICATION,
    NEW_ALERTS,
    REPETITION,
    SOME_RESOLVED,
    Change,
    Notification,
    NotificationPart,
    Reason,
)
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.backlog import Backlog, by_importance
from spanhouse_alerting.routing.membership import Member, Membership
from spanhouse_alerting.routing.news import News, find_cause, find_news, forget_severity, remember
from spanhouse_alerting.routing.records import NotificationGroup
from spanhouse_alerting.routing.router import Router
from spanhouse_alerting.routing.silence_index import SilenceIndex
from spanhouse_alerting.routing.tree import GroupIdentity
from spanhouse_alerting.tenant_scope import tenant_field

RECORD_TYPES: tuple[type[Record], ...] = (Announcement, NotificationGroup, Notification, NotificationPart, Silence)
"""The records that dispatch writes, and silences."""

_INPUTS: tuple[type[Record], ...] = (Alert, Announcement, NotificationGroup, Acknowledgement, Incident)
_AT_ONCE = 0


class _Plan(NamedTuple):
    """The records to commit now, and the next time at which the same state may give others."""

    records: list[Record]
    deadline: int | None


@dataclass(frozen=True, slots=True)
class _IdlePeriod:
    """A period in which there is nothing to do, unless `inputs` change."""

    inputs: list[object]
    start: int
    end: int | None

    def contains(self, now: int) -> bool:
        return self.start <= now and (self.end is None or now < self.end)


_idle_periods: WeakKeyDictionary[Router, _IdlePeriod] = WeakKeyDictionary()


def dispatch(router: Router, state: TenantState, now: int, tenant: str = DEFAULT_TENANT) -> list[Record]:
    """Return the notifications that are due and the records that change with them. Commit them together."""
    return _plan(router, state, now, tenant).records


def next_dispatch(router: Router, state: TenantState, now: int) -> int | None:
    """Return when `dispatch` may next return something, not before `now`, or None if the state must change first."""
    records, deadline = _plan(router, state, now, DEFAULT_TENANT)
    return now if records else deadline


def _plan(router: Router, state: TenantState, now: int, tenant: str) -> _Plan:
    """Go through all groups, unless an earlier call has found that nothing is due now for the same inputs."""
    silences = state.index(Silence, SilenceIndex)
    # Lists compare identical elements without looking at them.
    inputs = [silences, silences.revision, *(list(state[record_type].values()) for record_type in _INPUTS)]
    idle = _idle_periods.get(router)
    if idle and idle.contains(now) and idle.inputs == inputs:
        return _Plan([], idle.end)

    membership = Membership(router, state, now)
    backlog = Backlog(state[Notification].values(), now)
    groups = _close_empty_groups(membership, state, now)
    for group_id, members in membership.members.items():
        announced = [member for member in members if member.announced]
        group = state[NotificationGroup].get(group_id) if announced else None
        if group and members[0].reports_incident:
            lowered = forget_severity(group, members, now, membership.deadlines)
            if lowered is not group:
                group = groups[group_id] = lowered
        news = find_news(members, group, state)
        due_at = _due_at(members, group, news)
        if due_at is None:
            continue
        if due_at <= now:
            notification = _notification(members, group, news, state, now, tenant)
            backlog.add(notification)
            _record_announcements(notification, members, membership, state)
            groups[group_id] = _record_group(notification, members, group, state)
        else:
            membership.deadlines.add(due_at)
    backlog.summarize()  # limits the notifications that wait for a receiver that is down

    records: list[Record] = [*backlog.changes.values(), *groups.values(), *membership.announcements.values()]
    deadline = min((at for at in membership.deadlines if at > now), default=None)
    if not records:
        _idle_periods[router] = _IdlePeriod(inputs, now, deadline)
    return _Plan(records, deadline)


def _close_empty_groups(membership: Membership, state: TenantState, now: int) -> dict[str, NotificationGroup]:
    return {
        group_id: replace(group, closed_at=now)
        for group_id, group in state[NotificationGroup].items()
        if group.closed_at is None and group_id not in membership.members
    }


def _due_at(members: Sequence[Member], group: NotificationGroup | None, news: News) -> int | None:
    """Return when the next notification of a group is due if nothing changes. group: None unless it is open."""
    route = members[0].node
    visible = [member for member in members if not member.is_suppressed]
    if any(member.is_urgent for member in visible):
        return _AT_ONCE
    update_times = [member.changed_at for member in news.members]
    if group is None:
        return min(update_times) + route.group_wait if update_times else None

    end_of_interval = group.notified_at + route.group_interval
    due_times = [end_of_interval] if news.has_new_cause else []
    if update_times:
        end_of_wait = min(update_times) + min(route.group_wait, route.group_interval)
        due_times.append(max(end_of_wait, end_of_interval))
        if all(member.phase == "resolved" for member in members):
            due_times.append(max(update_times) + route.group_wait)
    unacknowledged = [member for member in visible if member.phase != "resolved" and not member.is_acknowledged]
    needs_repetition = any(member.reports_incident or not member.is_update for member in unacknowledged)
    if needs_repetition:
        due_times.append(group.notified_at + max(route.repeat_interval, route.group_interval))
    return min(due_times, default=None)


def _notification(
    members: Sequence[Member], group: NotificationGroup | None, news: News, state: TenantState, now: int, tenant: str
) -> Notification:
    identity = members[0].group
    listed = [member for member in members if member.is_listed]
    updates = [member for member in listed if member.is_update]
    subjects = updates or listed  # A repetition is about all alerts.
    repeated_id = group.notification_id if group and not updates else ""
    alerts = by_importance(member.alert for member in sorted(listed, key=lambda member: member.key))
    alerts = alerts or (_stand_in(members, now),)
    # The alerts that have ended since the last notification may have had another incident.
    incident = _common_incident(alerts[:1] if members[0].reports_incident else alerts, state)
    reason = _reason(members, news)
    return Notification(
        id=_choose_id(identity, subjects, repeated_id, state, tenant),
        receiver=identity.receiver,
        group_key=identity.key,
        group_labels=identity.labels,
        reason=reason,
        created_at=now,
        alerts=alerts,
        title=_write_title(incident, alerts) if incident else "",
        cause=incident.cause.summary_at(now) if incident and incident.cause else "",
        retry_interval=members[0].node.group_interval,
        changes=tuple(_change(member, group, now) for member in subjects),
        route_labels=members[0].node.labels,
        alertmanager_reason=_alertmanager_reason(members, listed, reason),
    )


def _stand_in(members: Sequence[Member], now: int) -> Alert:
    """Return the alert that resolves a group whose alerts have all moved away. They fire, so it cannot list them."""
    first, *_ = by_importance(member.alert for member in members)
    started_at = min(member.alert.fired_at or now for member in members)
    return Alert(
        labels={"alertname": "IncidentEnded", "severity": first.severity},
        annotations={"summary": "The remaining alerts belong to another incident."},
        state="resolved",
        severity=first.severity,
        active_at=started_at,
        fired_at=started_at,
        resolved_at=now,
        resolution="recovered",
        incident=first.incident,
    )


def _choose_id(
    group: GroupIdentity, subjects: Sequence[Member], repeated_id: str, state: TenantState, tenant: str
) -> str:
    """Return a hash of what a notification reports, and to whom. repeated_id: of the notification that it repeats.

    Neither the clock nor the incident has a part, so every leader and every server of a failover group derives the
    same id.
    """
    facts = {member.key: f"{member.phase} {member.alert.fired_at} {member.withdrawals}" for member in subjects}
    if any(member.successor for member in subjects):  # Its new group reports the same end.
        facts["left"] = group.id
    destination = {"receiver": group.receiver, "route": group.route, **tenant_field(tenant)}
    notification_id = fingerprint({**facts, **destination, "repeats": repeated_id})
    while notification_id in state[Notification]:  # Another program can send an alert again with the same start.
        notification_id = fingerprint({notification_id: ""})
    return notification_id


def _change(member: Member, group: NotificationGroup | None, now: int) -> Change:
    """Return what is reported about an alert. With failover, this shows whether another server has delivered it."""
    return Change(
        subject=fingerprint({"alert": member.key, "route": member.group.route, "receiver": member.group.receiver}),
        alert=member.key,
        phase=member.phase,
        start=member.alert.fired_at or 0,
        end=member.alert.resolved_at,
        since=_reportable_since(member, group, now),
    )


def _reportable_since(member: Member, group: NotificationGroup | None, now: int) -> int:
    """Return the time from which a notification of another server counts as the same report."""
    if member.is_update:
        was_reported_before = member.announced or member.withdrawals
        if was_reported_before:
            return member.changed_at
        return member.alert.fired_at or 0
    if member.is_urgent or group is None:
        return now
    # Servers repeat at different times, so any repetition in the second half of the interval counts.
    return (group.notified_at + now) // 2


def _common_incident(alerts: Sequence[Alert], state: TenantState) -> Incident | None:
    is_common = all(alert.incident == alerts[0].incident for alert in alerts)
    return state[Incident].get(alerts[0].incident) if is_common else None


def _write_title(incident: Incident, alerts: Sequence[Alert]) -> str:
    """Return the title of an incident. If the status of the alerts is not that of its harm, say so."""
    firing = [alert for alert in alerts if alert.state == "firing"]
    if firing and incident.repaired_at:
        rest = "the error budget still burns" if any(map(is_budget_alert, firing)) else "alerts still fire"
        return f'Recovered from "{incident.title}", but {rest}'
    if firing or incident.harm_end:
        return incident.title
    return f'Some alerts of "{incident.title}"'


def _reason(members: Sequence[Member], news: News) -> Reason:
    """Return the most important reason for a notification."""
    visible = [member for member in members if not member.is_suppressed]
    if all(member.phase == "resolved" for member in visible):
        return "resolved" if any(member.announced for member in visible) else "past"
    updates = news.members
    new_phases = {member.phase for member in updates}
    has_unannounced = any(member.announced is None for member in updates)
    if visible[0].node.escalation and has_unannounced:
        return "escalated"
    if "flapping" in new_phases:
        return "flapping"
    if "firing" in new_phases or news.has_new_cause:
        return "changed"
    # Any updates are now alerts that have resolved.
    if has_unannounced:
        return "past"
    if updates and not any(member.is_urgent for member in visible):
        return "resolved"
    return "repeated"


def _alertmanager_reason(members: Sequence[Member], listed: Sequence[Member], reason: Reason) -> str:
    """Return the reason for a notification in the words of Prometheus's Alertmanager."""
    firing = [member for member in listed if member.phase != "resolved"]
    if not firing:
        return ALL_RESOLVED
    if not any(member.announced for member in members):
        return FIRST_NOTIFICATION
    if reason == "changed" or any(member.is_update or member.is_urgent for member in firing):
        return NEW_ALERTS
    return SOME_RESOLVED if len(firing) < len(listed) else REPETITION


def _record_announcements(
    notification: Notification, members: Sequence[Member], membership: Membership, state: TenantState
) -> None:
    """Put what a notification says into the announcements of its alerts."""
    identity, changed = members[0].group, membership.announcements
    ends_group = notification.status == "resolved"
    for member in members:
        is_handed_over = ends_group and not member.is_suppressed and not member.is_listed
        is_reported = (member.is_listed and member.is_update) or is_handed_over
        # For the recipient, the whole group ends. Suppressed alerts that still fire must later be announced again.
        is_withdrawn = member.is_suppressed and ends_group and member.announced
        if not is_reported and not is_withdrawn:
            continue
        announcement = changed.get(member.key) or state[Announcement][member.key]
        announced = dict(announcement.announced)
        if ends_group or member.phase == "resolved":
            announced.pop(identity.id, None)
        else:
            announced[identity.id] = member.phase
        # If its new group was already open, that one may not have mentioned it, but must report its end.
        if is_handed_over and member.successor and membership.is_open(member.successor):
            announced.setdefault(member.successor.id, phase_of(member.alert))
        missed_by = tuple(name for name in announcement.missed_by if name != identity.receiver)
        withdrawals = announcement.withdrawals
        if is_withdrawn:
            withdrawals += 1
        changed[member.key] = replace(announcement, announced=announced, missed_by=missed_by, withdrawals=withdrawals)


def _record_group(
    notification: Notification, members: Sequence[Member], previous: NotificationGroup | None, state: TenantState
) -> NotificationGroup:
    now = notification.created_at
    are_all_ends_reported = all(member.phase == "resolved" and not member.is_suppressed for member in members)
    closed_at = now if are_all_ends_reported else None
    group = NotificationGroup(
        identity=members[0].group,
        notification_id=notification.id,
        notified_at=now,
        closed_at=closed_at,
        severity=previous.severity if previous else "info",
    )
    return remember(group, [member for member in members if member.is_listed], find_cause(members, state))

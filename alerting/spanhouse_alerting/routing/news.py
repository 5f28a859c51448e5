"""The second step of dispatch: which changes of a group are worth a notification.

In most groups, each update is. A group that reports an incident is compared with what its receiver was last told:

    minute  change                                                 notification
    0       OperationFailing (warning) fires, the cause is `cart`  yes, the incident opens
    3       ServiceErrorsRising (warning) fires                    no
    6       ServiceFailing (critical) fires                        yes, the severity rises
    12      the cause turns out to be `redis`                      yes
    20      ServiceFailing ends                                    no
    23      the other two end                                      yes, with the ends of all three

The severity is that of the most severe alert. That of the incident also rises with the number of its alerts, and has
alerts that this receiver does not get.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.incidents.incident import Cause, Incident
from spanhouse_alerting.records.alert import BUILTIN, SEVERITIES, Severity
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.membership import Member
from spanhouse_alerting.routing.records import NotificationGroup

_SEVERITY_MEMORY = 15 * MINUTE_MS
"""How long after the end of its alerts a severity is no news. A relapse within this time is the same outage."""


class News(NamedTuple):
    """Why a group needs a notification. members: those whose change is a reason."""

    members: Sequence[Member] = ()
    has_new_cause: bool = False


def find_news(members: Sequence[Member], group: NotificationGroup | None, state: TenantState) -> News:
    """group: None unless the receiver believes that it fires."""
    updates = [member for member in members if member.is_update and not member.is_suppressed]
    firing = [member for member in members if member.is_listed and member.phase != "resolved"]
    reports_incident = group is not None and members[0].reports_incident
    has_builtin_alerts = any(map(_is_builtin, members))
    if not firing:
        if reports_incident and has_builtin_alerts and any(member.phase != "resolved" for member in members):
            return News()  # a silence is no recovery
        moved = [member.alert for member in members if member.successor]
        if any(alert.state == "firing" and _is_open(alert.incident, state) for alert in moved):
            return News()  # the incident has alerts that this receiver does not get, or the moved ones may return
        # Earlier ends and moves were no news, so `group_wait` counts from the last one.
        if moved or (reports_incident and has_builtin_alerts):
            return News(sorted(updates, key=lambda member: member.changed_at)[-1:])
        return News(updates)
    updates = [member for member in updates if member.is_listed]
    if group is None or not reports_incident:
        return News([member for member in updates if not _is_handled_and_merged(member)])

    # Beside built-in alerts, the end of a user's alert would say that the incident still fires, just after its repair.
    news = [member for member in updates if not _is_builtin(member)]
    if has_builtin_alerts:
        news = [member for member in news if member.phase != "resolved" or not member.announced]
    news += [member for member in firing if _rank(member.alert.severity) > _rank(group.severity)]
    return News(news, _is_new_place(find_cause(members, state), group))


def find_cause(members: Sequence[Member], state: TenantState) -> Cause | None:
    """Return the cause of the incident that a group fires for."""
    incident_ids = {member.alert.incident for member in members if member.phase != "resolved"}
    incident = state[Incident].get(incident_ids.pop()) if len(incident_ids) == 1 else None
    return incident.cause if incident else None


def remember(group: NotificationGroup, reported: Sequence[Member], cause: Cause | None) -> NotificationGroup:
    """Return a group with the severity and the cause that its receiver knows."""
    severities = [group.severity, *(member.alert.severity for member in reported)]
    return replace(
        group,
        severity=max(severities, key=_rank),
        cause_node=cause.node if cause else "",
        is_cause_firm=cause is not None and _is_firm(cause),
    )


def forget_severity(
    group: NotificationGroup, members: Sequence[Member], now: int, deadlines: set[int]
) -> NotificationGroup:
    """Return a group without a severity whose alerts have ended some time ago. Add the next such time to deadlines."""
    severities = []
    for member in members:
        is_over = member.phase == "resolved"
        if is_over and member.alert.severity == group.severity:
            deadlines.add(member.changed_at + _SEVERITY_MEMORY)
        if not is_over or now < member.changed_at + _SEVERITY_MEMORY:
            severities.append(member.alert.severity)
    highest = max(severities, key=_rank, default=group.severity)
    return replace(group, severity=highest) if _rank(highest) < _rank(group.severity) else group


def _is_new_place(cause: Cause | None, group: NotificationGroup) -> bool:
    """Return whether a firm cause contradicts the reported one. It only refines a guess at one of its callers."""
    if cause is None or not _is_firm(cause) or cause.node == group.cause_node:
        return False
    return group.is_cause_firm or group.cause_node not in cause.callers


def _is_firm(cause: Cause) -> bool:
    return cause.verdict == "likely" and cause.has_evidence


def _is_open(incident_id: str, state: TenantState) -> bool:
    incident = state[Incident].get(incident_id)
    return incident is not None and incident.ended_at is None


def _is_handled_and_merged(member: Member) -> bool:
    """Return whether an alert was no news in an acknowledged incident, which a merge has given another id."""
    return member.reports_incident and member.is_acknowledged and member.alert.moved_at > 0 and _is_builtin(member)


def _is_builtin(member: Member) -> bool:
    return member.alert.group.startswith(f"{BUILTIN};")


def _rank(severity: Severity) -> int:
    return SEVERITIES.index(severity)

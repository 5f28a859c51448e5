"""The first step of dispatch: which alerts belong to which groups, and what is new about them.

A group is the alerts that a route, a node of the routing tree, reports together. What receivers know about an alert is
stored in its `Announcement`, which outlasts the alert until its end is reported. Each alert passes these steps:

1. `_as_reported` reduces it to what receivers see: it fires, or it has resolved.
2. `_advance` updates its announcement with its episode, the period in which it fires, and with its hold: the silence,
   inhibition or maintenance that suppresses it.
3. `_place` finds its groups, including those that it has left for another incident.
4. If it has ended before a receiver heard of it, `_was_missed` decides whether that receiver is told afterwards.
5. `_join` makes it a member of each group that has reported it, or has to.

A suppressed alert stays a member. Then news.py decides whether a group is notified, and dispatch.py when.

The former incident of a moved alert is reported as resolved when it ends, or when its own alerts and the moved ones
have all ended. After a merge, alerts stay in the group that announced them.
"""

from collections import defaultdict
from dataclasses import dataclass, replace

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.records.alert import RESOLVED_RETENTION, Alert
from spanhouse_alerting.records.announcement import Announcement, Hold, Phase, phase_of
from spanhouse_alerting.records.matchers import matches
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.records import NotificationGroup
from spanhouse_alerting.routing.router import Placement, Router, Routing
from spanhouse_alerting.routing.silence_index import SilenceIndex
from spanhouse_alerting.routing.tree import GroupIdentity, Node


@dataclass(slots=True)
class Member:
    """An alert in a group.

    announced: the phase that the group has last reported, if the receiver believes that the alert fires.
    changed_at: when its phase changed or its suppression ended.
    is_urgent: whether it must be reported at once, because its silence has just ended.
    withdrawals: how often a group was reported as resolved while this alert was suppressed, or it has moved.
    reports_incident: whether the group reports the changes of its incident, instead of those of each alert.
    successor: the group to which the alert has moved. Its phase here is then `resolved`, even if it fires there.
    """

    key: str
    alert: Alert
    node: Node
    group: GroupIdentity
    phase: Phase
    announced: Phase | None
    changed_at: int
    is_suppressed: bool
    is_acknowledged: bool
    is_urgent: bool
    withdrawals: int
    reports_incident: bool
    successor: GroupIdentity | None

    @property
    def is_update(self) -> bool:
        return self.phase != self.announced

    @property
    def is_listed(self) -> bool:
        """Whether notifications have the alert. One that fires in another group is neither firing nor resolved here."""
        return not self.is_suppressed and not (self.successor and self.alert.state == "firing")


class Membership:
    """The members of all groups at one instant.

    announcements: the new versions. deadlines: later instants at which the result may differ for the same state.
    """

    def __init__(self, router: Router, state: TenantState, now: int) -> None:
        self.members: defaultdict[str, list[Member]] = defaultdict(list)
        self.announcements: dict[str, Announcement] = {}
        self.deadlines: set[int] = set()
        self._router, self._state, self._now = router, state, now
        self._silences = SilenceIndex.at(state, now)
        self._sources = router.inhibiting_alerts(state)
        self._is_muted: dict[int, bool] = {}
        alerts, announcements = state[Alert], state[Announcement]
        for key in {**alerts, **announcements}:
            previous = announcements.get(key)
            if alert := _as_reported(alerts.get(key), previous, now):
                self._add(key, alert, previous)
        if self.members:
            self.deadlines.update(self._silences.deadlines)

    def is_open(self, group: GroupIdentity) -> bool:
        """Return whether the receiver of a group believes that it fires."""
        return any(member.announced for member in self.members.get(group.id, ()))

    def _add(self, key: str, alert: Alert, previous: Announcement | None) -> None:
        is_new_episode = previous is None or _episode(previous.alert) != _episode(alert)
        # An announcement gets an expiry once its alert has ended and no receiver has to hear of it any more.
        is_finished = previous is not None and previous.expires_at is not None
        if is_finished and not is_new_episode:
            return
        routing = self._router.routing(key, alert)
        announcement = self._advance(key, alert, self._hold(alert, routing), previous)
        former_incident = previous.alert.incident if previous else alert.incident
        placements, left = self._place(routing, announcement, former_incident)
        if left != announcement.left:
            announcement = self._record_move(announcement, left)
        # A receiver to which the alert is no longer routed hears nothing more of it, in particular not that it ended.
        announced = {group.id: phase for _, group in placements if (phase := announcement.announced.get(group.id))}
        missed_by = {group.receiver for _, group in routing.routes if group.receiver in announcement.missed_by}
        if is_new_episode and alert.state == "resolved":
            former_receivers = {group.receiver for _, group in placements if group.id in left}
            for node, group in placements:
                is_unaware = group.id not in announced and not node.escalation and node.receiver not in former_receivers
                if is_unaware and self._was_missed(alert, routing, node, previous):
                    missed_by.add(node.receiver)
        if announced != announcement.announced or missed_by != set(announcement.missed_by):
            announcement = replace(announcement, announced=announced, missed_by=tuple(sorted(missed_by)))
        if announcement is not previous:
            self.announcements[key] = announcement
        self._join(alert, announcement, placements, was_silenced=previous is not None and previous.hold == "silence")

    def _join(self, alert: Alert, announcement: Announcement, placements: list[Placement], was_silenced: bool) -> None:
        phase = phase_of(alert)
        is_firing = phase != "resolved"
        is_acknowledged = self._is_acknowledged(alert)
        joined: set[str] = set()
        current = [placement for placement in placements if placement.group.id not in announcement.left]
        for node, group in placements:
            announced = announcement.announced.get(group.id)
            if announced:  # The receiver must also hear of its end.
                belongs = True
            elif node.escalation:
                unsuppressed_since = max(alert.fired_at or 0, announcement.released_at)
                due_at = node.escalation.due_at(alert, unsuppressed_since)
                belongs = is_firing and not is_acknowledged and self._has_come(due_at)
            else:
                belongs = is_firing or group.receiver in announcement.missed_by
            if not belongs or group.id in joined:
                continue
            joined.add(group.id)
            is_being_handled = announced and is_acknowledged
            member = Member(
                key=announcement.fingerprint,
                alert=alert,
                node=node,
                group=group,
                phase=phase,
                announced=announced,
                changed_at=announcement.changed_at,
                is_suppressed=bool(announcement.hold) or self._is_route_muted(node),
                is_acknowledged=is_acknowledged,
                is_urgent=was_silenced and is_firing and not is_being_handled,
                withdrawals=announcement.withdrawals if is_firing else 0,
                reports_incident=self._router.follows_incidents(node),
                successor=None,
            )
            if group.id in announcement.left and (successor := _find_successor(group, current)):
                former_alert = replace(alert, incident=announcement.left[group.id])
                member = replace(
                    member, alert=former_alert, phase="resolved", is_urgent=False, successor=successor.group
                )
            self.members[group.id].append(member)

    def _is_acknowledged(self, alert: Alert) -> bool:
        acknowledgements = self._state[Acknowledgement]
        # Looking one up computes the fingerprint.
        if acknowledgements and (acknowledgement := find_acknowledgement(alert, acknowledgements, self._now)):
            self.deadlines.add(acknowledgement.until)
            return True
        return False

    def _advance(self, key: str, alert: Alert, hold: Hold, previous: Announcement | None) -> Announcement:
        """Return the announcement with the current episode, incident and suppression of its alert."""
        if previous is None:
            return Announcement(fingerprint=key, alert=alert, changed_at=self._now, hold=hold)
        has_same_incident = previous.alert.incident == alert.incident
        if previous.hold == hold and _episode(previous.alert) == _episode(alert) and has_same_incident:
            return previous
        changed_at, released_at = previous.changed_at, previous.released_at
        is_released = previous.hold and not hold
        has_new_phase = phase_of(previous.alert) != phase_of(alert)
        if is_released:
            changed_at = released_at = self._now
        elif has_new_phase and not previous.missed_by:  # A later time would postpone the report that is still owed.
            changed_at = self._now
        has_fired_again = previous.alert.fired_at != alert.fired_at
        withdrawals = 0 if has_fired_again else previous.withdrawals
        return replace(
            previous, alert=alert, hold=hold, changed_at=changed_at, released_at=released_at, withdrawals=withdrawals
        )

    def _place(
        self, routing: Routing, announcement: Announcement, former_incident: str
    ) -> tuple[list[Placement], dict[str, str]]:
        """Return the groups of an alert, and the new value of `Announcement.left`.

        An alert stays in the group that announced it, also if incidents were merged or the routes have changed, as long
        as it goes to the same receiver. The receiver thus hears of it once, and of its end under the same group key.

        If it moves to another incident, it joins the group of that one. It also remains in the group that it has left,
        which must still be resolved.
        """
        alert, placements = announcement.alert, [*routing.routes, *routing.escalations]
        left: dict[str, str] = {}
        left_placements = []
        former_ids = announcement.announced.keys() - {group.id for _, group in placements}
        for group_id in sorted(former_ids):
            former = self._state[NotificationGroup].get(group_id)
            successor = _find_successor(former.identity, placements) if former else None
            if former is None or successor is None:
                continue
            unannounced = [placement for placement in placements if placement.group.id not in announcement.announced]
            replaced = _find_successor(former.identity, unannounced)
            incident_id = announcement.left.get(group_id, former_incident)
            is_move = group_id in announcement.left or self._is_move(alert, incident_id)
            has_moved = is_move and incident_id != alert.incident
            if self._router.follows_incidents(successor.node) and (has_moved or replaced is None):
                left[group_id] = incident_id
                left_placements.append(Placement(successor.node, former.identity))
            elif replaced:
                placements = [
                    Placement(node, former.identity if group == replaced.group else group) for node, group in placements
                ]
        return placements + left_placements, left

    def _is_move(self, alert: Alert, former_incident: str) -> bool:
        """Return whether a change of an alert's incident leaves the former one behind, which a merge does not."""
        incident = self._state[Incident].get(former_incident)
        return alert.state == "firing" and incident is not None and not incident.merged_into

    def _record_move(self, announcement: Announcement, left: dict[str, str]) -> Announcement:
        """Store the groups that an alert has left. For its new group, it is as new as one that has just fired."""
        if left.keys() <= announcement.left.keys():
            return replace(announcement, left=left)
        return replace(announcement, left=left, changed_at=self._now, withdrawals=announcement.withdrawals + 1)

    def _hold(self, alert: Alert, routing: Routing) -> Hold:
        if routing.silences.exist(self._silences):
            return "silence"
        silence_ids, windows = self._router.find_mutes(alert, self._state, self._now)
        if silence_ids:
            return "silence"
        if routing.target_of and self._is_inhibited(routing):
            return "inhibition"
        if routing.maintenance or windows:
            self._check_next_minute()
        return "maintenance" if windows else ""

    def _is_inhibited(self, routing: Routing) -> bool:
        """Return whether another alert is the source of an inhibition that has this one as its target."""
        return not self._sources.keys().isdisjoint(routing.target_of)

    def _is_route_muted(self, node: Node) -> bool:
        if id(node) not in self._is_muted:
            self._is_muted[id(node)] = bool(node.muted_by(self._now))
            if node.mute_intervals or node.active_intervals:
                self._check_next_minute()
        return self._is_muted[id(node)]

    def _was_missed(self, alert: Alert, routing: Routing, node: Node, previous: Announcement | None) -> bool:
        """Return whether a resolved alert of which a route has said nothing is reported as past.

        It is not if it was suppressed, or if it was seen to end within `group_wait`, which exists to hide such alerts.
        """
        ended_at = alert.resolved_at or 0
        if previous and previous.alert.fired_at == alert.fired_at:
            was_decided_before = previous.alert.state == "resolved"
            unsuppressed_since = max(alert.fired_at or 0, previous.released_at)
            duration = max(0, ended_at - unsuppressed_since)
            if previous.hold or was_decided_before or duration < node.group_wait:
                return False
        return not self._was_suppressed(routing, node, ended_at)

    def _was_suppressed(self, routing: Routing, node: Node, at: int) -> bool:
        """Return whether an alert was suppressed at a past time. For inhibitions, the present stands in for it."""
        if node.muted_by(at) or self._is_inhibited(routing):
            return True
        if any(interval.contains(at) for interval in routing.maintenance):
            return True
        silences = self._state[Silence].values()
        return any(silence.status(at) == "active" and matches(silence.matchers, routing.labels) for silence in silences)

    def _has_come(self, instant: int | None) -> bool:
        """Return whether an instant is reached, and note it as a deadline."""
        if instant is None:
            return False
        self.deadlines.add(instant)
        return instant <= self._now

    def _check_next_minute(self) -> None:
        """Add a deadline at the next full minute, at which a time interval can begin or end."""
        self.deadlines.add(self._now - self._now % MINUTE_MS + MINUTE_MS)


def _find_successor(former: GroupIdentity, placements: list[Placement]) -> Placement | None:
    """Return the placement that takes an alert to a former group's receiver, preferably on its route."""
    candidates = [
        placement
        for placement in placements
        if placement.group.receiver == former.receiver and placement.group.is_escalation == former.is_escalation
    ]
    return min(candidates, key=lambda placement: placement.group.route != former.route, default=None)


def _episode(alert: Alert) -> tuple[int | None, int | None, bool]:
    return alert.fired_at, alert.resolved_at, alert.is_flapping


def _as_reported(alert: Alert | None, previous: Announcement | None, now: int) -> Alert | None:
    """Return an alert as receivers see it: firing, which includes all the time in which it flaps, or resolved."""
    if alert and alert.state == "firing":
        return alert
    if alert and (firings := [at for at in (alert.fired_at, *alert.recent_firings) if at is not None]):
        fired_at = max(firings)
        if alert.is_flapping:
            return replace(alert, state="firing", fired_at=fired_at, resolved_at=None, resolution=None)
        if alert.state == "resolved" and alert.fired_at is not None:
            return alert
        # It can fire, resolve and become pending again between two dispatches, while missed instants are evaluated.
        last_seen_firing = previous.alert.fired_at if previous else None
        is_unseen = fired_at > (last_seen_firing or 0)
        if is_unseen and fired_at > now - RESOLVED_RETENTION:
            return _ended(replace(alert, active_at=fired_at, fired_at=fired_at), alert.active_at)

    # The alert is gone or has not fired again, so only its announcement knows the last episode.
    if previous is None:
        return None
    if previous.alert.state == "firing":
        ended_at = alert.active_at if alert else now
        return _ended(previous.alert, ended_at)
    return previous.alert


def _ended(alert: Alert, at: int) -> Alert:
    return replace(alert, state="resolved", resolved_at=at, resolution="recovered", is_flapping=False)

"""The first step of dispatch: which alerts belong to which groups, and what is new about them."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, replace

from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.acknowledgement import Acknowledgement, find_acknowledgement
from spanhouse_alerting.alert import RESOLVED_RETENTION, Alert
from spanhouse_alerting.routing.matchers import matches
from spanhouse_alerting.routing.records import Announcement, Hold, NotificationGroup, Phase, phase_of
from spanhouse_alerting.routing.router import Placement, Router, Routing
from spanhouse_alerting.routing.silence import Silence
from spanhouse_alerting.routing.silence_index import SilenceIndex
from spanhouse_alerting.routing.tree import GroupIdentity, Node
from spanhouse_alerting.state import TenantState


@dataclass(slots=True)
class Member:
    """An alert in a group. announced: what the group has reported. is_urgent: whether its silence has just ended."""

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

    @property
    def is_update(self) -> bool:
        return self.phase != self.announced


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

    def _add(self, key: str, alert: Alert, previous: Announcement | None) -> None:
        is_new_episode = previous is None or _episode(previous.alert) != _episode(alert)
        if previous and previous.expires_at is not None and not is_new_episode:
            return
        routing = self._router.routing(key, alert)
        announcement = self._advance(key, alert, self._hold(routing), previous)
        placements = self._place(routing, announcement)
        # A receiver to which the alert is no longer routed hears nothing more of it, in particular not that it ended.
        announced = {group.id: phase for _, group in placements if (phase := announcement.announced.get(group.id))}
        missed_by = {group.receiver for _, group in routing.routes if group.receiver in announcement.missed_by}
        if is_new_episode and alert.state == "resolved":
            unaware = [node for node, group in placements if group.id not in announced and not node.escalation]
            missed_by.update(node.receiver for node in unaware if self._was_missed(alert, routing, node, previous))
        if announced != announcement.announced or missed_by != set(announcement.missed_by):
            announcement = replace(announcement, announced=announced, missed_by=tuple(sorted(missed_by)))
        if announcement is not previous:
            self.announcements[key] = announcement
        self._join(alert, announcement, placements, was_silenced=previous is not None and previous.hold == "silence")

    def _join(self, alert: Alert, announcement: Announcement, placements: list[Placement], was_silenced: bool) -> None:
        phase, is_acknowledged = phase_of(alert), self._is_acknowledged(alert)
        joined: set[str] = set()
        for node, group in placements:
            announced = announcement.announced.get(group.id)
            if announced:
                belongs = True
            elif node.escalation:
                due_at = node.escalation.due_at(alert, max(alert.fired_at or 0, announcement.released_at))
                belongs = phase != "resolved" and not is_acknowledged and self._has_come(due_at)
            else:
                belongs = phase != "resolved" or group.receiver in announcement.missed_by
            if belongs and group.id not in joined:
                joined.add(group.id)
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
                    is_urgent=was_silenced and phase != "resolved" and not (announced and is_acknowledged),
                    withdrawals=announcement.withdrawals if phase != "resolved" else 0,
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
        """Return the announcement with the current episode and suppression of its alert."""
        if previous is None:
            return Announcement(fingerprint=key, alert=alert, changed_at=self._now, hold=hold)
        if previous.hold == hold and _episode(previous.alert) == _episode(alert):
            return previous
        is_released = bool(previous.hold) and not hold
        is_change = is_released or (phase_of(previous.alert) != phase_of(alert) and not previous.missed_by)
        return replace(
            previous,
            alert=alert,
            hold=hold,
            changed_at=self._now if is_change else previous.changed_at,
            released_at=self._now if is_released else previous.released_at,
            withdrawals=previous.withdrawals if previous.alert.fired_at == alert.fired_at else 0,
        )

    def _place(self, routing: Routing, announcement: Announcement) -> list[Placement]:
        """Return the groups of an alert.

        An alert stays in the group that announced it, also if its incident or the routes have changed, as long as it
        goes to the same receiver. The receiver thus hears of it once, and of its end under the same group key.
        """
        placements = [*routing.routes, *routing.escalations]
        for group_id in sorted(announcement.announced.keys() - {group.id for _, group in placements}):
            if stored := self._state[NotificationGroup].get(group_id):
                former = stored.identity
                successors = [
                    group
                    for _, group in placements
                    if (group.receiver, group.is_escalation) == (former.receiver, former.is_escalation)
                    and group.id not in announcement.announced
                ]
                if successors:
                    successor = next((group for group in successors if group.route == former.route), successors[0])
                    placements = [
                        Placement(node, former if group == successor else group) for node, group in placements
                    ]
        return placements

    def _hold(self, routing: Routing) -> Hold:
        if routing.silences.exist(self._silences):
            return "silence"
        if routing.target_of and not self._sources.keys().isdisjoint(routing.target_of):
            return "inhibition"
        if routing.maintenance:
            self._check_next_minute()
            if any(interval.contains(self._now) for interval in routing.maintenance):
                return "maintenance"
        return ""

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
            duration = max(0, ended_at - max(alert.fired_at or 0, previous.released_at))
            if previous.hold or previous.alert.state == "resolved" or duration < node.group_wait:
                return False
        return not (
            node.muted_by(ended_at)
            or any(interval.contains(ended_at) for interval in routing.maintenance)
            or not self._sources.keys().isdisjoint(routing.target_of)
            or any(
                silence.status(ended_at) == "active" and matches(silence.matchers, routing.labels)
                for silence in self._state[Silence].values()
            )
        )

    def _has_come(self, instant: int | None) -> bool:
        if instant is not None:
            self.deadlines.add(instant)
        return instant is not None and instant <= self._now

    def _check_next_minute(self) -> None:
        self.deadlines.add(self._now - self._now % MINUTE_MS + MINUTE_MS)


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
        if fired_at > max(now - RESOLVED_RETENTION, (previous and previous.alert.fired_at) or 0):
            return _ended(replace(alert, active_at=fired_at, fired_at=fired_at), alert.active_at)
    if previous and previous.alert.state == "firing":
        return _ended(previous.alert, alert.active_at if alert else now)
    return previous.alert if previous else None


def _ended(alert: Alert, at: int) -> Alert:
    return replace(alert, state="resolved", resolved_at=at, resolution="recovered", is_flapping=False)

"""Which agent notifies the webhook, when, and about what. There is no I/O."""

from __future__ import annotations

from typing import Any, NamedTuple

from spanhouse_agent.gossip.protocol import Protocol

_SETTLE_SECONDS, _MAX_DELAY, _RETRY_SECONDS = 5.0, 60.0, 5.0
_ATTEMPTS = 3
_TRUST_SECONDS = 60.0  # a notifier has delivered or handed over by then
_SUMMARIES = {
    "ServerUnreachable": "no Spanhouse server accepts data",
    "AgentDown": "the agent on {} is down or cut off",
    "AgentIsolated": "the agent on {} reaches none of its peers",
}


class Alert(NamedTuple):
    name: str
    host: str = ""
    peer: str = ""


class Notification(NamedTuple):
    firing: frozenset[Alert]
    resolved: frozenset[Alert]

    def to_json(self, notifier: str) -> dict[str, Any]:
        """Return the main fields of Alertmanager's webhook, and `text` for chats."""
        alerts, lines = [], []
        for status, group in (("firing", self.firing), ("resolved", self.resolved)):
            for alert in sorted(group):
                labels = {"alertname": alert.name, "severity": "critical", "host_name": alert.host, "peer": alert.peer}
                labels = {name: value for name, value in labels.items() if value}
                summary = _SUMMARIES[alert.name].format(alert.host)
                alerts.append({"status": status, "labels": labels, "annotations": {"summary": summary}})
                lines.append(f"{status}: {summary}")
        text = "\n".join([f"The Spanhouse agent on {notifier} reports:", *lines])
        return {
            "status": "firing" if self.firing else "resolved",
            "notifier": notifier,
            "alerts": alerts,
            "text": text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;"),
        }


class Notifier:
    """Follows the alerts in each agent, so that any of them can take over. Call `poll` about once per second.

    server_timeout: the seconds after its last delivery for which an agent claims to have a server.
    """

    def __init__(self, protocol: Protocol, server_timeout: float = 70.0) -> None:
        self.alerts: frozenset[Alert] = frozenset()
        self.elected = ""
        self._protocol = protocol
        self._announced: frozenset[Alert] = frozenset()  # by this agent, or presumably by another
        self._is_author = False
        self._changed_at = self._synchronized_at = self._retry_at = 0.0
        self._failures = 0
        self._server_timeout = server_timeout
        self._reported_until = 0.0  # a server has reported the peers that were down by then

    def poll(self, *, is_server_overdue: bool) -> Notification | None:
        """Return the notification that this agent has to send now. Pass its outcome to `record_attempt`."""
        now, members = self._protocol.now, self._protocol.members
        alerts, elected = self._evaluate(is_server_overdue=is_server_overdue)
        if (alerts, elected) != (self.alerts, self.elected):
            self.alerts, self.elected, self._changed_at = alerts, elected, now
        is_elected = elected == self._protocol.record.id
        resolved = self._announced - alerts
        # After a partition, the notifier of the other side does not know what this one has announced.
        is_due = alerts != self._announced if is_elected else self._is_author and bool(resolved)
        if not is_due:
            self._synchronized_at = now
            if not is_elected and elected in members.alive and now - self._changed_at > _TRUST_SECONDS:
                self._announced, self._is_author = alerts, False
            return None
        # Agents that fail together belong into one notification.
        is_undecided = not self._protocol.is_isolated and any(
            len(members.records[peer].witnesses) > 1 for peer in members.suspects
        )
        is_settled = now - self._changed_at >= _SETTLE_SECONDS and not is_undecided
        if now >= self._retry_at and (is_settled or now - self._synchronized_at >= _MAX_DELAY):
            return Notification(alerts, resolved)
        return None

    def record_attempt(self, notification: Notification, *, is_delivered: bool) -> None:
        record = self._protocol.record
        if is_delivered:
            self._announced, self._is_author, self._failures = notification.firing, True, 0
            self._synchronized_at = self._protocol.now
            return
        self._failures += 1
        self._retry_at = self._protocol.now + _RETRY_SECONDS
        if self._failures % _ATTEMPTS == 0 and self.elected == record.id:
            self._protocol.publish(record._replace(handovers=record.handovers + 1))

    def _evaluate(self, *, is_server_overdue: bool) -> tuple[frozenset[Alert], str]:
        """Return the alerts and the notifier of this side. The oldest agent has seen the most, and restarts least."""
        record, members = self._protocol.record, self._protocol.members
        side = [record]
        alerts = set()
        for peer in members.down.keys() - members.replaced:
            alert = Alert("AgentDown", members.records[peer].name, peer)
            if members.down[peer] >= self._reported_until or alert in self._announced:
                alerts.add(alert)
        if self._protocol.is_isolated:
            alerts.add(Alert("AgentIsolated", record.name, record.id))
        else:
            side += [members.records[peer] for peer in (*members.alive, *members.suspects)]
        has_server = any(agent.has_server for agent in side)
        if has_server:
            # The claim can be one timeout old, and the server needs up to two more to report a silent host.
            self._reported_until = self._protocol.now - 3 * self._server_timeout
        if is_server_overdue and not has_server:
            alerts.add(Alert("ServerUnreachable"))
        else:
            alerts &= self._announced  # the server reports new failures
        candidates = [(agent.handovers, agent.started_at, agent.id) for agent in side if agent.has_webhook]
        return frozenset(alerts), min(candidates)[-1] if candidates else ""

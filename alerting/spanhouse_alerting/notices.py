"""Notifications that no rule causes: tests of receivers, and reports that alerting itself does not work."""

import asyncio
import logging
from dataclasses import replace

from spanhouse_runtime.background import start_task

from spanhouse_alerting.notifier.sending import deliver
from spanhouse_alerting.records.alert import Alert, Severity, fingerprint
from spanhouse_alerting.records.notification import Notification, Reason
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.standby.member import GroupMember
from spanhouse_alerting.tenant_scope import tenant_field

logger = logging.getLogger("spanhouse")

_OUTAGE_DELAY = 120_000
_RETRY_INTERVAL = 30_000
_MAX_SECONDS = 60  # the next attempts of all integrations wait for the slowest one


def create_alert(name: str, summary: str, severity: Severity, since: int) -> Alert:
    return Alert(
        labels={"alertname": name, "severity": severity},
        annotations={"summary": summary},
        state="firing",
        severity=severity,
        active_at=since,
        fired_at=since,
    )


def resolve(alert: Alert, at: int) -> Alert:
    return replace(alert, state="resolved", resolved_at=at, resolution="recovered")


def create_notice(tenant: str, receiver: str, reason: Reason, alert: Alert, now: int) -> Notification:
    identity = {**alert.labels, "receiver": receiver, "state": alert.state, "since": str(alert.active_at)}
    return Notification(
        id=fingerprint(identity | tenant_field(tenant)),
        receiver=receiver,
        group_key=f"{alert.name}:{alert.active_at}",
        reason=reason,
        created_at=now,
        alerts=(alert,),
        group_labels={"alertname": alert.name},
    )


class Outage:
    """Tells the `fallback` receivers when a problem has lasted for two minutes, and when it has ended.

    Each process does this by itself, because there is no leader or primary then. name, labels: those of the alert.
    """

    def __init__(self, options: AlertingOptions, name: str, **labels: str) -> None:
        self._options = options
        self._name = name
        self._labels = labels
        self._since: int | None = None
        self._alert: Alert | None = None
        self._unsent: dict[str, Notification] = {}
        self.tasks: dict[str, asyncio.Task[None]] = {}

    def record_problem(self, summary: str) -> None:
        now = self._options.clock()
        if self._since is None or self._since > now:
            self._since = now
        if self._alert is None and now - self._since >= _OUTAGE_DELAY:
            alert = create_alert(self._name, summary, "critical", self._since)
            self._alert = replace(alert, labels={**alert.labels, **self._labels})
            self._announce(self._alert)

    def record_success(self) -> None:
        if self._alert is not None:
            self._announce(resolve(self._alert, self._options.clock()))
        self._since = self._alert = None

    def send_notices(self) -> None:
        """Start the attempts that are due. The caller renews the lease, so it must not wait for recipients."""
        now = self._options.clock()
        for tenant, notice in self._unsent.items():
            if tenant not in self.tasks and all(abs(now - last.at) >= _RETRY_INTERVAL for last in notice.attempts[-1:]):
                self.tasks[tenant] = start_task(self._send(tenant, notice), "notice")

    def _announce(self, alert: Alert) -> None:
        for tenant, receiver in self._options.configuration.fallbacks.items():
            self._unsent[tenant] = create_notice(tenant, receiver, "failure", alert, self._options.clock())

    async def _send(self, tenant: str, notice: Notification) -> None:
        try:
            result, *_ = await deliver(
                notice, self._options.configuration.of(tenant).destinations, self._options.clock, _MAX_SECONDS
            )
        finally:
            del self.tasks[tenant]
        if self._unsent[tenant] is not notice:
            return
        if result.outcome == "due":
            self._unsent[tenant] = result
        else:
            del self._unsent[tenant]


class StoreOutage(Outage):
    """An outage of the store. error: the current one, or empty."""

    def __init__(self, options: AlertingOptions) -> None:
        super().__init__(options, "SpanhouseAlertingDown")
        self.error = ""

    def record_failure(self, error: Exception) -> None:
        if not self.error:
            logger.error("alerting cannot use the store, trying again (--no-alerting switches it off): %s", error)
        self.error = str(error)
        self.record_problem(f"Spanhouse evaluates no rules, because its store fails: {error}")

    def record_success(self) -> None:
        if self.error:
            logger.info("alerting works again")
        self.error = ""
        super().record_success()


class MissingPrimary(Outage):
    """A time in which a member knows no primary."""

    def __init__(self, options: AlertingOptions, member: GroupMember) -> None:
        super().__init__(options, "SpanhouseNoPrimary", member=member.name)
        self._member = member

    def check(self) -> None:
        if self._member.primary() is None:
            name = self._member.name
            self.record_problem(f"The member {name} of Spanhouse knows no primary. Notifications may not be sent.")
        else:
            self.record_success()
        self.send_notices()

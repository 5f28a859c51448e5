"""Regular requests to other systems: alerts for `alertmanagers`, and the heartbeat."""

import asyncio
import logging
from dataclasses import dataclass, field

from spanhouse_alerting.configuration.tenants import TenantConfig
from spanhouse_alerting.delivery.http import request_url
from spanhouse_alerting.incidents.incident import CAUSE_WAIT, Incident
from spanhouse_alerting.metrics import AlertingMetrics
from spanhouse_alerting.receivers.alertmanager import post_alerts
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Attempt
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.tenant_scope import alerts_page_url

logger = logging.getLogger("spanhouse")

# As in Prometheus: an Alertmanager forgets alerts when it restarts, and resolves those that are not sent again.
_RESEND_INTERVAL = 60_000
_RESEND_RESOLVED = 900_000


@dataclass(slots=True)
class PeriodicRequests:
    """Forwards the alerts of a tenant, and sends its heartbeat. failures: first failure of each failing target."""

    metrics: AlertingMetrics
    failures: dict[str, Attempt] = field(default_factory=dict)
    _sent: dict[str, tuple[int, list[Alert]]] = field(default_factory=dict)
    _heartbeat_at: int | None = None

    async def forward_alerts(self, config: TenantConfig, state: TenantState, now: int) -> None:
        urls = {f"alertmanagers[{index}]": url for index, url in enumerate(config.settings.alertmanagers)}
        targets = {*urls, *(["heartbeat"] if config.settings.heartbeat else [])}
        self.failures = {target: attempt for target, attempt in self.failures.items() if target in targets}
        if not urls:
            return
        # An alert keeps the first incident with which it is forwarded, so that should not be a provisional one.
        held = {
            key
            for key, incident in state[Incident].items()
            if incident.provisional_since is not None and now - incident.provisional_since < 2 * CAUSE_WAIT
        }
        fired = (alert for alert in state[Alert].values() if alert.fired_at is not None and alert.incident not in held)
        alerts = [alert for alert in fired if alert.resolved_at is None or now - alert.resolved_at < _RESEND_RESOLVED]
        page_url = alerts_page_url(config.evaluation.external_url, config.evaluation.tenant)

        async def forward(target: str, url: str) -> None:
            sent_at, sent_alerts = self._sent.get(url, (0, []))
            if alerts and (alerts != sent_alerts or abs(now - sent_at) >= _RESEND_INTERVAL):
                attempt = await post_alerts(url, alerts, now, page_url)
                self._record(target, attempt)
                if attempt.is_delivered:
                    self._sent[url] = now, alerts

        await asyncio.gather(*(forward(target, url) for target, url in urls.items()))

    async def send_heartbeat(self, config: TenantConfig, now: int) -> None:
        heartbeat = config.settings.heartbeat
        if heartbeat is None or (self._heartbeat_at is not None and 0 <= now - self._heartbeat_at < heartbeat.every):
            return
        self._heartbeat_at = now
        try:
            attempt = await request_url(heartbeat.read_url())
        except OSError as error:
            response = f"cannot read {heartbeat.url_file}: {error.strerror}"
            attempt = Attempt(integration="heartbeat", at=now, is_delivered=False, response=response)
        self._record("heartbeat", attempt)

    def _record(self, target: str, attempt: Attempt) -> None:
        self.metrics.count_attempt(target, attempt)
        if attempt.is_delivered:
            self.failures.pop(target, None)
        elif target not in self.failures:
            self.failures[target] = attempt
            logger.error("the request to %s failed, trying again: %s", target, attempt.response)

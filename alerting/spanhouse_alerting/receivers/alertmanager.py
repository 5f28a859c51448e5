"""Alerts for the API of an Alertmanager, or for that of another Spanhouse."""

import re
import time
from collections.abc import Iterable
from dataclasses import replace
from urllib.parse import urlsplit

from pydantic import SecretStr
from spanhouse_runtime.config_file import Duration

from spanhouse_alerting.delivery.exchange import Exchange, run_exchange
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.delivery.message import Message, format_time
from spanhouse_alerting.files.connections import File, HttpConfig, SecretUrl
from spanhouse_alerting.files.integrations import (
    HttpIntegration,
)
from spanhouse_alerting.receivers.report_text import ReportText
from spanhouse_alerting.records.alert import Alert, Labels
from spanhouse_alerting.records.notification import Attempt
from spanhouse_alerting.tenant_scope import alerts_page_url

MAX_HOPS = 10
# An Alertmanager resolves an alert that is not sent again. This outlasts a few failed requests and a change of leader.
_VALIDITY = 300_000
_REPORT_VALIDITY = 900_000  # longer than the usual `group_wait` and `group_interval`
_API_PATH = "/api/v2/alerts"


async def post_alerts(url: str, alerts: Iterable[Alert], now: int, page_url: str) -> Attempt:
    """Send firing and resolved alerts to the Alertmanager at `url`, as Prometheus does. Call this every minute.

    page_url: the link for alerts that have none.
    """
    # With another label `incident`, an Alertmanager would announce a second alert and let the first one expire.
    fired_alerts = [
        replace(alert, incident=alert.first_incident) if alert.first_incident else alert
        for alert in alerts
        if alert.state == "firing" or alert.fired_at is not None
    ]

    def send(exchange: Exchange) -> str:
        payload = [_describe(alert, alert.routed_labels, now + _VALIDITY, page_url) for alert in fired_alerts]
        return request(exchange, _alerts_url(exchange.reveal(SecretStr(url))), HttpConfig(), payload).status

    return await run_exchange("alertmanager", send, lambda: now)


class AlertmanagerConfig(HttpIntegration):
    """Forwarding to an Alertmanager, or to `/alertmanager` of another Spanhouse.

    valid_for: how long a forwarded alert fires there unless it is sent again. It must exceed `repeat_interval`.
    """

    required = address_keys = ("url",)

    url: SecretUrl | None = None
    url_file: File | None = None
    valid_for: Duration = 25 * 3_600_000

    def send(self, message: Message) -> str:
        """Forward alerts, and append the external URL of this instance to their annotation `path`.

        An alert is not sent to an instance on its path, or after MAX_HOPS. The label `incident` is not sent, because
        another Spanhouse forms its own incidents.
        """
        url = message.exchange.reveal(self.url, self.url_file)
        ends_at = time.time_ns() // 1_000_000 + self.valid_for
        page_url = alerts_page_url(message.external_url, message.tenant)
        payload = []
        for alert in message.notification.alerts:
            # A rule may use this annotation for something else, such as a mount point. Its text is kept.
            path = alert.annotations.get("path", "")
            hops = [_instance(hop) for hop in re.findall(r"https?://\S+", path)]
            if len(hops) < MAX_HOPS and _instance(url) not in hops:
                annotations = {**alert.annotations, "path": f"{path} {message.external_url}".lstrip()}
                forwarded = replace(alert, annotations=annotations)
                payload.append(_describe(forwarded, alert.all_labels, ends_at, page_url))
        if not payload:
            return f"not forwarded: the alerts came from there, or have made {MAX_HOPS} hops"
        return request(message.exchange, _alerts_url(url), self.http_config, payload).status

    def send_report(self, message: Message, report: ReportText) -> str:
        """Forward the report as an informational alert that ends by itself. A resolved one would reach nobody."""
        alert = replace(message.notification.alerts[0], resolved_at=None)
        payload = [_describe(alert, alert.labels, time.time_ns() // 1_000_000 + _REPORT_VALIDITY, report.url)]
        url = _alerts_url(message.exchange.reveal(self.url, self.url_file))
        return request(message.exchange, url, self.http_config, payload).status


def _alerts_url(url: str) -> str:
    address, separator, query = url.partition("?")
    return address.rstrip("/").removesuffix(_API_PATH) + _API_PATH + separator + query


def _instance(url: str) -> str:
    """Return the same text for the external URL of an instance and for the URL of its API."""
    try:
        parts = urlsplit(url)
    except ValueError:
        return url
    host = re.sub(r"^.*@|:(80|443)$", "", parts.netloc.lower())
    return host + parts.path.rstrip("/").removesuffix(_API_PATH).removesuffix("/alertmanager")


def _describe(alert: Alert, labels: Labels, firing_until: int, page_url: str) -> dict[str, object]:
    starts_at = alert.active_at if alert.fired_at is None else alert.fired_at
    return {
        "labels": _with_classic_names(labels),
        "annotations": _with_classic_names(alert.sent_annotations),
        "startsAt": format_time(starts_at),
        "endsAt": format_time(max(starts_at, firing_until if alert.resolved_at is None else alert.resolved_at)),
        **({"generatorURL": url} if (url := alert.generator_url or page_url) else {}),
    }


def _with_classic_names(labels: Labels) -> dict[str, str]:
    """Replace the characters that Alertmanager before 0.27 rejects in names, such as the dots of attributes."""
    renamed: dict[str, str] = {}
    for name, value in sorted(labels.items()):
        classic_name = re.sub(r"[^A-Za-z0-9_]|^(?=[0-9])", "_", name)
        while classic_name != name and (classic_name in labels or classic_name in renamed):
            classic_name = f"exported_{classic_name}"
        renamed[classic_name] = value
    return renamed

"""Webhooks, with version 4 of Alertmanager's payload or a custom one."""

import re
from dataclasses import replace
from functools import partial
from typing import Annotated, Any
from urllib.parse import quote

from pydantic import AfterValidator, Field, SecretStr

from spanhouse_alerting.delivery.exchange import DeliveryError
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.delivery.message import Message, common_pairs, format_time
from spanhouse_alerting.files.connections import File, check_url
from spanhouse_alerting.files.integrations import (
    HttpIntegration,
)
from spanhouse_alerting.receivers.json_templates import render_json
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.tenant_scope import tenant_field

_NO_END = "0001-01-01T00:00:00Z"


def _check_url_template(url: str) -> str:
    """Return a URL whose host is fixed, so that the sender of an alert cannot choose it."""
    prefix, has_template, _ = url.partition("{{")
    if has_template and not re.match(r"[^/]*//[^/?]*[/?]", prefix):
        raise ValueError("a template can only follow the host and a slash; use a receiver for each host")
    check_url(prefix.rstrip())
    return url


UrlTemplate = Annotated[
    SecretStr, AfterValidator(lambda url: SecretStr(_check_url_template(url.get_secret_value().strip())))
]


class WebhookConfig(HttpIntegration):
    """A webhook. max_alerts: 0 means all."""

    required = address_keys = template_secrets = ("url",)

    url: UrlTemplate | None = None
    url_file: File | None = None
    max_alerts: int = Field(0, ge=0)
    payload: Any = None

    def send(self, message: Message) -> str:
        message = replace(message, max_alerts=self.max_alerts)
        if self.payload is None:
            payload: object = _default_payload(message)
        else:
            payload = render_json(self.payload, message, converts_scalars=True, is_document=True)
        headers = {"Idempotency-Key": message.notification.id}
        return request(message.exchange, self._render_url(message), self.http_config, payload, headers).status

    def _render_url(self, message: Message) -> str:
        url = message.exchange.reveal(self.url, self.url_file)
        if "{{" not in url:
            return url
        url = message.escaped(partial(quote, safe="", errors="replace")).render(_check_url_template(url)).strip()
        if not url:
            raise DeliveryError("the template in the URL failed; the log has the error", is_permanent=True)
        if ".." in url.partition("?")[0].split("/"):
            raise DeliveryError("a value in the URL would leave its path with `..`", is_permanent=True)
        return url


def _default_payload(message: Message) -> dict[str, object]:
    """Return Alertmanager's payload, with `title` and `cause` of the incident if there is one, and with `tenant`."""
    notification = message.notification
    alerts = notification.alerts[: message.max_alerts or None]
    title = f"{notification.title} ({notification.ending})" if notification.ending else notification.title
    return {
        "version": "4",
        "receiver": notification.receiver,
        "status": notification.status,
        "alerts": [_describe(alert) for alert in alerts],
        "groupKey": notification.group_key,
        "groupLabels": dict(notification.group_labels),
        "commonLabels": message.common_labels,
        "commonAnnotations": common_pairs([alert.sent_annotations for alert in notification.alerts]),
        "routeLabels": message.route_labels,
        "notification_reason": notification.alertmanager_reason,
        "externalURL": message.external_url,
        "truncatedAlerts": notification.omitted_alerts + len(notification.alerts) - len(alerts),
        **({"title": title, "cause": notification.cause} if notification.title else {}),
        **({"report": notification.report.model_dump()} if notification.report else {}),
        **tenant_field(message.tenant),
    }


def _describe(alert: Alert) -> dict[str, object]:
    return {
        "status": alert.state,
        "labels": dict(alert.routed_labels),
        "annotations": dict(alert.sent_annotations),
        "startsAt": format_time(alert.active_at if alert.fired_at is None else alert.fired_at),
        "endsAt": _NO_END if alert.resolved_at is None else format_time(alert.resolved_at),
        "generatorURL": alert.generator_url,
        "fingerprint": alert.key,
    }

"""Webhooks, with version 4 of Alertmanager's payload."""

from __future__ import annotations

from collections.abc import Sequence

from spanhouse_alerting.alert import Alert, Labels
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.delivery.message import Message, format_time
from spanhouse_alerting.files.integrations import WebhookConfig
from spanhouse_alerting.tenant_scope import tenant_field

_NO_END = "0001-01-01T00:00:00Z"


def send_webhook(config: WebhookConfig, message: Message) -> str:
    """Post Alertmanager's payload, with `title` and `cause` of the incident if there is one, and with `tenant`."""
    notification = message.notification
    alerts = notification.alerts[: config.max_alerts or None]
    payload = {
        "version": "4",
        "receiver": notification.receiver,
        "status": notification.status,
        "alerts": [_describe(alert) for alert in alerts],
        "groupKey": notification.group_key,
        "groupLabels": dict(notification.group_labels),
        "commonLabels": _common([alert.routed_labels for alert in notification.alerts]),
        "commonAnnotations": _common([alert.annotations for alert in notification.alerts]),
        "externalURL": message.external_url,
        "truncatedAlerts": notification.omitted_alerts + len(notification.alerts) - len(alerts),
        **({"title": notification.title, "cause": notification.cause} if notification.title else {}),
        **tenant_field(message.tenant),
    }
    url = message.exchange.reveal(config.url, config.url_file)
    return request(message.exchange, url, config.http_config, payload, {"Idempotency-Key": notification.id})


def _describe(alert: Alert) -> dict[str, object]:
    return {
        "status": alert.state,
        "labels": dict(alert.routed_labels),
        "annotations": dict(alert.annotations),
        "startsAt": format_time(alert.active_at if alert.fired_at is None else alert.fired_at),
        "endsAt": _NO_END if alert.resolved_at is None else format_time(alert.resolved_at),
        "generatorURL": alert.generator_url,
        "fingerprint": alert.key,
    }


def _common(label_sets: Sequence[Labels]) -> dict[str, str]:
    first, *others = label_sets
    return {name: value for name, value in first.items() if all(labels.get(name) == value for labels in others)}

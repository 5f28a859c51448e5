"""A notification as one integration sends it, with the texts of its templates."""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property

from spanhouse_alerting.alert import Alert, Labels
from spanhouse_alerting.delivery.exchange import Exchange, single_line
from spanhouse_alerting.notification import Notification
from spanhouse_alerting.templates import NotificationTemplates, Struct, TemplateError, notification_data

_log = logging.getLogger("spanhouse")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


@dataclass(frozen=True)
class Message:
    """notification: without resolved alerts if the integration does not send them."""

    notification: Notification
    tenant: str
    external_url: str
    templates: NotificationTemplates
    exchange: Exchange

    def render(self, text: str, default: str = "", *, html: bool = False) -> str:
        """Expand a template. Return `default` if it fails, because a plain notification is better than none."""
        try:
            return self.templates.render(text, self._data, html=html) if "{{" in text else text
        except TemplateError as error:
            if not self.notification.attempts:
                receiver = self.notification.receiver
                _log.warning("a template of receiver %r failed, using a default text: %s", receiver, error)
            return default

    def escaped(self, escape: Callable[[str], str]) -> Message:
        """Return a copy with escaped labels and annotations. Markup in the templates themselves keeps its effect."""

        def escape_labels(labels: Labels) -> Labels:
            return {escape(name): escape(value) for name, value in labels.items()}

        original = self.notification
        alerts = tuple(
            replace(
                alert,
                labels=escape_labels(alert.labels),
                annotations=escape_labels(alert.annotations),
                generator_url=escape(alert.generator_url),
            )
            for alert in original.alerts
        )
        notification = replace(
            original,
            alerts=alerts,
            group_labels=escape_labels(original.group_labels),
            title=escape(original.title),
            cause=escape(original.cause),
        )
        return replace(self, notification=notification)

    @property
    def subject(self) -> str:
        return subject_of(self.notification)

    @property
    def body(self) -> str:
        """A plain text with the cause and one line for each alert."""
        lines = [f"[{alert.state}] {describe_alert(alert)}" for alert in self.notification.alerts]
        return "\n".join(filter(None, [self.notification.cause, *lines]))

    @cached_property
    def _data(self) -> Struct:
        return notification_data(self.notification, self.external_url, self.tenant)


def subject_of(notification: Notification) -> str:
    """Return a line with the status, the number of alerts, and the title of the incident or the alerts' names."""
    count = sum(alert.state == notification.status for alert in notification.alerts) + notification.omitted_alerts
    title = notification.title or ", ".join(dict.fromkeys(alert.name for alert in notification.alerts))
    return single_line(f"[{notification.status.upper()}:{count}] {title}")


def describe_alert(alert: Alert) -> str:
    labels = ", ".join(f"{name}={value}" for name, value in sorted(alert.labels.items()) if name != "alertname")
    summary = alert.annotations.get("summary") or alert.annotations.get("description")
    return single_line(alert.name + (f" ({labels})" if labels else "") + (f": {summary}" if summary else ""))


def format_time(milliseconds: int) -> str:
    """Return a time in the format of RFC 3339."""
    return (_EPOCH + timedelta(milliseconds=milliseconds)).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def without_empty(**fields: object) -> dict[str, object]:
    """Return the fields that have a value. Services reject empty texts in optional fields."""
    return {name: value for name, value in fields.items() if value not in ("", None, [])}

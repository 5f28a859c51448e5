"""A notification as one integration sends it, with its rendered templates."""

import hashlib
import json
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property
from pathlib import Path

from pydantic import SecretStr

from spanhouse_alerting.delivery.exchange import Exchange, single_line, truncate
from spanhouse_alerting.delivery.http import encode_json
from spanhouse_alerting.records.alert import Alert, Labels
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.templates import NotificationTemplates, Struct, TemplateError, notification_data
from spanhouse_alerting.tenant_scope import tenant_field

_log = logging.getLogger("spanhouse")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


@dataclass(frozen=True)
class Message:
    """A notification for one integration.

    notification: without resolved alerts if the integration does not send them. max_alerts: how many of them
    templates can list; 0 means all. original, escape: set by `escaped`.
    """

    notification: Notification
    tenant: str
    external_url: str
    templates: NotificationTemplates
    exchange: Exchange
    max_alerts: int = 0
    original: Message | None = None
    escape: Callable[[str], str] | None = None

    def render(self, text: str, default: str = "", *, html: bool = False, json: bool = False) -> str:
        """Expand a template. Return `default` if it fails, because a plain notification is better than none."""
        if "{{" not in text:
            return text
        try:
            return self.templates.render(text, (self.original or self)._data, html=html, json=json, escape=self.escape)
        except TemplateError as error:
            if not self.notification.attempts:
                receiver = self.notification.receiver
                _log.warning("a template of receiver %r failed, using a default text: %s", receiver, error)
            return default

    def render_secret(self, secret: SecretStr | None, file: Path | None) -> str:
        text = self.render(self.exchange.reveal(secret, file)).strip()
        self.exchange.conceal(text)
        return text

    def warn(self, problem: str) -> None:
        """Log a problem with the message, but not again for its retries."""
        if not self.notification.attempts:
            _log.warning("receiver %r: %s", self.notification.receiver, problem)

    def shorten(self, text: str, length: int, *, is_incomplete: bool = False) -> str:
        """Fit a string into the limit of a service, and say so at its end if something is missing."""
        if truncate(text, length) == text and not is_incomplete:
            return text
        count = len(self.notification.alerts) + self.notification.omitted_alerts
        note = f"\n(Shortened to the size limit. Alerts in this group: {count}.)"
        return truncate(text, length - len(note)) + note if length > 2 * len(note) else truncate(text, length)

    def shorten_values(self, values: Mapping[str, object], max_bytes: int) -> dict[str, object]:
        """Shorten the longest values until all fit into a size as JSON. A shortened list or object becomes a string."""
        shortened, length = dict(values), max_bytes
        texts = {name: value if isinstance(value, str) else json.dumps(value) for name, value in values.items()}
        while length > 1 and len(encode_json(shortened)) > max_bytes:
            length = length * 3 // 4
            shortened |= {name: self.shorten(text, length) for name, text in texts.items() if len(text) > length}
        return shortened

    def escaped(self, escape: Callable[[str], str]) -> Message:
        """Return a copy with escaped alerts. Its templates see the real values, and escape those that they write."""

        def escape_labels(labels: Labels) -> Labels:
            return {escape(name): escape(value) for name, value in labels.items()}

        original = self.notification
        alerts = tuple(
            replace(
                alert,
                labels=escape_labels(alert.labels),
                service_labels=escape_labels(alert.service_labels),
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
        return replace(self, notification=notification, original=self, escape=escape)

    @cached_property
    def subject(self) -> str:
        return subject_of(self.notification)

    @property
    def group_id(self) -> str:
        """An id that all notifications of the group have, with which a service closes what it has opened."""
        group = " ".join([*tenant_field(self.tenant).values(), self.notification.group_key])
        return hashlib.sha256(group.encode(errors="replace")).hexdigest()

    @property
    def common_labels(self) -> dict[str, str]:
        return common_pairs([alert.routed_labels for alert in self.notification.alerts])

    @property
    def route_labels(self) -> dict[str, str]:
        return dict(self._data.fields["RouteLabels"]) if self.notification.route_labels else {}

    @cached_property
    def body(self) -> str:
        """A plain text with the cause and one line for each alert."""
        lines = [f"[{alert.state}] {describe_alert(alert)}" for alert in self.notification.alerts]
        return "\n".join(filter(None, [self.notification.cause, *lines]))

    @cached_property
    def _data(self) -> Struct:
        data = notification_data(self.notification, self.external_url, self.tenant)
        if self.max_alerts:
            data.fields["TruncatedAlerts"] += len(self.notification.alerts[self.max_alerts :])
            del data.fields["Alerts"][self.max_alerts :]
        try:
            return self.templates.with_route_labels(data, self.notification.route_labels)
        except TemplateError as error:
            self.warn(f"a template in the labels of its route failed, leaving them out: {error}")
            return data


def common_pairs(label_sets: Sequence[Labels]) -> dict[str, str]:
    first, *others = label_sets
    return {name: value for name, value in first.items() if all(labels.get(name) == value for labels in others)}


def subject_of(notification: Notification) -> str:
    """Return a line with the status, the number of alerts, and the title of the incident or the alerts' names."""
    if notification.report:
        return notification.title
    count = sum(alert.state == notification.status for alert in notification.alerts) + notification.omitted_alerts
    title = notification.title or ", ".join(dict.fromkeys(alert.name for alert in notification.alerts))
    return single_line(f"[{notification.display_status.upper()}:{count}] {title}")


def describe_alert(alert: Alert) -> str:
    labels = ", ".join(f"{name}={value}" for name, value in sorted(alert.all_labels.items()) if name != "alertname")
    summary = alert.annotations.get("summary") or alert.annotations.get("description")
    name = f"{alert.name} {alert.ending}" if alert.ending else alert.name
    return single_line(name + (f" ({labels})" if labels else "") + (f": {summary}" if summary else ""))


def format_time(milliseconds: int) -> str:
    """Return a time in the format of RFC 3339."""
    return (_EPOCH + timedelta(milliseconds=milliseconds)).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def without_empty(**fields: object) -> dict[str, object]:
    """Return the fields that have a value. Services reject empty strings in optional fields."""
    return {name: value for name, value in fields.items() if value not in ("", None, [])}

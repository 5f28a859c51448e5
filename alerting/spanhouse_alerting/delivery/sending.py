"""Attempts to deliver a notification, and reports of their failure."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

import anyio
import xxhash
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_alerting.alert import Alert
from spanhouse_alerting.delivery.alertmanagers import forward_alerts
from spanhouse_alerting.delivery.chat import send_discord, send_slack
from spanhouse_alerting.delivery.email import send_email
from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange, run_exchange
from spanhouse_alerting.delivery.log import write_log
from spanhouse_alerting.delivery.message import Message, subject_of
from spanhouse_alerting.delivery.pagerduty import send_pagerduty
from spanhouse_alerting.delivery.schedule import (
    RETRY_DELAYS,
    due_notifications,
    failing_integrations,
    follow_integrations,
    last_attempts,
    next_attempt_at,
)
from spanhouse_alerting.delivery.webhook import send_webhook
from spanhouse_alerting.files import integrations
from spanhouse_alerting.files.integrations import Integration
from spanhouse_alerting.files.receivers import Receiver
from spanhouse_alerting.notification import Attempt, Notification
from spanhouse_alerting.templates import NotificationTemplates, TemplateError

__all__ = ["Destinations", "deliver", "due_notifications", "next_attempt_at"]

_log = logging.getLogger("spanhouse")

_SENDERS: Mapping[type[Integration], Callable[[Any, Message], str]] = {
    integrations.EmailConfig: send_email,
    integrations.WebhookConfig: send_webhook,
    integrations.SlackConfig: send_slack,
    integrations.DiscordConfig: send_discord,
    integrations.PagerDutyConfig: send_pagerduty,
    integrations.LogConfig: write_log,
    integrations.AlertmanagerConfig: forward_alerts,
}
_QUICK_ATTEMPTS = len(RETRY_DELAYS) + 1
_MAX_ATTEMPTS = 10
_WHOLE_RECEIVER = "receiver"


@dataclass(frozen=True, slots=True)
class Destinations:
    """The receivers of a tenant. fallback: name of the one that is told about failures. Raises TemplateError."""

    receivers: Mapping[str, Receiver]
    templates: NotificationTemplates
    external_url: str
    fallback: str = ""
    tenant: str = DEFAULT_TENANT
    integration_ids: dict[str, Mapping[str, str]] = field(init=False, default_factory=dict)

    def __post_init__(self) -> None:
        for receiver in self.receivers.values():
            self.integration_ids[receiver.name] = receiver.integration_ids
            for name, integration in receiver.integrations.items():
                try:
                    for text in integration.templates():
                        self.templates.check(text)
                except TemplateError as error:
                    raise TemplateError(f"receiver {receiver.name!r}: {name}: {error}") from error


async def deliver(
    notification: Notification, destinations: Destinations, clock: Callable[[], int]
) -> list[Notification]:
    """Make one attempt for each integration that is not held and has neither succeeded nor failed permanently.

    Return the new version of the notification, followed by a report to the fallback if one is due. Of the attempts
    of an integration, the first four and the last six are kept.
    """
    ids = destinations.integration_ids.get(notification.receiver, {})
    notification = follow_integrations(notification, ids)
    attempts = list(notification.attempts)
    senders = _find_senders(notification, destinations)
    failing = failing_integrations(attempts)
    unfinished = senders.keys() - (last_attempts(attempts).keys() - failing)
    held = unfinished.intersection(notification.held_integrations)

    async def attempt(name: str) -> None:
        latest = replace(await run_exchange(name, senders[name], clock), integration_id=ids.get(name, ""))
        earlier = [index for index, attempt in enumerate(attempts) if attempt.integration == name]
        _log_attempt(notification, latest, is_first=not earlier)
        if len(earlier) >= _MAX_ATTEMPTS:
            del attempts[earlier[_QUICK_ATTEMPTS]]
        attempts.append(latest)

    async with anyio.create_task_group() as tasks:
        for name in sorted(unfinished - held):
            tasks.start_soon(attempt, name)

    now = clock()
    updated = replace(notification, attempts=tuple(attempts), held_integrations=tuple(sorted(held)))
    failures = [last for _, last in sorted(last_attempts(attempts).items()) if not last.is_delivered]
    if not held and not failing_integrations(attempts):
        updated = replace(updated, outcome="failed" if failures else "delivered", finished_at=now)
    is_newly_reportable = _is_reportable(updated) and not _is_reportable(notification)
    if destinations.fallback and notification.reason != "failure" and is_newly_reportable:
        return [updated, _report(updated, failures, destinations.fallback, now)]
    return [updated]


def _find_senders(notification: Notification, destinations: Destinations) -> dict[str, Callable[[Exchange], str]]:
    """Return a function for each integration that sends a notification. Those that a reload has removed fail."""

    def send(integration: Integration, selection: Notification, exchange: Exchange) -> str:
        message = Message(selection, destinations.tenant, destinations.external_url, destinations.templates, exchange)
        sender = _SENDERS.get(type(integration)) or type(integration).send  # type: ignore[attr-defined]
        return sender(integration, message)

    def fail(_: Exchange) -> str:
        problem = "no longer exists" if receiver is None else "no longer sends it with this entry"
        raise DeliveryError(f"the receiver {notification.receiver!r} {problem}", is_permanent=True)

    receiver = destinations.receivers.get(notification.receiver)
    failing = failing_integrations(notification.attempts)
    if receiver is None:
        return dict.fromkeys(failing or [_WHOLE_RECEIVER], fail)
    senders: dict[str, Callable[[Exchange], str]] = dict.fromkeys(failing, fail)
    for name, integration in receiver.integrations.items():
        if selection := _select_alerts(notification, integration):
            senders[name] = partial(send, integration, selection)
    return senders


def _select_alerts(notification: Notification, integration: Integration) -> Notification | None:
    """Return the part of a notification that an integration sends, or None if there is none."""
    if integration.send_resolved or notification.reason == "past":
        return notification if notification.alerts else None
    firing = tuple(alert for alert in notification.alerts if alert.state == "firing")
    return replace(notification, alerts=firing) if firing and notification.reason != "resolved" else None


def _is_reportable(notification: Notification) -> bool:
    """Return whether an integration needs somebody's help, or has failed in all quick retries. This stays true."""
    failures = [attempt for attempt in notification.attempts if not attempt.is_delivered]
    counts = Counter(attempt.integration for attempt in failures)
    return any(
        attempt.is_permanent or attempt.needs_correction or counts[attempt.integration] >= _QUICK_ATTEMPTS
        for attempt in failures
    )


def _log_attempt(notification: Notification, attempt: Attempt, *, is_first: bool) -> None:
    """Log the first failure of an integration and its end, but not the retries between them."""
    arguments = notification.id, notification.receiver, attempt.integration, attempt.response
    if attempt.is_permanent:
        _log.error("cannot deliver notification %s to %r: %s: %s; giving up", *arguments)
    elif is_first and not attempt.is_delivered:
        _log.warning("cannot deliver notification %s to %r: %s: %s; retrying", *arguments)
    elif attempt.is_delivered and not is_first:
        _log.info("delivered notification %s to %r after a retry: %s: %s", *arguments)


def _report(notification: Notification, failures: Sequence[Attempt], fallback: str, now: int) -> Notification:
    """Return the notification that tells the fallback which notification was not delivered, and why."""
    title = f"Notifications to {notification.receiver} fail"
    reasons = "; ".join(f"{attempt.integration}: {attempt.response}" for attempt in failures)
    labels = {"alertname": "NotificationFailed", "receiver": notification.receiver}
    alert = Alert(
        labels={**labels, "severity": "error"},
        state="firing",
        active_at=now,
        fired_at=now,
        severity="error",
        annotations={"summary": f"Not delivered: {subject_of(notification)}", "description": reasons},
    )
    return Notification(
        id=xxhash.xxh3_128_hexdigest(f"failure {notification.id}".encode()),
        receiver=fallback,
        group_key=f"failure:{notification.receiver}",
        reason="failure",
        created_at=now,
        alerts=(alert,),
        group_labels=labels,
        title=title,
        cause=reasons,
        retry_interval=notification.retry_interval,
    )

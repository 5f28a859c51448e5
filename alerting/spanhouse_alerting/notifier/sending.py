"""Attempts to deliver a notification, and reports of their failure."""

import logging
import math
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

import anyio
import xxhash

from spanhouse_alerting.delivery import exchange as exchanges
from spanhouse_alerting.delivery.exchange import NO_RESPONSE, DeliveryError, Exchange, run_exchange
from spanhouse_alerting.delivery.message import Message, subject_of
from spanhouse_alerting.delivery.smtp import SESSION_SECONDS
from spanhouse_alerting.files.integrations import TimedIntegration
from spanhouse_alerting.notifier.destinations import Destinations, Restriction, attempts_of, last_attempts
from spanhouse_alerting.notifier.schedule import RETRY_DELAYS
from spanhouse_alerting.receivers.email import EmailConfig
from spanhouse_alerting.receivers.report_text import ReportText
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import FIRST_NOTIFICATION, Attempt, Notification, Thread

_log = logging.getLogger("spanhouse")

_QUICK_ATTEMPTS = len(RETRY_DELAYS) + 1
_MAX_ATTEMPTS = 10
_MAX_DEFAULT_SECONDS = 600
_RENDERING_SECONDS = 0.01  # for each alert


async def deliver(
    notification: Notification, destinations: Destinations, clock: Callable[[], int], max_seconds: float = math.inf
) -> list[Notification]:
    """Make one attempt for each integration that needs one, and return the result of `record_attempts`."""
    notification = destinations.follow(notification)
    attempts: list[Attempt] = []

    async def attempt(name: str) -> None:
        attempts.append(await make_attempt(notification, name, destinations, clock, max_seconds))

    async with anyio.create_task_group() as tasks:
        for name in destinations.unfinished(notification):
            tasks.start_soon(attempt, name)
    return record_attempts(notification, attempts, destinations, clock())


async def make_attempt(
    notification: Notification,
    name: str,
    destinations: Destinations,
    clock: Callable[[], int],
    max_seconds: float = math.inf,
    thread: Thread | None = None,
) -> Attempt:
    """Send a notification with one integration. thread: the result of `find_thread`."""
    integration, earlier = destinations.integrations_for(notification).get(name), attempts_of(notification, name)

    def send(exchange: Exchange) -> str:
        if integration is None:
            exists = notification.receiver in destinations.receivers
            problem = "no longer sends it with this entry" if exists else "no longer exists"
            raise DeliveryError(f"the receiver {notification.receiver!r} {problem}", is_permanent=True)
        sends_all = integration.send_resolved or notification.ignores_send_resolved
        alerts = tuple(alert for alert in notification.alerts if sends_all or alert.state == "firing")
        report = None
        if notification.report:
            report = ReportText(notification.report, destinations.external_url, destinations.tenant)
            alerts = tuple(map(report.add_to, alerts))
        selection = replace(notification, alerts=alerts, attempts=tuple(earlier))
        message = Message(selection, destinations.tenant, destinations.external_url, destinations.templates, exchange)
        if report and hasattr(integration, "send_report"):
            return str(integration.send_report(message, report))
        return str(integration.send(message))  # type: ignore[attr-defined]

    seconds = min(time_limit(notification, name, destinations), max_seconds)
    accepted_recipients = earlier[-1].accepted_recipients if earlier else ()
    restriction = destinations.restrictions.get(notification.receiver, Restriction())
    exchange = Exchange(
        seconds, accepted_recipients, len(notification.alerts) * _RENDERING_SECONDS, restriction.targets, thread
    )
    exchange.conceal(*restriction.secrets)
    attempt = await run_exchange(name, send, clock, exchange)
    _log_attempt(notification, attempt, is_first=not earlier)
    return replace(attempt, integration_id=destinations.id_of(notification.receiver, name))


def find_thread(notification: Notification, integration_id: str, others: Iterable[Notification]) -> Thread | None:
    """Return the thread that an earlier notification of the group has begun with an integration.

    A thread that is older than all the alerts is about an earlier outage, and nobody would notice a reply to it.
    """
    if notification.alertmanager_reason == FIRST_NOTIFICATION:
        return None
    since = min((alert.fired_at or notification.created_at for alert in notification.alerts), default=0)
    threads = [
        (other.created_at, attempt.thread)
        for other in others
        if other.group_key == notification.group_key and other.receiver == notification.receiver
        for attempt in other.attempts
        if attempt.thread and attempt.integration_id == integration_id and other.created_at >= since
    ]
    return max(threads)[1] if threads else None


def time_limit(notification: Notification, name: str, destinations: Destinations) -> float:
    """Return the seconds for the next attempt of an integration.

    As in Alertmanager, the default is `group_interval`, and at least ten seconds. It triples with each timeout, so that
    a recipient that always needs longer does not get endless copies.
    """
    integration = destinations.integrations_for(notification).get(name)
    if timeout := (isinstance(integration, TimedIntegration) and integration.timeout) or destinations.timeout:
        return timeout / 1000
    if isinstance(integration, EmailConfig):
        return SESSION_SECONDS
    timeouts = sum(attempt.response.startswith(NO_RESPONSE) for attempt in attempts_of(notification, name))
    return min(max(notification.retry_interval / 1000, exchanges.TIMEOUT_SECONDS) * 3.0**timeouts, _MAX_DEFAULT_SECONDS)


def record_attempts(
    notification: Notification,
    attempts: Iterable[Attempt],
    destinations: Destinations,
    now: int,
    others: Iterable[Notification] = (),
) -> list[Notification]:
    """Return the new version of a notification, followed by a report to the fallback if one is due.

    Of the attempts of an integration, the first four and the last six are kept. others: the stored notifications, which
    show whether the outage of an integration is already reported.
    """
    # A failure at an address that was replaced during the attempt says nothing about the new one.
    ids = {"", *destinations.integration_ids.get(notification.receiver, {}).values()}
    attempts = [attempt for attempt in attempts if attempt.is_delivered or attempt.integration_id in ids]
    notification = destinations.follow(notification)  # first, so that a corrected address takes over the failures
    updated = destinations.follow(replace(notification, attempts=(*notification.attempts, *attempts)))
    for name in last_attempts(updated):
        if len(own := attempts_of(updated, name)) > _MAX_ATTEMPTS:
            updated = replace(updated, attempts=tuple(a for a in updated.attempts if a is not own[_QUICK_ATTEMPTS]))
    failures = [last for _, last in sorted(last_attempts(updated).items()) if not last.is_delivered]
    if not destinations.unfinished(updated):
        updated = replace(updated, outcome="failed" if failures else "delivered", finished_at=now)
    if not destinations.fallback or notification.reason == "failure":
        return [updated]
    stuck = _stuck_since(updated).keys() - _stuck_since(notification).keys()
    is_lost = any(attempt.is_permanent for attempt in attempts)
    if is_lost or (stuck and stuck - _reported(item for item in others if item.receiver == notification.receiver)):
        return [updated, _report(updated, failures, destinations.fallback, now)]
    return [updated]


def _stuck_since(notification: Notification) -> dict[str, int]:
    """Return since when integrations need somebody's help, or have failed for as long as all quick retries take."""
    counts, since = Counter[str](), dict[str, int]()
    for attempt in (attempt for attempt in notification.attempts if not attempt.is_delivered):
        counts[attempt.integration] += 1
        hangs = attempt.response.startswith(NO_RESPONSE) and attempt.at - notification.created_at >= sum(RETRY_DELAYS)
        if attempt.needs_correction or hangs or counts[attempt.integration] >= _QUICK_ATTEMPTS:
            since.setdefault(attempt.integration, attempt.at)
    return since


def _reported(notifications: Iterable[Notification]) -> set[str]:
    """Return the integrations of a receiver that have delivered nothing since they were reported."""
    events: list[tuple[int, bool, str]] = []
    for notification in (notification for notification in notifications if notification.attempts):
        events += [(attempt.at, True, attempt.integration) for attempt in notification.attempts if attempt.is_delivered]
        if notification.reason not in ("test", "failure", "report"):
            events += [(at, False, name) for name, at in _stuck_since(notification).items()]
    works = {name: is_delivered for _, is_delivered, name in sorted(events)}
    return {name for name in works if not works[name]}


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
    kinds = [(attempt.integration, attempt.is_permanent) for attempt in failures]
    stuck = sorted(_stuck_since(notification))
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
        id=xxhash.xxh3_128_hexdigest(f"failure {notification.id} {kinds} {stuck}".encode()),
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

"""The receivers of a tenant, and which of their integrations a notification is for."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_alerting.delivery.targets import Targets
from spanhouse_alerting.files.integrations import Integration
from spanhouse_alerting.receivers.receiver import Receiver
from spanhouse_alerting.records.notification import Attempt, Notification
from spanhouse_alerting.templates import NotificationTemplates, TemplateError

_WHOLE_RECEIVER = "receiver"


@dataclass(frozen=True, slots=True)
class Restriction:
    """The addresses that a receiver may call, and further strings that are masked in its responses."""

    targets: Targets | None = None
    secrets: tuple[str, ...] = field(default=(), repr=False)


@dataclass(frozen=True, slots=True)
class Destinations:
    """The receivers of a tenant. Raises TemplateError.

    fallback: name of the one that is told about failures. timeout: for integrations without their own, or 0.
    restrictions: for the receivers from the API, by name.
    """

    receivers: Mapping[str, Receiver]
    templates: NotificationTemplates
    external_url: str
    fallback: str = ""
    tenant: str = DEFAULT_TENANT
    timeout: int = 0
    restrictions: Mapping[str, Restriction] = field(default_factory=dict)
    integration_ids: dict[str, Mapping[str, str]] = field(init=False, default_factory=dict)
    _integrations: dict[str, Mapping[str, Integration]] = field(init=False, default_factory=dict)

    def __post_init__(self) -> None:
        for receiver in self.receivers.values():
            self.integration_ids[receiver.name] = receiver.integration_ids
            self._integrations[receiver.name] = receiver.integrations
            for name, integration in receiver.integrations.items():
                try:
                    for text in integration.templates():
                        self.templates.check(text)
                except TemplateError as error:
                    raise TemplateError(f"receiver {receiver.name!r}: {name}: {error}") from error

    def id_of(self, receiver: str, integration: str) -> str:
        return self.integration_ids.get(receiver, {}).get(integration, "")

    def integrations_for(self, notification: Notification) -> Mapping[str, Integration]:
        """Return the integrations that send a notification, by name."""
        integrations = self._integrations.get(notification.receiver, {}) if notification.alerts else {}
        if notification.ignores_send_resolved or (
            notification.reason != "resolved" and notification.status == "firing"
        ):
            return integrations
        return {name: integration for name, integration in integrations.items() if integration.send_resolved}

    def unfinished(self, notification: Notification) -> list[str]:
        """Return the integrations that need an attempt. That of one which a reload has removed fails permanently."""
        names = _failing(notification)
        if notification.receiver not in self.receivers:
            has_failed = any(attempt.is_permanent for attempt in notification.attempts)
            return sorted(names) if names or has_failed else [_WHOLE_RECEIVER]
        return sorted(names | (self.integrations_for(notification).keys() - last_attempts(notification).keys()))

    def follow(self, notification: Notification) -> Notification:
        """Give each attempt the current position of its integration, which a reload may have moved or removed.

        A new address in the place of a failing one counts as its correction.
        """
        ids = self.integration_ids.get(notification.receiver, {})
        if all(ids.get(attempt.integration) == attempt.integration_id for attempt in notification.attempts):
            return notification
        names = {integration_id: name for name, integration_id in ids.items()}
        attempted = {names.get(attempt.integration_id) for attempt in notification.attempts}
        corrected = _failing(notification) & (ids.keys() - attempted)

        def follow(attempt: Attempt) -> Attempt:
            if not attempt.integration_id:
                return attempt
            if attempt.integration_id not in names and attempt.integration in corrected:
                return replace(attempt, integration_id=ids[attempt.integration])
            return replace(attempt, integration=names.get(attempt.integration_id, f"removed {attempt.integration_id}"))

        return replace(notification, attempts=tuple(map(follow, notification.attempts)))


def last_attempts(notification: Notification) -> dict[str, Attempt]:
    return {attempt.integration: attempt for attempt in notification.attempts}


def attempts_of(notification: Notification, integration: str) -> list[Attempt]:
    return [attempt for attempt in notification.attempts if attempt.integration == integration]


def _failing(notification: Notification) -> set[str]:
    return {name for name, last in last_attempts(notification).items() if not (last.is_delivered or last.is_permanent)}

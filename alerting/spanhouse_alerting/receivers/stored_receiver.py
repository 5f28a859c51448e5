"""Receivers that admins manage through the API.

They have only the keys that `TYPES` lists, so they cannot name files, proxies or certificates. They inherit nothing
from `global`, and contain no templates.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, ClassVar, Literal
from urllib.parse import unquote, urlsplit

from pydantic import ValidationError
from spanhouse_runtime.units import DAY_MS

from spanhouse_alerting.receivers.receiver import GlobalSettings, Receiver
from spanhouse_alerting.records.alert import Severity
from spanhouse_alerting.records.record import NamedRecord

type ReceiverType = Literal[
    "webhook", "slack", "msteamsv2", "discord", "mattermost", "telegram", "email", "pagerduty", "opsgenie"
]
type Settings = Mapping[str, str | bool]


@dataclass(frozen=True, slots=True)
class TypeKeys:
    """The keys of a type. The first one of `connection` has the address, and all of them decide who gets secrets."""

    connection: tuple[str, ...]
    required: tuple[str, ...]
    optional: tuple[str, ...] = ()

    @property
    def all(self) -> list[str]:
        return list(dict.fromkeys((*self.required, *self.connection, *self.optional, "send_resolved")))


TYPES: Mapping[ReceiverType, TypeKeys] = {
    "webhook": TypeKeys(("url",), ("url",), ("bearer_token",)),
    "slack": TypeKeys(("api_url",), ("api_url",), ("channel",)),
    "msteamsv2": TypeKeys(("webhook_url",), ("webhook_url",)),
    "discord": TypeKeys(("webhook_url",), ("webhook_url",)),
    "mattermost": TypeKeys(("webhook_url",), ("webhook_url",), ("channel",)),
    "telegram": TypeKeys(("api_url",), ("bot_token", "chat_id")),
    "email": TypeKeys(("smarthost", "auth_username", "require_tls"), ("to", "from", "smarthost"), ("auth_password",)),
    "pagerduty": TypeKeys(("url",), ("routing_key",)),
    "opsgenie": TypeKeys(("api_url",), ("api_key",)),
}
_SWITCHES = ("send_resolved", "require_tls")


class InvalidSetting(ValueError):
    """Raised for a key of a receiver. The message does not quote its value."""

    def __init__(self, key: str, reason: str) -> None:
        super().__init__(f"{key}: {reason}")
        self.key = key


def is_secret(key: str) -> bool:
    """Return whether a key is write-only. Any URL can contain a token."""
    return key.endswith(("url", "token", "key", "password"))


@dataclass(frozen=True, kw_only=True)
class StoredReceiver(NamedRecord):
    """A receiver in the store. min_severity: it gets all alerts from this severity on, besides those that name it."""

    kind: ClassVar[str] = "receiver"

    type: ReceiverType
    settings: Settings = field(repr=False)
    min_severity: Severity | None = None

    @property
    def expires_at(self) -> int | None:
        # A deleted receiver outlasts its failed notifications, which would otherwise be reported as a problem.
        return self.updated_at + DAY_MS if self.is_deleted else None

    def deleted(self, now: int) -> StoredReceiver:
        return replace(self, settings={}, is_deleted=True, updated_at=now)

    @cached_property
    def receiver(self) -> Receiver:
        """The equivalent receiver of a file. Raises InvalidSetting."""
        self._check_settings()
        entry: dict[str, Any] = {"send_resolved": True, **self.settings}
        if token := entry.pop("bearer_token", None):
            entry["http_config"] = {"bearer_token": token}
        try:
            receiver = Receiver.model_validate({"name": self.name, f"{self.type}_configs": [entry]})
        except ValidationError as error:
            problem = error.errors()[0]
            raise InvalidSetting(str(problem["loc"][-1]), problem["msg"].removeprefix("Value error, ")) from None
        return receiver.with_defaults(GlobalSettings())

    @property
    def host(self) -> str:
        """The host that is called. It is no secret, because DNS and TLS reveal it."""
        (integration,) = self.receiver.integrations.values()
        address = getattr(integration, TYPES[self.type].connection[0])
        if isinstance(address, str):
            return address.rpartition(":")[0].strip("[]")
        return urlsplit(address.get_secret_value()).hostname or ""

    def secrets(self) -> Iterator[str]:
        """Yield the secrets, and each part of a URL that a recipient could quote in an error."""
        for key, value in self.settings.items():
            if is_secret(key):
                yield str(value)
            if key.endswith("url"):
                url = urlsplit(str(value))
                parts = [url.username or "", url.password or "", *re.split("[/&=;]", f"{url.path}/{url.query}")]
                yield from (*parts, *map(unquote, parts))

    def _check_settings(self) -> None:
        keys = TYPES[self.type]
        for key, value in self.settings.items():
            if key not in keys.all:
                raise InvalidSetting(key, f"this type has the keys {', '.join(keys.all)}; use a file for others")
            if isinstance(value, bool) != (key in _SWITCHES):
                raise InvalidSetting(key, "expected true or false" if key in _SWITCHES else "expected a string")
            if "{{" in str(value):
                raise InvalidSetting(key, "only receivers in files can contain templates")
            if not str(value).isprintable():
                raise InvalidSetting(key, "the value contains a line break or an invisible character")
            if key in ("to", "from") and "@" not in str(value):
                raise InvalidSetting(key, "expected an email address, such as ops@example.org")
        for key in keys.required:
            if key not in self.settings:
                raise InvalidSetting(key, "this key is missing")
        if ("auth_password" in self.settings) != ("auth_username" in self.settings):
            raise InvalidSetting("auth_password", "a login needs both auth_username and auth_password")


def keep_secrets(type_: ReceiverType, settings: Settings, previous: StoredReceiver | None) -> Settings:
    """Return the settings with the previous secrets that they omit, and without empty values.

    Raises InvalidSetting if such a secret would go to another address.
    """

    def has_changed(key: str, before: Settings) -> bool:
        if is_secret(key):  # It is not compared, so that nobody can test guesses.
            return key in settings and bool(settings[key] or key in before)
        default = True if key in _SWITCHES else ""
        return settings.get(key, default) != before.get(key, default)

    before = previous.settings if previous and previous.type == type_ else {}
    secrets = {key: value for key, value in before.items() if is_secret(key) and key not in settings}
    if secrets and (changed := [key for key in TYPES[type_].connection if has_changed(key, before)]):
        raise InvalidSetting(min(secrets), f"enter this secret again or remove it, because {changed[0]} has changed")
    return {key: value for key, value in {**secrets, **settings}.items() if value != ""}

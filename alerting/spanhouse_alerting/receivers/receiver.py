"""Receivers in the format of Alertmanager."""

from collections import Counter
from importlib.metadata import entry_points
from typing import Any, Self

from pydantic import (
    ConfigDict,
    Field,
    TypeAdapter,
    ValidationInfo,
    ValidatorFunctionWrapHandler,
    field_validator,
    model_validator,
)
from spanhouse_runtime.config_file import Section

from spanhouse_alerting.files.integrations import GlobalSettings, Integration
from spanhouse_alerting.receivers.alertmanager import AlertmanagerConfig
from spanhouse_alerting.receivers.discord import DiscordConfig
from spanhouse_alerting.receivers.email import EmailConfig
from spanhouse_alerting.receivers.log import LogConfig
from spanhouse_alerting.receivers.mattermost import MattermostConfig
from spanhouse_alerting.receivers.opsgenie import OpsgenieConfig
from spanhouse_alerting.receivers.pagerduty import PagerDutyConfig
from spanhouse_alerting.receivers.slack import SlackConfig
from spanhouse_alerting.receivers.teams import TeamsConfig
from spanhouse_alerting.receivers.telegram import TelegramConfig
from spanhouse_alerting.receivers.webhook import WebhookConfig

__all__ = ["GlobalSettings", "Receiver"]

_GROUP = "spanhouse.receivers"
_SUFFIX = "_configs"


class Receiver(Section):
    """The integrations that get a notification. A receiver without any discards its notifications.

    A package adds the key `NAME_configs` with the entry point `NAME` in the group `spanhouse.receivers`. It names a
    subclass of `Integration` with the method `send(self, message: Message) -> str`, which runs in a worker thread and
    returns the recipient's response or raises `DeliveryError`. Types without the method `send_report` get a report as
    a resolved alert.
    """

    # The extra keys are those of custom types.
    model_config = ConfigDict(extra="allow", hide_input_in_errors=True)

    name: str = Field(min_length=1)
    labels: dict[str, str] = Field(default_factory=dict)
    email_configs: tuple[EmailConfig, ...] = ()
    webhook_configs: tuple[WebhookConfig, ...] = ()
    slack_configs: tuple[SlackConfig, ...] = ()
    discord_configs: tuple[DiscordConfig, ...] = ()
    pagerduty_configs: tuple[PagerDutyConfig, ...] = ()
    msteamsv2_configs: tuple[TeamsConfig, ...] = ()
    telegram_configs: tuple[TelegramConfig, ...] = ()
    opsgenie_configs: tuple[OpsgenieConfig, ...] = ()
    mattermost_configs: tuple[MattermostConfig, ...] = ()
    log_configs: tuple[LogConfig, ...] = ()
    alertmanager_configs: tuple[AlertmanagerConfig, ...] = ()

    @model_validator(mode="before")
    @classmethod
    def _parse_custom_types(cls, keys: object, info: ValidationInfo) -> object:
        if not isinstance(keys, dict):
            return keys
        parsed = dict(keys)
        for key in [key for key in keys if key not in cls.model_fields]:
            if not key.endswith(_SUFFIX):
                raise ValueError(f"the key {key} is unknown")
            entries = {key: parsed.pop(key)}
            if entries[key]:
                # Validating a mapping puts the key into the positions of errors.
                parsed |= _load_custom_type(key).validate_python(entries, context=info.context)
        return parsed

    @field_validator("msteamsv2_configs", "telegram_configs", "opsgenie_configs", "mattermost_configs", mode="wrap")
    @classmethod
    def _prefer_package(cls, entries: object, validate: ValidatorFunctionWrapHandler, info: ValidationInfo) -> object:
        """Let an installed package provide these types, because existing files have its keys."""
        key = str(info.field_name)
        if entry_points(group=_GROUP, name=key.removesuffix(_SUFFIX)):
            return _load_custom_type(key).validate_python({key: entries}, context=info.context)[key]
        return validate(entries)

    @property
    def integrations(self) -> dict[str, Integration]:
        """All entries by their names, such as `webhook[0]`."""
        return {
            f"{key.removesuffix(_SUFFIX)}[{index}]": entry
            for key, entries in self._entries().items()
            for index, entry in enumerate(entries)
        }

    @property
    def integration_ids(self) -> dict[str, str]:
        """An id for the name of each entry, such as `webhook-3fa2`. It does not depend on the order of the entries."""
        ids: dict[str, str] = {}
        seen: Counter[str] = Counter()
        for name, entry in sorted(self.integrations.items(), key=lambda item: repr(item[1])):
            stem = f"{name.partition('[')[0]}-{entry.address_digest()}"
            ids[name] = f"{stem}-{seen[stem]}" if seen[stem] else stem
            seen[stem] += 1
        return ids

    def with_defaults(self, global_settings: GlobalSettings) -> Self:
        """Return a copy whose entries inherit the global settings. Raises ValueError if an entry is incomplete."""
        completed: dict[str, tuple[Integration, ...]] = {}
        for key, entries in self._entries().items():
            for index, entry in enumerate(entries):
                try:
                    completed[key] = (*completed.get(key, ()), entry.with_defaults(global_settings))
                except ValueError as error:
                    raise ValueError(f"receiver {self.name!r}: {key}[{index}]: {error}") from error
        return self.model_copy(update=completed)

    def _entries(self) -> dict[str, tuple[Integration, ...]]:
        return {key: entries for key, entries in self if key.endswith(_SUFFIX)}


def _load_custom_type(key: str) -> TypeAdapter[dict[str, Any]]:
    """Return a validator of the entries of a custom type. Raises ValueError if no package provides the type."""
    entry_point = next(iter(entry_points(group=_GROUP, name=key.removesuffix(_SUFFIX))), None)
    if entry_point is None:
        alternative = "msteamsv2_configs" if key == "msteams_configs" else "webhook_configs with `payload`"
        raise ValueError(
            f"{key} is not supported; use {alternative}, or send alerts to an Alertmanager with `alertmanagers`"
        )
    try:
        entry_type = entry_point.load()
    except Exception as error:
        raise ValueError(f"{key}: cannot load {entry_point.value}: {error}") from error
    if not (isinstance(entry_type, type) and issubclass(entry_type, Integration) and hasattr(entry_type, "send")):
        raise ValueError(f"{key}: {entry_point.value} is not a subclass of Integration with the method `send`")
    return TypeAdapter(dict[str, tuple[entry_type, ...]])  # type: ignore[valid-type]

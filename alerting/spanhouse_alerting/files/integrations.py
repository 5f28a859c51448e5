"""The entries of receivers, with the keys and defaults of Alertmanager, and the `global` settings that they inherit."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Any, ClassVar, Self

from pydantic import AfterValidator, Field, SecretStr, field_validator, model_validator

from spanhouse_alerting.files.connections import File, HttpConfig, SecretUrl, SectionWithSecrets, TlsConfig
from spanhouse_alerting.files.documents import Duration, Section

PAGERDUTY_URL = "https://events.pagerduty.com/v2/enqueue"
_UNSUPPORTED_SERVICES = (
    "jira_",
    "mattermost_",
    "opsgenie_",
    "rocketchat_",
    "telegram_",
    "victorops_",
    "webex_",
    "wechat_",
)


def _check_address(address: str) -> str:
    match = re.fullmatch(r"[^\s/@]+:([0-9]{1,5})", address)
    if not match or int(match[1]) > 65535:
        raise ValueError("expected a host and a port, such as mail.example.org:587")
    return address


def _named(name: str) -> str:
    return f'{{{{ template "{name}" . }}}}'


Address = Annotated[str, AfterValidator(_check_address)]


class GlobalSettings(SectionWithSecrets):
    """The section `global`. resolve_timeout: how long an alert of another program fires if it names no end."""

    resolve_timeout: Duration = 300_000
    http_config: HttpConfig = Field(default_factory=HttpConfig)
    smtp_from: str = ""
    smtp_smarthost: Address = ""
    smtp_hello: str = "localhost"
    smtp_auth_username: str = ""
    smtp_auth_password: SecretStr | None = None
    smtp_auth_password_file: File | None = None
    smtp_auth_secret: SecretStr | None = None
    smtp_auth_identity: str = ""
    smtp_require_tls: bool = True
    smtp_force_implicit_tls: bool | None = None
    smtp_tls_config: TlsConfig = Field(default_factory=TlsConfig)
    slack_api_url: SecretUrl | None = None
    slack_api_url_file: File | None = None
    pagerduty_url: SecretUrl = SecretStr(PAGERDUTY_URL)

    @model_validator(mode="before")
    @classmethod
    def _ignore_unsupported_services(cls, keys: object) -> object:
        """Ignore defaults that only rejected receivers could use. `amtool config show` always prints them."""
        if not isinstance(keys, dict):
            return keys
        return {key: value for key, value in keys.items() if not key.startswith(_UNSUPPORTED_SERVICES)}


class Integration(SectionWithSecrets):
    """An entry of a receiver.

    global_prefix: a missing key `x` is inherited from the global key with this prefix, if there is one.
    required: keys that must have a value after that. `x_file` can replace `x`.
    address_keys: keys that say who gets the message. By default, all that are not secret.
    """

    global_prefix: ClassVar[str] = ""
    required: ClassVar[tuple[str, ...]] = ()
    address_keys: ClassVar[tuple[str, ...]] = ()

    send_resolved: bool = True

    def with_defaults(self, settings: GlobalSettings) -> Self:
        """Return a copy with the global settings for missing keys. Raises ValueError if a required key has no value."""
        own_keys = {key.removesuffix("_file") for key in self.model_fields_set}
        inherited = {}
        for key in type(self).model_fields:
            global_key = key if key == "http_config" else self.global_prefix + key.rstrip("_")
            if key.removesuffix("_file") not in own_keys and global_key in GlobalSettings.model_fields:
                inherited[key] = getattr(settings, global_key)
        completed = self.model_copy(update=inherited)
        for key in self.required:
            if not getattr(completed, key) and not getattr(completed, f"{key}_file", None):
                name = key.rstrip("_")
                has_global = self.global_prefix + name in GlobalSettings.model_fields
                raise ValueError(f"{name} is missing" + (f", and so is global.{self.global_prefix}{name}" * has_global))
        return completed

    def address_digest(self) -> str:
        """Return four hexadecimal digits that depend on the address. They are too few to reveal a secret in it."""
        values = [getattr(self, f"{key}_file", None) or getattr(self, key) for key in self.address_keys]
        address = [_address_text(value) for value in values] or self
        return hashlib.sha256(ascii(address).encode()).hexdigest()[:4]

    def templates(self) -> Iterator[str]:
        """Yield all texts that can contain templates."""
        return _texts(self.model_dump(exclude={"http_config", "tls_config"}))


def _address_text(value: SecretStr | Path | str | None) -> str | None:
    """Return a part of an address without a login, and without a directory, which can differ between machines."""
    if isinstance(value, SecretStr):
        return re.sub(r"//[^/?]*@", "//", value.get_secret_value(), count=1)
    return value.name if isinstance(value, Path) else value


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _texts(item)


class HttpIntegration(Integration):
    http_config: HttpConfig = Field(default_factory=HttpConfig)


class EmailConfig(Integration):
    """An email. Port 465 uses implicit TLS; other ports use STARTTLS unless `require_tls` is false."""

    global_prefix = "smtp_"
    required = ("to", "from_", "smarthost")
    address_keys = ("to",)

    send_resolved: bool = False
    to: str = ""
    from_: str = Field("", alias="from")
    smarthost: Address = ""
    hello: str = "localhost"
    auth_username: str = ""
    auth_password: SecretStr | None = None
    auth_password_file: File | None = None
    auth_secret: SecretStr | None = None
    auth_identity: str = ""
    require_tls: bool = True
    force_implicit_tls: bool | None = None
    tls_config: TlsConfig = Field(default_factory=TlsConfig)
    headers: dict[Annotated[str, Field(pattern=r"^[!-9;-~]+$")], str] = Field(default_factory=dict)
    html: str = _named("email.default.html")
    text: str = ""

    @field_validator("headers")
    @classmethod
    def _normalize_names(cls, headers: dict[str, str]) -> dict[str, str]:
        return {name.title(): value for name, value in headers.items()}


class WebhookConfig(HttpIntegration):
    """A webhook. max_alerts: 0 means all. `timeout` is accepted, but has no effect."""

    required = address_keys = ("url",)

    url: SecretUrl | None = None
    url_file: File | None = None
    max_alerts: int = Field(0, ge=0)
    timeout: Duration = 0


class SlackField(Section):
    title: str
    value: str
    short: bool | None = None


class SlackConfirmation(Section):
    text: str
    title: str = ""
    ok_text: str = ""
    dismiss_text: str = ""


class SlackAction(Section):
    type: str
    text: str
    url: str = ""
    style: str = ""
    name: str = ""
    value: str = ""
    confirm: SlackConfirmation | None = None


class SlackConfig(HttpIntegration):
    """A message to an incoming webhook of Slack, or to `chat.postMessage` with a token in `http_config`."""

    global_prefix = "slack_"
    required = ("api_url",)
    address_keys = ("api_url", "channel")

    send_resolved: bool = False
    api_url: SecretUrl | None = None
    api_url_file: File | None = None
    channel: str = ""
    username: str = _named("slack.default.username")
    color: str = '{{ if eq .Status "firing" }}danger{{ else }}good{{ end }}'
    title: str = _named("slack.default.title")
    title_link: str = _named("slack.default.titlelink")
    pretext: str = _named("slack.default.pretext")
    text: str = _named("slack.default.text")
    message_text: str = ""
    fallback: str = _named("slack.default.fallback")
    footer: str = _named("slack.default.footer")
    callback_id: str = _named("slack.default.callbackid")
    icon_emoji: str = _named("slack.default.iconemoji")
    icon_url: str = _named("slack.default.iconurl")
    image_url: str = ""
    thumb_url: str = ""
    fields: tuple[SlackField, ...] = ()
    short_fields: bool = False
    actions: tuple[SlackAction, ...] = ()
    link_names: bool = False
    mrkdwn_in: tuple[str, ...] = ("fallback", "pretext", "text")


class DiscordConfig(HttpIntegration):
    required = address_keys = ("webhook_url",)

    webhook_url: SecretUrl | None = None
    webhook_url_file: File | None = None
    title: str = _named("discord.default.title")
    message: str = _named("discord.default.message")
    content: str = ""
    username: str = ""
    avatar_url: str = ""


class PagerDutyLink(Section):
    href: str
    text: str = ""


class PagerDutyImage(Section):
    src: str
    alt: str = ""
    href: str = ""


class PagerDutyConfig(HttpIntegration):
    """An event for PagerDuty. `routing_key` selects version 2 of the Events API, `service_key` version 1."""

    global_prefix = "pagerduty_"
    address_keys = ("routing_key", "service_key")

    routing_key: SecretStr | None = None
    routing_key_file: File | None = None
    service_key: SecretStr | None = None
    service_key_file: File | None = None
    url: SecretUrl = SecretStr(PAGERDUTY_URL)
    client: str = _named("pagerduty.default.client")
    client_url: str = _named("pagerduty.default.clientURL")
    description: str = _named("pagerduty.default.description")
    severity: str = "error"
    source: str = ""
    class_: str = Field("", alias="class")
    component: str = ""
    group: str = ""
    details: dict[str, str] = Field(default_factory=dict)
    links: tuple[PagerDutyLink, ...] = ()
    images: tuple[PagerDutyImage, ...] = ()

    @model_validator(mode="after")
    def _check_key(self) -> Self:
        if not (self.routing_key or self.routing_key_file or self.service_key or self.service_key_file):
            raise ValueError("routing_key or service_key is missing")
        return self


class LogConfig(Integration):
    """A line in the log `spanhouse.alerts`."""


class AlertmanagerConfig(HttpIntegration):
    """Forwarding to an Alertmanager, or to `/alertmanager` of another Spanhouse.

    valid_for: how long a forwarded alert fires there unless it is sent again. It must exceed `repeat_interval`.
    """

    required = address_keys = ("url",)

    url: SecretUrl | None = None
    url_file: File | None = None
    valid_for: Duration = 25 * 3_600_000

"""What all entries of receivers have in common, and the `global` settings that they inherit."""

import hashlib
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, ClassVar, Self
from urllib.parse import urlsplit

from pydantic import Field, SecretStr, model_validator
from spanhouse_runtime.config_file import Duration, Problem
from spanhouse_runtime.loopback import is_loopback

from spanhouse_alerting.files.connections import Address, File, HttpConfig, SecretUrl, SectionWithSecrets, TlsConfig

PAGERDUTY_URL = "https://events.pagerduty.com/v2/enqueue"


def named_template(name: str) -> str:
    return f'{{{{ template "{name}" . }}}}'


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
    smtp_auth_secret_file: File | None = None
    smtp_auth_identity: str = ""
    smtp_require_tls: bool = True
    smtp_force_implicit_tls: bool | None = None
    smtp_tls_config: TlsConfig = Field(default_factory=TlsConfig)
    slack_api_url: SecretUrl | None = None
    slack_api_url_file: File | None = None
    slack_app_token: SecretStr | None = None
    slack_app_token_file: File | None = None
    slack_app_url: SecretUrl = SecretStr("https://slack.com/api/chat.postMessage")
    mattermost_webhook_url: SecretUrl | None = None
    mattermost_webhook_url_file: File | None = None
    opsgenie_api_key: SecretStr | None = None
    opsgenie_api_key_file: File | None = None
    opsgenie_api_url: SecretUrl = SecretStr("https://api.opsgenie.com/")
    telegram_api_url: SecretUrl = SecretStr("https://api.telegram.org")
    telegram_bot_token: SecretStr | None = None
    telegram_bot_token_file: File | None = None
    pagerduty_url: SecretUrl = SecretStr(PAGERDUTY_URL)

    # `amtool config show` prints some of these for every file.
    ignored_keys = dict.fromkeys(
        (
            *("jira_api_url", "webex_api_url", "victorops_api_url", "victorops_api_key", "victorops_api_key_file"),
            *(f"rocketchat_{key}" for key in ("api_url", "token", "token_file", "token_id", "token_id_file")),
            *(f"wechat_api_{key}" for key in ("url", "secret", "secret_file", "corp_id")),
        ),
        "this type of receiver is not supported",
    )

    @model_validator(mode="after")
    def _check_slack(self) -> Self:
        has_webhook = self.slack_api_url_file or self.slack_api_url not in (None, self.slack_app_url)
        if has_webhook and (self.slack_app_token or self.slack_app_token_file):
            raise ValueError("set either slack_api_url or slack_app_token, not both")
        return self


class Integration(SectionWithSecrets):
    """An entry of a receiver. Subclasses have the method `send`, which `Receiver` describes.

    global_prefix: a missing key `x` is inherited from the global key with this prefix, if there is one.
    required: keys that must have a value after that. `x_file` can replace `x`.
    address_keys: keys that say who gets the message. By default, all that are not secret.
    template_secrets: secret keys that can contain templates.
    """

    global_prefix: ClassVar[str] = ""
    required: ClassVar[tuple[str, ...]] = ()
    address_keys: ClassVar[tuple[str, ...]] = ()
    template_secrets: ClassVar[tuple[str, ...]] = ()

    send_resolved: bool = True

    def with_defaults(self, settings: GlobalSettings) -> Self:
        """Return a copy with the global settings for missing keys. Raises ValueError if a required key has no value."""
        own_keys = {key.removesuffix("_file") for key in self.model_fields_set if getattr(self, key) != ""}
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
        """Yield all strings that can contain templates."""
        yield from _texts(self.model_dump(exclude={"http_config", "tls_config"}))
        yield from (secret.get_secret_value() for key in self.template_secrets if (secret := getattr(self, key)))


Integration.model_rebuild()  # the class is public, and gets its signature when it is built


def _address_text(value: SecretStr | Path | str | None) -> str | None:
    """Return a part of an address without a login, and without a directory, which can differ between machines."""
    if isinstance(value, SecretStr):
        return re.sub(r"//[^/?]*@", "//", value.get_secret_value(), count=1)
    return value.name if isinstance(value, Path) else value


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list | tuple):
        for item in (*value, *value.values()) if isinstance(value, dict) else value:
            yield from _texts(item)


class TimedIntegration(Integration):
    """An integration whose time limit can be configured.

    timeout: the limit for one attempt; 0 selects the default.
    """

    timeout: Duration = 0


class HttpIntegration(TimedIntegration):
    http_config: HttpConfig = Field(default_factory=HttpConfig)

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        for key, value in self:
            if key.endswith("url") and isinstance(value, SecretStr):
                url = urlsplit(value.get_secret_value())
                has_password = url.password or self.http_config.basic_auth
                if has_password and url.scheme == "http" and not is_loopback(url.hostname or ""):
                    yield (key,), "the password is sent without encryption; use https://"

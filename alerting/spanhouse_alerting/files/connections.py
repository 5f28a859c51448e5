"""Settings of connections to recipients: addresses, secrets, TLS, and Alertmanager's `http_config`."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, ClassVar, Literal, Self
from urllib.parse import urlsplit

from pydantic import (
    AfterValidator,
    ConfigDict,
    Field,
    ModelWrapValidatorHandler,
    PrivateAttr,
    SecretStr,
    ValidationInfo,
    field_validator,
    model_validator,
)
from spanhouse_runtime.config_file import Location, Problem, Section, reject

type TlsVersion = Literal["TLS10", "TLS11", "TLS12", "TLS13"]


def check_url(url: str, schemes: Sequence[str] = ("http", "https")) -> str:
    """Return a URL if requests can be sent to it. The ValueError does not quote the URL, which may be a secret."""
    try:
        parts = urlsplit(url)
        is_valid = parts.scheme in schemes and bool(parts.hostname) and parts.port != 0
    except ValueError:
        is_valid = False
    if "{{" in url:
        raise ValueError("only the URL of a webhook can contain templates")
    if not is_valid or not url.isprintable():
        raise ValueError(f"expected a URL that starts with {':// or '.join(schemes)}:// and names a host")
    return url


def check_proxy_url(url: str) -> str:
    return check_url(url if "://" in url else f"http://{url}", ("http", "https", "socks5", "socks5h"))


def _check_address(address: str) -> str:
    match = re.fullmatch(r"[^\s/@]+:([0-9]{1,5})", address)
    if address and (not match or int(match[1]) > 65535):
        raise ValueError("expected a host and a port, such as mail.example.org:587")
    return address


def _resolve(path: Path, info: ValidationInfo) -> Path:
    directory: Path = (info.context or {}).get("directory") or Path()
    return (directory / path).absolute()


Address = Annotated[str, AfterValidator(_check_address)]
HeaderName = Annotated[str, Field(pattern=r"^[A-Za-z0-9_.-]+$")]
SecretUrl = Annotated[SecretStr, AfterValidator(lambda url: SecretStr(check_url(url.get_secret_value().strip())))]
File = Annotated[Path, AfterValidator(_resolve)]
"""A path relative to the configuration file. It is read for each attempt, so secrets can change without a reload."""


class SectionWithSecrets(Section):
    """A section in which the keys `x` and `x_file` are alternatives. An empty secret or path counts as missing.

    ignored_keys: keys of Alertmanager that only cause a warning, each with the reason.
    """

    model_config = ConfigDict(hide_input_in_errors=True)
    ignored_keys: ClassVar[Mapping[str, str]] = {}

    _ignored: tuple[str, ...] = PrivateAttr(())

    def find_warnings(self) -> Iterator[Problem]:
        """Yield the settings of this section that have no effect or are unsafe."""
        for key in self._ignored:
            yield (key,), f"this key has no effect: {self.ignored_keys[key]}"
        for key, value in self:
            if isinstance(value, Path) and key.endswith("_file") and not os.access(value, os.R_OK):
                yield (key,), f"cannot read {value}; notifications wait until it is readable"
            elif isinstance(value, SecretStr) and value.get_secret_value() == "<secret>":
                yield (key,), "<secret> is the placeholder of `amtool config show`; insert the real value"

    @model_validator(mode="wrap")
    @classmethod
    def _remove_ignored_keys(cls, keys: object, validate: ModelWrapValidatorHandler[Self]) -> Self:
        if not isinstance(keys, dict):
            return validate(keys)
        section = validate({key: value for key, value in keys.items() if key not in cls.ignored_keys})
        section._ignored = tuple(key for key in keys if key in cls.ignored_keys)
        return section

    @model_validator(mode="before")
    @classmethod
    def _check_alternatives(cls, keys: object) -> object:
        if not isinstance(keys, dict):
            return keys
        alternatives = {name for key in cls.model_fields if key.endswith("_file") for name in (key, key[:-5])}
        present = {key: value for key, value in keys.items() if value != "" or key not in alternatives}
        for key in list(present):
            if key.endswith("_ref") and key[:-4] in alternatives and present.pop(key):
                reject([((key,), f"secret managers are not supported; use {key[:-4]}_file")])
            if f"{key}_file" in present:
                raise ValueError(f"set either {key} or {key}_file, not both")
        return present


def collect_warnings(value: object, location: Location, seen: set[int]) -> Iterator[Problem]:
    """Yield the warnings of a section and of all sections in it. seen: their ids, because entries share `global`."""
    if isinstance(value, SectionWithSecrets) and id(value) not in seen:
        seen.add(id(value))
        yield from (((*location, *keys), reason) for keys, reason in value.find_warnings())
    if isinstance(value, Section | tuple):
        for key, item in enumerate(value) if isinstance(value, tuple) else value:
            yield from collect_warnings(item, (*location, key.rstrip("_") if isinstance(key, str) else key), seen)


class TlsConfig(SectionWithSecrets):
    """Settings of TLS. Without `ca` or `ca_file`, the certificates of the system are trusted."""

    ca: str = ""
    ca_file: File | None = None
    cert: str = ""
    cert_file: File | None = None
    key: SecretStr | None = None
    key_file: File | None = None
    server_name: str = ""
    insecure_skip_verify: bool = False
    min_version: TlsVersion = "TLS12"
    max_version: TlsVersion = "TLS13"

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        if self.min_version < "TLS12":
            yield ("min_version",), "versions before TLS12 are never used"

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        if bool(self.cert or self.cert_file) != bool(self.key or self.key_file):
            raise ValueError("a client certificate needs both cert_file and key_file, or cert and key")
        if self.max_version < max(self.min_version, "TLS12"):
            raise ValueError("max_version must be at least TLS12, and at least min_version")
        return self


class SmtpConfig(SectionWithSecrets):
    """A mail server. Port 465 uses implicit TLS. Other ports use STARTTLS, with `require_tls` or a login."""

    smarthost: Address = ""
    hello: str = "localhost"
    auth_username: str = ""
    auth_password: SecretStr | None = None
    auth_password_file: File | None = None
    auth_secret: SecretStr | None = None
    auth_secret_file: File | None = None
    auth_identity: str = ""
    require_tls: bool = True
    force_implicit_tls: bool | None = None
    tls_config: TlsConfig = Field(default_factory=TlsConfig)


class BasicAuth(SectionWithSecrets):
    username: str = ""
    username_file: File | None = None
    password: SecretStr | None = None
    password_file: File | None = None


class Authorization(SectionWithSecrets):
    type: str = "Bearer"
    credentials: SecretStr | None = None
    credentials_file: File | None = None


class HeaderValues(SectionWithSecrets):
    values: tuple[str, ...] = ()
    secrets: tuple[SecretStr, ...] = ()
    files: tuple[File, ...] = ()


class Connection(SectionWithSecrets):
    """How an HTTP server is reached."""

    tls_config: TlsConfig = Field(default_factory=TlsConfig)
    proxy_url: SecretStr | None = None
    no_proxy: str = ""
    proxy_from_environment: bool = False
    proxy_connect_header: dict[HeaderName, tuple[SecretStr, ...]] = Field(default_factory=dict)

    @field_validator("proxy_url")
    @classmethod
    def _check_proxy(cls, url: SecretStr | None) -> SecretStr | None:
        return SecretStr(check_proxy_url(url.get_secret_value().strip())) if url else None

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        if self.proxy_url and self.proxy_from_environment:
            yield ("proxy_url",), "this key has no effect beside proxy_from_environment"
        for key in ("no_proxy", "proxy_connect_header"):
            if getattr(self, key) and not (self.proxy_url or self.proxy_from_environment):
                yield (key,), "this key has no effect without proxy_url"


@dataclass(slots=True)
class AccessToken:
    """A cached OAuth 2.0 token.

    expires_at: a time of the monotonic clock.
    """

    value: SecretStr | None = None
    expires_at: float = 0


class OAuth2(Connection):
    client_id: str
    client_secret: SecretStr | None = None
    client_secret_file: File | None = None
    token_url: SecretUrl
    scopes: tuple[str, ...] = ()
    endpoint_params: dict[str, str] = Field(default_factory=dict)
    grant_type: Literal["client_credentials", ""] = ""

    _token: AccessToken = PrivateAttr(default_factory=AccessToken)

    @model_validator(mode="before")
    @classmethod
    def _reject_other_grants(cls, keys: object) -> object:
        if not isinstance(keys, dict):
            return keys
        jwt_keys = [
            key for key in keys if re.match("client_certificate_key|signature_algorithm|iss$|audience|claims", key)
        ]
        advice = "signed assertions are not supported; use client_secret and endpoint_params, or `alertmanagers`"
        reject(((key,), advice) for key in jwt_keys if keys[key])
        return {key: value for key, value in keys.items() if key not in jwt_keys}

    @property
    def token(self) -> AccessToken:
        """The last token that the provider has issued."""
        return self._token


class HttpConfig(Connection):
    basic_auth: BasicAuth | None = None
    authorization: Authorization | None = None
    oauth2: OAuth2 | None = None
    bearer_token: SecretStr | None = None
    bearer_token_file: File | None = None
    http_headers: dict[HeaderName, HeaderValues] = Field(default_factory=dict)
    follow_redirects: bool = True
    enable_http2: bool = False

    @model_validator(mode="after")
    def _check_credentials(self) -> Self:
        methods = (self.basic_auth, self.authorization, self.oauth2, self.bearer_token or self.bearer_token_file)
        if sum(map(bool, methods)) > 1:
            raise ValueError("set only one of basic_auth, authorization, oauth2 and bearer_token")
        return self

    def find_warnings(self) -> Iterator[Problem]:
        yield from super().find_warnings()
        if self.enable_http2:
            yield ("enable_http2",), "this key has no effect: requests use HTTP/1.1"

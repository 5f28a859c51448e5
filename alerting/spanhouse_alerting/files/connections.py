"""Settings of connections to recipients: addresses, secrets, TLS, and Alertmanager's `http_config`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Literal, Self
from urllib.parse import urlsplit

from pydantic import AfterValidator, ConfigDict, Field, SecretStr, ValidationInfo, field_validator, model_validator

from spanhouse_alerting.files.documents import Section


def check_url(url: str) -> str:
    """Return a URL if requests can be sent to it. The ValueError does not quote the URL, which may be a secret."""
    try:
        parts = urlsplit(url)
        is_valid = parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        is_valid = False
    if "{{" in url:
        raise ValueError("templates in this URL are not supported")
    if not is_valid or not url.isprintable():
        raise ValueError("expected a URL that starts with http:// or https:// and names a host")
    return url


def _resolve(path: Path, info: ValidationInfo) -> Path:
    directory: Path = (info.context or {}).get("directory") or Path()
    return (directory / path).absolute()


SecretUrl = Annotated[SecretStr, AfterValidator(lambda url: SecretStr(check_url(url.get_secret_value().strip())))]
File = Annotated[Path, AfterValidator(_resolve)]
"""A path relative to the configuration file. It is read for each attempt, so secrets can change without a reload."""


class SectionWithSecrets(Section):
    """A section in which the keys `x` and `x_file` are alternatives. An empty secret or path counts as missing."""

    model_config = ConfigDict(hide_input_in_errors=True)

    @model_validator(mode="before")
    @classmethod
    def _check_alternatives(cls, keys: object) -> object:
        if not isinstance(keys, dict):
            return keys
        alternatives = {name for key in cls.model_fields if key.endswith("_file") for name in (key, key[:-5])}
        present = {key: value for key, value in keys.items() if value != "" or key not in alternatives}
        for key in present:
            if f"{key}_file" in present:
                raise ValueError(f"set either {key} or {key}_file, not both")
        return present


class TlsConfig(SectionWithSecrets):
    """Settings of TLS. Without `ca` or `ca_file`, the certificates of the system are trusted."""

    ca: str = ""
    ca_file: File | None = None
    cert_file: File | None = None
    key_file: File | None = None
    server_name: str = ""
    insecure_skip_verify: bool = False
    min_version: Literal["TLS12", "TLS13"] = "TLS12"

    @model_validator(mode="after")
    def _check_client_certificate(self) -> Self:
        if (self.cert_file is None) != (self.key_file is None):
            raise ValueError("a client certificate needs both cert_file and key_file")
        return self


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


class HttpConfig(SectionWithSecrets):
    """Settings of HTTP requests. `follow_redirects` and `enable_http2` are accepted, but have no effect."""

    basic_auth: BasicAuth | None = None
    authorization: Authorization | None = None
    bearer_token: SecretStr | None = None
    bearer_token_file: File | None = None
    tls_config: TlsConfig = Field(default_factory=TlsConfig)
    proxy_url: SecretUrl | None = None
    no_proxy: str = ""
    proxy_from_environment: bool = False
    http_headers: dict[Annotated[str, Field(pattern=r"^[A-Za-z0-9_.-]+$")], HeaderValues] = Field(default_factory=dict)
    follow_redirects: bool = False
    enable_http2: bool = False

    @field_validator("proxy_url")
    @classmethod
    def _check_proxy(cls, url: SecretStr | None) -> SecretStr | None:
        if url and urlsplit(url.get_secret_value()).scheme != "http":
            raise ValueError("only http:// proxies are supported; they also tunnel requests to https:// URLs")
        return url

    @model_validator(mode="after")
    def _check_credentials(self) -> Self:
        if sum(map(bool, (self.basic_auth, self.authorization, self.bearer_token or self.bearer_token_file))) > 1:
            raise ValueError("set only one of basic_auth, authorization and bearer_token")
        return self

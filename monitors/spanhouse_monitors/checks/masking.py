"""Secrets in definitions, which responses replace with a mask."""

from __future__ import annotations

import re
from collections import defaultdict
from typing import Any
from urllib.parse import urlsplit

from spanhouse_monitors.checks.definition import Definition, StoredDefinition
from spanhouse_monitors.checks.values import FILE_REFERENCE

MASK = "***"

_PUBLIC_HEADERS = {
    "accept",
    "accept-encoding",
    "accept-language",
    "cache-control",
    "content-type",
    "host",
    "user-agent",
}
# A user name without a password is usually a token.
_URL_PASSWORD = re.compile(r"^(\w+://(?:[^/?#:]*:)?)([^/?#]+)(?=@)")
_URL_PARAMETER = re.compile(
    r"([?&][\w.-]{0,64}(?:token|key|secret|pass|pwd|auth|sig)[\w.-]{0,64}=)([^&#]+)", re.IGNORECASE
)


class MissingSecret(Exception):
    """Raised if a definition has a mask, but no secret that may replace it."""

    def __init__(self, key: str, reason: str) -> None:
        super().__init__(f"{key}: {reason}; write the secret instead of {MASK}")
        self.key = key


def mask_url(url: str) -> str:
    return _URL_PARAMETER.sub(rf"\1{MASK}", _URL_PASSWORD.sub(rf"\1{MASK}", url))


def mask_secrets(definition: Definition) -> dict[str, Any]:
    """Return the keys that were written, as JSON values without secrets."""
    keys = definition.model_dump(mode="json", exclude_unset=True)
    keys |= {key: MASK for key in ("body", "writes") if keys.get(key)}
    if definition.http:
        keys["http"] = mask_url(definition.http)
    if definition.headers:
        keys["headers"] = {name: text if _is_public(name, text) else MASK for name, text in definition.headers.items()}
    return keys


def restore_secrets(definition: StoredDefinition, previous: Definition | None) -> StoredDefinition:
    """Replace masks with the secrets of the previous definition. Raises MissingSecret."""

    def restore(key: str, text: str, secret: str | None) -> str:
        if text != MASK:
            return text
        if previous is None or not secret:
            raise MissingSecret(key, "no secret is stored for this key")
        # Otherwise, anyone who can edit a check could have its secrets sent to a server of their own.
        if _origin(previous) != _origin(definition):
            raise MissingSecret(key, "a secret is kept only if scheme, host and port of the target stay the same")
        return secret

    def restore_url(pattern: re.Pattern[str], url: str) -> str:
        # A URL may repeat a parameter.
        secrets: defaultdict[str, list[str]] = defaultdict(list)
        for prefix, secret in pattern.findall(old.get("http", "")):
            secrets[prefix.lstrip("?&")].append(secret)

        def replace(match: re.Match[str]) -> str:
            unused = secrets[match[1].lstrip("?&")]
            return match[1] + restore("http", match[2], unused.pop(0) if unused else None)

        return pattern.sub(replace, url)

    old, keys = previous.written if previous else {}, definition.written
    changes: dict[str, Any] = {key: restore(key, keys[key], old.get(key)) for key in ("body", "writes") if key in keys}
    if definition.headers:
        secrets = {name.lower(): text for name, text in old.get("headers", {}).items()}
        headers = definition.headers.items()
        changes["headers"] = {
            name: restore(f"headers.{name}", text, secrets.get(name.lower())) for name, text in headers
        }
    if definition.http:
        changes["http"] = restore_url(_URL_PARAMETER, restore_url(_URL_PASSWORD, definition.http))
    return definition.model_copy(update=changes)


def _is_public(name: str, text: str) -> bool:
    without_files = FILE_REFERENCE.sub("", text).strip().lower()
    return name.lower() in _PUBLIC_HEADERS or without_files in ("", "bearer", "basic", "token")


def _origin(definition: Definition) -> tuple[object, ...]:
    if not definition.http:
        return definition.target.lower(), definition.tls
    url = urlsplit(definition.http)
    return url.scheme, url.hostname, url.port or (443 if url.scheme == "https" else 80)

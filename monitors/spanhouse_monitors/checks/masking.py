"""Secrets in definitions, which responses replace with a mask.

A mask in a new definition keeps the stored secret, unless the secret could then reach another server. Steps are matched
by name. If an extracted value can decide the host of a step, the secret is kept only if the URL, the headers and the
steps do not change at all.
"""

import json
import re
from collections import defaultdict
from collections.abc import Mapping
from typing import Any
from urllib.parse import urljoin, urlsplit

from spanhouse_monitors.checks.definition import Definition, StoredDefinition
from spanhouse_monitors.checks.steps import Step
from spanhouse_monitors.checks.targets import has_variable_host
from spanhouse_monitors.checks.values import FILE_REFERENCE, MASK, VALUE_REFERENCE

_PUBLIC_HEADERS = {
    "accept",
    "accept-encoding",
    "accept-language",
    "cache-control",
    "content-type",
    "host",
    "user-agent",
}
_SECRET_KEYS = ("body", "writes", "client_key")
_URL_KEYS = ("http", "url", "proxy")
# A user name without a password is usually a token.
_URL_PASSWORD = re.compile(r"^(\w+://(?:[^/?#:]*:)?)([^/?#]+)(?=@)")
_URL_PARAMETER = re.compile(
    r"([?&][\w.-]{0,64}(?:token|key|secret|pass|pwd|auth|sig)[\w.-]{0,64}=)([^&#]+)", re.IGNORECASE
)
# The tokens of webhooks and bots. Words, numbers, hashes and UUIDs lack one of these three kinds of characters.
_URL_SEGMENT = re.compile(
    r"(?<!/)(/)(\*\*\*|(?=[\w:-]*[A-Z])(?=[\w:-]*[a-z])(?=[\w:-]*\d)[\w:-]{24,})(?![^/?#])", re.ASCII
)
_URL_SECRETS = (_URL_PASSWORD, _URL_PARAMETER, _URL_SEGMENT)


class MissingSecret(Exception):
    """Raised if a definition has a mask, but no secret that may replace it."""

    def __init__(self, key: str, reason: str) -> None:
        super().__init__(f"{key}: {reason}; write the secret instead of {MASK}")
        self.key = key


def mask_url(url: str) -> str:
    def mask(match: re.Match[str]) -> str:
        return match[0] if VALUE_REFERENCE.fullmatch(match[2]) else match[1] + MASK

    for pattern in _URL_SECRETS:
        url = pattern.sub(mask, url)
    return url


def mask_secrets(definition: Definition | Step) -> dict[str, Any]:
    """Return the keys that were written, as JSON values without secrets."""
    keys = definition.model_dump(mode="json", exclude_unset=True)
    keys |= {key: MASK for key in _SECRET_KEYS if keys.get(key) and not FILE_REFERENCE.fullmatch(keys[key])}
    keys |= {key: mask_url(keys[key]) for key in _URL_KEYS if key in keys}
    if definition.headers:
        keys["headers"] = {name: text if _is_public(name, text) else MASK for name, text in definition.headers.items()}
    if isinstance(definition, Definition) and definition.steps:
        keys["steps"] = list(map(mask_secrets, definition.steps))
    return keys


def has_secrets(definition: Definition) -> bool:
    return mask_secrets(definition) != definition.model_dump(mode="json", exclude_unset=True)


def restore_secrets(definition: StoredDefinition, previous: Definition | None) -> StoredDefinition:
    """Replace masks with the secrets of the previous definition. Raises MissingSecret."""
    restoration = _Restoration()
    changes = restoration.restore_keys(definition.written, previous.written if previous else {})
    if definition.steps:
        old_steps = {step.name: step.written for step in previous.steps} if previous else {}
        changes["steps"] = tuple(
            step.model_copy(
                update=restoration.restore_keys(step.written, old_steps.get(step.name, {}), f"steps[{index}].")
            )
            for index, step in enumerate(definition.steps)
        )
    restored = definition.model_copy(update=changes)
    # Otherwise, anyone who can edit a check could have its secrets sent to a server of their own.
    if previous and restoration.keys and not _destinations(restored) <= _destinations(previous):
        reason = "a secret is kept only if scheme, host and port of the target, the steps and the proxy stay the same"
        raise MissingSecret(restoration.keys[0], reason)
    return restored


class _Restoration:
    """Puts the stored secrets back into a check that was sent with masks.

    keys: those whose masks it has replaced.
    """

    def __init__(self) -> None:
        self.keys: list[str] = []

    def restore_keys(self, keys: Mapping[str, Any], old: Mapping[str, Any], prefix: str = "") -> dict[str, Any]:
        """Return those keys of a check or a step that can have secrets, without masks."""
        changes: dict[str, Any] = {
            key: self._restore(prefix + key, keys[key], old.get(key)) for key in _SECRET_KEYS if key in keys
        }
        if "headers" in keys:
            secrets = {name.lower(): text for name, text in old.get("headers", {}).items()}
            changes["headers"] = {
                name: self._restore(f"{prefix}headers.{name}", text, secrets.get(name.lower()))
                for name, text in keys["headers"].items()
            }
        for key in filter(keys.__contains__, _URL_KEYS):
            changes[key] = keys[key]
            for pattern in _URL_SECRETS:
                changes[key] = self._restore_url(prefix + key, pattern, changes[key], old.get(key, ""))
        return changes

    def _restore(self, key: str, text: str, secret: str | None) -> str:
        if text != MASK:
            return text
        if not secret:
            raise MissingSecret(key, "no secret is stored for this key")
        self.keys.append(key)
        return secret

    def _restore_url(self, key: str, pattern: re.Pattern[str], url: str, old_url: str) -> str:
        # A URL may repeat a parameter.
        secrets: defaultdict[str, list[str]] = defaultdict(list)
        for prefix, secret in pattern.findall(old_url):
            secrets[prefix.lstrip("?&")].append(secret)

        def replace(match: re.Match[str]) -> str:
            unused = secrets[match[1].lstrip("?&")]
            return match[1] + self._restore(key, match[2], unused.pop(0) if unused else None)

        return pattern.sub(replace, url)


def _is_public(name: str, text: str) -> bool:
    without_references = VALUE_REFERENCE.sub("", FILE_REFERENCE.sub("", text)).strip().lower()
    return name.lower() in _PUBLIC_HEADERS or without_references in ("", "bearer", "basic", "token")


def _destinations(definition: Definition) -> set[object]:
    """Return where secrets go, and the values that steps get for them."""
    proxy = definition.proxy and _origin(definition.proxy)
    if not definition.http:
        return {(definition.target.lower(), definition.tls, proxy)}
    if any(has_variable_host(step.url) for step in definition.steps):  # any part of a request can decide the host
        return {(json.dumps(definition.model_dump(include={"http", "headers", "steps"}), sort_keys=True), proxy)}
    target = _origin(definition.http)
    steps = {(step.name, _origin(urljoin(definition.http, step.url))) for step in definition.steps}
    return {(target, proxy), *(step for step in steps if step[1] != target)}


def _origin(text: str) -> tuple[object, ...]:
    url = urlsplit(text)
    return url.scheme, url.hostname, url.port or (443 if url.scheme == "https" else 80)

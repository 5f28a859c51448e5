"""The cookies that responses set during one attempt (RFC 6265).

`http.cookiejar` follows older rules. It drops a cookie with `Domain=localhost`, sends the cookies of the host `web` to
`web.local`, and lets 127.0.0.1 set cookies for 10.0.0.1.
"""

from __future__ import annotations

import re
import time
from collections.abc import Mapping
from contextlib import suppress
from email.utils import mktime_tz, parsedate_tz
from functools import cache
from typing import NamedTuple
from urllib.parse import unquote

from publicsuffixlist import PublicSuffixList

from spanhouse_agent.checks.targets import parse_address

_PAIR = re.compile(r"([^\x00-\x20\x7f=]+) *=([^\x00-\x1f\x7f]*)")
_SECURE_HOSTS = ("localhost", "127.0.0.1", "::1")
_load_public_suffixes = cache(PublicSuffixList)  # few checks need it


class _Cookie(NamedTuple):
    value: str
    includes_subdomains: bool
    is_secure: bool


class CookieJar:
    """Cookies by path, domain and name. They do not depend on the port."""

    def __init__(self) -> None:
        self._cookies: dict[tuple[str, str, str], _Cookie] = {}

    def store(self, header: str, host: str, path: str) -> None:
        """Apply a header Set-Cookie, unless it is malformed or names a foreign domain."""
        first, *parts = header.split(";")
        attributes = {name.strip().lower(): text.strip() for name, _, text in (part.partition("=") for part in parts)}
        domain = attributes.get("domain", "").removeprefix(".").lower()
        if not (pair := _PAIR.fullmatch(first.strip())) or not (domain in ("", host) or _is_subdomain(host, domain)):
            return
        scope = attributes["path"] if attributes.get("path", "").startswith("/") else path.rpartition("/")[0] or "/"
        key = unquote(scope), domain or host, pair[1]
        self._cookies[key] = _Cookie(pair[2].strip(), bool(domain), "secure" in attributes)
        if _has_expired(attributes):
            del self._cookies[key]

    def header(self, scheme: str, host: str, path: str, written: str) -> str:
        """Return the header Cookie. written: that of the check, whose cookies give way to those with equal names."""
        pairs = [
            (name, cookie.value)
            for (scope, domain, name), cookie in sorted(self._cookies.items(), key=lambda item: -len(item[0][0]))
            if (host == domain or (cookie.includes_subdomains and _is_subdomain(host, domain)))
            and f"{unquote(path)}/".startswith(f"{scope.removesuffix('/')}/")
            and (scheme == "https" or host in _SECURE_HOSTS or not cookie.is_secure)
        ]
        if not (names := {name for name, _ in pairs}):
            return written
        own = [pair for pair in map(str.strip, written.split(";")) if pair and pair.partition("=")[0] not in names]
        return "; ".join([*own, *map("=".join, pairs)])


def _is_subdomain(host: str, domain: str) -> bool:
    """Return whether a host shares the cookies of a domain. Nobody owns one such as `com` or `co.uk`."""
    return host.endswith(f".{domain}") and not parse_address(host) and _load_public_suffixes().is_private(domain)


def _has_expired(attributes: Mapping[str, str]) -> bool:
    with suppress(ValueError):
        return int(attributes.get("max-age", "")) <= 0
    with suppress(ValueError, OverflowError):
        if date := parsedate_tz(attributes.get("expires", "")):
            return mktime_tz(date) <= time.time()
    return False

"""Parsers for the values of options. Each takes text or what YAML has made of it, and raises ValueError."""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from spanhouse_instrumentation.durations import parse_duration_s

_BYTES = {"": 1, "b": 1, "kb": 10**3, "mb": 10**6, "gb": 10**9, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30}
_MAX_TEXT_LENGTH = 253
_MAX_PORT = 65535


def text(value: object) -> str:
    if not isinstance(value, str):
        raise ValueError("expected a single value")
    if not value.strip().isprintable() or len(value) > _MAX_TEXT_LENGTH:
        raise ValueError(f"expected at most {_MAX_TEXT_LENGTH} printable characters")
    return value.strip()


def header_text(value: object) -> str:
    if not (result := text(value)).isascii():
        raise ValueError("expected only ASCII characters")
    return result


def switch(value: object) -> bool:
    if (word := text(value).lower()) not in ("yes", "no", "true", "false"):
        raise ValueError("expected yes or no")
    return word in ("yes", "true")


def path(value: object) -> Path:
    if not isinstance(value, str) or "\0" in value:
        raise ValueError("expected a path")
    try:
        return Path(value).expanduser()
    except RuntimeError:
        raise ValueError(f"the home directory in {value} is unknown") from None


def names(value: object) -> tuple[str, ...]:
    """Parse a list, or a string with commas."""
    items = value if isinstance(value, list) else [value]
    if not all(isinstance(item, str) for item in items):
        raise ValueError("expected a list, such as [a, b]")
    return tuple(dict.fromkeys(part.strip() for item in items for part in str(item).split(",") if part.strip()))


def urls(value: object) -> tuple[str, ...]:
    return tuple(dict.fromkeys(_url(url) for item in names(value) for url in item.split()))


def url_lists(value: object) -> tuple[tuple[str, ...], ...]:
    """Parse a list of lists, or a string with semicolons between the lists."""
    items = value.split(";") if isinstance(value, str) else value
    if not isinstance(items, list):
        raise ValueError("expected lists of URLs, such as [[https://c.example:4318]]")
    return tuple(filter(None, map(urls, items)))


def endpoint(value: object) -> tuple[str, int]:
    match = re.fullmatch(r"(?:([\w.-]+)|\[([0-9a-f:.]+)\]):(\d{1,5})", text(value), re.ASCII | re.IGNORECASE)
    if not match or int(match[3]) > _MAX_PORT:
        raise ValueError(f"expected a host and a port, such as 10.0.0.5:7946 or [fd00::5]:7946, not {value!r}")
    return match[1] or match[2], int(match[3])


def endpoints(value: object) -> tuple[tuple[str, int], ...]:
    return tuple(map(endpoint, names(value)))


def webhook(value: object) -> str:
    """Parse a URL that errors must not quote."""
    with suppress(ValueError):
        if isinstance(value, str) and re.fullmatch(r"https?://[!-~]+", value):
            parts = urlsplit(value)
            if parts.hostname and parts.port != 0:
                return value
    raise ValueError("expected a URL in ASCII, such as https://chat.example/hooks/1234")


def coordinates(value: object) -> str:
    """Parse a latitude and a longitude in degrees, from a list or a string with a comma."""
    parts = value if isinstance(value, list) else str(value).split(",")
    with suppress(ValueError, TypeError):
        latitude, longitude = map(float, parts)
        if abs(latitude) <= 90 and abs(longitude) <= 180:
            return f"{latitude},{longitude}"
    raise ValueError("expected a latitude from -90 to 90 and a longitude from -180 to 180, such as 52.52,13.40")


def interval(value: object) -> float:
    """Parse a duration, or a number of seconds."""
    if not 1 <= (seconds := parse_duration_s(re.sub(r"^\s*([0-9.]+)\s*$", r"\1s", str(value)))) <= 3600:
        raise ValueError("expected a duration from 1s to 1h")
    return seconds


def host_interval(value: object) -> float:
    """Parse an interval like `interval`, but only one that puts several points into each window of a rate."""
    with suppress(ValueError):
        if (seconds := interval(value)) <= 60:
            return seconds
    raise ValueError("expected a duration from 1s to 1m: rules and dashboards of hosts need a point in each minute")


def size(value: object) -> float:
    match = re.fullmatch(r"(\d+(?:\.\d+)?)\s*([a-z]*)", text(value).lower())
    if not match or match[2] not in _BYTES:
        raise ValueError(f"expected a size, such as 64MiB, not {value!r}")
    if (count := float(match[1]) * _BYTES[match[2]]) < 10**6:
        raise ValueError("expected at least 1MB")
    return count


def _url(url: str) -> str:
    """Return the base URL of a collector. People also paste the URL for one signal."""
    try:
        parts = urlsplit(url)
        is_valid = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or "?" in url or "#" in url or not url.isprintable():
        visible_url = url.rpartition("@")[2].partition("?")[0]
        raise ValueError(f"expected a URL without a query, such as https://spanhouse.example:4318, not {visible_url!r}")
    return url.rstrip("/").removesuffix("/v1/metrics").removesuffix("/v1/traces")

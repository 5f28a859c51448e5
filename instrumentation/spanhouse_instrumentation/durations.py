"""The parser for durations in options of the instrumentation and the agent (docs/reference/durations.md)."""

from __future__ import annotations

import re

_SECONDS = {"ns": 1e-9, "us": 1e-6, "\N{MICRO SIGN}s": 1e-6, "\N{GREEK SMALL LETTER MU}s": 1e-6, "ms": 1e-3, "s": 1.0}
_SECONDS |= {"min": 60.0, "m": 60.0, "h": 3600.0, "d": 86_400.0, "w": 7 * 86_400.0, "y": 365 * 86_400.0}
_PART = re.compile(rf"([0-9]+(?:\.[0-9]+)?|\.[0-9]+)\s*({'|'.join(_SECONDS)})\s*")


def parse_duration_s(value: str) -> float:
    """Convert a duration such as `1.5 s` or `1h30m` to seconds. Raises ValueError."""
    text = value.strip().lower()
    if text != "0" and (not text or _PART.sub("", text)):
        raise ValueError(f"expected a duration, such as 30s, not {value!r}")
    return sum(float(number) * _SECONDS[unit] for number, unit in _PART.findall(text))

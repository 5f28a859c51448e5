"""The parser for durations in options, files and requests (docs/reference/durations.md).

The instrumentation and the web UI cannot import it. Their parsers are tested with the same examples.
"""

import re
from decimal import Decimal

from spanhouse_runtime.units import DAY_NS, HOUR_NS, MICROSECOND_NS, MILLISECOND_NS, MINUTE_NS, SECOND_NS, ceil_div

_UNITS = {
    "ns": 1,
    **dict.fromkeys(("us", "\N{MICRO SIGN}s", "\N{GREEK SMALL LETTER MU}s"), MICROSECOND_NS),
    "ms": MILLISECOND_NS,
    "s": SECOND_NS,
    "min": MINUTE_NS,
    "m": MINUTE_NS,  # after the units that begin with it
    "h": HOUR_NS,
    "d": DAY_NS,
    "w": 7 * DAY_NS,
    "y": 365 * DAY_NS,
}
_NUMBER, _UNIT = r"[0-9]{1,30}(?:\.[0-9]+)?|\.[0-9]+", "|".join(_UNITS)
_PART = rf"(?:{_NUMBER})\s*(?:{_UNIT})"
DURATION_PATTERN = rf"{_PART}(?:\s*{_PART})*"
"""Matches a duration in lower case."""


def parse_duration_ns(value: object) -> int:
    """Convert a duration such as `1.5 s` or `1h30m` to nanoseconds. Raises ValueError."""
    text = str(value).strip().lower()
    if text != "0" and not re.fullmatch(DURATION_PATTERN, text):
        raise ValueError(f"{value!r:.100} is not a duration such as 30s or 1h30m; use ns, us, ms, s, m, h, d, w or y")
    # Grafana writes months as M. It is clearly minutes only after hours or before seconds.
    if re.search("M(?![sSiI])", str(value)) and not re.search(r"h[\d\s.]+m|m[\d\s.]+s", text):
        raise ValueError(f"M in {value!r:.100} can mean minutes or months; write m for minutes, or 30d for a month")
    nanoseconds = sum(Decimal(number) * _UNITS[unit] for number, unit in re.findall(rf"({_NUMBER})\s*({_UNIT})", text))
    if nanoseconds >= 1 << 63:
        raise ValueError("a duration can be at most 292 years")
    return int(nanoseconds)


def parse_duration_ms(value: object) -> int:
    """Round up, because 0 often selects a default."""
    return ceil_div(parse_duration_ns(value), MILLISECOND_NS)


def parse_duration_s(value: object) -> float:
    return parse_duration_ns(value) / SECOND_NS

"""Units of time and size. The suffix of a constant is its unit: MINUTE_MS is a minute in milliseconds."""

import re
import time
from fractions import Fraction
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray


MINUTE_S = 60
HOUR_S = 60 * MINUTE_S
DAY_S = 24 * HOUR_S

SECOND_MS = 1000
MINUTE_MS = 60 * SECOND_MS
HOUR_MS = 60 * MINUTE_MS
DAY_MS = 24 * HOUR_MS

MICROSECOND_NS = 1000
MILLISECOND_NS = 1000 * MICROSECOND_NS
SECOND_NS = 1000 * MILLISECOND_NS
MINUTE_NS = 60 * SECOND_NS
HOUR_NS = 60 * MINUTE_NS
DAY_NS = 24 * HOUR_NS

_SIZE_UNITS = {
    "TiB": 1 << 40,
    "TB": 10**12,
    "GiB": 1 << 30,
    "GB": 10**9,
    "MiB": 1 << 20,
    "MB": 10**6,
    "KiB": 1 << 10,
    "kB": 10**3,
    "B": 1,
}
_DURATION_UNITS = {"d": 86_400.0, "h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}

_SIZE = re.compile(r"([0-9]+(?:\.[0-9]+)?)\s*([kmgt]?i?b|[kmgt]i)?", re.IGNORECASE)
_SIZE_UNITS_LOWERCASE = {name.lower().removesuffix("b"): size for name, size in _SIZE_UNITS.items()}


def ceil_div[Integers: (int, NDArray[np.int64])](dividend: Integers, divisor: Integers | int) -> Integers:
    """Divide and round up. `math.ceil` would need a float, which cannot hold a time in nanoseconds exactly."""
    return -(-dividend // divisor)


def round_up[Integers: (int, NDArray[np.int64])](value: Integers, step: Integers | int) -> Integers:
    """Return the lowest multiple of a step that is at least the value."""
    return ceil_div(value, step) * step


def unix_milliseconds() -> int:
    return time.time_ns() // MILLISECOND_NS


def parse_size(text: str) -> int:
    """Convert a size such as `10MiB` or `10Mi` (binary), `1GB` (decimal) or `1048576` to bytes. Raises ValueError."""
    match = _SIZE.fullmatch(text.strip())
    unit = match and _SIZE_UNITS_LOWERCASE.get((match[2] or "").lower().removesuffix("b"))
    if match is None or unit is None:
        raise ValueError("not a size")
    size = Fraction(match[1]) * unit
    if size.denominator != 1:
        raise ValueError("not a whole number of bytes")
    return int(size)


def format_size(size: int) -> str:
    """Convert a number of bytes to the shortest exact text, such as `64MiB`."""
    for name, unit in _SIZE_UNITS.items():
        if size and size % unit == 0:
            return f"{size // unit}{name}"
    return "0B"


def format_duration_s(seconds: float) -> str:
    """Convert a number of seconds to text such as `90s`, in the largest unit that needs no fraction."""
    nanoseconds = round(seconds * 1e9)
    for name, unit in _DURATION_UNITS.items():
        if nanoseconds and nanoseconds % round(unit * 1e9) == 0:
            return f"{nanoseconds // round(unit * 1e9)}{name}"
    return "0s"


def humanize_duration(nanoseconds: int | None) -> str:
    """Return a duration as text with three digits, such as `1.25 ms`. None becomes `-`."""
    if nanoseconds is None:
        return "-"
    for unit, length in (("s", SECOND_NS), ("ms", MILLISECOND_NS), ("µs", 1000)):
        if (value := nanoseconds / length) >= 0.9995:
            return f"{value:.3g} {unit}" if value < 100 else f"{value:.0f} {unit}"
    return f"{nanoseconds} ns"


def humanize_size(size: int) -> str:
    """Return a number of bytes as rounded text, such as `12.3 MiB` or `512 B`."""
    for unit in ("TiB", "GiB", "MiB", "KiB"):
        if size >= _SIZE_UNITS[unit]:
            return f"{size / _SIZE_UNITS[unit]:.1f} {unit}"
    return f"{size} B"


def humanize_measure(value: float | None, unit: str) -> str:
    """Return a value of an analysis as rounded text. unit: `ns`, `ratio`, `/s`, `By` or empty."""
    if value is None:
        return "-"
    if unit == "ns":
        return f"{'-' * (value < 0)}{humanize_duration(round(abs(value)))}"
    if unit == "By":
        return humanize_size(round(value))
    if unit == "ratio":
        return f"{value * 100:.3g}%"
    return (f"{value:,.0f}" if abs(value) >= 1000 else f"{value:.4g}") + unit

"""The functions of Prometheus that make numbers readable. They also accept numbers in strings."""

import math

from spanhouse_runtime.templates.errors import MismatchError
from spanhouse_runtime.templates.formatting import format_value, sprintf
from spanhouse_runtime.templates.times import Duration, Time
from spanhouse_runtime.templates.values import type_name
from spanhouse_runtime.units import SECOND_NS


def to_float(value: object) -> float:
    if isinstance(value, Duration):
        return value / SECOND_NS
    if isinstance(value, str | int | float) and not isinstance(value, bool):
        return float(value)
    raise MismatchError(f"a value of type {type_name(type(value))} is not a number")


def humanize(value: object) -> str:
    number, prefix = to_float(value), ""
    if math.isfinite(number) and abs(number) >= 1:
        for larger in "kMGTPEZY":
            if abs(number) >= 1000:
                number, prefix = number / 1000, larger
    elif math.isfinite(number) and number:
        for smaller in "munpfazy":
            if abs(number) < 1:
                number, prefix = number * 1000, smaller
    return sprintf("%.4g%s", number, prefix)


def humanize_1024(value: object) -> str:
    number, prefix = to_float(value), ""
    for larger in ("ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"):
        if 1024 <= abs(number) < math.inf:
            number, prefix = number / 1024, larger
    return sprintf("%.4g%s", number, prefix)


def humanize_percentage(value: object) -> str:
    return sprintf("%.4g%%", to_float(value) * 100)


def humanize_duration(value: object) -> str:
    seconds = to_float(value)
    if not math.isfinite(seconds):
        return format_value(seconds)
    if abs(seconds) < 60:
        return humanize(seconds) + "s"
    whole = int(abs(seconds))
    parts = [f"{whole // 86_400}d", f"{whole // 3600 % 24}h", f"{whole // 60 % 60}m", f"{whole % 60}s"]
    return "-" * (seconds < 0) + " ".join(parts[(whole < 86_400) + (whole < 3600) :])


def humanize_timestamp(value: object) -> str:
    seconds = to_float(value)
    return format_value(to_time(seconds) if math.isfinite(seconds) else seconds)


def to_time(value: object) -> Time:
    """Convert unix seconds to a time with a precision of milliseconds."""
    nanoseconds = to_float(value) * SECOND_NS
    if not abs(nanoseconds) < 2**63:
        raise ValueError(f"{format_value(value)} is not a time in unix seconds")
    return Time(int(Duration(nanoseconds).truncate(10**6)))

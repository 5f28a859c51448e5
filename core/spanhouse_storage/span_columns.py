"""Values that follow from several columns of a stored span (schema/0019_long_and_nested_spans.sql).

The functions return SQL. prefix: the alias of the table with a dot, such as `s.`.
"""

from __future__ import annotations

LONG_DURATIONS = range(10 * 10**9 + 1, 365 * 86_400 * 10**9 + 1)
"""Durations in nanoseconds with which a span counts at its end. Longer ones come from a wrong clock."""

IMPLAUSIBLE_TIME = 1
"""Bit of the column `marks`: `ts` is the arrival, because the reported times cannot be right."""


def counted_time(start: int, end: int, arrival: int) -> int:
    """Return the time at which a span counts, if its clock is trusted. All times are unix nanoseconds."""
    return max(start, min(end, arrival)) if end - start in LONG_DURATIONS else start


def start_ns(prefix: str = "") -> str:
    """Return the start of a span in unix nanoseconds, or its arrival if the reported times are implausible."""
    return f"(toUnixTimestamp64Nano({prefix}ts) + if(bitTest({prefix}marks, 0), 0, {prefix}clock_offset))"


def has_failed(prefix: str = "") -> str:
    """Return whether a span counts as an error: it has failed, or a SERVER span within this request has."""
    return f"({prefix}status = 'error' OR bitTest({prefix}marks, 5))"


START_NS = start_ns()
HAS_FAILED = has_failed()
IS_NESTED_SERVER = "bitTest(marks, 4)"
"""Whether a SERVER span is within another request of its service, and so is no request itself."""

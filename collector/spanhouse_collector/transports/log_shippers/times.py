"""The time that a log line has itself. Times are Unix nanoseconds, or 0 if there is none."""

import re
from collections.abc import Mapping
from datetime import datetime
from functools import lru_cache
from typing import Any

_TIME_MEMBERS = (
    *("__REALTIME_TIMESTAMP", "@timestamp", "timestamp", "time", "ts", "@t", "Timestamp"),
    *("time_iso8601", "time_local"),
)
# A time without a zone could be wrong by hours. The time of arrival is closer.
_ZONE = r"(Z|[+-]\d\d:?\d\d|(?:UTC|GMT)(?![\w+-]))(?!\d)"
_DATE_TIME = r"(\d{4}[/-]\d\d[/-]\d\d[T ]\d\d:\d\d:\d\d)(?:[.,](\d{1,9})\d{0,9})? ?" + _ZONE
_DATE_TIME_VALUE = re.compile(_DATE_TIME, re.ASCII)
_LEADING_DATE_TIME = re.compile(rb'(?:\[|(?:time|ts|t|timestamp)="?)?' + _DATE_TIME.encode())
# After prose or another time, a time is more likely one that the line is about.
_HEADER_FIELDS = (
    rb"\[(?:(?!\d:\d\d:)[^\]\n])*+\]|<\w+>\d?",  # [main], <14>1
    rb"\[? ?(?i:[diwef]|trace|debug|info|notice|warn|warning|error|severe|fatal|critical)\b[:,]?",
    rb"(?:[A-Z]{3}|[A-Za-z][\w.-]*\d|-)(?= )|[\w.-]++(?= *\|)",  # INF, web-1, shop |
    rb"(?!time=|ts=|t=|timestamp=)[\w.]++=[\w.:/-]*+ ",
)
_DATE_TIME_IN_HEADER = re.compile(rb"(?>(?:%b)[ \t|]*){1,4}?" % b"|".join(_HEADER_FIELDS) + _LEADING_DATE_TIME.pattern)
_TIME_WITH_ZONE = re.compile(rb":\d\d:\d\d[.,\d]*+ ?[Z+UG-]")
_MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")
_ACCESS_TIME = rf"(\d\d)/({'|'.join(_MONTHS)})/(\d{{4}}):(\d\d:\d\d:\d\d) ([+-]\d{{4}})"  # of the common log format
_ACCESS_TIME_VALUE = re.compile(_ACCESS_TIME, re.ASCII)
_ACCESS_LINE = re.compile(rb"(?:\S{1,255}+ ){0,5}\[" + _ACCESS_TIME.encode())
_TIME_OF_DAY = re.compile(rb"\d\d:\d\d:\d\d")
_ESCAPE = 0x1B
_COLOUR_CODE = re.compile(rb"\x1b\[[0-9;]*+m")
_TIME_BYTES = 128  # of a leading time with its key and colour codes
_HEADER_BYTES = 1400  # enough for the five fields before the time of an access log
_NUMBER = re.compile(r"\d{10,19}(\.\d{1,9})?", re.ASCII)
_EARLIEST, _LATEST = 10**18, 2**63  # the years 2001 and 2262


def time_of_members(members: Mapping[str, Any]) -> int:
    for name in _TIME_MEMBERS:
        if name in members and (time := parse_time(members[name])):
            return time
    match members:
        case {"record": {"time": {"timestamp": seconds}}}:  # Loguru
            return parse_time(seconds)
        case {"t": {"$date": date}} | {"t": str(date)} if time := parse_time(date):  # MongoDB, log15
            return time
        case {"date": int(seconds) | float(seconds)}:  # Fluent Bit. As text, it is often a date that the line is about.
            return parse_time(seconds)
    return 0


def time_of_text(line: bytes) -> int:
    start = _COLOUR_CODE.sub(b"", line[:_TIME_BYTES]) if _ESCAPE in line else line
    match = _LEADING_DATE_TIME.match(start)
    # The search spares most lines the two slower patterns.
    if not match and _TIME_WITH_ZONE.search(line, 0, _HEADER_BYTES):
        if access := _ACCESS_LINE.match(line):
            return _combine_access_time(*map(bytes.decode, access.groups()))
        match = _DATE_TIME_IN_HEADER.match(start, 0, _HEADER_BYTES)
    return _combine(*map(bytes.decode, match.groups(b""))) if match else 0


def has_time_of_day(line: bytes) -> bool:
    """Return whether the beginning of a line has a time, even one that cannot be used."""
    return _TIME_OF_DAY.search(line, 0, _TIME_BYTES) is not None


def parse_time(value: object) -> int:
    """Read RFC 3339, an access log's time, or the seconds, milliseconds, microseconds or nanoseconds since 1970."""
    if isinstance(value, int | float):
        return _scale(value)
    if not isinstance(value, str):
        return 0
    if match := _NUMBER.fullmatch(value):
        return _scale(float(value) if match[1] else int(value))
    if match := _ACCESS_TIME_VALUE.match(value):
        return _combine_access_time(*match.groups())
    match = _DATE_TIME_VALUE.match(value)
    return _combine(*match.groups("")) if match else 0


def _scale(number: float) -> int:
    for unit in (1, 10**3, 10**6, 10**9):
        time = number * unit
        if _EARLIEST <= time < _LATEST:
            return time if isinstance(time, int) else round(time / 1000) * 1000  # a double has no more digits
    return 0


@lru_cache(maxsize=256)
def _combine_access_time(day: str, month: str, year: str, time_of_day: str, zone: str) -> int:
    return _combine(f"{year}-{_MONTHS.index(month) + 1:02}-{day}T{time_of_day}", "", zone)


def _combine(date_time: str, fraction: str, zone: str) -> int:
    time = _parse_seconds(date_time + ("Z" if zone.isalpha() else zone)) * 10**9 + int(fraction.ljust(9, "0"))
    return time if _EARLIEST <= time < _LATEST else 0


@lru_cache(maxsize=256)
def _parse_seconds(text: str) -> int:
    try:
        return int(datetime.fromisoformat(text.replace("/", "-")).timestamp())
    except ValueError:
        return 0

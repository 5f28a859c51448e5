"""Reads times with the layouts of Go's package time.

A layout shows how Monday, 2 January 2006, 15:04:05 MST at the offset -0700 is written. Parsing has two steps:

1. The layout is split into elements and the literal text between them, and each part consumes its piece of the input.
   With the layout `Jan 2, 15:04`, the input `Mar 7, 09:30` gives the fields month=Mar, day=7, hour=09 and minute=30.
2. The fields are checked and combined. As in Go, missing ones are those of 1 January of the year 0 at 00:00 UTC, and
   the weekday is read but ignored.
"""

import re
from datetime import UTC, timedelta, timezone, tzinfo

from spanhouse_runtime.templates.errors import spend
from spanhouse_runtime.templates.times import LAYOUT_ELEMENT, MONTHS, WEEKDAYS, Time, from_calendar
from spanhouse_runtime.units import HOUR_S, MINUTE_S

_SHORT_MONTHS = [name[:3] for name in MONTHS]
# The field that an element of a layout sets, and its pattern.
_ELEMENTS = {
    "2006": ("year", r"\d{4}"),
    "06": ("year", r"\d\d"),
    "January": ("month", f"(?i:{'|'.join(MONTHS)})"),
    "Jan": ("month", f"(?i:{'|'.join(_SHORT_MONTHS)})"),
    "Monday": ("weekday", f"(?i:{'|'.join(WEEKDAYS)})"),
    "Mon": ("weekday", f"(?i:{'|'.join(name[:3] for name in WEEKDAYS)})"),
    "_2": ("day", r" ?\d\d?"),
    "002": ("year_day", r"\d{3}"),
    "__2": ("year_day", r" {0,2}\d{1,3}"),
    "15": ("hour", r"\d\d?"),
    "PM": ("half", "[AP]M"),
    "pm": ("half", "[ap]m"),
    "MST": ("zone", r"UTC|ChST|MeST|WITA|(?:GMT)?[-+]\d\d?|[A-Z]{3,4}T|[A-Z]{3}"),
}
_NUMBERS = {"1": "month", "2": "day", "3": "hour", "4": "minute", "5": "second"}
_DATE_ELEMENTS = {"month": "1", "day": "2", "year_day": "002"}
_TWELVE_HOUR_ELEMENTS = ("3", "03")
_OPTIONAL_FRACTION = r"(?:[.,]\d+)?"
_NANOSECOND_DIGITS = 9
_CENTURY_PIVOT = 69
"""Years with two digits are those from 1969 to 2068."""


def parse_time(layout: str, text: str) -> Time:
    """Return the time that a string in a layout stands for, by default in UTC. Raises ValueError."""
    try:
        return _combine_fields(_read_fields(layout, text))
    except ValueError:
        raise ValueError(f"{text!r} is not a time in the layout {layout!r}") from None


def parse_time_or_zero(layout: str, text: str) -> Time:
    try:
        return parse_time(layout, text)
    except ValueError:
        return Time()


def _read_fields(layout: str, text: str) -> dict[str, str]:
    """Return the text of each field. Raises ValueError unless the layout matches the whole input."""
    fields, position = {}, 0

    def read(pattern: str) -> str:
        nonlocal position
        spend()
        if not (match := re.compile(pattern, re.ASCII).match(text, position)):
            raise ValueError
        position = match.end()
        return match[0]

    literals = [_literal_pattern(part) for part in LAYOUT_ELEMENT.split(layout)]
    elements = LAYOUT_ELEMENT.findall(layout)
    has_fraction = any(element[0] in ".," for element in elements)
    for literal, element in zip(literals, elements, strict=False):
        read(literal)
        name, pattern = _ELEMENTS.get(element) or _numeric_element(element)
        fields[name] = read(pattern)
        if element in _TWELVE_HOUR_ELEMENTS and int(fields[name]) > 12:
            raise ValueError
        if name == "second" and not has_fraction:
            # Go accepts a fraction after the seconds even if the layout has none.
            fields["fraction"] = read(_OPTIONAL_FRACTION)
    read(literals[-1] + r"\Z")
    return fields


def _literal_pattern(literal: str) -> str:
    """Return the pattern for the text between elements. Spaces match one or more spaces, or the end of the input."""
    words = re.split(" +", literal)
    return r"(?: +|\Z)".join(map(re.escape, words))


def _numeric_element(element: str) -> tuple[str, str]:
    """Return the field and the pattern of a fraction (`.000`, `.999`), an offset (`Z07:00`) or a number (`4`, `04`)."""
    first, rest = element[0], element[1:]
    if first in ".,":
        if rest.startswith("9"):
            return "fraction", _OPTIONAL_FRACTION
        return "fraction", "[.,]" + r"\d" * len(rest)
    if first in "-Z":
        pattern = r"[-+]\d\d" + rest.removeprefix("07").replace("00", r"[0-5]\d")
        if first == "Z":
            pattern = f"Z|{pattern}"
        return "offset", pattern
    if first == "0":
        return _NUMBERS[rest], r"\d\d"
    return _NUMBERS[element], r"\d\d?"


def _combine_fields(fields: dict[str, str]) -> Time:
    if fields.get("month", "").isalpha():
        short_name = fields["month"][:3].title()
        fields["month"] = str(_SHORT_MONTHS.index(short_name) + 1)
    if "year_day" in fields:
        month, day = 1, int(fields["year_day"])
    else:
        month, day = int(fields.get("month", 1)), int(fields.get("day", 1))
    time = from_calendar(_year(fields), month, day, _second_of_day(fields), _zone(fields))

    # Days overflow into later months. The day of the year relies on that, but 30 February must be an error.
    for name, element in _DATE_ELEMENTS.items():
        if name in fields and int(fields[name]) != int(time.format(element)):
            raise ValueError

    digits = fields.get("fraction", "").lstrip(".,")
    nanoseconds = int(digits[:_NANOSECOND_DIGITS].ljust(_NANOSECOND_DIGITS, "0"))
    return time.add(nanoseconds)


def _year(fields: dict[str, str]) -> int:
    digits = fields.get("year", "0000")
    year = int(digits)
    if len(digits) == 2:
        year += 1900 if year >= _CENTURY_PIVOT else 2000
    return year


def _second_of_day(fields: dict[str, str]) -> int:
    hour, minute, second = (int(fields.get(name, 0)) for name in ("hour", "minute", "second"))
    if hour > 23 or minute > 59 or second > 59:
        raise ValueError
    half_of_day = fields.get("half", "").upper()
    if half_of_day == "PM" and hour < 12:
        hour += 12
    elif half_of_day == "AM" and hour == 12:
        hour = 0
    return hour * HOUR_S + minute * MINUTE_S + second


def _zone(fields: dict[str, str]) -> tzinfo:
    """Return the zone with a fixed offset. As in Go, an abbreviation such as CET has no effect on the offset."""
    name, offset = fields.get("zone", ""), fields.get("offset", "Z")
    parts = re.findall(r"\d\d", offset)
    seconds = sum(int(part) * unit for part, unit in zip(parts, (HOUR_S, MINUTE_S, 1), strict=False))
    if offset.startswith("-"):
        seconds = -seconds
    if name == "UTC" or (not name and seconds == 0):
        return UTC
    return timezone(timedelta(seconds=seconds), name)

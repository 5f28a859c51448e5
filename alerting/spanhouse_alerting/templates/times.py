"""Times and durations with the methods and layouts of Go's package time."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta, tzinfo
from typing import ClassVar
from zoneinfo import ZoneInfo

from spanhouse_alerting.templates.errors import spend
from spanhouse_alerting.templates.values import Functions, HasMethods

SECOND = 10**9
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_YEAR_ONE = -62_135_596_800 * SECOND
_CALENDAR_CYCLE = timedelta(days=146_097)
_MONTHS = "January February March April May June July August September October November December".split()  # noqa: SIM905
_WEEKDAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"]
_LAYOUT_ELEMENT = re.compile(
    r"January|Monday|(?:Jan|Mon)(?![a-z])|MST|2006|002|_2(?!006)|0[1-6]|15|[1-5]|PM|pm|[-Z]07(?::?00)?"
    r"|[.,](?:0+|9+)(?![0-9])"
)


def _round(nanoseconds: int, unit: int, *, to_nearest: bool) -> int:
    """Round to a multiple of a unit: to the nearest one, or towards zero."""
    if unit <= 0:
        return nanoseconds
    magnitude = (abs(nanoseconds) + (unit // 2 if to_nearest else 0)) // unit * unit
    return magnitude if nanoseconds >= 0 else -magnitude


class Duration(HasMethods, int):
    """Nanoseconds."""

    def text(self) -> str:
        sign, size = "-" * (self < 0), abs(self)
        if 0 < size < SECOND:
            digits, unit = (0, "ns") if size < 1000 else (3, "µs") if size < 10**6 else (6, "ms")
            return sign + _decimal(size, digits) + unit
        minutes, rest = divmod(size, 60 * SECOND)
        hours_and_minutes = f"{minutes // 60}h" * (minutes >= 60) + f"{minutes % 60}m" * (minutes > 0)
        return f"{sign}{hours_and_minutes}{_decimal(rest, 9)}s"

    def round(self, unit: int) -> Duration:
        return Duration(_round(self, unit, to_nearest=True))

    def truncate(self, unit: int) -> Duration:
        return Duration(_round(self, unit, to_nearest=False))

    methods: ClassVar[Functions] = {
        "String": text,
        "Round": round,
        "Truncate": truncate,
        "Hours": lambda duration: duration / (3600 * SECOND),
        "Minutes": lambda duration: duration / (60 * SECOND),
        "Seconds": lambda duration: duration / SECOND,
        "Milliseconds": lambda duration: int(duration / 10**6),
        "Nanoseconds": lambda duration: int(duration),
    }


def _decimal(number: int, digits: int) -> str:
    return f"{number // 10**digits}.{number % 10**digits:0{digits}}".rstrip("0").removesuffix(".")


@dataclass(frozen=True)
class Time(HasMethods):
    """An instant in unix nanoseconds. The default is Go's zero time. zone: None for the local time zone."""

    nanoseconds: int = _YEAR_ONE
    zone: tzinfo | None = field(default=UTC, compare=False)

    def format(self, layout: str) -> str:
        """Write the time as the layout writes Monday, 2 January 2006, 15:04:05 at -0700."""
        # datetime cannot convert the zero time to western zones, but the calendar repeats every 400 years.
        cycles = int(self.nanoseconds < _YEAR_ONE // 2)
        time = (_EPOCH + cycles * _CALENDAR_CYCLE + timedelta(seconds=self.nanoseconds // SECOND)).astimezone(self.zone)
        year, month, weekday = time.year - 400 * cycles, _MONTHS[time.month - 1], _WEEKDAYS[time.weekday()]
        numbers = {"1": time.month, "2": time.day, "3": time.hour % 12 or 12, "4": time.minute, "5": time.second}
        texts = {
            **{"January": month, "Jan": month[:3], "Monday": weekday, "Mon": weekday[:3], "MST": time.tzname() or ""},
            **{"2006": f"{year:04}", "06": f"{year % 100:02}", "002": f"{time:%j}", "_2": f"{time.day:2}"},
            **{"15": f"{time.hour:02}", "PM": "AM" if time.hour < 12 else "PM", "pm": "am" if time.hour < 12 else "pm"},
        }

        def replace(match: re.Match[str]) -> str:
            spend()
            element = match[0]
            if element in texts:
                return texts[element]
            if element[0] in ".,":
                fraction = element[0] + f"{self.nanoseconds % SECOND:09}"[: len(element) - 1]
                return fraction.rstrip("0").rstrip(".,") if element[1] == "9" else fraction
            if element[0] in "-Z":
                offset = f"{time:%z}"
                minutes = element[3:].replace("00", offset[3:5])
                return "Z" if element[0] == "Z" and not time.utcoffset() else offset[:3] + minutes
            return f"{numbers[element[-1]]:0{len(element)}}"

        return _LAYOUT_ELEMENT.sub(replace, layout)

    def add(self, duration: int) -> Time:
        return Time(self.nanoseconds + duration, self.zone)

    def subtract(self, other: Time) -> Duration:
        return Duration(max(-(2**63), min(self.nanoseconds - other.nanoseconds, 2**63 - 1)))

    def truncate(self, unit: int) -> Time:
        return Time(_round(self.nanoseconds - _YEAR_ONE, unit, to_nearest=False) + _YEAR_ONE, self.zone)

    def is_before(self, other: Time) -> bool:
        return self.nanoseconds < other.nanoseconds

    def is_after(self, other: Time) -> bool:
        return self.nanoseconds > other.nanoseconds

    methods: ClassVar[Functions] = {
        "Format": format,
        "Add": add,
        "Sub": subtract,
        "Truncate": truncate,
        "Before": is_before,
        "After": is_after,
        "Equal": lambda time, other: time == other,
        "IsZero": lambda time: time == Time(),
        "String": lambda time: time.format("2006-01-02 15:04:05.999999999 -0700 MST"),
        "UTC": lambda time: Time(time.nanoseconds),
        "Local": lambda time: Time(time.nanoseconds, None),
        "Unix": lambda time: time.nanoseconds // SECOND,
        "UnixMilli": lambda time: time.nanoseconds // 10**6,
        "UnixNano": lambda time: time.nanoseconds,
        "Year": lambda time: int(time.format("2006")),
        "Month": lambda time: time.format("January"),
        "Weekday": lambda time: time.format("Monday"),
        "Day": lambda time: int(time.format("2")),
        "Hour": lambda time: int(time.format("15")),
        "Minute": lambda time: int(time.format("4")),
        "Second": lambda time: int(time.format("5")),
    }


def in_zone(name: str, time: Time) -> Time:
    try:
        return Time(time.nanoseconds, None if name == "Local" else ZoneInfo(name or "UTC"))
    except (KeyError, ValueError, OSError):
        raise ValueError(f"the time zone {name!r} is unknown") from None

"""Times and durations for templates, with the methods and layouts of Go's package time.

A template can call what a class lists in `methods`, as in `{{ .StartsAt.Format "Jan 2, 15:04" }}`.

A layout is an example: it shows how to write Monday, 2 January 2006, 15:04:05 MST at the offset -0700. So `1` stands
for the month, `2` for the day, `3` or `15` for the hour, `4` for the minute, and `5` for the second. A leading `0` pads
with zeros, and `_` with spaces. Text that is no such element is copied.

Values are integers of nanoseconds, because `datetime` has only microseconds. It serves for the calendar and time zones.
"""

import re
import struct
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta, tzinfo
from time import localtime
from typing import ClassVar
from zoneinfo import ZoneInfo

from spanhouse_runtime.templates.errors import spend
from spanhouse_runtime.templates.values import Bytes, Functions, HasMethods, NamedNumber
from spanhouse_runtime.units import (
    DAY_NS,
    HOUR_NS,
    HOUR_S,
    MICROSECOND_NS,
    MILLISECOND_NS,
    MINUTE_NS,
    MINUTE_S,
    SECOND_NS,
)

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_YEAR_ONE = -62_135_596_800 * SECOND_NS
"""Go's zero time, 1 January of the year 1, in unix nanoseconds."""
# The calendar repeats every 400 years, with its weekdays. So a date that `datetime` cannot hold is moved by cycles.
_CYCLE_YEARS = 400
_CYCLE_NS = 146_097 * DAY_NS
_CYCLE_START_YEAR = 2000
# A duration of Go is an int64.
_MIN_DURATION = -(2**63)
_MAX_DURATION = 2**63 - 1
# Go's binary form of a time: version, seconds since the year 1, nanoseconds, and offset in minutes.
_BINARY_TIME = struct.Struct(">bqih")
_BINARY_VERSION = 1
RFC_3339 = "2006-01-02T15:04:05.999999999Z07:00"
MONTHS = "January February March April May June July August September October November December".split()  # noqa: SIM905
WEEKDAYS = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"]
LAYOUT_ELEMENT = re.compile(
    r"January|Monday|(?:Jan|Mon)(?![a-z])|MST"  # names, but not the start of a word such as "Month"
    r"|2006|002|__2"  # the year, and the day of the year
    r"|_2(?!006)"  # the day; `_2006` is an underscore and the year
    r"|0[1-6]|15|[1-5]|PM|pm"
    r"|[-Z]07(?:0000|:00:00|:?00)?"  # the offset from UTC
    r"|[.,](?:0+|9+)(?![0-9])"  # the fraction of a second
)


def _round(nanoseconds: int, unit: int, *, to_nearest: bool) -> int:
    """Round to a multiple of a unit: to the nearest one, or towards zero."""
    if unit <= 0:
        return nanoseconds
    magnitude = abs(nanoseconds)
    if to_nearest:
        magnitude += unit // 2
    magnitude -= magnitude % unit
    return magnitude if nanoseconds >= 0 else -magnitude


class Duration(HasMethods, int):
    """A length of time in nanoseconds."""

    def text(self) -> str:
        """Return a text such as `1h0m2.5s` or `1.5ms`."""
        if self == 0:
            return "0s"
        sign = "-" if self < 0 else ""
        size = abs(self)
        if size < MICROSECOND_NS:
            return f"{sign}{size}ns"
        if size < MILLISECOND_NS:
            return f"{sign}{_decimal(size, places=3)}µs"
        if size < SECOND_NS:
            return f"{sign}{_decimal(size, places=6)}ms"
        hours, rest = divmod(size, HOUR_NS)
        minutes, rest = divmod(rest, MINUTE_NS)
        seconds = _decimal(rest, places=9)
        if hours:
            return f"{sign}{hours}h{minutes}m{seconds}s"
        if minutes:
            return f"{sign}{minutes}m{seconds}s"
        return f"{sign}{seconds}s"

    def round(self, unit: int) -> Duration:
        return Duration(_round(self, unit, to_nearest=True))

    def truncate(self, unit: int) -> Duration:
        return Duration(_round(self, unit, to_nearest=False))

    methods: ClassVar[Functions] = {
        "String": text,
        "Round": round,
        "Truncate": truncate,
        "Hours": lambda duration: duration / HOUR_NS,
        "Minutes": lambda duration: duration / MINUTE_NS,
        "Seconds": lambda duration: duration / SECOND_NS,
        "Abs": lambda duration: Duration(min(abs(duration), _MAX_DURATION)),
        # Go divides towards zero, but `//` alone would round a negative duration down.
        "Milliseconds": lambda duration: duration.truncate(MILLISECOND_NS) // MILLISECOND_NS,
        "Microseconds": lambda duration: duration.truncate(MICROSECOND_NS) // MICROSECOND_NS,
        "Nanoseconds": lambda duration: int(duration),
    }


def _decimal(number: int, places: int) -> str:
    """Move the decimal point to the left and omit trailing zeros: 1500 with three places is `1.5`."""
    whole, fraction = divmod(number, 10**places)
    return f"{whole}.{fraction:0{places}}".rstrip("0").removesuffix(".")


class Month(NamedNumber):
    names = ("", *MONTHS)


class Weekday(NamedNumber):
    names = (WEEKDAYS[-1], *WEEKDAYS[:-1])  # Go counts from Sunday


@dataclass(frozen=True)
class Location(HasMethods):
    zone: tzinfo | None

    methods: ClassVar[Functions] = {"String": lambda location: str(location.zone or "Local")}


@dataclass(frozen=True)
class Time(HasMethods):
    """An instant in unix nanoseconds. The default is Go's zero time. zone: None for the local time zone."""

    nanoseconds: int = _YEAR_ONE
    zone: tzinfo | None = field(default=UTC, compare=False)

    def calendar(self) -> tuple[int, datetime]:
        """Return the year, and a datetime with the other fields."""
        # datetime cannot convert the zero time to western zones, where it is in the year 0.
        is_early = self.nanoseconds < _YEAR_ONE // 2
        cycles = 1 if is_early else 0
        seconds = (self.nanoseconds + cycles * _CYCLE_NS) // SECOND_NS
        time = (_EPOCH + timedelta(seconds=seconds)).astimezone(self.zone)
        return time.year - cycles * _CYCLE_YEARS, time

    def format(self, layout: str) -> str:
        """Write the time as the layout writes Monday, 2 January 2006, 15:04:05 at -0700."""
        year, time = self.calendar()
        month, weekday = MONTHS[time.month - 1], WEEKDAYS[time.weekday()]
        numbers = {"1": time.month, "2": time.day, "3": time.hour % 12 or 12, "4": time.minute, "5": time.second}
        half_of_day = "AM" if time.hour < 12 else "PM"
        texts = {
            "2006": f"{year:04}",
            "06": f"{year % 100:02}",
            "January": month,
            "Jan": month[:3],
            "Monday": weekday,
            "Mon": weekday[:3],
            "_2": f"{time.day:2}",
            "002": f"{time:%j}",
            "__2": f"{time.timetuple().tm_yday:3}",
            "15": f"{time.hour:02}",
            "PM": half_of_day,
            "pm": half_of_day.lower(),
            "MST": time.tzname() or _format_offset("-0700", time),
        }

        def replace(match: re.Match[str]) -> str:
            spend()
            element = match[0]
            if element in texts:
                return texts[element]
            if element[0] in ".,":
                return _format_fraction(element, self.nanoseconds % SECOND_NS)
            if element[0] in "-Z":
                return _format_offset(element, time)
            number = numbers[element.removeprefix("0")]
            return str(number).zfill(len(element))

        return LAYOUT_ELEMENT.sub(replace, layout)

    def add(self, duration: int) -> Time:
        return Time(self.nanoseconds + duration, self.zone)

    def subtract(self, other: Time) -> Duration:
        difference = self.nanoseconds - other.nanoseconds
        return Duration(max(_MIN_DURATION, min(difference, _MAX_DURATION)))

    def truncate(self, unit: int) -> Time:
        """Round down to a multiple of a unit. As in Go, the multiples count from the zero time, not from 1970."""
        if unit <= 0:
            return self
        excess = (self.nanoseconds - _YEAR_ONE) % unit
        return self.add(-excess)

    def round(self, unit: int) -> Time:
        return self.add(max(unit, 0) // 2).truncate(unit)

    def add_date(self, years: int, months: int, days: int) -> Time:
        year, time = self.calendar()
        seconds = time.hour * HOUR_S + time.minute * MINUTE_S + time.second
        result = from_calendar(year + years, time.month + months, time.day + days, seconds, self.zone)
        return result.add(self.nanoseconds % SECOND_NS)

    def in_location(self, location: Location) -> Time:
        return Time(self.nanoseconds, location.zone)

    def offset(self) -> int:
        """Return the seconds east of UTC."""
        _, time = self.calendar()
        offset = time.utcoffset() or timedelta()
        return int(offset.total_seconds())

    def is_summer_time(self) -> bool:
        if self.zone is None:  # For the local zone, datetime knows only the offset.
            return localtime(self.nanoseconds // SECOND_NS).tm_isdst > 0
        _, time = self.calendar()
        return bool(time.dst())

    def go_syntax(self) -> str:
        year, time = self.calendar()
        name = str(self.zone or "Local")
        zone = name if name in ("UTC", "Local") else f'Location("{name}")'
        clock = f"{time.hour}, {time.minute}, {time.second}, {self.nanoseconds % SECOND_NS}"
        return f"time.Date({year}, time.{MONTHS[time.month - 1]}, {time.day}, {clock}, time.{zone})"

    def append_format(self, start: Bytes, layout: str) -> Bytes:
        spend(characters=len(start))
        return Bytes([*start, *self.format(layout).encode(errors="replace")])

    def append_text(self, start: Bytes) -> Bytes:
        return self.append_format(start, RFC_3339)

    def append_binary(self, start: Bytes) -> Bytes:
        spend(characters=len(start))
        offset_minutes = self.offset() // MINUTE_S
        if str(self.zone) == "UTC":
            offset_minutes = -1  # Go's mark for UTC
        seconds, nanoseconds = divmod(self.nanoseconds - _YEAR_ONE, SECOND_NS)
        return Bytes([*start, *_BINARY_TIME.pack(_BINARY_VERSION, seconds, nanoseconds, offset_minutes)])

    def compare(self, other: Time) -> int:
        if self.is_after(other):
            return 1
        if self.is_before(other):
            return -1
        return 0

    def is_before(self, other: Time) -> bool:
        return self.nanoseconds < other.nanoseconds

    def is_after(self, other: Time) -> bool:
        return self.nanoseconds > other.nanoseconds

    # Templates of Go cannot call the methods with several results: Clock, Date, ISOWeek, Zone and ZoneBounds.
    methods: ClassVar[Functions] = {
        "Format": format,
        "AddDate": add_date,
        "Round": round,
        "Compare": compare,
        "In": in_location,
        "Location": lambda time: Location(time.zone),
        "IsDST": is_summer_time,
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
        "Unix": lambda time: time.nanoseconds // SECOND_NS,
        "UnixMilli": lambda time: time.nanoseconds // MILLISECOND_NS,
        "UnixMicro": lambda time: time.nanoseconds // MICROSECOND_NS,
        "UnixNano": lambda time: time.nanoseconds,
        "Year": lambda time: int(time.format("2006")),
        "Month": lambda time: Month(time.format("1")),
        "Weekday": lambda time: Weekday(time.calendar()[1].isoweekday() % 7),
        "YearDay": lambda time: int(time.format("002")),
        "Day": lambda time: int(time.format("2")),
        "Hour": lambda time: int(time.format("15")),
        "Minute": lambda time: int(time.format("4")),
        "Second": lambda time: int(time.format("5")),
        "Nanosecond": lambda time: time.nanoseconds % SECOND_NS,
        "GoString": go_syntax,
        "AppendFormat": append_format,
        "AppendText": append_text,
        "AppendBinary": append_binary,
        "MarshalText": lambda time: time.append_text(Bytes()),
        "MarshalJSON": lambda time: time.append_format(Bytes(), f'"{RFC_3339}"'),
        "MarshalBinary": lambda time: time.append_binary(Bytes()),
        "GobEncode": lambda time: time.append_binary(Bytes()),
    }


def _format_fraction(element: str, nanoseconds: int) -> str:
    """Write the fraction of a second: `.000` gives three digits, and `.999` the same without trailing zeros."""
    separator, placeholders = element[0], element[1:]
    fraction = separator + f"{nanoseconds:09}"[: len(placeholders)]
    if placeholders.startswith("9"):
        return fraction.rstrip("0").removesuffix(separator)
    return fraction


def _format_offset(element: str, time: datetime) -> str:
    """Write the offset from UTC in a form such as `-07:00`. The forms that begin with `Z` write `Z` for UTC."""
    if element.startswith("Z") and not time.utcoffset():
        return "Z"
    offset = f"{time:%z}00"  # %z omits seconds that are zero
    signed_hours, minutes, seconds = offset[:3], offset[3:5], offset[5:7]
    after_hours = element[len("-07") :]
    return signed_hours + after_hours.replace("00", "{}").format(minutes, seconds)


def from_calendar(year: int, month: int, day: int, seconds: int, zone: tzinfo | None) -> Time:
    """Return the time that a clock in a zone shows. Values overflow, so 32 October is 1 November."""
    extra_years, month_index = divmod(month - 1, 12)
    cycles, year_in_cycle = divmod(year + extra_years - _CYCLE_START_YEAR, _CYCLE_YEARS)
    month_start = datetime(_CYCLE_START_YEAR + year_in_cycle, month_index + 1, 1, tzinfo=UTC)
    days = (month_start - _EPOCH).days + day - 1
    as_if_utc = Time(cycles * _CYCLE_NS + days * DAY_NS + seconds * SECOND_NS, zone)
    # The offset depends on the instant that we look for. Near a change to or from summer time, the first one is wrong.
    estimate = as_if_utc.add(-as_if_utc.offset() * SECOND_NS)
    return as_if_utc.add(-estimate.offset() * SECOND_NS)


def in_zone(name: str, time: Time) -> Time:
    try:
        return Time(time.nanoseconds, None if name == "Local" else ZoneInfo(name or "UTC"))
    except KeyError, ValueError, OSError:
        raise ValueError(f"the time zone {name!r} is unknown") from None

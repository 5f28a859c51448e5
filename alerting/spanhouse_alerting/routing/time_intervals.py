"""Recurring periods, in the format of Alertmanager's `time_intervals`."""

import calendar
import re
from collections.abc import Mapping
from datetime import UTC, datetime, tzinfo
from typing import Annotated, Self
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from pydantic import AfterValidator, BeforeValidator, Field, model_validator
from spanhouse_runtime.config_file import Section

_WEEKDAYS = {
    name: day for day, name in enumerate(("sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"))
}
_MONTH_NAMES = "january february march april may june july august september october november december"
_MONTHS = {name: month for month, name in enumerate(_MONTH_NAMES.split(), 1)}
_MONTHS |= {str(month): month for month in range(1, 13)} | {f"{month:02}": month for month in range(1, 10)}
_TIME = re.compile(r"(?:[01][0-9]|2[0-3]):[0-5][0-9]|24:00")


def _parse_time(text: object) -> int:
    if not isinstance(text, str) or not _TIME.fullmatch(text):
        raise ValueError(f"{text!r} is not a time from 00:00 to 24:00")
    return int(text[:2]) * 60 + int(text[3:])


def _parse_ends(text: object, example: str, names: Mapping[str, int] | None = None) -> tuple[int, int]:
    try:
        ends = [names[end] if names else int(end) for end in str(text).lower().split(":", 1)]
    except KeyError, ValueError:
        raise ValueError(f"{text!r} is not a value or a range such as {example}") from None
    return ends[0], ends[-1]


def _parse_range(text: object, example: str, names: Mapping[str, int] | None = None) -> tuple[int, int]:
    first, last = _parse_ends(text, example, names)
    # Negative days count from the end of the month. The range must also be in order in February.
    if (first < 0 < last) or first + 28 * (first < 0) > last + 28 * (last < 0):
        raise ValueError(f"the range {text!r} ends before it starts; write it as two entries")
    return first, last


def _parse_days(text: object) -> tuple[int, int]:
    days = _parse_range(text, "1:5 or -3:-1")
    if not all(1 <= abs(day) <= 31 for day in days):
        raise ValueError(f"{text!r} is not a day of the month")
    return days


def _check_location(name: str) -> str:
    try:
        _time_zone(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        raise ValueError(f"{name!r} is not a time zone such as Europe/Berlin") from None
    return name


def _time_zone(name: str) -> tzinfo | None:
    if name in ("", "UTC"):
        return UTC
    return None if name == "Local" else ZoneInfo(name)


_Minutes = Annotated[int, BeforeValidator(_parse_time)]
_Weekdays = Annotated[tuple[int, int], BeforeValidator(lambda text: _parse_ends(text, "monday:friday", _WEEKDAYS))]
_Days = Annotated[tuple[int, int], BeforeValidator(_parse_days)]
_Months = Annotated[tuple[int, int], BeforeValidator(lambda text: _parse_range(text, "may:august", _MONTHS))]
_Years = Annotated[tuple[int, int], BeforeValidator(lambda text: _parse_range(text, "2030:2032"))]


class TimeRange(Section):
    """Minutes of the day, without `end_time`."""

    start_time: _Minutes
    end_time: _Minutes

    @model_validator(mode="after")
    def _check_order(self) -> Self:
        if self.start_time >= self.end_time:
            raise ValueError("start_time must be before end_time; write a period over midnight as two entries")
        return self


class Period(Section):
    """The instants whose local time satisfies all given fields. Ranges include both ends.

    An hour that occurs twice when daylight saving time ends counts twice, and an hour that is skipped does not count.
    """

    times: tuple[TimeRange, ...] | None = None
    weekdays: tuple[_Weekdays, ...] | None = None
    days_of_month: tuple[_Days, ...] | None = None
    months: tuple[_Months, ...] | None = None
    years: tuple[_Years, ...] | None = None
    location: Annotated[str, AfterValidator(_check_location)] = "UTC"

    @property
    def weekday_ranges(self) -> tuple[tuple[int, int], ...] | None:
        """The weekdays in ranges within a week that begins on Sunday. `friday:monday` becomes two of them."""
        if self.weekdays is None:
            return None
        ranges: list[tuple[int, int]] = []
        for first, last in self.weekdays:
            ranges += (
                [(first, last)] if first <= last else [(first, _WEEKDAYS["saturday"]), (_WEEKDAYS["sunday"], last)]
            )
        return tuple(ranges)

    def contains(self, now: int) -> bool:
        local = datetime.fromtimestamp(now // 1000, _time_zone(self.location))
        after_last_day = calendar.monthrange(local.year, local.month)[1] + 1
        minutes = None if self.times is None else tuple((span.start_time, span.end_time - 1) for span in self.times)
        days = self.days_of_month and tuple(
            (first + after_last_day * (first < 0), last + after_last_day * (last < 0))
            for first, last in self.days_of_month
        )
        conditions = (
            (minutes, local.hour * 60 + local.minute),
            (self.weekday_ranges, local.isoweekday() % 7),
            (days, local.day),
            (self.months, local.month),
            (self.years, local.year),
        )
        return all(
            ranges is None or any(first <= value <= last for first, last in ranges) for ranges, value in conditions
        )


class TimeInterval(Section):
    """A union of periods, with a name by which routes and maintenance windows refer to it."""

    name: str = Field(min_length=1)
    time_intervals: tuple[Period, ...] = ()

    def contains(self, now: int) -> bool:
        return any(period.contains(now) for period in self.time_intervals)

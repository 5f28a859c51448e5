"""When the job of a heartbeat is due. Times are unix milliseconds."""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from functools import lru_cache
from itertools import islice, pairwise
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from cronsim import CronSim, CronSimError
from oncalendar import BaseIterator, OnCalendarError
from spanhouse_runtime.durations import parse_duration_ms
from spanhouse_runtime.units import DAY_MS, HOUR_MS

_ALIASES = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}
_FORMS = (
    "a period from 1s to 366d, such as 1h; a cron expression with five fields, such as `30 2 * * *`; "
    "or a calendar expression of systemd, such as `Mon..Fri 02:30`"
)
_CRON_FIELDS = 5
_MAX_PERIOD = 366 * DAY_MS
# More than the seconds of the hour that is skipped or repeated when daylight saving time changes.
_MAX_CANDIDATES = 4000
# The clock of a job's host may be ahead, so that it reports a run before the run is due here.
_CLOCK_TOLERANCE = 10_000


@dataclass(frozen=True, slots=True)
class Schedule:
    """What is expected of a job.

    expression: of cron or systemd; empty for a fixed period. period: with an expression, the shortest time between two
    runs. alert_after_failures: so many runs in a row must fail for an alert.
    """

    expression: str
    period: int
    time_zone: str
    grace: int
    alert_after_failures: int

    @classmethod
    def define(
        cls, text: str, time_zone: str = "", grace: int | None = None, alert_after_failures: int = 1
    ) -> Schedule:
        """Return the schedule of a period, a cron expression or a calendar expression. Raises ValueError."""
        if is_period(text):
            expression, own_zone, period = "", "", _parse_period(text)
        else:
            expression, own_zone = split_time_zone(_ALIASES.get(text, text))
            period = _shortest_period(expression)
        grace = grace or min(period, HOUR_MS)
        return cls(expression, period, own_zone or time_zone or "UTC", grace, alert_after_failures)

    @property
    def zone(self) -> tzinfo:
        return UTC if self.time_zone == "UTC" else ZoneInfo(self.time_zone)

    def has_same_times(self, other: Schedule) -> bool:
        return (self.expression, self.period, self.time_zone) == (other.expression, other.period, other.time_zone)

    def next_due(self, after: int) -> int:
        """Return when the next run is due, if one has ended at a time."""
        if not self.expression:
            return after + self.period
        return _next_run(self.expression, self.zone, after + _CLOCK_TOLERANCE)

    def format(self, time: int) -> str:
        return f"{datetime.fromtimestamp(time // 1000, self.zone):%Y-%m-%d %H:%M:%S %Z}"


def is_period(text: str) -> bool:
    return bool(re.fullmatch(r"[\d.][\w.]*", text))


def split_time_zone(text: str) -> tuple[str, str]:
    """Return an expression without the time zone at its end, and that zone if there is one."""
    expression, _, last_word = text.rpartition(" ")
    if expression and last_word[:1].isalpha():
        with suppress(ValueError):
            return expression, check_time_zone(last_word)
        if re.match("[A-Za-z]+/[A-Za-z]", last_word):  # unlike `MON/2`, this cannot be a field
            raise ValueError(f"unknown time zone {last_word!r:.60}; expected one such as Europe/Berlin")
    return text, ""


def parse_schedule(text: str) -> str:
    text = " ".join(text.split())
    Schedule.define(text)
    return text


def check_time_zone(name: str) -> str:
    try:
        ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        raise ValueError("expected a time zone such as Europe/Berlin") from None
    return name


def _parse_period(text: str) -> int:
    try:
        period = parse_duration_ms(text)
    except ValueError:
        period = 0
    if not 1000 <= period <= _MAX_PERIOD:
        raise ValueError(f"expected {_FORMS}")
    return period


def _iterate(expression: str, start: datetime) -> Iterator[datetime]:
    """Return the times of an expression after a start. Those of a calendar expression may not exist in its zone."""
    if len(expression.split()) == _CRON_FIELDS:
        return CronSim(expression, start)
    # With a zone, the library would search without a limit for a time that exists.
    return (run.replace(tzinfo=start.tzinfo) for run in BaseIterator(expression, start.replace(tzinfo=None)))


@lru_cache(maxsize=10_000)
def _next_run(expression: str, zone: tzinfo, after: int) -> int:
    earliest = after // 1000
    for run in islice(_iterate(expression, datetime.fromtimestamp(earliest, zone)), _MAX_CANDIDATES):
        seconds = int(run.timestamp())
        is_skipped = datetime.fromtimestamp(seconds, zone) != run
        # In the hour that occurs twice, a time can belong to its first occurrence, which has passed.
        if seconds > earliest and not is_skipped:
            return seconds * 1000
    return after + _MAX_PERIOD


@lru_cache(maxsize=1000)
def _shortest_period(expression: str) -> int:
    try:
        # The late start rejects expressions for certain years, after which a job would stay up forever.
        runs = list(islice(_iterate(expression, datetime(2120, 1, 1, tzinfo=UTC)), 25))
    except CronSimError as error:
        raise ValueError(f"invalid cron expression: {str(error).lower()}") from None
    except OnCalendarError as error:
        if re.match(r"@|[\d*,/]+ ", expression):  # meant for cron, so the error would name the wrong cause
            raise ValueError(f"expected {_FORMS}") from None
        raise ValueError(f"expected {_FORMS} (as a calendar expression: {str(error).lower()})") from None
    if len(runs) < 2:
        raise ValueError("this expression matches no date, or only dates of certain years")
    return min(int((later - earlier).total_seconds()) for earlier, later in pairwise(runs)) * 1000

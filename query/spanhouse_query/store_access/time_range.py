"""Time ranges, and instants and durations as text. All values are integer nanoseconds, in UTC."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal

from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.units import SECOND_NS, round_up

_NUMBER = re.compile(r"[0-9]{1,19}(?:\.[0-9]{1,9})?")
_RELATIVE = re.compile(r"now(?:([+-])(.+))?")
_RFC_3339 = re.compile(
    r"(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?([Zz]|[+ -]\d\d:\d\d)",
    re.ASCII,
)
MAX_INT64 = (1 << 63) - 1  # as nanoseconds since 1970, the year 2262
# ClickHouse stores minutes as 32-bit seconds, which end in February 2106.
MAX_STORED_TIME = int(datetime(2106, 1, 1, tzinfo=UTC).timestamp()) * SECOND_NS
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)

SPANS_IN_RANGE = (
    "tenant = {tenant:String} AND ts >= fromUnixTimestamp64Nano({from:Int64}, 'UTC')"
    " AND ts < fromUnixTimestamp64Nano({to:Int64}, 'UTC')"
)
"""SQL condition for the tenant's spans that count in a time range. `range_parameters` returns its parameters."""

SENDERS_OF_RANGE = (
    "tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Nano({from:Int64}, 'UTC') - INTERVAL 2 HOUR"
)
"""SQL condition for the tenant's resources that can have spans or log records in a time range.

`last_seen` is a time of arrival, and no stored time is more than an hour after its arrival.
"""

DAYS_OF_LONG_SPANS = (
    "SELECT toDate(minute) FROM long_spans"
    " WHERE tenant = {tenant:String} AND start_minute < fromUnixTimestamp64Nano({to:Int64}, 'UTC')"
    " AND minute >= fromUnixTimestamp64Nano({to:Int64}, 'UTC') + INTERVAL 1 DAY"
)
"""SQL query for the later days on which long spans ended that were still running at the end of a time range."""

INSTANT_FORMATS = (
    "RFC 3339 (2026-01-31T12:00:00Z), unix time in s, ms, us or ns, or relative to now (now, now-15m) "
    "between 1970 and 2262"
)
DURATION_FORMATS = "a number with a unit of ns, us, ms, s, m, h, d or w (500us, 1.5s, 1h30m)"


@dataclass(frozen=True, slots=True)
class TimeRange:
    """A time range in nanoseconds since 1970. It does not include its end."""

    start: int
    end: int

    @property
    def seconds(self) -> float:
        return (self.end - self.start) / SECOND_NS

    def elapsed(self, now: int) -> TimeRange:
        """Return the part of the time range that has passed at the time `now`. A future range counts as a whole."""
        return TimeRange(self.start, min(self.end, now) if now > self.start else self.end)

    def align(self, step: int) -> TimeRange:
        """Return the time range, widened until both ends are multiples of `step`."""
        return TimeRange(self.start // step * step, round_up(self.end, step))


def range_parameters(time_range: TimeRange) -> dict[str, int]:
    return {"from": time_range.start, "to": time_range.end}


def parse_instant(text: str, now: int) -> int:
    """Parse a time such as `now-15m` into nanoseconds since 1970. Raises ValueError with the allowed formats."""
    if relative := _RELATIVE.fullmatch(text):
        sign, offset = relative.groups()
        shift = parse_duration_ns(offset) if offset else 0
        instant = now - shift if sign == "-" else now + shift
    elif _NUMBER.fullmatch(text):
        instant = _parse_unix_time(text)
    elif absolute := _RFC_3339.fullmatch(text):
        instant = _parse_rfc_3339(*absolute.groups())
    else:
        raise ValueError(f"expected {INSTANT_FORMATS}")
    if not 0 <= instant <= MAX_INT64:
        raise ValueError(f"out of range: expected {INSTANT_FORMATS}")
    return instant


def format_instant(instant: int) -> str:
    """Format nanoseconds since 1970 for people, such as 2026-01-31 12:00 UTC."""
    return f"{datetime.fromtimestamp(instant // SECOND_NS, UTC):%Y-%m-%d %H:%M} UTC"


def _parse_unix_time(text: str) -> int:
    """Convert a Unix time to nanoseconds. The magnitude tells the unit: seconds have up to 11 digits until 5138."""
    number = Decimal(text)
    for limit, scale in ((10**11, 10**9), (10**14, 10**6), (10**17, 10**3)):
        if number < limit:
            return int(number * scale)
    return int(number)


def _parse_rfc_3339(day: str, clock: str, fraction: str | None, offset: str) -> int:
    zone = "+00:00" if offset in "Zz" else offset.replace(" ", "+")  # an unescaped + in a URL is decoded as a space
    try:
        moment = datetime.fromisoformat(f"{day}T{clock}{zone}")
    except ValueError as error:
        raise ValueError(f"{error}; expected {INSTANT_FORMATS}") from None
    since_epoch = moment - _EPOCH
    return (since_epoch.days * 86_400 + since_epoch.seconds) * SECOND_NS + int((fraction or "").ljust(9, "0"))

"""Search for long spans that started in a time range, but count after it because they ended later (docs/adr/0025)."""

from collections.abc import Sequence
from typing import NamedTuple

from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

MAX_LATER_MINUTES = 60
"""A search reads all spans of these minutes. Connections that end at any time would make it read all later spans."""

# A range that ends about now has no later spans, which saves most searches the statement.
_ABOUT_NOW = 10 * SECOND_NS
_LAST_MINUTE = "SELECT toUInt32(max(minute)) AS start FROM long_spans PREWHERE tenant = {tenant:String}"
_LATER_MINUTES = """
SELECT DISTINCT toUInt32(minute) AS start FROM long_spans
PREWHERE tenant = {tenant:String} AND minute >= {last:UInt32} AND start_minute BETWEEN {first:UInt32} AND {last:UInt32}
"""


class LaterPeriods(NamedTuple):
    """Sorted periods that contain the ends of such spans. is_truncated: whether there are even later ones."""

    periods: Sequence[TimeRange]
    is_truncated: bool


NO_PERIODS = LaterPeriods((), False)


async def find_later_periods(reader: Reader, time_range: TimeRange) -> LaterPeriods:
    if time_range.end > reader.now - _ABOUT_NOW:
        return NO_PERIODS
    first, last = (time // MINUTE_NS * MINUTE_NS // SECOND_NS for time in (time_range.start, time_range.end))
    # Most tenants have no long spans, and the embedded engine knows that without a statement.
    if reader.store.is_embedded and (await reader.cached_rows(["long_spans"], _LAST_MINUTE))[0]["start"] < last:
        return NO_PERIODS
    minutes = sorted(row["start"] * SECOND_NS for row in await reader.rows(_LATER_MINUTES, first=first, last=last))
    periods: list[TimeRange] = []
    for minute in minutes[:MAX_LATER_MINUTES]:
        start = periods.pop().start if periods and periods[-1].end == minute else minute
        periods.append(TimeRange(start, minute + MINUTE_NS))
    return LaterPeriods(periods, len(minutes) > MAX_LATER_MINUTES)

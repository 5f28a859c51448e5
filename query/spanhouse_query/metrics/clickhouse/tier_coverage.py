"""The choice of a rollup table (tier) for each part of a time range (docs/adr/0012).

A tier summarizes data points in windows of five minutes, an hour or a day. A tier window contains the samples that a
PromQL function such as `sum_over_time` sees at the end of the window. So tier windows that lie within the windows of a
query give the same result as data points, except that tiers ignore NaN.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import DAY_MS, HOUR_MS, round_up

from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.tiers import TierName

# Data points of shorter ranges are read as fast as rollup tiers.
_MIN_RANGE = 12 * HOUR_MS
# The rollup does not repeat an hour that ends so soon after the oldest data points that are still stored.
_NOT_REPEATED = 2 * HOUR_MS
_USUAL_INTERVAL = 10_000


@dataclass(frozen=True, slots=True)
class Tier:
    """A rollup of data points in time windows of a fixed length.

    table_suffix: the end of the names of its database tables. window: length of a time window in milliseconds.
    """

    name: TierName
    table_suffix: str
    window: int


FIVE_MINUTES = Tier("five_minutes", "_5m", 300_000)
TIERS = (Tier("day", "_1d", DAY_MS), Tier("hour", "_1h", HOUR_MS), FIVE_MINUTES)


@dataclass(frozen=True, slots=True)
class TierSlice:
    """A part (after, until] of a time range, in unix milliseconds, and the rollup to read for it.

    tier: the rollup, or None to read raw data points.
    """

    tier: Tier | None
    after: int
    until: int

    @property
    def rows_per_series(self) -> int:
        """Usual number of database rows of one series in this part of the time range."""
        return (self.until - self.after) // (self.tier.window if self.tier else _USUAL_INTERVAL)


def points_per_series(milliseconds: int) -> int:
    """Return the usual number of data points that one series has in a time range of this length."""
    return milliseconds // _USUAL_INTERVAL


# The end of the first window with data points that are not in the rollup tier, unix seconds; 0 if there is none.
_FIRST_MISSING_WINDOW = """
SELECT toUnixTimestamp(minOrDefault(a.window)) AS first
FROM
(
    SELECT
        toDateTime(intDiv(toUnixTimestamp(until) + {length:UInt32} - 1, {length:UInt32}) * {length:UInt32}, 'UTC')
            AS window,
        max(arrived) AS newest
    FROM metric_arrivals
    WHERE tenant = {tenant:String}
        AND until > fromUnixTimestamp64Milli({after:Int64}, 'UTC')
        AND until < fromUnixTimestamp64Milli({until:Int64}, 'UTC') + INTERVAL 1 DAY
    GROUP BY window
) AS a
LEFT JOIN
(
    SELECT until AS window, seen FROM metric_rolled FINAL WHERE tenant = {tenant:String} AND seconds = {length:UInt32}
) AS r USING window
WHERE a.newest >= r.seen
"""


def lacks_points(reader: Reader, after: int, until: int) -> bool:
    """Return whether a part of (after, until] has rollups by minutes, but its data points may be deleted."""
    return max(after, reader.minutes_start) < min(until, reader.points_start)


def replace_deleted_points(reader: Reader, slices: Sequence[TierSlice]) -> list[TierSlice]:
    """Return slices that read the rollup by five minutes wherever data points may be deleted."""
    result = []
    for part in slices:
        if part.tier or not lacks_points(reader, part.after, part.until):
            result.append(part)
            continue
        boundary = min(part.until, round_up(reader.points_start, FIVE_MINUTES.window))
        result.append(TierSlice(FIVE_MINUTES, part.after, boundary))
        if boundary < part.until:
            result.append(TierSlice(None, boundary, part.until))
        reader.record_tier(FIVE_MINUTES.name)
        add_warning("the points of this time are deleted, so the result is an estimate from rollups by five minutes")
    return result


async def split_by_tier(reader: Reader, steps: Steps, window: int) -> list[TierSlice]:
    """Split the time range of a query into parts, each with the rollup table to read.

    Return an empty list if reading raw data points is better. window: length in milliseconds of the time windows that
    end at the steps. They have to consist of whole windows of a rollup, unless there is only one or points are deleted.
    """
    after, until = steps.start - window, steps.last
    slices = await _find_exact_slices(reader, steps, window)
    if lacks_points(reader, after, until):
        return replace_deleted_points(reader, slices or [TierSlice(None, after, until)])
    return slices


async def _find_exact_slices(reader: Reader, steps: Steps, window: int) -> list[TierSlice]:
    after, until = steps.start - window, steps.last
    multiples = (steps.start, steps.step, window) if steps.count > 1 else ()
    tiers = [tier for tier in TIERS if not any(value % tier.window for value in multiples)]
    if not tiers or (until - after < _MIN_RANGE and not lacks_points(reader, after, until)):
        return []
    hours_until, days_until = await run_both(
        rolled_up_until(reader, HOUR_MS, after, until), rolled_up_until(reader, DAY_MS, after, until)
    )
    slices = _split(after, until, tiers, hours_until=hours_until, days_until=min(hours_until, days_until))
    in_tiers = sum(part.until - part.after for part in slices if part.tier)
    if not in_tiers or (after >= reader.points_start and in_tiers * 2 < until - after):
        return []
    for tier in reversed(TIERS):
        if any(part.tier is tier for part in slices):
            reader.record_tier(tier.name)
    return slices


async def rolled_up_until(reader: Reader, window: int, after: int, until: int) -> int:
    """Return the timestamp up to which rollups contain all data points of the time range (after, until].

    window: window length of the rollups in milliseconds, an hour or a day. Data points that arrived too late for any
    rollup do not count.
    """
    parameters = {
        "length": window // 1000,
        "after": max(after, reader.points_start + _NOT_REPEATED),
        "until": until,
    }
    (row,) = await reader.cached_rows(["metric_arrivals", "metric_rolled"], _FIRST_MISSING_WINDOW, **parameters)
    first: int = row["first"]
    return min(until, max(after, first * 1000 - window)) if first else until


def _split(after: int, until: int, tiers: Sequence[Tier], *, hours_until: int, days_until: int) -> list[TierSlice]:
    """Split a time range into parts that are read from different rollups.

    The coarsest rollup covers the middle, finer rollups surround it, and raw data points cover the ends.
    """
    if not tiers:
        return [TierSlice(None, after, until)] if after < until else []
    tier, *finer = tiers
    first = round_up(after, tier.window)
    last = min(until, days_until if tier.window == DAY_MS else hours_until) // tier.window * tier.window
    if last <= first:
        return _split(after, until, finer, hours_until=hours_until, days_until=days_until)
    before, behind = (
        _split(*ends, finer, hours_until=hours_until, days_until=days_until) for ends in ((after, first), (last, until))
    )
    return [*before, TierSlice(tier, first, last), *behind]

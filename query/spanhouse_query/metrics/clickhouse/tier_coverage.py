"""The choice of a rollup table (tier) for each part of a time range (docs/adr/0012).

A tier summarizes data points in windows of five minutes, an hour or a day. A tier window contains the samples that a
PromQL function such as `sum_over_time` sees at the end of the window. So tier windows that lie within the windows of a
query give the same result as data points, except that tiers ignore NaN.

Points expire first, and then each tier before the next coarser one. `list_resolutions` says what remains of each time.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import groupby

from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import DAY_MS, HOUR_MS, round_up

from spanhouse_query.metrics.series.resolution import Resolution, warn_of_estimate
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
_TIER_BY_NAME: dict[str, Tier] = {tier.name: tier for tier in TIERS}


@dataclass(frozen=True, slots=True)
class TierSlice:
    """A part (after, until] of a time range, in unix milliseconds, and the rollup to read for it.

    tier: the rollup, or None to read raw data points.
    """

    tier: Tier | None
    after: int
    until: int

    @property
    def window(self) -> int:
        """The length of the rollup's time windows, or 0 for data points."""
        return self.tier.window if self.tier else 0

    @property
    def rows_per_series(self) -> int:
        """Usual number of database rows of one series in this part of the time range."""
        return (self.until - self.after) // (self.window or _USUAL_INTERVAL)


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


def list_resolutions(reader: Reader) -> list[Resolution]:
    """Return each tier with the end of its last window whose finer data may be deleted, the coarsest tier first."""
    starts = zip(TIERS, (reader.hours_start, reader.minutes_start, reader.points_start), strict=True)
    return [Resolution(tier.name, tier.window, round_up(start, tier.window)) for tier, start in starts if start]


def find_resolution(reader: Reader, after: int) -> Resolution | None:
    """Return the finest tier that has all data after a time, or None if the data points have it."""
    return next((resolution for resolution in list_resolutions(reader) if after < resolution.until), None)


def lacks_points(reader: Reader, after: int) -> bool:
    """Return whether some data points after a time may be deleted."""
    return find_resolution(reader, after) is not None


def replace_deleted(reader: Reader, slices: Sequence[TierSlice]) -> list[TierSlice]:
    """Return consecutive slices that read the finest remaining tier wherever their own data may be deleted.

    If points and five minutes remain from 12:03 on, the points of (9:30, 15:00] become the hours up to 13:00 and the
    points after that. The first of these hours begins before the range, so the result is an estimate.
    """
    result = list(slices)
    for resolution in list_resolutions(reader):
        tier = _TIER_BY_NAME[resolution.name]
        replaced = [piece for part in result for piece in _replace_before(part, resolution.until, tier)]
        if replaced != result:
            warn_of_estimate(tier.name)
        result = replaced
    return _join_neighbours(result)


def _replace_before(part: TierSlice, boundary: int, tier: Tier) -> list[TierSlice]:
    if part.window >= tier.window or part.after >= boundary:
        return [part]
    if part.until <= boundary:
        return [replace(part, tier=tier)]
    return [TierSlice(tier, part.after, boundary), replace(part, after=boundary)]


def _join_neighbours(slices: Sequence[TierSlice]) -> list[TierSlice]:
    groups = (list(group) for _, group in groupby(slices, key=lambda part: part.tier))
    return [replace(group[0], until=group[-1].until) for group in groups]


def record_tiers(reader: Reader, slices: Sequence[TierSlice]) -> None:
    for part in slices:
        if part.tier:
            reader.record_tier(part.tier.name)


async def split_by_tier(reader: Reader, steps: Steps, window: int) -> list[TierSlice]:
    """Split the time range of a query into parts, each with the rollup table to read.

    Return an empty list if reading raw data points is better. window: length in milliseconds of the time windows that
    end at the steps. They have to consist of whole windows of a rollup, unless there is only one or points are deleted.
    """
    after, until = steps.start - window, steps.last
    slices = await _find_exact_slices(reader, steps, window)
    if lacks_points(reader, after):
        slices = replace_deleted(reader, slices or [TierSlice(None, after, until)])
    record_tiers(reader, slices)
    return slices


async def _find_exact_slices(reader: Reader, steps: Steps, window: int) -> list[TierSlice]:
    after, until = steps.start - window, steps.last
    multiples = (steps.start, steps.step, window) if steps.count > 1 else ()
    tiers = [tier for tier in TIERS if not any(value % tier.window for value in multiples)]
    if not tiers or (until - after < _MIN_RANGE and not lacks_points(reader, after)):
        return []
    hours_until, days_until = await run_both(
        rolled_up_until(reader, HOUR_MS, after, until), rolled_up_until(reader, DAY_MS, after, until)
    )
    slices = _split(after, until, tiers, hours_until=hours_until, days_until=min(hours_until, days_until))
    in_tiers = sum(part.until - part.after for part in slices if part.tier)
    if not in_tiers or (after >= reader.points_start and in_tiers * 2 < until - after):
        return []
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

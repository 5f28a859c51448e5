"""Selection of rollups, which are tables with totals for each minute, hour or day.

Each part of a time range is read from the coarsest rollup that is exact there (docs/adr/0008).
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal

from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS, round_up
from spanhouse_storage import Retention

from spanhouse_query.store_access.time_range import TimeRange

type TierName = Literal["raw", "minute", "five_minutes", "hour", "day"]


@dataclass(frozen=True, slots=True)
class Tier:
    """A rollup, which is a table with totals for each minute, hour or day.

    unit: length of that period in nanoseconds. Days are in UTC.
    """

    name: TierName
    unit: int


MINUTE_TIER, HOUR_TIER, DAY_TIER = Tier("minute", MINUTE_NS), Tier("hour", HOUR_NS), Tier("day", DAY_NS)
TIERS = (MINUTE_TIER, HOUR_TIER, DAY_TIER)


@dataclass(frozen=True, slots=True)
class TierRange:
    """A time range, and the rollup from which to read it. Both ends are multiples of the rollup's unit."""

    tier: Tier
    range: TimeRange


type TierPredicate = Callable[[Tier, int], bool]


def retention_start(tier: Tier, retention: Retention, now: int) -> int:
    """Return the start of the first day for which a rollup still has all rows."""
    period = {"minute": "minutes", "hour": "hours", "day": "days"}[tier.name]
    return round_up(retention.kept_from(period, now), DAY_NS)


def finest_tier(start: int, retention: Retention, now: int) -> Tier:
    """Return the finest rollup that still has data from `start` on, or the daily rollup if none has."""
    return next((tier for tier in TIERS if retention_start(tier, retention, now) <= start), DAY_TIER)


def align_to_tiers(time_range: TimeRange, retention: Retention, now: int) -> TimeRange:
    """Widen a time range to whole minutes, hours or days, as stored in the finest rollup that still has data there."""
    start_unit = finest_tier(time_range.start, retention, now).unit
    end_unit = finest_tier(time_range.end - 1, retention, now).unit
    return TimeRange(time_range.start // start_unit * start_unit, round_up(time_range.end, end_unit))


def split_by_tier(
    time_range: TimeRange,
    retention: Retention,
    now: int,
    *,
    step: int | None = None,
    usable: TierPredicate = lambda *_: True,
) -> list[TierRange]:
    """Split a time range into consecutive parts, and select the rollup from which to read each part.

    time_range: range that was aligned by `align_to_tiers`.
    step: length of a time step in nanoseconds. Hourly and daily rollups are only used if their unit divides it.
    usable: function that returns whether a rollup is up to date for the hour or day that starts at a time. It is
        ignored where finer rollups are deleted.
    """
    finer = {HOUR_TIER: MINUTE_TIER, DAY_TIER: HOUR_TIER}
    finer_starts = {tier: retention_start(finer[tier], retention, now) for tier in finer}
    coarse_tiers = [tier for tier in (DAY_TIER, HOUR_TIER) if step is None or step % tier.unit == 0]
    parts: list[TierRange] = []
    start = time_range.start
    while start < time_range.end:
        tier = next(
            (
                tier
                for tier in coarse_tiers
                if start % tier.unit == 0
                and start + tier.unit <= time_range.end
                and (start < finer_starts[tier] or usable(tier, start))
            ),
            MINUTE_TIER,
        )
        end = (
            start + tier.unit if tier is not MINUTE_TIER else min(time_range.end, start // HOUR_NS * HOUR_NS + HOUR_NS)
        )
        if parts and parts[-1].tier is tier:
            start = parts.pop().range.start
        parts.append(TierRange(tier, TimeRange(start, end)))
        start = end
    return parts


def tier_names(parts: Sequence[TierRange]) -> list[TierName]:
    """Return the names of the rollups from which the parts of a time range are read, the finest first."""
    return [tier.name for tier in TIERS if any(part.tier is tier for part in parts)]


@dataclass(frozen=True, slots=True)
class TimeCondition:
    """SQL condition that selects the rows of a rollup in some time ranges, and its parameters."""

    sql: str
    parameters: dict[str, int]


# The tables are sorted by these functions of the time. ClickHouse uses the primary key only if conditions contain them.
_SORTING_FUNCTIONS = {MINUTE_TIER: "toStartOfHour", HOUR_TIER: "toStartOfDay", DAY_TIER: "toStartOfMonth"}


def conditions_by_tier(parts: Sequence[TierRange]) -> dict[Tier, TimeCondition]:
    """Return for each rollup the SQL condition on its time column that selects the rows of its time ranges."""
    ranges = {tier: [part.range for part in parts if part.tier is tier] for tier in TIERS}
    return {tier: _time_condition(tier, tier_ranges) for tier, tier_ranges in ranges.items() if tier_ranges}


def _time_condition(tier: Tier, ranges: Sequence[TimeRange]) -> TimeCondition:
    column, function = tier.name, _SORTING_FUNCTIONS[tier]
    conditions, parameters = [], {}
    for number, time_range in enumerate(ranges):
        since, until = f"{tier.name}_{number}_since", f"{tier.name}_{number}_until"
        start, end = f"toDateTime({{{since}:Int64}}, 'UTC')", f"toDateTime({{{until}:Int64}}, 'UTC')"
        conditions.append(
            f"({column} >= {start} AND {column} < {end}"
            f" AND {function}({column}) >= {function}({start}) AND {function}({column}) <= {function}({end}))"
        )
        parameters.update({since: time_range.start // SECOND_NS, until: time_range.end // SECOND_NS})
    return TimeCondition(f"({' OR '.join(conditions)})", parameters)

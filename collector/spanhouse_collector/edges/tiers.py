"""Computation of the service map's edges by hour from those by minute, and by day from those by hour (docs/adr/0008).

Each hour has a stamp: the sum of the versions of its minutes. The stamp of a day is the sum of the stamps of its hours.
A stamp grows whenever a minute is computed again. By comparing stamps, the rollup and the query service see which hours
and days are out of date.
"""

# ruff: noqa: S608 - only names of tables and columns are inserted into statements

from collections.abc import Mapping

from spanhouse_calls.rollup_tables import DAYS, HOURS, MINUTES, STORED_KEY, EdgeTier
from spanhouse_runtime.units import DAY_S, HOUR_S
from spanhouse_storage import QueryTooLarge

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.units import Unit, Window, split_into_windows

# A failed attempt may leave rows behind. The next one has another version, so these never count.
_VERSIONS_PER_ATTEMPT = 1000
# The rollup, what it is made of, and how many seconds one statement may cover.
_STEPS = ((HOURS, MINUTES, 6 * HOUR_S), (DAYS, HOURS, 7 * DAY_S))
# The trace in the middle of the typical ones of the finer units. Those with only streams are sorted first.
_TYPICAL = """arraySort(groupArrayIf(e.typical, e.stored > 0))
    [countIf(e.stored > 0 AND e.typical.1 = 0) + intDiv(countIf(e.stored > 0 AND e.typical.1 > 0) + 1, 2)]"""
_CURRENT_VERSION = "argMax(version, (v.stamp, version))"
_UNITS = "arrayJoin(arrayZip({starts:Array(Int64)}, {stamps:Array(UInt64)}))"


class EdgeTiers(DatabaseTask):
    async def step(self, version: int, *, settled_until: int, since: int) -> int:
        """Compute the edges of all hours and days that are out of date, and return their number.

        version: greater than all versions before. settled_until: time before which the edges of all minutes are
        computed. since: first day that may have changed. Both in unix seconds.
        """
        return sum([await self._roll_up(*step, version, settled_until, since) for step in _STEPS])

    async def _roll_up(
        self, tier: EdgeTier, finer: EdgeTier, max_seconds: int, version: int, settled_until: int, since: int
    ) -> int:
        due = await self._rows(_due_sql(tier, finer), settled=settled_until, since=since)
        stamps = {(row["tenant"], row["start"]): row["stamp"] for row in due}
        for window in split_into_windows(stamps, tier.seconds, max_seconds):
            await self._roll_up_window(tier, finer, window, version, stamps)
        return len(stamps)

    async def _roll_up_window(
        self, tier: EdgeTier, finer: EdgeTier, window: Window, version: int, stamps: Mapping[Unit, int]
    ) -> None:
        """Compute edges for several hours or days, and for each separately if one statement takes too much memory."""
        new_stamps = [stamps[window.tenant, start] for start in window.starts]
        units = {"tenant": window.tenant, "starts": window.starts, "stamps": new_stamps, "version": version}
        try:
            await self._execute(_roll_up_sql(tier, finer), **units, since=window.since, until=window.until)
        except QueryTooLarge:
            if len(window.starts) == 1:
                raise
            for start in window.starts:
                unit = Window(window.tenant, [start], start + tier.seconds)
                await self._roll_up_window(tier, finer, unit, version + _VERSIONS_PER_ATTEMPT, stamps)


def _due_sql(tier: EdgeTier, finer: EdgeTier) -> str:
    """Return a query for hours or days that contain a period whose edges were computed again."""
    return f"""
SELECT parts.tenant::String AS tenant, parts.start AS start, parts.stamp AS stamp
FROM
(
    SELECT tenant, intDiv(part_start, {tier.seconds}) * {tier.seconds} AS start, sum(part.stamp) AS stamp
    FROM ({_stamps_sql(finer, "part_start")}) AS part
    GROUP BY tenant, start
) AS parts
LEFT JOIN ({_stamps_sql(tier, "start")}) AS unit ON parts.tenant = unit.tenant AND parts.start = unit.start
WHERE parts.start + {tier.seconds} <= {{settled:Int64}} AND parts.stamp > unit.stamp
ORDER BY tenant, start
"""


def _stamps_sql(tier: EdgeTier, start: str) -> str:
    return f"""
    SELECT tenant, toUnixTimestamp({tier.column}) AS {start}, max(v.stamp) AS stamp
    FROM {tier.versions} AS v
    WHERE {tier.since}
    GROUP BY tenant, {start}"""


def _roll_up_sql(tier: EdgeTier, finer: EdgeTier) -> str:
    start = f"intDiv(toUnixTimestamp({finer.column}), {tier.seconds}) * {tier.seconds}"
    in_window = f"tenant = {{tenant:String}} AND {finer.in_range} AND {start} IN {{starts:Array(Int64)}}"
    measures = finer.measures | {"typical": _TYPICAL}
    values = ", ".join(f"{sql} AS new_{name}" for name, sql in measures.items())
    edge = ", ".join(STORED_KEY)
    # Another replica than the one that found the stamps may run this, and lack some of the finer units.
    stamps = f"SELECT max(v.stamp) AS stamp FROM {finer.versions} AS v WHERE {in_window} GROUP BY {finer.column}"
    lags = f"(SELECT sum(stamp) FROM ({stamps})) < arraySum({{stamps:Array(UInt64)}})"
    # Without any rows, the measures are those of no calls. The row that activates a unit follows its edges.
    return f"""
INSERT INTO {tier.edges} ({tier.column}, stamp, {edge}, {", ".join(measures)}, tenant, version, announced)
SELECT *, {{tenant:String}}, {{version:UInt64}},
    if(new_stamp > 0, row_number() OVER (PARTITION BY unit ORDER BY new_stamp) - 1, 0)
FROM
(
    SELECT toDateTime({start}, 'UTC') AS unit, 0 AS new_stamp, {edge}, {values}
    FROM {finer.edges} AS e
    WHERE {in_window} AND server_type != 'none' AND ({finer.column}, version) IN (
        SELECT {finer.column}, {_CURRENT_VERSION} FROM {finer.versions} AS v
        WHERE {in_window} GROUP BY {finer.column})
    GROUP BY unit, {edge}
    UNION ALL
    SELECT toDateTime(({_UNITS} AS new_unit).1, 'UTC'), new_unit.2, '', 'none', '', 'none', 'rpc', '', 0, '',
        {values}
    FROM {finer.edges} AS e WHERE false
)
WHERE NOT throwIf({lags}, 'this replica lacks the latest edges')
"""

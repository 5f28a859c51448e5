"""Removal of the summaries that were computed while the clock was ahead.

Their versions would win over all later ones, and they would seem to include the points that are still to arrive.
The present clock may be the wrong one instead. So only periods that have begun and can be computed again are removed.
"""

from collections.abc import Callable, Mapping

from spanhouse_runtime.clock_steps import warn_of_setback
from spanhouse_runtime.units import MINUTE_MS, round_up

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.metric_rollup.fragments import DAYS, FIVE_MINUTES, HOURS, Tier, timestamp
from spanhouse_collector.metric_rollup.histograms import HISTOGRAM_KINDS

_TOLERANCE = MINUTE_MS
# Each table with its column for the time, and the period in which it is computed.
_SUMMARIES = [("metric_numbers_1m", "until", HOURS)] + [
    (f"metric_{kind}s{tier.suffix}", "until" if kind == "number" else "ts", DAYS if tier is DAYS else HOURS)
    for kind in ("number", *(kind.type for kind in HISTOGRAM_KINDS))
    for tier in (FIVE_MINUTES, HOURS, DAYS)
]
# The repair of views dates its arrivals five minutes ahead.
_NEWEST = """
SELECT toUnixTimestamp64Milli(max(at)) AS newest
FROM
(
    SELECT published AS at FROM metric_rolled WHERE %s
    UNION ALL SELECT arrived - INTERVAL 5 MINUTE FROM metric_arrivals
)
"""


class FutureVersions(DatabaseTask):
    async def remove(self, now: int, earliest: Mapping[Tier, Callable[[int], int]]) -> None:
        """Make the hours and days of such summaries due again. The next call completes one that was interrupted.

        earliest: return for a time the first end of an hour or day whose sources have not expired, in unix seconds.
        """
        if (newest := await self._read_newest("true")) <= now + _TOLERANCE:
            return

        def in_periods(column: str, tier: Tier) -> str:
            first, last = (round_up(at, tier.seconds) for at in (earliest[tier](newest), now // 1000))
            start, end = (timestamp(f"{seconds * 1000}::Int64") for seconds in (first, last))
            return f"{column} > {start} AND {column} <= {end}"

        periods = " OR ".join(f"seconds = {tier.seconds} AND {in_periods('until', tier)}" for tier in (HOURS, DAYS))
        if await self._read_newest(periods) <= now + _TOLERANCE:
            return
        warn_of_setback("the rollup of metrics", newest - now)
        present = timestamp(str(now))
        is_ahead = f"published > {present} AND ({periods})"
        # From here on, queries read the points of these periods.
        await self._alter("metric_rolled", f"UPDATE seen = {timestamp('0::Int64')} WHERE {is_ahead}")
        for table, column, tier in _SUMMARIES:
            await self._alter(table, f"DELETE WHERE version > {present} AND {in_periods(column, tier)}")
        await self._alter("metric_arrivals", f"UPDATE arrived = {present} WHERE arrived > {present}")
        await self._alter("metric_rolled", f"DELETE WHERE {is_ahead}")

    async def _read_newest(self, condition: str) -> int:
        return int((await self._rows(_NEWEST % condition))[0]["newest"])

    async def _alter(self, table: str, change: str) -> None:
        sql = f"ALTER TABLE {self._store.layout.local_table(table)} {change}"
        await self._store.queries.execute(sql, settings={"mutations_sync": 2}, limits=self._limits)

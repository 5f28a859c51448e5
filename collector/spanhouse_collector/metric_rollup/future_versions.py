"""Removal of the summaries that were computed while the clock was ahead.

Their versions would win over all later ones, and they would seem to include the points that are still to arrive.
"""

from __future__ import annotations

from spanhouse_runtime.clock_steps import warn_of_setback
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.metric_rollup.fragments import DAYS, FIVE_MINUTES, HOURS, timestamp
from spanhouse_collector.metric_rollup.histograms import HISTOGRAM_KINDS

_TOLERANCE = MINUTE_MS
_SUMMARIES = (
    "metric_numbers_1m",
    *(
        f"metric_{kind}s{tier.suffix}"
        for kind in ("number", *(kind.type for kind in HISTOGRAM_KINDS))
        for tier in (FIVE_MINUTES, HOURS, DAYS)
    ),
)
# The repair of views dates its arrivals five minutes ahead.
_NEWEST = """
SELECT toUnixTimestamp64Milli(max(at)) AS newest
FROM (SELECT published AS at FROM metric_rolled UNION ALL SELECT arrived - INTERVAL 5 MINUTE FROM metric_arrivals)
"""


class FutureVersions(DatabaseTask):
    async def remove(self, now: int) -> None:
        """Make the hours and days of such summaries due again. The next call completes one that was interrupted."""
        ahead = (await self._rows(_NEWEST))[0]["newest"] - now
        if ahead <= _TOLERANCE:
            return
        warn_of_setback("the rollup of metrics", ahead)
        present = timestamp(str(now))
        # From here on, queries read the points of these periods.
        await self._alter("metric_rolled", f"UPDATE seen = {timestamp('0::Int64')} WHERE published > {present}")
        for table in _SUMMARIES:
            await self._alter(table, f"DELETE WHERE version > {present}")
        await self._alter("metric_arrivals", f"UPDATE arrived = {present} WHERE arrived > {present}")
        await self._alter("metric_rolled", f"DELETE WHERE published > {present}")

    async def _alter(self, table: str, change: str) -> None:
        sql = f"ALTER TABLE {self._store.layout.local_table(table)} {change}"
        await self._store.queries.execute(sql, settings={"mutations_sync": 2}, limits=self._limits)

"""Rollups of the series that several processes write (`spanhouse_storage.writers`).

Such a series is recorded before the first hour with an overlap is rolled up, and stays shared. Its later rollups have
increments, so they could not be continued by the points of a single writer.
"""

# ruff: noqa: S608 - only constants and numbers are inserted into statements

from collections.abc import Mapping
from dataclasses import dataclass

from spanhouse_runtime.units import HOUR_MS, MINUTE_MS
from spanhouse_storage.writers.merged_points import SharedPoints, in_range_sql, since_sql
from spanhouse_storage.writers.overlaps import overlapping_lives_sql, simultaneous_points_sql

from spanhouse_collector.metric_rollup.fragments import SERIES_SLICE

_SERIES = f"SELECT series FROM metric_series WHERE {SERIES_SLICE}"
_IS_DELTA = f"series IN ({_SERIES} AND temporality = 'delta')"
_CAN_FALL = f"series IN ({_SERIES} AND type = 'sum' AND NOT monotonic AND temporality != 'delta')"
_HAS_RESTARTED = f"series IN ({_SERIES} GROUP BY series HAVING min(first_start) != max(last_start))"

# The table keeps series that ended long ago, whose ids would make each statement longer.
_ACTIVE = """FROM metric_writers
WHERE tenant = {tenant:String} AND series IN (
    SELECT series FROM metric_series WHERE tenant = {tenant:String} AND last_point >= toDateTime({since:Int64}, 'UTC'))
"""
KNOWN = f"SELECT series, min(since) AS time {_ACTIVE} GROUP BY series"
RENEW = f"""
INSERT INTO metric_writers
SELECT {{tenant:String}}, metric, series, min(since), toDateTime({{until:Int64}}, 'UTC')
{_ACTIVE} GROUP BY metric, series
"""
REPEAT_LATER_HOURS = """
INSERT INTO metric_arrivals (tenant, until)
SELECT DISTINCT tenant, until FROM metric_rolled
WHERE tenant = {tenant:String} AND seconds = 3600 AND until > toDateTime({until:Int64}, 'UTC')
"""


def find_new_shared_series(table: str, until: int) -> str:
    """Return a query for the rows that `metric_writers` lacks for an hour. until: its end, in unix milliseconds."""
    since = until - HOUR_MS
    is_new = f"""{SERIES_SLICE} AND series NOT IN (
        SELECT series FROM metric_writers WHERE tenant = {{tenant:String}} AND since <= {since})"""
    # The point that proves an overlap can follow shortly after the hour.
    lives = f"{is_new} AND {_HAS_RESTARTED} AND {in_range_sql(since - HOUR_MS, until + 5 * MINUTE_MS)}"
    deltas = f"{is_new} AND {_IS_DELTA} AND {in_range_sql(since, until)}"
    return f"""
SELECT {{tenant:String}}, metric, series, {since}, toDateTime({until // 1000}, 'UTC')
FROM ({overlapping_lives_sql(table, lives, f"NOT ({_CAN_FALL})")} UNION ALL {simultaneous_points_sql(table, deltas)})
WHERE since < {until}
"""


@dataclass(frozen=True, slots=True)
class Writers:
    """The shared series of a tenant. since: unix milliseconds, by the id of a series."""

    since: Mapping[int, int]

    @property
    def has_increments(self) -> str:
        """SQL for whether a point of a histogram, or its rollup, has only what was added to the previous one."""
        return f"toUnixTimestamp64Milli(ts) > {since_sql(self.since)}" if self.since else "false"

    def points(self, table: str, until: int) -> str:
        """Return the table, or a replacement for the hour that ends at a time in unix milliseconds."""
        if not (ids := [series for series, since in self.since.items() if since < until]):
            return table
        is_shared = f"series IN CAST('{ids}', 'Array(UInt64)')"
        shared = f"{SERIES_SLICE} AND {is_shared}"
        counters = SharedPoints(table, f"{shared} AND NOT ({_CAN_FALL})", until - HOUR_MS, until, is_delta=_IS_DELTA)
        parts = [counters.unchanged(f"{SERIES_SLICE} AND NOT ({is_shared})"), counters.sql("increments")]
        if table == "metric_numbers":
            parts.append(SharedPoints(table, f"{shared} AND {_CAN_FALL}", until - HOUR_MS, until).sql("levels"))
        return f"({' UNION ALL '.join(parts)})"

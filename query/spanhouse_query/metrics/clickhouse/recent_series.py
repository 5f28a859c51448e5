"""Ways to read the table `metric_series` without the series that have ended, which grow with the history."""

from spanhouse_runtime.units import HOUR_MS

from spanhouse_query.metrics.clickhouse.tier_coverage import find_resolution
from spanhouse_query.store_access.reader import Reader

MAX_CLOCK_SKEW = HOUR_MS
"""How long before its own timestamp a data point may arrive, milliseconds."""

HAS_POINTS = f"""last_point >= fromUnixTimestamp64Milli({{points_from:Int64}}, 'UTC')
    AND last_seen >= fromUnixTimestamp64Milli({{points_from:Int64}} - {MAX_CLOCK_SKEW}, 'UTC')"""
"""For `metric_series`. The second part selects partitions."""

ALL_METRICS = """(
    SELECT metric, type, unit, temporality, monotonic,
        min(first_seen) AS since, max(last_seen) AS until, argMax(description, last_seen) AS latest_description
    FROM metric_series WHERE tenant = {tenant:String}
    GROUP BY metric, type, unit, temporality, monotonic)"""
"""The metrics that a tenant has ever sent. With exactly these aggregates, it reads the projection `by_metric`."""


def points_from(reader: Reader, start: int) -> int:
    """Return the parameter of HAS_POINTS for a query that begins at a time in unix milliseconds."""
    # Without points, a window begins with the rollup that contains its start.
    resolution = find_resolution(reader, start)
    return max(0, start - max(HOUR_MS, resolution.window) if resolution else start)

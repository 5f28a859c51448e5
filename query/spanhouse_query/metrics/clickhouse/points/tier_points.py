"""SQL that reads data points over long time ranges, from rollups where they exist (docs/adr/0012).

Rollups of histograms keep only the data points between which `rate` and `increase` are the same as with all points. So
their rows are read like raw data points.
"""

from collections.abc import Callable, Mapping, Sequence

from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery

_COLUMNS: Mapping[str, str] = {
    "metric_numbers": "value, NULL::Nullable(Float64) AS added",
    "metric_histograms": "count, sum, min, max, bounds, counts",
    "metric_exponential_histograms": "count, sum, min, max, scale, zero_count, zero_threshold, positive_offset,"
    " positive_counts, negative_offset, negative_counts",
}
# A rollup of numbers becomes its first and its last data point, and `added` is the increase between both. Of deltas,
# the last point has the sum of all but the first.
_NUMBERS = """
SELECT
    tenant, metric, series, point.1 AS ts, point.2 AS started, point.3 AS value, point.4 AS added,
    1::UInt32 AS points, 0::UInt32 AS flags
FROM {table} AS t FINAL
ARRAY JOIN if(
    series IN {{deltas:Array(UInt64)}},
    arrayResize(
        [(first_ts, first_started, first, NULL), (last_ts, first_ts, sum - first, sum - first)], least(count, 2)
    ),
    [(first_ts, first_started, first, NULL), (last_ts, last_started, last, t.added)]
) AS point
WHERE {condition} AND until > {first} AND until <= {last}"""
_CONDITION = "tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND series IN {ids:Array(UInt64)}"


def can_use_histogram_points(series: Series, query: WindowQuery) -> bool:
    """Return whether a query needs only those data points of histograms that rollups keep."""
    return series.metric.type in ("histogram", "exponential_histogram") and query.function in ("rate", "increase")


def tier_points_sql(table: str, slices: Sequence[TierSlice], raw_points: Callable[[int, int], str]) -> str:
    """Return an SQL subquery that replaces a table of data points, and reads rollups where they exist.

    Its column `points` is the number of data points that a row of a histogram stands for, itself included.
    raw_points: returns the source of the data points between two times.
    """
    return f"({' UNION ALL '.join(_slice_sql(table, part, raw_points) for part in slices)})"


def _slice_sql(table: str, part: TierSlice, raw_points: Callable[[int, int], str]) -> str:
    first, last = (f"fromUnixTimestamp64Milli({at}::Int64, 'UTC')" for at in (part.after, part.until))
    source = f"{table}{part.tier.table_suffix}" if part.tier else raw_points(part.after, part.until)
    if part.tier and table == "metric_numbers":
        return _NUMBERS.format(table=source, condition=_CONDITION, first=first, last=last)
    condition = f"{_CONDITION} AND ts > {first} AND ts <= {last}"
    if part.tier:
        columns, source = "points, 0::UInt32 AS flags", f"{source} FINAL"
    else:
        columns = "1::UInt32 AS points, flags"
        condition += f" AND toStartOfHour(ts) >= toStartOfHour({first}) AND toStartOfHour(ts) <= toStartOfHour({last})"
    return f"SELECT tenant, metric, series, ts, started, {_COLUMNS[table]}, {columns} FROM {source} WHERE {condition}"

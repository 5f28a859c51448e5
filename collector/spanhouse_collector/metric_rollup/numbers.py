"""SQL statements that summarize gauges and sums, the metrics whose points are single numbers."""

# ruff: noqa: S608 - only constants of this package are interpolated; values are bound

from spanhouse_collector.metric_rollup.fragments import (
    IS_NATIVE_RESET,
    IS_RESET,
    SERIES_SLICE,
    TIME_RANGE,
    VERSION,
    Tier,
    timestamp,
)

_IS_COUNTER = f"series IN (SELECT series FROM metric_series WHERE {SERIES_SLICE} AND monotonic)"
_ORDERED_WINDOWS = "arraySort(groupArray((opening, closing)))"
# The increase from point y to point x.
_INCREASE = f"if({IS_RESET}, x.2, x.2 - y.2)"
_NATIVE_INCREASE = f"if({IS_NATIVE_RESET}, x.2, x.2 - y.2)::Nullable(Float64)"


def _increases(increase: str, openings: str, closings: str) -> str:
    """Return SQL for the increases between time windows, given their first and last points."""
    return f"arrayMap((x, y) -> {increase}, arrayPopFront({openings}), arrayPopBack({closings}))"


def _window_end(milliseconds: str, seconds: int) -> str:
    length = seconds * 1000
    return f"toDateTime(intDiv({milliseconds} + {length - 1}, {length}) * {seconds}, 'UTC')"


def _histogram(condition: str, magnitude: str) -> str:
    """Return SQL that counts values `x` of a gauge under a condition, by logarithmic bucket of `magnitude`."""
    bucket = f"if(x = 0, -32768, least(greatest(ceil(log2({magnitude}) * 32) - 1, -32767), 32767))::Int16"
    values = f"arrayFilter(x -> {condition}, if(is_counter, [], v))"
    return f"arrayReduce('sumMap', arrayMap(x -> map({bucket}, 1::Float64), {values}))"


def roll_up_points(source: str) -> str:
    """Return a statement for five minutes. Of several points with the same time the greatest counts. NaN is ignored."""
    return f"""
INSERT INTO metric_numbers_5m
SELECT
    {{tenant:String}}, metric, series, until, {VERSION},
    length(v), arraySum(v), arrayMin(v), arrayMax(v),
    {timestamp("p[1].1")}, {timestamp("p[1].3")}, v[1], {timestamp("p[-1].1")}, {timestamp("p[-1].3")}, v[-1],
    arraySum({_increases(_INCREASE, "p", "p")}), arrayReduce('sum', {_increases(_NATIVE_INCREASE, "p", "p")}),
    {_histogram("x >= 0", "x")}, {_histogram("x < 0", "-x")}
FROM
(
    SELECT
        metric, series, until,
        {_IS_COUNTER} AS is_counter,
        arrayFilter((x, next) -> x.1 != next, points, arrayPushBack(arrayPopFront(points.1), 0)) AS p,
        p.2 AS v
    FROM
    (
        SELECT
            metric, series, {_window_end("toUnixTimestamp64Milli(ts)", 300)} AS until,
            arraySort(groupArray((toUnixTimestamp64Milli(ts), value, toUnixTimestamp64Milli(started)))) AS points
        FROM {source}
        WHERE {SERIES_SLICE} AND NOT isNaN(value)
            AND {TIME_RANGE}
        GROUP BY metric, series, until
    )
)
"""


def roll_up_tier(tier: Tier, finer: Tier) -> str:
    """Return a statement that computes summaries from finer ones, as exactly as from raw points."""
    openings, closings = f"{_ORDERED_WINDOWS}.1", f"{_ORDERED_WINDOWS}.2"
    return f"""
INSERT INTO metric_numbers{tier.suffix}
SELECT
    {{tenant:String}}, metric, series, window, {VERSION},
    sum(points), sum(total), min(minimum), max(maximum),
    {timestamp("min(opening).1")}, {timestamp("min(opening).3")}, min(opening).2,
    {timestamp("max(closing).1")}, {timestamp("max(closing).3")}, max(closing).2,
    sum(inner_increase) + arraySum({_increases(_INCREASE, openings, closings)}),
    arrayReduce('sum', arrayConcat(groupArray(inner_added), {_increases(_NATIVE_INCREASE, openings, closings)})),
    sumMap(positive_buckets), sumMap(negative_buckets)
FROM
(
    SELECT
        metric, series, {_window_end("toUnixTimestamp(until) * 1000", tier.seconds)} AS window,
        {_IS_COUNTER} AS is_counter,
        count AS points, sum AS total, min AS minimum, max AS maximum,
        (toUnixTimestamp64Milli(first_ts), first, toUnixTimestamp64Milli(first_started)) AS opening,
        (toUnixTimestamp64Milli(last_ts), last, toUnixTimestamp64Milli(last_started)) AS closing,
        increase AS inner_increase, added AS inner_added, positive AS positive_buckets, negative AS negative_buckets
    FROM metric_numbers{finer.suffix} FINAL
    WHERE {SERIES_SLICE}
        AND until > toDateTime({{since:Int64}}, 'UTC') AND until <= toDateTime({{until:Int64}}, 'UTC')
)
GROUP BY metric, series, is_counter, window
"""

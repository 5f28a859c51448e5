"""SQL that summarizes counters by minute. Each stored row has arrays with the sixty minutes of an hour."""

# ruff: noqa: S608 - only constants of this package are interpolated; values are bound

from spanhouse_collector.metric_rollup.fragments import IS_RESET, SERIES_SLICE, TIME_RANGE, VERSION, timestamp

_COUNTERS = f"SELECT series FROM metric_series WHERE {SERIES_SLICE} AND monotonic AND temporality = 'cumulative'"
_STALE_MARKER = 0x7FF0000000000002  # the bits of Prometheus's NaN for the end of a series


def _by_minute(values: str) -> str:
    """Return an SQL expression that places values in an array of sixty minutes, with 0 for minutes without points."""
    return f"arrayReduce('groupArrayInsertAt(0, 60)', {values}, minutes)"


def _offsets(points: str) -> str:
    """Return an SQL expression for the milliseconds between the start of a minute and the metric points in it."""
    return f"arrayMap((x, m) -> (x.1 - {{since:Int64}} * 1000 - m * 60000)::UInt16, {points}, minutes)"


# Neighbours are compared with shifted arrays, because ClickHouse copies what a lambda captures for each element.
# `starts_minute` and `ends_minute` mark the first and the last point of each minute, `is_reset` the points before a
# restart of the counter.
def roll_up_points(source: str) -> str:
    return f"""
INSERT INTO metric_numbers_1m
SELECT
    {{tenant:String}}, metric, series, toDateTime({{until:Int64}}, 'UTC'), {VERSION},
    arrayAll(x -> isFinite(x), p.2),
    {timestamp("p[1].1")}, {timestamp("p[1].3")}, {timestamp("p[-1].1")},
    {_by_minute("arrayMap((index, next) -> (next - index)::UInt16, indexes, next_indexes)")},
    {_by_minute(_offsets("openings"))},
    {_by_minute(_offsets("closings"))},
    {_by_minute("openings.2")},
    {_by_minute("closings.2")},
    arrayFilter((m, is_match) -> is_match, arrayPopBack(minute), is_reset),
    arrayFilter((m, is_match) -> is_match, arrayPopFront(minute), is_reset),
    arrayFilter((v, is_match) -> is_match, arrayPopBack(p.2), is_reset)
FROM
(
    SELECT
        metric, series,
        arrayFilter((x, next) -> x.1 != next, points, arrayPushBack(arrayPopFront(points.1), 0)) AS p,
        arrayMap(x -> intDiv(x.1 - {{since:Int64}} * 1000 - 1, 60000)::UInt8, p) AS minute,
        arrayMap((m, previous) -> m != previous, minute, arrayPushFront(arrayPopBack(minute), 255)) AS starts_minute,
        arrayMap((m, next) -> m != next, minute, arrayPushBack(arrayPopFront(minute), 255)) AS ends_minute,
        arrayFilter((x, is_match) -> is_match, p, starts_minute) AS openings,
        arrayFilter((x, is_match) -> is_match, p, ends_minute) AS closings,
        arrayFilter((m, is_match) -> is_match, minute, starts_minute) AS minutes,
        arrayFilter((index, is_match) -> is_match, arrayEnumerate(p), starts_minute) AS indexes,
        arrayPushBack(arrayPopFront(indexes), length(p) + 1) AS next_indexes,
        arrayMap((x, y) -> {IS_RESET}, arrayPopFront(p), arrayPopBack(p)) AS is_reset
    FROM
    (
        SELECT
            metric, series,
            arraySort(groupArray((toUnixTimestamp64Milli(ts), value, toUnixTimestamp64Milli(started)))) AS points
        FROM {source}
        WHERE {SERIES_SLICE} AND series IN ({_COUNTERS}) AND reinterpretAsUInt64(value) != {_STALE_MARKER}
            AND {TIME_RANGE}
        GROUP BY metric, series
    )
)
"""

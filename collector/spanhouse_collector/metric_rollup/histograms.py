"""SQL statements that summarize histogram metrics.

The summaries are histogram points too, so queries read them like raw ones. In a cumulative series that was not
restarted, the increase between two points is their difference, whatever points are between them. So only the first and
last point of each time window are kept, and those around restarts. Points of a delta series are added up.
"""

# ruff: noqa: S608 - only constants of this package are interpolated; values are bound

from dataclasses import dataclass

from spanhouse_storage.writers.merged_points import unpack_buckets

from spanhouse_collector.metric_rollup.fragments import SERIES_SLICE, TIME_RANGE, VERSION, Tier, timestamp

# Exponential buckets that are further apart are not added up, because stored buckets have no gaps. At scale 20, which
# single values have, a million buckets lie between a value and its double.
_MAX_BUCKET_DISTANCE = 4096
_COLUMNS = "metric, series, ts, started, count, points"


@dataclass(frozen=True, slots=True)
class HistogramKind:
    """The SQL expressions that differ between histograms with explicit and with exponential buckets."""

    type: str  # in metric_series
    value_columns: str  # the columns after `sum`
    continues: str  # whether the value columns y can follow x without a restart
    layout: str  # what delta points must have in common to be added up
    bucket_sums: str
    summed_columns: str  # the value columns after min and max, from `layout` and `bucket_sums`


def _none_decreases(earlier: str, later: str) -> str:
    """Return an SQL condition that is true if no bucket of a histogram has a lower count than before."""
    return f"arrayAll(pair -> pair.1 <= pair.2, arrayZip({earlier}, arrayResize({later}, length({earlier}))))"


def _sum_buckets(side: str) -> str:
    """Return an SQL aggregate for positive or negative exponential buckets, a map from bucket index to count."""
    return f"sumMap(arrayMap(i -> {side}_offset + i - 1, arrayEnumerate({side}_counts)), {side}_counts) AS {side}"


HISTOGRAM_KINDS = (
    HistogramKind(
        type="histogram",
        value_columns="min, max, bounds, counts",
        continues=f"x.3 = y.3 AND {_none_decreases('x.4', 'y.4')}",
        layout="bounds",
        bucket_sums="sumForEach(counts) AS summed_counts",
        summed_columns="layout, summed_counts",
    ),
    HistogramKind(
        type="exponential_histogram",
        value_columns="min, max, scale, zero_count, zero_threshold, positive_offset, positive_counts, negative_offset,"
        " negative_counts",
        continues="(x.3, x.5, x.6, x.8) = (y.3, y.5, y.6, y.8) AND x.4 <= y.4"
        f" AND {_none_decreases('x.7', 'y.7')} AND {_none_decreases('x.9', 'y.9')}",
        layout=f"(scale, zero_threshold, intDiv(positive_offset, {_MAX_BUCKET_DISTANCE}),"
        f" intDiv(negative_offset, {_MAX_BUCKET_DISTANCE}))",
        bucket_sums=f"sum(zero_count) AS zeros, {_sum_buckets('positive')}, {_sum_buckets('negative')}",
        summed_columns=", ".join(
            ("layout.1, zeros, layout.2", *unpack_buckets("positive"), *unpack_buckets("negative"))
        ),
    ),
)


def roll_up_histograms(kind: HistogramKind, tier: Tier, finer: Tier | str, has_increments: str) -> tuple[str, str]:
    """Return statements for cumulative points and for deltas.

    finer: the summaries to read, or the source of raw points. has_increments: SQL for further deltas (writers.py).
    """
    source = f"metric_{kind.type}s{finer.suffix} FINAL" if isinstance(finer, Tier) else finer
    point_count, has_value = ("points", "true") if isinstance(finer, Tier) else ("1::UInt32", "NOT bitTest(flags, 0)")
    points = f"FROM {source} WHERE {SERIES_SLICE} AND {TIME_RANGE} AND {has_value}"
    delta_series = f"SELECT series FROM metric_series WHERE {SERIES_SLICE} AND temporality = 'delta'"
    is_delta = f"(series IN ({delta_series}) OR {has_increments})"
    target = f"metric_{kind.type}s{tier.suffix} (tenant, {_COLUMNS}, sum, {kind.value_columns}, version)"
    return (
        _roll_up_cumulative(kind, target, f"{points} AND NOT {is_delta}", point_count, tier.seconds),
        _roll_up_deltas(kind, target, f"{points} AND {is_delta}", point_count, tier.seconds, has_increments),
    )


def select_superseded(table: str) -> str:
    """Return the FROM and WHERE clauses for summaries that are older than the latest ones.

    These rows have to be deleted: if a late point becomes the last one of a time window, no new row replaces the former
    last point.
    """
    return f"""
FROM {table}
WHERE tenant = {{tenant:String}} AND {TIME_RANGE} AND version < {VERSION}
"""


def _roll_up_cumulative(kind: HistogramKind, target: str, points: str, point_count: str, seconds: int) -> str:
    """Return a statement that keeps the first and last point of each window, and those around restarts."""
    return f"""
INSERT INTO {target}
SELECT
    {{tenant:String}}, metric, series, {timestamp("point.1")}, {timestamp("point.2")}, point.3, represented, point.5,
    untuple(point.6), {VERSION}
FROM
(
    SELECT
        metric, series,
        arrayFilter((x, next) -> x.1 != next, sorted, arrayPushBack(arrayPopFront(sorted.1), 0)) AS p,
        arrayMap(t -> intDiv(t - 1, {seconds * 1000}), p.1) AS window_number,
        arrayMap(
            (n, m, s, r, c, d, v, w, x, y) ->
                n = m AND s = r AND c <= d AND ifNull(v <= w, true) AND {kind.continues},
            arrayPopBack(window_number), arrayPopFront(window_number), arrayPopBack(p.2), arrayPopFront(p.2),
            arrayPopBack(p.3), arrayPopFront(p.3), arrayPopBack(p.5), arrayPopFront(p.5),
            arrayPopBack(p.6), arrayPopFront(p.6)
        ) AS continues,
        arrayMap((b, a) -> NOT (b AND a), arrayPushFront(continues, false), arrayPushBack(continues, false))
            AS is_needed,
        arrayFilter((n, k) -> k, arrayCumSum(p.4), is_needed) AS cumulative_counts,
        arrayFilter((x, k) -> k, p, is_needed) AS needed_points,
        arrayDifference(arrayPushFront(cumulative_counts, 0)) AS represented_counts
    FROM
    (
        SELECT metric, series, arraySort(x -> x.1, groupArray((
            toUnixTimestamp64Milli(ts), toUnixTimestamp64Milli(started), count, {point_count}, sum,
            tuple({kind.value_columns})
        ))) AS sorted
        {points}
        GROUP BY metric, series
    )
)
ARRAY JOIN needed_points AS point, arrayPopFront(represented_counts) AS represented
"""


def _roll_up_deltas(
    kind: HistogramKind, target: str, points: str, point_count: str, seconds: int, has_increments: str
) -> str:
    """Return an SQL statement that summarizes delta histograms by adding up points with the same buckets.

    A time window in which the buckets changed has a row for each set of buckets, one millisecond apart. Of several
    points with the same time only the greatest counts, because a sender that got no response sends a point again.

    Increments are read like cumulative points. So the first one of a window stays apart, each sum has the time of its
    last point, and starts after the row before it.
    """
    length = seconds * 1000
    layout_number = "row_number() OVER (PARTITION BY metric, series, window_number ORDER BY layout)"
    end = f"if(is_increment, last_at, window_number * {length} + 1 - {layout_number})::Int64 AS end"
    is_first = "is_increment AND at = min(at) OVER (PARTITION BY metric, series, window_number)"
    return f"""
INSERT INTO {target}
SELECT
    {{tenant:String}}, metric, series, {timestamp(end)}, if(is_increment, {timestamp("end - 1")}, first_start),
    total_count, represented, total_sum, minimum, maximum, {kind.summed_columns}, {VERSION}
FROM
(
    SELECT
        metric, series, {kind.layout} AS layout, window_number, is_increment, max(at) AS last_at,
        min(started) AS first_start, sum(count) AS total_count, sum(points) AS represented,
        if(countIf(sum IS NULL) > 0, NULL, sum(sum)) AS total_sum,
        if(countIf(count > 0 AND min IS NULL) > 0, NULL, min(min)) AS minimum,
        if(countIf(count > 0 AND max IS NULL) > 0, NULL, max(max)) AS maximum,
        {kind.bucket_sums}
    FROM
    (
        SELECT
            metric, series, toUnixTimestamp64Milli(ts) AS at, intDiv(at + {length - 1}, {length}) AS window_number,
            {has_increments} AS is_increment, {is_first} AS is_first,
            started, count, {point_count} AS points, sum, {kind.value_columns}
        {points}
        ORDER BY metric, series, ts, started DESC, count DESC
        LIMIT 1 BY metric, series, ts
    )
    GROUP BY metric, series, window_number, layout, is_increment, is_first
)
"""

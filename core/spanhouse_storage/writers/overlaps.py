"""SQL that finds shared series.

The points of a cumulative series with one start time are a *life*. After a restart, lives follow each other. If one
starts before another has ended, they belong to different writers:

    start   points
    08:00   10:00 = 100,000   10:01 = 100,010   10:02 = 100,020
    09:30   10:00 = 5,000     10:01 = 5,010

Some senders compute their start time anew for each point, from a clock that jitters. So lives of one point alone prove
nothing. Lives that start almost together only count if their values cannot be those of one counter, or if they run side
by side at a steady interval: the points of one writer would leave holes in each other's lives.

Writers of deltas need no rule of their own, unless different points have the same time.
"""

# ruff: noqa: S608 - only constants and conditions are inserted into statements

from spanhouse_runtime.units import HOUR_MS

_JITTER_MS = 2000
_AMOUNTS = {
    "metric_numbers": "value",
    "metric_histograms": "toFloat64(count)",
    "metric_exponential_histograms": "toFloat64(count)",
    "metric_summaries": "toFloat64(count)",
}
# A life is the tuple of its start, its first and its last point, and each point that of its time and amount.
_IS_DISORDERED = """arrayExists(
    (x, y) -> x.1 = y.1 OR is_counter AND (x.1 - y.1) * (x.2 - y.2) < 0, [a.2, a.2, a.3, a.3], [b.2, b.3, b.2, b.3])"""
_IS_STEADY = "length(gaps) >= 2 * count() AND arrayMax(gaps) < 1.5 * arrayReduce('medianExact', gaps)"
_OVERLAPS = f"""(a.2.1 < a.3.1 OR b.2.1 < b.3.1) AND a.1 < b.3.1 AND b.1 < a.3.1
    AND (abs(a.1 - b.1) > {_JITTER_MS} OR {_IS_DISORDERED} OR is_steady AND a.2.1 < b.3.1 AND b.2.1 < a.3.1)"""
# A series can have thousands of lives. So each is compared with only a few that start before it: the previous ones, the
# one that ends last, and of those with several points the one that ends last.
_RIVALS = (
    *(f"lagInFrame(life, {distance})" for distance in range(1, 5)),
    "argMax(life, life.3.1)",
    "argMaxIf(life, life.3.1, life.2.1 < life.3.1)",
)
_PAIRS = f"[{', '.join(f'(life, {rival} OVER earlier)' for rival in _RIVALS)}]"


def overlapping_lives_sql(table: str, condition: str, is_counter: str) -> str:
    """Return a query for `metric`, `series` and `since`: the start of the hour with the first overlap, in milliseconds.

    condition: for the points of cumulative series. is_counter: SQL for whether the amount of a series cannot fall.
    """
    return f"""
SELECT metric, series, intDiv(arrayMin(overlaps) - 1, {HOUR_MS}) * {HOUR_MS} AS since
FROM
(
    SELECT metric, series, {is_counter} AS is_counter, groupArrayArray(own_gaps) AS gaps, {_IS_STEADY} AS is_steady,
        arrayFilter(time -> time > 0, arrayMap(
            (a, b) -> if({_OVERLAPS}, greatest(a.2.1, b.2.1), 0),
            groupArrayArray(pairs).1, groupArrayArray(pairs).2)) AS overlaps
    FROM
    (
        SELECT metric, series, own_gaps, {_PAIRS} AS pairs
        FROM
        (
            WITH toUnixTimestamp64Milli(ts) AS at, {_AMOUNTS[table]} AS amount
            SELECT metric, series, toUnixTimestamp64Milli(started) AS start,
                (start, (min(at), argMin(amount, at)), (max(at), argMax(amount, at))) AS life,
                arrayPopFront(arrayDifference(arraySort(groupUniqArray(at)))) AS own_gaps
            FROM {table} WHERE {condition} AND start > 0 AND started < ts AND NOT bitTest(flags, 0)
            GROUP BY metric, series, start
        )
        WINDOW earlier AS (PARTITION BY series ORDER BY start ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
    )
    GROUP BY metric, series
)
WHERE notEmpty(overlaps)"""


def simultaneous_points_sql(table: str, condition: str) -> str:
    """Return such a query for deltas. A point that is sent again is equal, and so does not count."""
    content = (
        "cityHash64(started, value)" if table == "metric_numbers" else "cityHash64(started, count, ifNull(sum, 0))"
    )
    return f"""
SELECT metric, series, intDiv(toUnixTimestamp64Milli(min(ts)) - 1, {HOUR_MS}) * {HOUR_MS} AS since
FROM
(
    SELECT metric, series, ts FROM {table} WHERE {condition} AND NOT bitTest(flags, 0)
    GROUP BY metric, series, ts HAVING min({content}) != max({content})
)
GROUP BY metric, series"""

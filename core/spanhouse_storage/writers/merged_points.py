"""SQL that turns the points of shared series into those of one writer, so that no reader needs to know of several.

*Increments* say what each point adds to the previous one with its start time. Each looks like a restart, so readers of
cumulative series add up their values too. *Levels* are the sums of the last values of the writers that are alive:

    time         10:00:00   10:00:20   10:01:00   10:01:20
    writer A     100,000               100,010
    writer B                5,000                 5,030
    increments   0          0          10         30
    levels       100,000    105,000    105,010    105,040

The first point of a writer adds its value if the writer has only just started, and otherwise 0. It is not left out,
because the rollup of a late overlap must replace all earlier rows. A point that was sent twice counts once, and
different points with the same time are added.
"""

# ruff: noqa: S608 - only constants, numbers and conditions are inserted into statements

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from spanhouse_runtime.units import HOUR_MS, MINUTE_MS

type View = Literal["increments", "levels"]

_LOOKBACK_MS = HOUR_MS  # for the previous points of all writers. Older ones are read only for a writer that has paused
_LONGEST_INTERVAL_MS = 15 * MINUTE_MS  # between the start of a writer and its first point
_STALENESS_MS = 5 * MINUTE_MS
_NEVER = 4_102_444_800_000  # the year 2100
_AT = "toUnixTimestamp64Milli(ts)"
_HAS_JUST_STARTED = f"(start < at AND (start > earliest OR at - start <= {_LONGEST_INTERVAL_MS}))"


@dataclass(frozen=True, slots=True)
class _Table:
    """SQL for a table of points, in which each column of the previous point has the prefix `old_`.

    columns: those with values. continues: whether a point can be subtracted from its previous one.
    layout: what points must have in common to be added. sums: the aggregate for each column of increments.
    """

    columns: tuple[str, ...]
    continues: str
    layout: str
    sums: tuple[str, ...]


def unpack_buckets(buckets: str) -> tuple[str, str]:
    """Return SQL for the offset and the counts of exponential buckets, given as a result of `sumMap`."""
    indexes = f"arrayMap(i -> (i - {buckets}.1[1])::UInt32, {buckets}.1)"
    return f"{buckets}.1[1]", f"arrayReduce('groupArrayInsertAt(0)', {buckets}.2, {indexes})"


def _gain(column: str) -> str:
    return f"sum({column} - if(is_continued, old_{column}, 0))"


def _count_gain(column: str) -> str:
    return f"toUInt64(greatest(0, {_gain(column)}))"


def _as_counts(array: str) -> str:
    return f"arrayMap(n -> toUInt64(greatest(n, 0)), {array})"


def _bucket_gain(side: str) -> tuple[str, str]:
    """Return the offset and the counts. A writer lowers its scale when its values spread, which joins buckets."""
    indexes = f"arrayMap(i -> toInt64({side}_offset + i), range(length({side}_counts)))"
    old_index = f"toInt64(floor((old_{side}_offset + i) / exp2(old_scale - scale)))"
    old_indexes = f"arrayMap(i -> {old_index}, range(length(old_{side}_counts)))"
    counts = f"arrayMap(n -> toInt64(n), {side}_counts)"
    old_counts = f"arrayMap(n -> -toInt64(n) * is_continued, old_{side}_counts)"
    offset, gains = unpack_buckets(
        f"sumMap(arrayConcat({indexes}, {old_indexes}), arrayConcat({counts}, {old_counts}))"
    )
    return f"toInt32({offset})", _as_counts(gains)


_TOTALS = (_count_gain("count"), _gain("sum"))
# The extremes of a difference are unknown.
_EXTREMES = tuple(f"if(max(is_continued OR {name} IS NULL), NULL, {name}({name}))" for name in ("min", "max"))
_OLD_COUNTS = "arrayResize(if(is_continued, old_counts, []), length(counts))"
_COUNT_GAINS = f"arrayMap((new, old) -> new - old, counts, {_OLD_COUNTS})"
_TABLES: Mapping[str, _Table] = {
    "metric_numbers": _Table(("value",), "value >= old_value", "0", (_gain("value"),)),
    "metric_summaries": _Table(("count", "sum", "quantiles"), "count >= old_count", "0", (*_TOTALS, "any(quantiles)")),
    "metric_histograms": _Table(
        ("count", "sum", "min", "max", "bounds", "counts"),
        "count >= old_count AND bounds = old_bounds",
        "bounds",
        (*_TOTALS, *_EXTREMES, "bounds", _as_counts(f"sumForEach({_COUNT_GAINS})")),
    ),
    "metric_exponential_histograms": _Table(
        (
            *("count", "sum", "min", "max", "scale", "zero_count", "zero_threshold"),
            *("positive_offset", "positive_counts", "negative_offset", "negative_counts"),
        ),
        "count >= old_count AND scale <= old_scale",
        "scale",
        (
            *(*_TOTALS, *_EXTREMES, "scale", _count_gain("zero_count"), "max(zero_threshold)"),
            *(*_bucket_gain("positive"), *_bucket_gain("negative")),
        ),
    ),
}


@dataclass(frozen=True, slots=True)
class SharedPoints:
    """The points of shared series in the time range (after, until], in unix milliseconds.

    condition: for their tenant, metrics and series. since, is_delta: SQL for the time after which a series is shared,
    and for its temporality.
    """

    table: str
    condition: str
    after: int
    until: int
    since: str = "0"
    is_delta: str = "false"

    def sql(self, view: View) -> str:
        """Return a query with the columns of the table that have times and values. Only sums have levels."""
        merged = self._increments() if view == "increments" else self._levels()
        return f"{self.unchanged(f'{self.condition} AND {_AT} <= {self.since}')}\nUNION ALL{merged}"

    def unchanged(self, condition: str) -> str:
        """Return a query with the same columns for the stored points that satisfy another condition."""
        columns = ", ".join(_TABLES[self.table].columns)
        where = f"{condition} AND {in_range_sql(self.after, self.until)}"
        return f"SELECT tenant, metric, series, ts, started, {columns}, flags FROM {self.table} WHERE {where}"

    def intervals(self) -> str:
        """Return a query for what each point adds: an `increment` in the `length` milliseconds up to `ended`.

        `is_last` says that its writer has no later interval. Deltas do not name their writer, so each interval that
        begins at some time continues one of those that end there.
        """
        amount = _TABLES[self.table].columns[0]
        begin = f"multiIf(NOT ({self.is_delta}) AND old_at > 0, old_at, start > 0 AND start < at, start, at - 1)"
        return f"""
SELECT series, increment, ended, length, is_last
FROM
(
    WITH {self._is_continued} AS is_continued
    SELECT series, toFloat64({amount} - if(is_continued, old_{amount}, 0)) AS increment, at AS ended,
        greatest(at - {begin}, 1) AS length, is_end,
        if({self.is_delta}, row_number() OVER boundary > 2 * sum(NOT is_end) OVER boundary, next_at = 0) AS is_last
    FROM ({self._with_previous()})
    ARRAY JOIN [false, true] AS is_end
    WHERE at > {self.after} AND ({self.is_delta} OR old_at > 0 OR {_HAS_JUST_STARTED})
    WINDOW boundary AS (
        PARTITION BY series, if(is_end, at, at - length) ORDER BY is_end, length, increment
        ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING)
)
WHERE is_end"""

    @property
    def _is_continued(self) -> str:
        return f"NOT ({self.is_delta}) AND (old_at > 0 OR NOT {_HAS_JUST_STARTED}) AND {_TABLES[self.table].continues}"

    def _increments(self) -> str:
        table = _TABLES[self.table]
        sums = ", ".join(f"{sql} AS new_{name}" for name, sql in zip(table.columns, table.sums, strict=True))
        # Points of one time that cannot be added are a millisecond apart.
        return f"""
SELECT tenant, metric, series, {_instant("end")}, {_instant("end - 1")},
    {", ".join(f"new_{name}" for name in table.columns)}, 0::UInt32
FROM
(
    WITH {self._is_continued} AS is_continued
    SELECT tenant, metric, series, {sums},
        toInt64(at + 1 - row_number() OVER (PARTITION BY metric, series, at ORDER BY {table.layout} AS layout)) AS end
    FROM ({self._with_previous()})
    WHERE at > greatest({self.after}, {self.since})
    GROUP BY tenant, metric, series, at, layout
)"""

    def _levels(self) -> str:
        # A point is taken back by its successor, or when that is overdue.
        lifetime = f"if(old_at > 0, 2 * (at - old_at), {_STALENESS_MS})"
        return f"""
SELECT tenant, metric, series, {_instant("time")}, {_instant("0")}, level, 0::UInt32
FROM
(
    SELECT tenant, metric, series, change.1 AS time, max(change.3) AS has_point,
        sumKahan(sumKahan(change.2)) OVER (PARTITION BY metric, series ORDER BY time) AS level
    FROM ({self._with_previous(spans_pauses=False)})
    ARRAY JOIN [(at, value, true), (if(next_at > 0, next_at, at + {lifetime}), -value, false)] AS change
    GROUP BY tenant, metric, series, time
)
WHERE has_point AND time > greatest({self.after}, {self.since})"""

    def _with_previous(self, *, spans_pauses: bool = True) -> str:
        """Return a query in which the first point of a writer has its own values as the previous ones, at time 0.

        spans_pauses: whether to find the previous point at any age. Without a paused writer, no older rows are read.
        """
        columns = _TABLES[self.table].columns
        previous = ", ".join(f"lagInFrame({name}, 1, {name}) OVER writer AS old_{name}" for name in columns)
        has_value = "isFinite(value)" if self.table == "metric_numbers" else "NOT bitTest(flags, 0)"
        selected = (
            f"tenant, metric, series, {_AT} AS at, toUnixTimestamp64Milli(started) AS start, {', '.join(columns)}"
        )
        points = f"FROM {self.table} WHERE {self.condition} AND {has_value}"
        horizon = self.after - _LOOKBACK_MS
        recent_points = f"{points} AND {in_range_sql(horizon, self.until)}"
        before_pauses = f"""
            UNION ALL
            SELECT {selected} {points} AND {in_range_sql(0, horizon)} AND (series, started) IN (
                SELECT series, started {recent_points} AND started <= {_instant(str(horizon))}
                GROUP BY series, started HAVING min({_AT}) > {self.after})
            ORDER BY at DESC, {columns[0]} DESC LIMIT 1 BY series, start"""
        return f"""
        SELECT *, {previous}, lagInFrame(at) OVER writer AS old_at, leadInFrame(at) OVER writer AS next_at,
            minIf(at, at > {horizon}) OVER (PARTITION BY series) AS earliest
        FROM (SELECT DISTINCT {selected} {recent_points} {before_pauses if spans_pauses else ""})
        WINDOW writer AS (PARTITION BY series, start ORDER BY at, {columns[0]} ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING)
    """


def since_sql(since: Mapping[int, int]) -> str:
    """Return SQL for the time after which a series is shared. since: unix milliseconds by the id of a series."""
    ids, times = f"CAST('{list(since)}', 'Array(UInt64)')", f"CAST('{list(since.values())}', 'Array(Int64)')"
    return f"transform(series, {ids}, {times}, {_NEVER}::Int64)"


def _instant(milliseconds: str) -> str:
    return f"fromUnixTimestamp64Milli(toInt64({milliseconds}), 'UTC')"


def in_range_sql(after: int, until: int) -> str:
    """Return a condition on the time, and on its hour in the primary key, which ClickHouse does not derive."""
    first, last = (_instant(str(min(max(at, 0), _NEVER))) for at in (after, until))
    return f"ts > {first} AND ts <= {last} AND toStartOfHour(ts) BETWEEN toStartOfHour({first}) AND {last}"

"""Increments, which are what each data point adds to the total of its series, added up by ClickHouse.

An increment belongs to the time window of its data point, and nothing is extrapolated. So the increments of
consecutive windows add up to the increment of all of them. By the rules of OpenTelemetry's data model for resets and
gaps, the increment is

- the value, for delta temporality and for the first point after a reset (`spanhouse_storage.semantics.counter_resets`);
- the difference to the previous point, for other cumulative points;
- the value of a first point whose start time lies in the time range that was read;
- unknown for other first points.

Of several points with the same time the greatest counts, as in rollups: it adds its difference to the others. The
points of several writers are merged before these rules apply (`spanhouse_storage.writers`).
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from anyio import to_thread
from spanhouse_storage.semantics.counter_resets import CounterPoint, is_reset_sql

from spanhouse_query.metrics.clickhouse.evaluation import split_into_batches
from spanhouse_query.metrics.clickhouse.points.columns import Column, PointRange, Writers, decode_rows
from spanhouse_query.metrics.clickhouse.tier_coverage import (
    TierSlice,
    lacks_points,
    points_per_series,
    record_tiers,
    replace_deleted,
    split_by_tier,
)
from spanhouse_query.metrics.queries.histograms import Bucket, ExponentialCounts, merge_explicit, merge_exponential
from spanhouse_query.metrics.queries.metric_lookup import QueriedMetric
from spanhouse_query.metrics.series import Series, Steps
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.metric import POINT_TABLES
from spanhouse_query.store_access.reader import Reader

# Memory that ClickHouse needs for a data point, relative to a PromQL query.
COST_OF_NUMBERS, _COST_OF_BUCKETS = 2, 4

_PREVIOUS, _POINT, _NEXT = (
    CounterPoint(f"{place}at", f"{place}start", f"{place}amount") for place in ("previous_", "", "next_")
)
# Of the points, `amount` falls only at a reset if the metric is monotonic, and `total` is the sum of the measurements.
_AMOUNTS = {
    "metric_numbers": "value AS amount",
    "metric_histograms": "toFloat64(count) AS amount, ifNull(sum, nan) AS total, min, max",
    "metric_exponential_histograms": "toFloat64(count) AS amount, ifNull(sum, nan) AS total, min, max",
    "metric_summaries": "toFloat64(count) AS amount, sum AS total, NULL AS min, NULL AS max",
}
# Whether a point adds its whole amount, and whether it is known what it adds.
RULES = f"""
    series IN {{deltas:Array(UInt64)}} AS is_delta,
    at != previous_at AND (is_delta OR if(
        previous_at = 0,
        start < at AND start > {{after:Int64}},
        {is_reset_sql(_POINT, _PREVIOUS, is_monotonic="{monotonic:Bool}")}
    )) AS is_whole,
    at = previous_at AND amount = previous_amount AS is_duplicate,
    NOT is_duplicate AND (previous_at > 0 OR is_whole) AS has_increment,
    at > {{from:Int64}} AND has_increment AS is_known"""
GROUP = "transform(series, {ids:Array(UInt64)}, {groups:Array(UInt32)}, 0)::UInt32"
_WINDOW = "intDiv({at} - {{from:Int64}} - 1, {{step:Int64}})"

_COMMA = ",\n    "

_COLUMNS = [
    Column("group", GROUP, "<u4"),
    Column("window", _WINDOW.format(at="at"), "<i8"),
    Column("amount", "sum(increment)", "<f8"),
]
# An extreme is infinite if it is unknown. Increments without measurements do not count.
_OBSERVATION_COLUMNS = [
    *_COLUMNS,
    Column("total", "sum(total - if(is_whole, 0, previous_total))", "<f8"),
    Column("smallest", "min(multiIf(increment = 0, inf, is_whole, ifNull(min, -inf), -inf))", "<f8"),
    Column("largest", "max(multiIf(increment = 0, -inf, is_whole, ifNull(max, inf), inf))", "<f8"),
]
_OPERATIONS: Mapping[str, tuple[np.ufunc, float]] = {
    "amount": (np.add, 0.0),
    "total": (np.add, 0.0),
    "smallest": (np.minimum, np.inf),
    "largest": (np.maximum, -np.inf),
}

# Points with invalid buckets count as one bucket without bounds.
_HAS_VALID_BUCKETS = (
    "length(counts) = length(bounds) + 1 AND arraySort(bounds) = bounds AND NOT arrayExists(x -> isNaN(x), bounds)"
)
_SIDE = (
    "sumMap(arrayMap(i -> {side}_offset + i, range(length({side}_counts))), arrayMap(x -> x * entry.2, {side}_counts))"
)
# The columns to read, what distinguishes the layout of buckets, and the sums of buckets with the same layout.
_BUCKETS = {
    "metric_histograms": (
        f"if({_HAS_VALID_BUCKETS}, bounds, []) AS layout, if({_HAS_VALID_BUCKETS}, counts, [count]) AS totals",
        "layout",
        "sumForEach(arrayMap(x -> x * entry.2, totals))",
    ),
    "metric_exponential_histograms": (
        "scale, zero_threshold, zero_count, positive_offset, positive_counts, negative_offset, negative_counts",
        "(scale, zero_threshold)",
        f"(sum(zero_count * entry.2), {_SIDE.format(side='positive')}, {_SIDE.format(side='negative')})",
    ),
}


def increments_sql(points: PointRange, *, has_variants: bool) -> str:
    """Return an SQL query for the increments of a metric by group of series and time window.

    has_variants: whether some series have several ids. The parameter `owners` then has the first one for each id.
    """
    is_sum = points.table == "metric_numbers"
    amounts, increment = amount_sql(points, has_variants=has_variants)
    neighbours = ["at", "start", "amount", *([] if is_sum else ["total"])]
    return f"""
WITH{RULES},
    {increment} AS increment
SELECT
    {_COMMA.join(column.selected for column in (_COLUMNS if is_sum else _OBSERVATION_COLUMNS))}
FROM
(
    SELECT
    *,
    {neighbours_sql("previous", "lagInFrame", neighbours)}
    FROM ({points_sql(points, amounts, has_variants)})
    WINDOW neighbours AS (PARTITION BY series ORDER BY at, amount ROWS BETWEEN 1 PRECEDING AND CURRENT ROW)
)
WHERE is_known
GROUP BY _group, _window
"""


def amount_sql(points: PointRange, *, has_variants: bool) -> tuple[str, str]:
    """Return SQL for the columns with the values of a data point, and for its increment."""
    amounts, increment = _AMOUNTS[points.table], "amount - if(is_whole, 0, previous_amount)"
    if points.table != "metric_numbers" or not points.tier_slices:
        return amounts, increment
    # What a rollup has added between its points would count again for each variant.
    added = "if(series IN {variants:Array(UInt64)}, NULL, added)" if has_variants else "added"
    return f"{amounts}, added", f"ifNull({added}, {increment})"


def buckets_sql(points: PointRange, *, has_variants: bool) -> str:
    """Return an SQL query for the increments of histogram buckets by group of series, time window and layout.

    A data point is added to its own time window and, for a difference, subtracted from the window of the next point. If
    both windows are the same, neither is necessary. So only the last points of a series in each window remain.
    """
    columns, layout, sums = _BUCKETS[points.table]
    neighbours = ["at", "start", "amount"]
    return f"""
WITH{RULES},
    next_at > {{from:Int64}} AND NOT is_delta AND NOT ({is_reset_sql(_NEXT, _POINT)}) AS next_differs,
    {_WINDOW.format(at="at")} AS own_window,
    {_WINDOW.format(at="next_at")} AS next_window,
    is_known AND next_differs AND next_window = own_window AS is_continued
SELECT {GROUP} AS grp, entry.1 AS window, {layout} AS layout, {sums} AS sums
FROM
(
    SELECT
    *,
    {neighbours_sql("previous", "lagInFrame", neighbours)},
    {neighbours_sql("next", "leadInFrame", neighbours)}
    FROM ({points_sql(points, f"toFloat64(count) AS amount, {columns}", has_variants)} LIMIT 1 BY series, at)
    WINDOW neighbours AS (PARTITION BY series ORDER BY at ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING)
)
ARRAY JOIN arrayFilter(
    x -> x.2 != 0,
    [
        (own_window, (is_known AND NOT is_continued)::Int64),
        (next_window, -(next_differs AND NOT is_continued)::Int64)
    ]
) AS entry
GROUP BY grp, window, layout
"""


def points_sql(points: PointRange, columns: str, has_variants: bool) -> str:
    sql = f"""
        SELECT series, toUnixTimestamp64Milli(ts) AS at, toUnixTimestamp64Milli(started) AS start, {columns}
        FROM {points.source}
        WHERE {points.condition} AND NOT bitTest(flags, 0) AND NOT isNaN(amount)"""
    owner = "transform(series, {ids:Array(UInt64)}, {owners:Array(UInt64)})"
    return f"SELECT * REPLACE ({owner} AS series) FROM ({sql})" if has_variants else sql


def neighbours_sql(place: str, function: str, names: Sequence[str]) -> str:
    return _COMMA.join(f"{function}({name}) OVER neighbours AS {place}_{name}" for name in names)


@dataclass(frozen=True, slots=True)
class Increments:
    """How much a metric increases, by group of series and time window.

    present: whether a window has a known increment. values: the arrays `amount` (increase of a sum, or number of
    measurements) and, for histograms and summaries, `total`, `smallest` and `largest` of the measurements.
    """

    present: Bools
    values: Mapping[str, Floats]


@dataclass(frozen=True, slots=True)
class IncrementReader:
    """A reader for the increments of one metric.

    steps: the ends of the time windows, each of which is a step long. lookback: how far before the windows a previous
    data point may be, in milliseconds. lookahead: how far to read after them.
    """

    reader: Reader
    metric: QueriedMetric
    steps: Steps
    lookback: int
    lookahead: int = 0

    async def read(self, series: Sequence[Series], group: Integers, groups: int) -> Increments:
        """Return the increments of some series, added up by group.

        group: number of the group to which each series belongs. Raises TooManySamples if there are too many results.
        """
        shape = groups, self.steps.count
        Budget().check_cells(*shape)
        columns = _COLUMNS if self.metric.type == "sum" else _OBSERVATION_COLUMNS
        grids = {column.name: np.full(shape, _OPERATIONS[column.name][1]) for column in columns[2:]}
        present = np.zeros(shape, np.bool_)
        for points, parameters in await self.divide(series, group, COST_OF_NUMBERS):
            sql = increments_sql(points, has_variants="owners" in parameters)
            answer = await self.reader.raw(sql, output="RowBinary", settings={}, **parameters)
            rows = decode_rows(self.reader, answer, columns, Budget())
            place = rows["group"], rows["window"]
            present[place] = True
            for name, grid in grids.items():
                _OPERATIONS[name][0].at(grid, place, rows[name])
        return Increments(present, grids)

    async def read_buckets(self, series: Sequence[Series], group: Integers) -> Mapping[tuple[int, int], list[Bucket]]:
        """Return the buckets of histograms that have measurements, by group and number of the time window."""
        parts: dict[tuple[int, int], list[tuple[Any, Any]]] = defaultdict(list)
        for points, parameters in await self.divide(series, group, _COST_OF_BUCKETS):
            for row in await self.reader.rows(buckets_sql(points, has_variants="owners" in parameters), parameters):
                parts[row["grp"], row["window"]].append((row["layout"], row["sums"]))
        merge = merge_explicit if self.metric.type == "histogram" else _merge_exponential
        return await to_thread.run_sync(lambda: {place: merge(own) for place, own in parts.items()})

    async def divide(
        self, series: Sequence[Series], group: Integers, cost: int
    ) -> list[tuple[PointRange, dict[str, Any]]]:
        """Divide the data points into parts that one database query can read, each with the query's parameters."""
        step = self.steps.step
        start = self.steps.start - step
        after, until = max(1, start - self.lookback) - 1, self.steps.last + self.lookahead
        has_tiers = self.metric.type != "summary"
        slices = await split_by_tier(self.reader, self.steps, step) if has_tiers else []
        rows = points_per_series(self.steps.last - start)
        if slices or (has_tiers and lacks_points(self.reader, after)):
            slices = slices or [TierSlice(None, start, self.steps.last)]
            slices = [*replace_deleted(self.reader, [TierSlice(None, after, start)]), *slices]
            if self.lookahead:
                slices = replace_deleted(self.reader, [*slices, TierSlice(None, self.steps.last, until)])
            record_tiers(self.reader, slices)
            rows = 2 * sum(part.rows_per_series for part in slices)  # rollups keep two points for each of their windows
        parts = []
        kinds = defaultdict(list)
        for s, number in zip(series, group.tolist(), strict=True):
            kinds[s.metric if s.shared_since else None].append((s, number))
        for batch in (batch for kind in kinds.values() for batch in split_into_batches(kind, cost * rows)):
            ids = [series_id for s, _ in batch for series_id in s.ids]
            writers = Writers.of([s for s, _ in batch], for_increase=True)
            table = POINT_TABLES[self.metric.type]
            points = PointRange(table, [self.metric.name], ids, after, until, slices, writers=writers)
            parameters = {
                **points.parameters,
                "groups": [number for s, number in batch for _ in s.ids],
                "deltas": [series_id for s, _ in batch if s.metric.is_delta for series_id in s.ids],
                "monotonic": self.metric.monotonic or self.metric.type != "sum",
                "from": start,
                "step": step,
            }
            # The rollups of a counter that was stored as a gauge have subtracted its resets.
            variants = [s.ids[0] for s, _ in batch if len(s.ids) > 1 or s.metric.monotonic != self.metric.monotonic]
            if variants:
                parameters |= {"variants": variants, "owners": [s.ids[0] for s, _ in batch for _ in s.ids]}
            parts.append((points, parameters))
        return parts


def _merge_exponential(parts: Sequence[tuple[Any, Any]]) -> list[Bucket]:
    return merge_exponential(
        ExponentialCounts(scale, threshold, zero, dict(zip(*positive, strict=True)), dict(zip(*negative, strict=True)))
        for (scale, threshold), (zero, positive, negative) in parts
    )

"""Rates of counters, for which each increment is spread evenly over the time in which it was counted.

A counter rises by 450 in each 45 seconds. Its points, and the parts of their increments in steps of a minute, are:

    point    0:45   1:30        2:15        now, at 2:40
    parts    450    150 | 300   300 | 150   250
    step     600        | 600         | 400 in 40 seconds

Nothing is reported yet for the last 25 seconds. A series keeps its last rate until its next point is overdue, so a
group does not dip while some of its series have not reported. A step that no point covers has no rate.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.metrics.clickhouse.points.columns import Column, PointRange, decode_rows
from spanhouse_query.metrics.clickhouse.tier_coverage import find_resolution
from spanhouse_query.metrics.queries.increments import (
    COST_OF_NUMBERS,
    GROUP,
    RULES,
    IncrementReader,
    amount_sql,
    neighbours_sql,
    points_sql,
)
from spanhouse_query.metrics.series import Series, Steps
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.limits import Budget

# How long a point may take to be stored.
_DELAY_MS = 30_000
# A very short interval, as before the last export of a process, says little about the time after it.
_MAX_INTERVALS = 100
_PATIENCE = f"least(length + {_DELAY_MS}, length * {_MAX_INTERVALS})"
# Otherwise ClickHouse computes the intervals twice: for the last filter, and for the sums.
_SETTINGS = {"query_plan_filter_push_down": 0}
# A rollup dates the sum of delta histograms at the end of its window, but counting ended where the next sum starts.
# Sums with different buckets share a window, and are milliseconds apart.
_END_IN_ROLLUP = """if(
    is_delta AND start < next_start AND next_start < at AND least(next_at - at, at - previous_at) > 1000, next_start, at
)"""

# Increments that end in the same step are added up, unless they begin in different earlier ones. head, tail: their
# parts in the first and the last step. middle: their sum per millisecond, for the steps between.
# reported: the time up to which points cover these steps.
_COLUMNS = [
    Column("group", GROUP, "<u4"),
    Column("first", "min(first_step)", "<i4"),
    Column("last", "last_step", "<i4"),
    Column("reported", "max(ended)", "<i8"),
    Column("head", "sum(increment * greatest((head_step + 1) * {step:Int64} - since, 0) / length)", "<f8"),
    Column("middle", "sum(increment / length)", "<f8"),
    Column("tail", "sum(increment * (until - greatest(since, last_step * {step:Int64})) / length)", "<f8"),
]


async def read_rates(
    increments: IncrementReader, series: Sequence[Series], group: Integers, groups: int
) -> tuple[Floats, Bools]:
    """Return the increase per second by group of series and time step, and where it is known.

    group: number of the group to which each series belongs. Raises TooManySamples if there are too many results.
    """
    reader, steps = increments.reader, increments.steps
    now = reader.now // MILLISECOND_NS
    Budget().check_cells(groups, steps.count)
    amounts, present = np.zeros((groups, steps.count)), np.zeros((groups, steps.count), np.bool_)
    # The first point after the range has a part of the last step.
    lookahead = 0
    if steps.last < now:
        resolution = find_resolution(reader, steps.last)
        lookahead = max(increments.lookback, resolution.window if resolution else 0)
    for points, parameters in await replace(increments, lookahead=lookahead).divide(series, group, COST_OF_NUMBERS):
        parameters |= {"end": min(steps.last, now), "seen_until": min(points.until, now)}
        for sql in _create_statements(points, has_variants="owners" in parameters):
            answer = await reader.raw(sql, output="RowBinary", settings=_SETTINGS, **parameters)
            rows = decode_rows(reader, answer, _COLUMNS, Budget())
            await to_thread.run_sync(_add_parts, rows, steps, amounts, present)
    elapsed = np.clip(now - (steps.instants - steps.step), 1, steps.step)
    return amounts / (elapsed / 1000), present


def _create_statements(points: PointRange, *, has_variants: bool) -> Iterator[str]:
    """Yield queries for `_COLUMNS`. The writers of a shared series have their own intervals after the last rollup."""
    if points.writers is None or points.writers.view != "increments" or has_variants:
        yield _rates_sql(points, has_variants=has_variants)
        return
    rolled_until = max((part.until for part in points.tier_slices if part.tier), default=points.after)
    if earlier := [part for part in points.tier_slices if part.until <= rolled_until]:
        yield _rates_sql(replace(points, tier_slices=earlier), has_variants=False)
    intervals = points.shared(points.writers, rolled_until, points.until).intervals()
    yield _spread_sql(intervals, "false", f"is_last AND {{seen_until:Int64}} - ended <= {_PATIENCE}")


def _rates_sql(points: PointRange, *, has_variants: bool) -> str:
    """Return a query for the series that have one writer, or whose points are merged.

    If points are further apart than the lookback, the first known rate also applies to the time before it. A row of a
    rollup that stands for several intervals applies only to its own time.
    """
    amounts, increment = amount_sql(points, has_variants=has_variants)
    neighbours = [neighbours_sql("previous", "lagInFrame", ["at", "start", "amount"])]
    ended, is_one_interval = "at", "true"
    if points.tier_slices and points.table == "metric_numbers":
        is_one_interval = "added IS NULL"
    elif points.tier_slices:
        amounts, ended, is_one_interval = f"{amounts}, points", _END_IN_ROLLUP, "points = 1"
        neighbours.append(neighbours_sql("next", "leadInFrame", ["at", "start"]))
    # ClickHouse plans an alias again for each use, but a column of a subquery only once.
    intervals = f"""
    WITH{RULES}
    SELECT series, at, previous_at, previous_start, first_at, last_at, is_whole, {increment} AS increment,
        {ended} AS ended, {is_one_interval} AS is_one_interval,
        ended - multiIf(is_whole AND previous_start < start AND start < at, start,
            previous_at = 0 OR previous_at = at, at - 1, previous_at) AS length
    FROM
    (
        SELECT *, {", ".join(neighbours)}, min(at) OVER neighbours AS first_at, max(at) OVER neighbours AS last_at
        FROM ({points_sql(points, amounts, has_variants)})
        WINDOW neighbours AS
            (PARTITION BY series ORDER BY at, amount ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING)
    )
    WHERE has_increment"""
    reaches_back = """previous_at = first_at AND NOT is_whole AND is_one_interval
        AND greatest(previous_start, previous_at - length) <= {after:Int64}"""
    continues = f"at = last_at AND is_one_interval AND {{seen_until:Int64}} - at <= least({_PATIENCE}, at - first_at)"
    return _spread_sql(intervals, reaches_back, continues)


def _spread_sql(intervals: str, reaches_back: str, continues: str) -> str:
    """Return a query that divides increments among the steps.

    An increment was counted in the `length` milliseconds up to `ended`. Its rate applies from `since` to `until`, both
    relative to the start of the range. reaches_back, continues: whether it applies up to the start or end of the range.
    """
    return f"""
WITH toInt32(intDiv(since, {{step:Int64}})) AS first_step, toInt32(intDiv(until - 1, {{step:Int64}})) AS last_step,
    toInt32(least(first_step, last_step - 1)) AS head_step
SELECT {", ".join(column.selected for column in _COLUMNS)}
FROM
(
    SELECT series, increment, length, ended,
        if({reaches_back}, 0, greatest(ended - length - {{from:Int64}}, 0)) AS since,
        if({continues}, {{end:Int64}}, least(ended, {{end:Int64}})) - {{from:Int64}} AS until
    FROM ({intervals})
)
WHERE since < until
GROUP BY _group, last_step, head_step
"""


def _add_parts(rows: NDArray[np.void], steps: Steps, amounts: Floats, present: Bools) -> None:
    """Add rows with `_COLUMNS` to the steps that they touch, from the last step of each row to its first one."""
    row, step, part = np.arange(rows.size), rows["last"].astype(np.int64), rows["tail"]
    while row.size:
        cell = rows["group"][row].astype(np.int64) * steps.count + step
        np.add.at(amounts.reshape(-1), cell, np.ascontiguousarray(part))
        is_reported = steps.start + (step - 1) * steps.step < rows["reported"][row]
        present.reshape(-1)[cell[is_reported]] = True
        has_more = step > rows["first"][row]
        row, step = row[has_more], step[has_more] - 1
        part = np.where(step == rows["first"][row], rows["head"][row], rows["middle"][row] * steps.step)

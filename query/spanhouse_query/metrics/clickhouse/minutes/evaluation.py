"""Evaluation of `rate` and `increase` from per-minute rollups, and the check whether a query can use them."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from anyio import to_thread
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MINUTE_MS

from spanhouse_query.metrics.clickhouse.minutes.increase import MinuteWindows, increases
from spanhouse_query.metrics.clickhouse.minutes.reading import MinuteRollup, read_minutes
from spanhouse_query.metrics.clickhouse.points.evaluation import PointEvaluation
from spanhouse_query.metrics.clickhouse.tier_coverage import rolled_up_until
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.range_functions.rate import MILLISECONDS
from spanhouse_query.metrics.series.source import Series, WindowQuery
from spanhouse_query.store_access.reader import Reader

# Data points of shorter ranges are read as fast. For longer ranges, coarser rollup tiers are faster, where they fit.
_MIN_RANGE, _MAX_RANGE = 2 * HOUR_MS, 8 * DAY_MS


def has_minutes(series: Series) -> bool:
    """Return whether a series has per-minute rollups, which exist only for cumulative counters."""
    metric = series.metric
    return series.part == "value" and len(series.ids) == 1 and metric.monotonic and metric.temporality == "cumulative"


def can_use_minutes(query: WindowQuery, series: Sequence[Series]) -> bool:
    """Return whether per-minute rollups can answer a query faster than raw data points.

    All time windows of the query have to consist of whole minutes. No series may be a native histogram, because results
    from rollups and from data points are merged as numbers.
    """
    steps = query.steps
    boundaries = (steps.start, query.window, steps.step if steps.count > 1 else MINUTE_MS)
    return (
        query.function in ("rate", "increase")
        and _MIN_RANGE <= steps.last - steps.start + query.window <= _MAX_RANGE
        and not any(boundary % MINUTE_MS for boundary in boundaries)
        and any(map(has_minutes, series))
        and not any(s.part == "histogram" for s in series)
    )


async def count_rolled_up_steps(reader: Reader, query: WindowQuery) -> int:
    """Return how many steps of a query, from the first one on, per-minute rollups cover completely.

    Return 0 if rollups do not cover more than half of the steps.
    """
    steps = query.steps
    until = await rolled_up_until(reader, HOUR_MS, _hour_before(steps.start - query.window), _hour_after(steps.last))
    count = min(steps.count, (until - steps.start) // steps.step + 1)
    return count if count * 2 > steps.count else 0


async def evaluate_minutes(
    reader: Reader, points: PointEvaluation, query: WindowQuery, series: Sequence[Series]
) -> Matrix:
    """Evaluate `rate` or `increase` of counters from per-minute rollups.

    points: evaluates the series whose rollups do not give exact results.
    """
    after, until = _hour_before(query.steps.start - query.window), _hour_after(query.steps.last)
    metrics = sorted({s.metric.name for s in series})
    rollup = await read_minutes(reader, metrics, [s.ids[0] for s in series], after, until)
    reader.record_tier("minute")
    windows = MinuteWindows.of(query.steps, query.window, after)
    matrix, remaining = await to_thread.run_sync(_evaluate, rollup, windows, query, series)
    if not remaining:
        return matrix
    return Matrix.concatenate([matrix, await points.evaluate(query, remaining)], query.steps.count)


def _evaluate(
    rollup: MinuteRollup, windows: MinuteWindows, query: WindowQuery, series: Sequence[Series]
) -> tuple[Matrix, list[Series]]:
    values, present = increases(rollup, windows)
    if query.function == "rate":
        values /= query.window / MILLISECONDS
    matrix = Matrix([s.labels for s in series], values, present)
    if rollup.is_sufficient.all():
        return matrix.drop_empty(), []
    remaining = [series[row] for row in np.flatnonzero(~rollup.is_sufficient).tolist()]
    return matrix.take(np.flatnonzero(rollup.is_sufficient)).drop_empty(), remaining


def _hour_before(timestamp: int) -> int:
    return timestamp // HOUR_MS * HOUR_MS


def _hour_after(timestamp: int) -> int:
    return -(-timestamp // HOUR_MS) * HOUR_MS

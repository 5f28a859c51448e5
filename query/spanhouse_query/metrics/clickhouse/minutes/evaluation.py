"""Evaluation of `rate` and `increase` from per-minute rollups, and the check whether a query can use them."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from anyio import to_thread
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MILLISECOND_NS, MINUTE_MS

from spanhouse_query.metrics.clickhouse.minutes.increase import MinuteWindows, increases
from spanhouse_query.metrics.clickhouse.minutes.reading import Hours, read_minutes
from spanhouse_query.metrics.clickhouse.points.evaluation import PointEvaluation
from spanhouse_query.metrics.clickhouse.tier_coverage import lacks_points, rolled_up_until
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.range_functions.rate import MILLISECONDS
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.reader import Reader

# Data points of shorter ranges are read as fast, unless there are many series. For longer ranges, coarser rollup tiers
# are faster, where they fit.
_MIN_RANGE, _MAX_RANGE = 2 * HOUR_MS, 8 * DAY_MS
_MANY_SERIES = 2000


def has_minutes(series: Series) -> bool:
    """Return whether a series has per-minute rollups, which exist only for cumulative counters."""
    metric = series.metric
    return series.part == "value" and len(series.ids) == 1 and metric.monotonic and metric.temporality == "cumulative"


def can_use_minutes(reader: Reader, query: WindowQuery, kinds: Sequence[Sequence[Series]]) -> bool:
    """Return whether per-minute rollups can answer a query faster than raw data points.

    All time windows of the query have to consist of whole minutes. No series may be a native histogram, because results
    from rollups and from data points are merged as numbers. kinds: lists of series that are stored in the same way.
    """
    steps = query.steps
    boundaries = (steps.start, query.window, steps.step if steps.count > 1 else MINUTE_MS)
    counters = sum(len(kind) for kind in kinds if has_minutes(kind[0]))
    has_past_hours = steps.start <= reader.now // MILLISECOND_NS // HOUR_MS * HOUR_MS
    is_needed = lacks_points(reader, steps.start - query.window)
    min_range = 0 if is_needed or (counters >= _MANY_SERIES and has_past_hours) else _MIN_RANGE
    return (
        query.function in ("rate", "increase")
        and min_range <= query.duration <= _MAX_RANGE
        and steps.start - query.window >= reader.minutes_start
        and not any(boundary % MINUTE_MS for boundary in boundaries)
        and counters > 0
        and not any(kind[0].part == "histogram" for kind in kinds)
    )


async def count_rolled_up_steps(reader: Reader, query: WindowQuery) -> int:
    """Return how many steps of a query, from the first one on, per-minute rollups cover completely.

    Return 0 if rollups do not cover more than half of the steps.
    """
    steps, hours = query.steps, Hours.of(query)
    until = await rolled_up_until(reader, HOUR_MS, hours.after, hours.until)
    count = min(steps.count, (until - steps.start) // steps.step + 1)
    return count if count * 2 > steps.count else 0


@dataclass(frozen=True, slots=True)
class MinuteEvaluation:
    """An evaluator of `rate` and `increase` of counters that reads per-minute rollups.

    points: evaluates the series whose rollups do not give exact results.
    """

    reader: Reader
    points: PointEvaluation

    async def evaluate(self, query: WindowQuery, series: Sequence[Series]) -> Matrix:
        """Return a row for each series that has a result."""
        hours = Hours.of(query)
        rollup = await read_minutes(self.reader, series, hours, is_complete=self.points.is_complete(series))
        self.reader.record_tier("minute")
        windows = MinuteWindows.of(query, hours)
        values, present = await to_thread.run_sync(increases, rollup, windows)
        present[~rollup.is_sufficient] = False
        if query.function == "rate":
            values /= query.window / MILLISECONDS
        matrix = Matrix([s.labels for s in series], values, present).drop_empty()
        remaining = [series[row] for row in np.flatnonzero(~rollup.is_sufficient).tolist()]
        if not remaining:
            return matrix
        return Matrix.concatenate([matrix, await self.points.evaluate(query, remaining)], query.steps.count)

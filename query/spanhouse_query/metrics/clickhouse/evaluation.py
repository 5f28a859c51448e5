"""Evaluation of PromQL range functions, such as `rate`, from the stored data that needs the fewest rows.

The choices are per-minute rollups, coarser rollups (tiers) and raw data points.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial

from anyio import to_thread
from spanhouse_runtime.concurrently import run_all

from spanhouse_query.metrics.clickhouse.minutes.evaluation import (
    MinuteEvaluation,
    can_use_minutes,
    count_rolled_up_steps,
    has_minutes,
)
from spanhouse_query.metrics.clickhouse.minutes.reading import Hours
from spanhouse_query.metrics.clickhouse.points.evaluation import PointEvaluation
from spanhouse_query.metrics.clickhouse.points.tier_points import can_use_histogram_points
from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice, points_per_series, split_by_tier
from spanhouse_query.metrics.clickhouse.tiers.evaluation import can_use_tiers, evaluate_tiers, rows_per_window
from spanhouse_query.metrics.series.aggregation import GroupAggregator
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.selector import Alternatives
from spanhouse_query.metrics.series.source import Grouping, Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.reader import Reader

# Limits of one read.
_MAX_SERIES = 20_000
_MAX_ROWS = 4_000_000
_MAX_VALUES = 4_000_000
# Answers from per-minute rollups then nearly fill 64 MiB. The embedded engine doubles its buffer for a larger one.
_BYTES_PER_ROW = 16

_CONCURRENT_READS = 2


@dataclass(frozen=True, slots=True)
class _Strategy:
    """A way to evaluate a PromQL range function for stored series, such as from raw data points.

    accepts: returns whether the strategy works for a series. rows_per_series: usual number of database rows to read for
    each series.
    """

    accepts: Callable[[Series], bool]
    rows_per_series: int
    evaluate: Callable[[Sequence[Series]], Awaitable[Matrix]]


@dataclass(frozen=True, slots=True)
class Result:
    """The result of a PromQL range function. uses_minutes: whether per-minute rollups were read for it."""

    matrix: Matrix
    uses_minutes: bool


@dataclass(frozen=True, slots=True)
class Evaluation:
    """An evaluator of PromQL range functions, such as `rate`, for the series that a selector matched.

    kinds: the series, in lists that one database query can read together.
    point_matchers: conditions on the labels `le` and `quantile`. is_complete: whether these are all series of their
    metrics.
    """

    reader: Reader
    budget: Budget
    kinds: Sequence[Sequence[Series]]
    point_matchers: Alternatives
    is_complete: bool
    grouping: Grouping | None

    async def split_by_tier(self, query: WindowQuery) -> Sequence[TierSlice]:
        """Split the time range of a query into slices, each with the rollup table to read.

        Return an empty list if the query should not use these rollups.
        """
        has_tiers = any(
            can_use_tiers(series, query) or can_use_histogram_points(series, query) for series in self._examples
        )
        if self.can_use_minutes(query) or not has_tiers:
            return []
        return await split_by_tier(self.reader, query.steps, query.window)

    async def evaluate(self, query: WindowQuery, slices: Sequence[TierSlice]) -> Result:
        """Evaluate a PromQL range function from rollups or raw data points.

        If there are `slices`, the rollup table of each slice is read. Otherwise, per-minute rollups are read where they
        exist, and raw data points elsewhere.
        """
        uses_minutes = not slices and self.can_use_minutes(query)
        count = await count_rolled_up_steps(self.reader, query) if uses_minutes else 0
        matrices = []
        for steps, strategies in zip(
            query.steps.split(count), (self._minute_strategies, self._strategies), strict=True
        ):
            if steps is not None:
                part = replace(query, steps=steps)
                matrices.append(await self._read(part, strategies(part, slices)))
        return Result(matrices[0] if len(matrices) == 1 else Matrix.join_steps(matrices), uses_minutes=count > 0)

    def can_use_minutes(self, query: WindowQuery) -> bool:
        return can_use_minutes(self.reader, query, self.kinds)

    @property
    def _points(self) -> PointEvaluation:
        complete_kinds = self.kinds if self.is_complete else ()
        return PointEvaluation(self.reader, self.budget, self.point_matchers, complete_kinds=complete_kinds)

    @property
    def _examples(self) -> list[Series]:
        """One series of each kind. All other series of the kind can be evaluated in the same way."""
        return [kind[0] for kind in self.kinds]

    async def _read(self, query: WindowQuery, strategies: Sequence[_Strategy]) -> Matrix:
        """Evaluate a PromQL range function for the selected series.

        Each kind of series is read with the first strategy, such as rollups or raw data points, that supports this
        kind.
        """
        steps = query.steps.count
        reads: list[Callable[[], Awaitable[Matrix]]] = []
        for kind in self.kinds:
            strategy = next(strategy for strategy in strategies if strategy.accepts(kind[0]))
            reads += [
                partial(strategy.evaluate, batch)
                for batch in split_into_batches(kind, strategy.rows_per_series, steps=steps)
            ]
        groups = GroupAggregator(steps, self.grouping)
        for first in range(0, len(reads), _CONCURRENT_READS):
            for matrix in await run_all([read() for read in reads[first : first + _CONCURRENT_READS]]):
                await to_thread.run_sync(groups.add, matrix)
            self.budget.check_cells(groups.rows, steps)
        return groups.matrix()

    def _minute_strategies(self, query: WindowQuery, slices: Sequence[TierSlice]) -> list[_Strategy]:
        minutes = MinuteEvaluation(self.reader, self._points)
        rows = Hours.of(query).bytes_per_series // _BYTES_PER_ROW
        strategy = _Strategy(has_minutes, rows, partial(minutes.evaluate, query))
        return [strategy, *self._strategies(query, slices)]

    def _strategies(self, query: WindowQuery, slices: Sequence[TierSlice]) -> list[_Strategy]:
        points = _Strategy(lambda _: True, points_per_series(query.duration), partial(self._points.evaluate, query))
        if not slices:
            return [points]
        rows = sum(part.rows_per_series for part in slices)
        histogram_points = replace(self._points, tier_slices=slices)
        return [
            _Strategy(
                lambda series: can_use_tiers(series, query),
                rows * rows_per_window(query),
                partial(evaluate_tiers, self.reader, slices, query, self.budget),
            ),
            # Rollup tiers keep two points of histograms for each window.
            _Strategy(
                lambda series: can_use_histogram_points(series, query),
                2 * rows,
                partial(histogram_points.evaluate, query),
            ),
            points,
        ]


def split_into_batches[T](series: Sequence[T], rows_per_series: int, *, steps: int = 1) -> Iterator[Sequence[T]]:
    """Split series into batches that are small enough for one database query.

    If a single batch is enough, yield the `series` object itself.
    """
    size = max(1, min(_MAX_SERIES, _MAX_ROWS // max(rows_per_series, 1), _MAX_VALUES // steps))
    if size >= len(series):
        yield series
        return
    for first in range(0, len(series), size):
        yield series[first : first + size]

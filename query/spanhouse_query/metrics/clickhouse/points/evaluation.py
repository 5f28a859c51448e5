"""PromQL range functions over raw data points, computed by ClickHouse where possible and otherwise with numpy."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from anyio import to_thread
from spanhouse_runtime.units import round_up

from spanhouse_query.metrics.clickhouse.points.columns import PointRange, Writers
from spanhouse_query.metrics.clickhouse.points.engine_functions import evaluate_in_engine, is_supported
from spanhouse_query.metrics.clickhouse.points.histograms import read_histograms
from spanhouse_query.metrics.clickhouse.points.numbers import LabeledSamples, read_numbers
from spanhouse_query.metrics.clickhouse.shared_series import describe_shared
from spanhouse_query.metrics.clickhouse.target_info import target_info_samples
from spanhouse_query.metrics.clickhouse.tier_coverage import (
    TierSlice,
    find_resolution,
    lacks_points,
    record_tiers,
    replace_deleted,
)
from spanhouse_query.metrics.series.labels import Labels
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.metric import POINT_TABLES
from spanhouse_query.metrics.series.native_histograms.functions import (
    FLOAT_FUNCTIONS,
    HistogramSamples,
    apply_float_function,
    apply_histogram_function,
)
from spanhouse_query.metrics.series.range_functions import RANGE_FUNCTIONS, apply_range_function
from spanhouse_query.metrics.series.resolution import find_current
from spanhouse_query.metrics.series.samples import Samples
from spanhouse_query.metrics.series.selector import Alternatives
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.reader import Reader

INSTANT_FUNCTIONS = ("instant", "timestamp")
"""The functions of the newest sample, whose window is only the greatest age of this sample."""


def has_rollups(series: Series) -> bool:
    return series.metric.type != "summary" and series.part != "info"


@dataclass(frozen=True, slots=True)
class PointEvaluation:
    """An evaluator of PromQL range functions that reads raw data points.

    All series of a call have the same metric type and temporality. point_matchers: conditions on the labels `le` and
    `quantile`. tier_slices: parts of the time range, if rollups replace raw data points of histograms. complete_kinds:
    lists of series that are all series of their metrics, so that the database query does not need their IDs.
    """

    reader: Reader
    budget: Budget
    point_matchers: Alternatives = ((),)
    tier_slices: Sequence[TierSlice] = ()
    complete_kinds: Sequence[Sequence[Series]] = ()

    async def evaluate(self, query: WindowQuery, series: Sequence[Series]) -> Matrix:
        """Evaluate a PromQL range function for some series. Series without a result are left out."""
        after, until = query.steps.start - query.window, query.steps.last
        if not is_supported(query, series[0]) or lacks_points(self.reader, after):
            return await self._evaluate_samples(query, series)
        points = self._points(series, after, until)
        result = await evaluate_in_engine(self.reader, points, series, query, is_complete=self.is_complete(series))
        if not result.remaining:
            return result.matrix
        remaining = await self._evaluate_samples(query, result.remaining)
        return Matrix.concatenate([result.matrix, remaining], query.steps.count)

    def is_complete(self, series: Sequence[Series]) -> bool:
        """Return whether a list is known to have all series of its metrics."""
        return any(series is kind for kind in self.complete_kinds)

    async def read_numbers(
        self, series: Sequence[Series], after: int, until: int, *, with_start_ts: bool = False, as_totals: bool = False
    ) -> LabeledSamples:
        """Read the numeric samples of series in the time range (after, until], in unix milliseconds.

        as_totals: whether deleted points are replaced by their sum in each rollup window, not by the first and last.
        """
        if series[0].part == "info":
            return LabeledSamples([s.labels for s in series], target_info_samples(series, after, until))
        points = self._points(series, after, until, for_increase=with_start_ts, as_totals=as_totals)
        return await read_numbers(
            self.reader, points, series, self.point_matchers, self.budget, with_start_ts=with_start_ts
        )

    async def read_histograms(
        self, series: Sequence[Series], after: int, until: int, *, for_increase: bool = False
    ) -> HistogramSamples:
        """Read the native histograms of series in the time range (after, until], in unix milliseconds."""
        points = self._points(series, after, until, for_increase=for_increase)
        return await read_histograms(self.reader, points, series, self.budget)

    async def _evaluate_samples(self, query: WindowQuery, series: Sequence[Series]) -> Matrix:
        resolution = find_resolution(self.reader, query.steps.start - query.window)
        if resolution and query.function in INSTANT_FUNCTIONS and has_rollups(series[0]):
            return await self._evaluate_newest(query, series, resolution.window)
        matrix, _ = await self._apply(query, series, query.steps.last)
        return matrix.drop_empty()

    async def _evaluate_newest(self, query: WindowQuery, series: Sequence[Series], unit: int) -> Matrix:
        """Evaluate a function of the newest sample from a rollup with windows of `unit` milliseconds."""
        widened = replace(query, window=query.window + unit)
        matrix, samples = await self._apply(widened, series, round_up(query.steps.last, unit))
        metric = series[0].metric
        if metric.is_delta and metric.type != "sum":  # these have one sample for each window, at its end
            return matrix.drop_empty()
        is_current = await to_thread.run_sync(find_current, samples, query.steps, query.window, unit)
        return matrix.mask(is_current).drop_empty()

    async def _apply(self, query: WindowQuery, series: Sequence[Series], until: int) -> tuple[Matrix, Samples]:
        """Read the samples up to a time, and return the results of a function with them. Both have the same rows."""
        after, deltas = query.steps.start - query.window, series[0].metric.is_delta
        uses_start_ts = RANGE_FUNCTIONS[query.function].uses_start_ts
        if series[0].shared_since and not series[0].metric.is_level:
            if query.function == "irate":  # the last two points can be those of different writers
                query = replace(query, function="rate")
            elif query.plain.function == "resets":  # each increment looks like a restart
                uses_start_ts = False
        is_raw = not (self.tier_slices or lacks_points(self.reader, after))
        # Increments are deltas, whose sum needs no extrapolation. Rollups from before the overlap have none.
        adds_increments = uses_start_ts and is_raw and bool(series[0].shared_since) and not series[0].metric.is_level
        if adds_increments:
            series = [replace(s, shared_since=dict.fromkeys(s.ids, 0)) for s in series]
        adds = deltas or adds_increments
        if series[0].part == "histogram":
            native = await self.read_histograms(series, after, until, for_increase=uses_start_ts)
            labels = [s.labels for s in series]
            matrix = await to_thread.run_sync(lambda: _evaluate_histograms(query, labels, native, deltas=adds))
            return matrix, native.samples
        numbers = await self.read_numbers(
            series, after, until, with_start_ts=uses_start_ts and not deltas, as_totals=uses_start_ts and deltas
        )
        return await to_thread.run_sync(lambda: _evaluate_numbers(query, numbers, deltas=adds)), numbers.samples

    def _points(
        self, series: Sequence[Series], after: int, until: int, *, for_increase: bool = False, as_totals: bool = False
    ) -> PointRange:
        metrics = sorted({s.metric.name for s in series})
        ids = [series_id for s in series for series_id in s.ids]
        table, resolution = POINT_TABLES[series[0].metric.type], find_resolution(self.reader, after)
        writers = Writers.of(series, for_increase=for_increase)
        is_total = series[0].shared_since and not (
            for_increase or series[0].metric.is_level or series[0].metric.is_delta
        )
        if is_total and (resolution or not writers):
            self.reader.warn(describe_shared(series[0].metric.name, "so only their increases add up"))
        if self.tier_slices or resolution is None or not has_rollups(series[0]):
            return PointRange(table, metrics, ids, after, until, self.tier_slices, writers=writers)
        # The rollup has the first and the last point of each window, also of the one that contains `until`.
        slices = replace_deleted(self.reader, [TierSlice(None, after, round_up(until, resolution.window))])
        record_tiers(self.reader, slices)
        return PointRange(table, metrics, ids, after, until, slices, ids if as_totals else (), writers)


def _evaluate_numbers(query: WindowQuery, numbers: LabeledSamples, *, deltas: bool) -> Matrix:
    values, present = apply_range_function(
        query.function, numbers.samples, query.steps, query.window, query.parameters, deltas=deltas
    )
    return Matrix(numbers.labels, values, present)


def _evaluate_histograms(
    query: WindowQuery, labels: Sequence[Labels], native: HistogramSamples, *, deltas: bool = False
) -> Matrix:
    """Apply a PromQL range function to samples that are native histograms.

    deltas: whether the metric has delta temporality.
    """
    if query.function in FLOAT_FUNCTIONS:
        values, present = apply_float_function(query, native)
        return Matrix(labels, values, present)
    histograms = apply_histogram_function(query, native, deltas=deltas)
    blank = Matrix.blank(labels, query.steps.count)
    return Matrix(labels, blank.values, blank.present, histograms)

"""Evaluation of metric queries, which depends on the type of the metric and the requested aggregation."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.queries.histograms import Distribution, Estimate
from spanhouse_query.metrics.queries.increments import IncrementReader
from spanhouse_query.metrics.queries.metric_lookup import QueriedMetric
from spanhouse_query.metrics.queries.plan import INCREASES, Plan, quantile_of
from spanhouse_query.metrics.queries.rates import read_rates
from spanhouse_query.metrics.queries.series_selection import group_labels
from spanhouse_query.metrics.series import Grouping, Labels, Matrix, Selection, Steps, WindowQuery
from spanhouse_query.metrics.series.aggregation import aggregate, aggregate_rows, group_series
from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.trends import moving_average
from spanhouse_query.store_access.reader import Reader

MAX_POINTS = 500_000


@dataclass(frozen=True, slots=True)
class QueryResult:
    """The values of each group of series in every time window.

    truncated: whether groups are missing because of the limit. low, high: bounds of each value, if the values are
    estimates. previous: values of an earlier time range, for the same groups.
    lacks_bounds: whether percentiles leave out measurements, because their histograms have no bounds.
    """

    values: Matrix
    truncated: bool = False
    low: Matrix | None = None
    high: Matrix | None = None
    previous: Matrix | None = None
    lacks_bounds: bool = False

    def compare(self, earlier: QueryResult) -> QueryResult:
        """Add the values of an earlier time range, with the groups that only this range has."""
        steps = self.values.shape[1]
        both = Matrix.join_steps([self.values, earlier.values])
        return replace(
            self,
            values=both.select_steps(slice(steps)),
            previous=both.select_steps(slice(steps, None)),
            truncated=self.truncated or earlier.truncated,
        )


@dataclass(frozen=True, slots=True)
class MetricQuery:
    """A query for the series of one metric.

    selection: the stored series. Their labels are those of their group, and an ID.
    group_by: names of all labels that groups can have.
    staleness: how long the last value of a series is valid, in milliseconds.
    limit: maximum number of groups, those with the greatest values first.
    averaged_steps: number of time windows in each moving average; 1 for no smoothing.
    """

    reader: Reader
    metric: QueriedMetric
    selection: Selection
    group_by: Sequence[str]
    plan: Plan
    staleness: int
    limit: int
    averaged_steps: int = 1

    async def evaluate(self, steps: Steps) -> QueryResult:
        """Return the values of each group of series in every time window.

        steps: the ends of the windows, each of which is a step long. A window has the data points after its start, up
        to and including its end, because a data point describes the time before its timestamp. Results beyond the range
        of floats are infinite. Raises Problem (422) for too many points.
        """
        if not self.selection.series:
            return QueryResult(Matrix.empty(steps.count))
        with np.errstate(all="ignore"):
            result = await self._evaluate(replace(steps, start=steps.start - (self.averaged_steps - 1) * steps.step))
            _check_size(len(result.values.labels), steps)
            if self.averaged_steps == 1:
                return result
            averages = await to_thread.run_sync(moving_average, result.values.nan_filled, self.averaged_steps)
        averages = averages[:, -steps.count :]
        return replace(result, values=Matrix(result.values.labels, averages, ~np.isnan(averages)), low=None, high=None)

    async def _evaluate(self, steps: Steps) -> QueryResult:
        plan = self.plan
        if plan.over_time is None and (plan.quantile is not None or plan.aggregation in ("min", "max")):
            return await self._estimate(steps)
        if plan.over_time is None or (plan.over_time in INCREASES and plan.aggregation in ("sum", *INCREASES)):
            values = await self._add_up(steps)
        else:
            values = await self._aggregate_series(steps, plan.over_time)
        values = values.drop_empty()
        is_finite = values.present & np.isfinite(values.values)
        means = np.where(is_finite, values.values, 0.0).sum(axis=1) / is_finite.sum(axis=1)
        order = self._sort_groups(values.labels, means)
        return QueryResult(values.take(order[: self.limit]), len(order) > self.limit)

    async def _add_up(self, steps: Steps) -> Matrix:
        """Add up the increments of counters, or the measurements in histograms and summaries, by group of series."""
        labels, group = self._groups
        if self.plan.over_time is not None or self.plan.aggregation not in ("sum", "avg"):
            return await self._increases(labels, group, steps)
        increments = await self._reader(steps).read(self.selection.series, group, len(labels))
        total, present = increments.values["total"], increments.present
        if self.plan.aggregation == "avg":
            count = increments.values["amount"]
            total, present = total / count, count > 0
        return Matrix(labels, total, present & ~np.isnan(total))

    async def _estimate(self, steps: Steps) -> QueryResult:
        """Estimate percentiles, minimum or maximum of the measurements in histograms.

        Only the groups of series with the most measurements are evaluated.
        """
        labels, group = self._groups
        reader = self._reader(steps)
        increments = await reader.read(self.selection.series, group, len(labels))
        counts = increments.values["amount"]
        order = self._sort_groups(labels, counts.sum(axis=1))
        order = order[(counts[order] > 0).any(axis=1)]
        selected = order[: self.limit]
        _check_size(len(selected), steps)  # before buckets are read, which take much more memory
        row_of_group = np.full(len(labels), -1)
        row_of_group[selected] = np.arange(len(selected))
        rows = row_of_group[group]
        members = [s for s, row in zip(self.selection.series, rows.tolist(), strict=True) if row >= 0]
        buckets = await reader.read_buckets(members, rows[rows >= 0])
        smallest, largest = (increments.values[name][selected] for name in ("smallest", "largest"))

        def estimate() -> QueryResult:
            value, low, high = (Matrix.blank([labels[row] for row in selected], steps.count) for _ in range(3))
            for place, own_buckets in buckets.items():
                is_exponential = self.metric.type == "exponential_histogram"
                distribution = Distribution(own_buckets, smallest[place], largest[place], geometric=is_exponential)
                for matrix, number in zip((value, low, high), self._measurement(distribution) or (), strict=False):
                    if number is not None:
                        matrix.values[place], matrix.present[place] = number, True
            lacks_bounds = self.plan.quantile is not None and not all(
                bucket.has_bound for own_buckets in buckets.values() for bucket in own_buckets
            )
            return QueryResult(value, len(order) > self.limit, low, high, lacks_bounds=lacks_bounds)

        return await to_thread.run_sync(estimate)

    def _measurement(self, distribution: Distribution) -> Estimate | None:
        if self.plan.quantile is not None:
            return distribution.quantile(self.plan.quantile)
        return distribution.minimum if self.plan.aggregation == "min" else distribution.maximum

    async def _aggregate_series(self, steps: Steps, over_time: str) -> Matrix:
        """Compute one value for each series and time window, and aggregate these values by group."""
        if over_time in INCREASES:
            series = self.selection.series
            matrix = await self._increases([s.labels for s in series], np.arange(len(series)), steps)
        elif over_time == "last":
            matrix = await self._apply_at_ends("instant", steps)
        elif (quantile := quantile_of(over_time)) is not None:
            matrix = await self._apply("quantile_over_time", steps, steps.step, quantile)
        else:
            matrix = await self._apply(f"{over_time}_over_time", steps, steps.step)
        if self.plan.aggregation != "last":
            return await to_thread.run_sync(_aggregate, matrix, self.plan)
        timestamps = await self._apply_at_ends("timestamp", steps)
        return await to_thread.run_sync(_newest_values, matrix, timestamps)

    async def _apply_at_ends(self, function: str, steps: Steps) -> Matrix:
        """Apply a PromQL function to the newest data point at the end of each past time window.

        This data point may be older than the window, but not stale. The current window ends now. Future windows have no
        value.
        """
        now = self.reader.now // MILLISECOND_NS
        past, others = steps.split(int(np.count_nonzero(steps.instants <= now)))
        parts = [] if past is None else [await self._apply(function, past, self.staleness)]
        if others is not None and others.start - steps.step < now:
            parts.append(await self._apply(function, Steps.at(now), self.staleness))
        missing = steps.count - sum(part.shape[1] for part in parts)
        return Matrix.join_steps([*parts, Matrix.empty(missing)])

    async def _apply(self, function: str, steps: Steps, window: int, *parameters: float) -> Matrix:
        query = WindowQuery(function, steps, window, parameters)
        return await StoredMetrics(self.reader).evaluate(self.selection, query)

    @property
    def _groups(self) -> tuple[list[Labels], Integers]:
        """The labels of all groups, and the number of the group to which each series belongs."""
        return group_series([s.labels for s in self.selection.series], group_labels)

    def _reader(self, steps: Steps) -> IncrementReader:
        return IncrementReader(self.reader, self.metric, steps, self.staleness)

    async def _increases(self, labels: Sequence[Labels], group: Integers, steps: Steps) -> Matrix:
        """Return the increments of each group of series, or their rates if the query asks for these."""
        reader, series = self._reader(steps), self.selection.series
        if "rate" in (self.plan.aggregation, self.plan.over_time):
            return Matrix(labels, *await read_rates(reader, series, group, len(labels)))
        increments = await reader.read(series, group, len(labels))
        return Matrix(labels, increments.values["amount"], increments.present)

    def _sort_groups(self, labels: Sequence[Labels], sizes: Floats) -> NDArray[np.intp]:
        """Return the order of groups by descending size. Groups of equal size are sorted by their attributes."""
        keys = np.nan_to_num(-sizes, nan=np.inf).tolist()
        attributes = [[(name not in own, own.get(name, "")) for name in self.group_by] for own in labels]
        return np.array(sorted(range(len(labels)), key=lambda row: (keys[row], attributes[row])), np.intp)


def _check_size(groups: int, steps: Steps) -> None:
    """Raise Problem (HTTP status 422) if a response would have too many points."""
    if groups * steps.count > MAX_POINTS:
        raise query_too_large(f"more than {MAX_POINTS:,} points; use a lower limit or a longer step")


def _aggregate(matrix: Matrix, plan: Plan) -> Matrix:
    """Aggregate the series of each group. If one of the values is NaN, the result is NaN."""
    quantile = plan.quantile
    if quantile is None:
        result = aggregate(matrix, Grouping(plan.aggregation, group_labels))  # type: ignore[arg-type]
    else:
        result = aggregate_rows(matrix, group_labels, lambda rows: _quantile(matrix.take(rows), quantile))
    if plan.aggregation == "count":
        return result
    nan = replace(matrix, values=np.where(np.isnan(matrix.values), np.nan, 0.0))
    return replace(result, values=result.values + aggregate(nan, Grouping("sum", group_labels)).values)


def _quantile(matrix: Matrix, q: float) -> Floats:
    """Return the quantile of all series at each time step (type 7 of Hyndman and Fan)."""
    ascending = np.sort(np.where(matrix.present, matrix.values, np.inf), axis=0)
    rank = np.maximum(matrix.present.sum(axis=0) - 1, 0) * q
    below, above = (
        ascending[place.astype(np.int64), np.arange(rank.size)] for place in (np.floor(rank), np.ceil(rank))
    )
    return np.asarray(np.where(below == above, below, below + (above - below) * (rank % 1)))


def _newest_values(values: Matrix, timestamps: Matrix) -> Matrix:
    """Return the value with the latest timestamp in each group of series, for every time window."""
    steps = values.shape[1]
    both = Matrix.join_steps([values, timestamps])
    values, timestamps = both.select_steps(slice(steps)), both.select_steps(slice(steps, None))
    ts = np.where(timestamps.present, timestamps.values, -np.inf)
    return aggregate_rows(
        values, group_labels, lambda rows: values.values[rows[ts[rows].argmax(axis=0)], np.arange(steps)]
    )

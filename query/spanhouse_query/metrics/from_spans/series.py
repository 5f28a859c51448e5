"""Evaluation of counters from spans as PromQL series of numbers, classic histograms or native histograms."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache, partial

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.sketches import BUCKETS_PER_OCTAVE, ZERO_BUCKET, bucket_midpoints
from spanhouse_runtime.units import MILLISECOND_NS, SECOND_NS

from spanhouse_query.metrics.clickhouse.points.numbers import number_label
from spanhouse_query.metrics.from_spans.counters import GROWTH_FUNCTIONS, RATES, Bools, Counters
from spanhouse_query.metrics.from_spans.counts import Counts, Floats, Integers
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.from_spans.timeline import Timeline
from spanhouse_query.metrics.series.labels import METRIC_NAME, LabelKey, Labels
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.native_histograms.arithmetic import HistogramArray
from spanhouse_query.metrics.series.native_histograms.functions import (
    FLOAT_FUNCTIONS,
    HistogramSamples,
    apply_float_function,
    apply_histogram_function,
)
from spanhouse_query.metrics.series.native_histograms.matrix import Buckets, HistogramMatrix
from spanhouse_query.metrics.series.range_functions import apply_range_function
from spanhouse_query.metrics.series.raw_samples import split_histogram_series, split_series
from spanhouse_query.metrics.series.source import RawSeries
from spanhouse_query.metrics.series.window_query import WindowQuery

_NATIVE_SCHEMA = 8
_MAX_CELLS = 4_000_000
"""Numbers that are computed at once: 32 MB."""

# Bounds of classic histograms in nanoseconds: from 16 µs to 275 s, two for each octave. They are bounds of the sketch's
# buckets, too, so that the counts are exact.
_BOUNDS = tuple(2 ** (half_octaves / 2) for half_octaves in range(2 * 14, 2 * 38 + 1))
# The connector's defaults. Each is moved to the nearest bound of the sketch, which is at most 1.1 % away.
_CONNECTOR_BOUNDS = tuple(
    milliseconds * MILLISECOND_NS
    for milliseconds in (2, 4, 6, 8, 10, 50, 100, 200, 400, 800, 1000, 1400, 2000, 5000, 10_000, 15_000)
)


@lru_cache(maxsize=256)
def list_les(metric: SpanMetric) -> Sequence[str]:
    """Return the values of the label `le` of a classic histogram, ascending."""
    defaults = (number_label(float(f"{bound / metric.unit_ns:.6g}")) for bound in _bounds(metric))
    return (*(metric.les or defaults), "+Inf")


def _bounds(metric: SpanMetric) -> Sequence[float]:
    if metric.les:
        return [min(max(float(le) * metric.unit_ns, 1), 2**63) for le in metric.les]
    return _CONNECTOR_BOUNDS if metric.is_of_connector else _BOUNDS


@dataclass(frozen=True, slots=True)
class NumberSeries:
    """PromQL series of numbers, computed from counters of calls or spans.

    labels: the labels of each series in `counters`. columns: the columns of `counters` to return, with the labels that
    each column adds. sums_columns: whether to add up the rates of all columns.
    """

    labels: Sequence[Labels]
    counters: Counters
    columns: Mapping[int, Labels]
    sums_columns: bool = False

    def evaluate(self, query: WindowQuery) -> Matrix:
        """Evaluate a PromQL range function. The result has a row for each series and column of the counters."""
        if query.function not in GROWTH_FUNCTIONS:
            samples = self.counters.samples(_flatten(self._select(self.counters.cumulative())))
            values, is_present = apply_range_function(
                query.function, samples, query.steps, query.window, query.parameters
            )
            return Matrix(self._row_labels(), values, is_present).drop_empty()
        increase, is_present = self.counters.grow(query)
        if query.function not in RATES:
            increase = np.repeat(increase, len(self.columns), axis=2)
        elif self.sums_columns:
            return Matrix(self.labels, self._select(increase).sum(axis=2), is_present).drop_empty()
        else:
            increase = self._select(increase)
        is_present = np.repeat(is_present, len(self.columns), axis=0)
        return Matrix(self._row_labels(), _flatten(increase), is_present).drop_empty()

    def samples(self, after: int, until: int) -> Sequence[RawSeries]:
        """Return the samples of the series in the time range (after, until], in unix milliseconds."""
        samples = self.counters.samples(_flatten(self._select(self.counters.cumulative())))
        return split_series(self._row_labels(), samples.filter((samples.ts > after) & (samples.ts <= until)))

    def _select(self, values: Floats) -> Floats:
        return values if len(self.columns) == values.shape[2] else values[:, :, list(self.columns)]

    def _row_labels(self) -> list[Labels]:
        return [{**own, **column_labels} for own in self.labels for column_labels in self.columns.values()]


def _flatten(values: Floats) -> Floats:
    """Reshape an array from (series, steps, columns) to (series and columns, steps)."""
    series, steps, columns = values.shape
    return values.transpose(0, 2, 1).reshape(series * columns, steps)


@dataclass(frozen=True, slots=True)
class HistogramSeries:
    """PromQL series of native histograms, computed from counters of calls or spans.

    The columns of `counters` are the sum of the durations in seconds, the number of durations of 0, and a bucket for
    each of `indexes`.
    """

    labels: Sequence[Labels]
    counters: Counters
    indexes: Integers

    def evaluate(self, query: WindowQuery) -> Matrix:
        """Evaluate a PromQL range function. The result has a row for each series."""
        if query.function in GROWTH_FUNCTIONS:
            increase, is_present = self.counters.grow(query)
            if query.function in RATES:
                return self._to_matrix(self._build_histograms(increase, is_present))
            return Matrix(self.labels, increase[:, :, 0], is_present).drop_empty()
        samples = self._samples()
        if query.function in FLOAT_FUNCTIONS:
            values, is_present = apply_float_function(query, samples)
            return Matrix(self.labels, values, is_present).drop_empty()
        histograms = apply_histogram_function(query, samples)
        return Matrix.empty(query.steps.count) if histograms is None else self._to_matrix(histograms)

    def samples(self, after: int, until: int) -> Sequence[RawSeries]:
        """Return the samples of the series in the time range (after, until], in unix milliseconds."""
        native = self._samples()
        rows = (native.samples.ts > after) & (native.samples.ts <= until)
        in_range = HistogramSamples(native.samples.filter(rows), native.histograms.take(np.flatnonzero(rows)))
        return split_histogram_series(self.labels, in_range)

    def _samples(self) -> HistogramSamples:
        is_active = self.counters.is_active
        histograms = self._build_histograms(self.counters.cumulative(), is_active)
        samples = self.counters.samples(histograms.count)
        return HistogramSamples(samples, HistogramArray.from_matrix(histograms).take(np.flatnonzero(is_active)))

    def _build_histograms(self, values: Floats, is_present: Bools) -> HistogramMatrix:
        row, step, column = np.nonzero((values[:, :, 2:] > 0) & is_present[:, :, np.newaxis])
        buckets = Buckets(
            row * is_present.shape[1] + step,
            np.ones(row.size, np.int64),
            self.indexes[column],
            values[row, step, column + 2],
        )
        return HistogramMatrix(
            present=is_present,
            count=values[:, :, 1:].sum(axis=2),
            sum=values[:, :, 0],
            zero_count=values[:, :, 1],
            zero_threshold=np.zeros(is_present.shape),
            scale=np.full(is_present.shape, _NATIVE_SCHEMA, np.int64),
            buckets=buckets,
        )

    def _to_matrix(self, histograms: HistogramMatrix) -> Matrix:
        blank = Matrix.blank(self.labels, histograms.present.shape[1])
        return replace(blank, histograms=histograms).drop_empty()


type SeriesBuilder = Callable[[], NumberSeries | HistogramSeries]


def divide_series(
    metric: SpanMetric,
    timeline: Timeline,
    counts: Counts,
    steps: int,
    les: Sequence[str],
    key: LabelKey | None = None,
) -> list[SeriesBuilder]:
    """Split the series of a metric into parts that are built one after another, which limits the memory in use.

    Return a function for each part that builds its series. les: values of the label `le` (upper bounds of histogram
    buckets) to return. key: returns the labels by which rates are summed. Counters are summed before their increase is
    computed, because a series that is not present at a step has not increased.
    """
    if metric.part == "bucket" and not les:
        return []
    le: Labels = {"le": "+Inf"} if metric.part == "bucket" else {}

    def rename(labels: Labels) -> Labels:
        labels = {METRIC_NAME: metric.name, **labels}
        if key is None:
            return labels
        return {name: value for name, value in key({**labels, **le}).items() if name not in le}

    sums_columns = key is not None and bool(le) and not le.items() <= key(le).items()
    counts = counts.merge(rename)
    indexes = _native_indexes(counts) if metric.part == "histogram" else np.zeros(0, np.int64)
    width = {"bucket": len(list_les(metric)), "histogram": indexes.size + 2}.get(metric.part, 1)
    size = max(1, _MAX_CELLS // (max(timeline.cells, steps) * width))

    def build(first: int) -> NumberSeries | HistogramSeries:
        labels = counts.labels[first : first + size]
        counters = Counters.of_values(timeline, counts, first, first + len(labels))
        if metric.part == "histogram":
            return HistogramSeries(labels, _add_native_buckets(counters, counts, first, indexes), indexes)
        if metric.part == "bucket":
            columns: dict[int, Labels] = {list_les(metric).index(value): {"le": value} for value in les}
            return NumberSeries(labels, _add_classic_buckets(counters, counts, first, metric), columns, sums_columns)
        return NumberSeries(labels, counters, {0: {}})

    return [partial(build, first) for first in range(0, len(counts.labels), size)]


def _add_classic_buckets(counters: Counters, counts: Counts, first: int, metric: SpanMetric) -> Counters:
    """Return counters with a column for each bucket of a classic histogram."""
    first_above = np.round(np.log2(_bounds(metric)) * BUCKETS_PER_OCTAVE)
    column_by_bucket = np.searchsorted(first_above, np.arange(first_above[-1] + 1), "right")
    columns = column_by_bucket.take(_buckets(counts), mode="clip")
    counters = counters.add_buckets(counts, first, columns, len(list_les(metric)))
    return replace(counters, increments=np.cumsum(counters.increments[:, :, 1:], axis=2))


def _add_native_buckets(counters: Counters, counts: Counts, first: int, indexes: Integers) -> Counters:
    """Return counters with a column for each bucket of a native histogram, as HistogramSeries needs them."""
    bucket = _buckets(counts)
    columns = np.zeros(bucket.size, np.int64)
    columns[bucket != ZERO_BUCKET] = np.searchsorted(indexes, _to_native(bucket[bucket != ZERO_BUCKET])) + 1
    return counters.add_buckets(counts, first, columns, indexes.size + 1)


def _native_indexes(counts: Counts) -> Integers:
    bucket = _buckets(counts)
    return np.unique(_to_native(bucket[bucket != ZERO_BUCKET]))


def _buckets(counts: Counts) -> Integers:
    return np.zeros(0, np.int64) if counts.durations is None else counts.durations.bucket.astype(np.int64)


def _to_native(bucket: NDArray[np.int64]) -> Integers:
    """Convert numbers of stored histogram buckets to bucket numbers of native histograms.

    The native bucket is the one that contains the midpoint of the stored bucket.
    """
    seconds = bucket_midpoints(bucket) / SECOND_NS
    return np.asarray(np.ceil(np.log2(seconds) * 2**_NATIVE_SCHEMA).astype(np.int64) - 1)

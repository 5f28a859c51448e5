"""Reading of numeric samples from metric data points, such as values, histogram buckets and summary quantiles."""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.clickhouse.matchers import filter_label_values
from spanhouse_query.metrics.clickhouse.points.columns import (
    COUNT,
    POINT_COUNTS,
    SERIES,
    START_TS,
    SUM,
    TS,
    VALUE,
    Column,
    PointRange,
    RowIndex,
    read_columns,
)
from spanhouse_query.metrics.series.arrays import Integers
from spanhouse_query.metrics.series.labels import Labels
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.samples import STALE_NAN, Samples
from spanhouse_query.metrics.series.selector import Alternatives
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.store_access.reader import Reader

# Columns that `Samples` takes after the value, in this order.
_OPTIONAL_COLUMNS = ("start_ts", "point_counts")
_PARTS = {"value": VALUE, "sum": SUM, "count": COUNT}
_IS_STALE = Column("is_stale", "bitTest(flags, 0)", "?")
_TABLES_WITH_OPTIONAL_SUM = ("metric_histograms", "metric_exponential_histograms")


@dataclass(frozen=True, slots=True)
class _SplitPart:
    """A list in a data point, such as histogram buckets, whose elements belong to separate PromQL series.

    label: the label that distinguishes these series. key: the column with the label's value. value: the column with the
    sample's value. array_join: gives a row for each element, and one row for a data point without a recorded value.
    """

    label: str
    array_join: str
    key: Column
    value: Column


_SPLIT_PARTS = {
    "bucket": _SplitPart(
        "le",
        f"ARRAY JOIN arrayPushBack(if(empty(counts) OR {_IS_STALE.sql}, [], bounds), inf) AS bound,"
        f" if(empty(counts) OR {_IS_STALE.sql}, [count], arrayCumSum(counts)) AS bucket_count",
        Column("key", "bound", "<f8"),
        Column("value", "bucket_count::Float64", "<f8"),
    ),
    "quantile": _SplitPart(
        "quantile",
        f"ARRAY JOIN if({_IS_STALE.sql}, arrayResize(quantiles, 1), quantiles) AS q",
        Column("key", "q.quantile", "<f8"),
        Column("value", "q.value", "<f8"),
    ),
}


@dataclass(frozen=True, slots=True)
class LabeledSamples:
    labels: Sequence[Labels]
    samples: Samples


async def read_numbers(
    reader: Reader,
    points: PointRange,
    series: Sequence[Series],
    point_matchers: Alternatives,
    budget: Budget,
    *,
    with_start_ts: bool,
) -> LabeledSamples:
    """Read the numeric samples of series that all use the same part of a data point, such as its sum."""
    part = series[0].part
    columns = [SERIES, TS, *([START_TS] if with_start_ts else []), *([POINT_COUNTS] if points.tier_slices else [])]
    if part in _SPLIT_PARTS:
        return await _read_split_part(reader, points, series, point_matchers, budget, columns)
    column = _PARTS[part]
    skips_null = column is SUM and points.table in _TABLES_WITH_OPTIONAL_SUM
    condition = "(sum IS NOT NULL OR bitTest(flags, 0))" if skips_null else ""
    rows = await read_columns(reader, points, [*columns, column], budget, condition=condition)
    row = RowIndex([s.ids for s in series]).rows_of(rows["series"])
    optional = (
        np.ascontiguousarray(rows[name]) if name in (rows.dtype.names or ()) else None for name in _OPTIONAL_COLUMNS
    )
    ts, values = np.ascontiguousarray(rows["ts"]), np.ascontiguousarray(rows["value"])
    return LabeledSamples([s.labels for s in series], Samples.from_unsorted(len(series), row, ts, values, *optional))


async def _read_split_part(
    reader: Reader,
    points: PointRange,
    series: Sequence[Series],
    point_matchers: Alternatives,
    budget: Budget,
    columns: Sequence[Column],
) -> LabeledSamples:
    """Read histogram buckets or summary quantiles, with a row for each series and value of `le` or `quantile`.

    point_matchers: conditions on the label `le` or `quantile`.
    """
    split = _SPLIT_PARTS[series[0].part]
    rows = await read_columns(
        reader, points, [*columns, split.key, split.value, _IS_STALE], budget, array_join=split.array_join
    )
    stale_rows = rows[rows["is_stale"]]
    if stale_rows.size:
        rows = rows[~rows["is_stale"]]
    index = RowIndex([s.ids for s in series])
    keys, key = np.unique(rows["key"], return_inverse=True)
    names = [number_label(value) for value in keys.tolist()]
    selected_names = await filter_label_values(reader, names, split.label, point_matchers)
    is_selected = np.array([name in selected_names for name in names], np.bool_)[key]
    pair = index.rows_of(rows["series"]) * max(len(names), 1) + key
    pairs, row = np.unique(pair[is_selected], return_inverse=True)
    series_of_row, key_of_row = np.divmod(pairs, max(len(names), 1))
    labels = [
        {**series[place].labels, split.label: names[key]}
        for place, key in zip(series_of_row.tolist(), key_of_row.tolist(), strict=True)
    ]
    stale_series = index.rows_of(stale_rows["series"])
    samples = _add_stale_markers(len(labels), row, rows[is_selected], stale_series, stale_rows, series_of_row)
    return LabeledSamples(labels, samples)


def _add_stale_markers(
    rows: int,
    row: Integers,
    samples: NDArray[np.void],
    stale_series: Integers,
    stale_points: NDArray[np.void],
    series_of_row: Integers,
) -> Samples:
    """Add staleness markers, with which Prometheus ends series, to samples of buckets or quantiles.

    Each data point without a recorded value adds a marker to every row of its series.
    """
    low = np.searchsorted(series_of_row, stale_series)
    sizes = np.searchsorted(series_of_row, stale_series, side="right") - low
    point = np.repeat(np.arange(stale_points.size), sizes)
    marker_row = np.arange(point.size) - np.repeat(np.cumsum(sizes) - sizes - low, sizes)
    markers = np.full(point.size, STALE_NAN, np.int64).view(np.float64)
    optional = (
        np.concatenate((samples[name], stale_points[name][point])) if name in (samples.dtype.names or ()) else None
        for name in _OPTIONAL_COLUMNS
    )
    return Samples.from_unsorted(
        rows,
        np.concatenate((row, marker_row)),
        np.concatenate((samples["ts"], stale_points["ts"][point])),
        np.concatenate((samples["value"], markers)),
        *optional,
    )


def number_label(value: float) -> str:
    """Return the text of a histogram bound or quantile in a Prometheus label, such as 0.005, 5 or +Inf."""
    if np.isinf(value):
        return "+Inf" if value > 0 else "-Inf"
    return np.format_float_positional(value, trim="-")

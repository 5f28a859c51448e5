"""Reading of OpenTelemetry's exponential histograms as native histograms of Prometheus."""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.clickhouse.points.columns import (
    COUNT,
    POINT_COUNTS,
    SERIES,
    START_TS,
    TS,
    Column,
    PointRange,
    RowIndex,
    read_columns,
)
from spanhouse_query.metrics.series.arrays import Integers
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.native_histograms.arithmetic import HistogramArray
from spanhouse_query.metrics.series.native_histograms.functions import HistogramSamples
from spanhouse_query.metrics.series.samples import Samples
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.store_access.reader import Reader

_POINT_COLUMNS = (
    SERIES,
    TS,
    START_TS,
    COUNT,
    Column("sum", "coalesce(sum, nan)", "<f8"),
    Column("zero_count", "zero_count::Float64", "<f8"),
    Column("zero_threshold", "zero_threshold", "<f8"),
    Column("scale", "scale", "<i4"),
)
_BUCKET_COLUMNS = (
    SERIES,
    TS,
    Column("side", "bucket.1::Int8", "<i1"),
    Column("index", "bucket.2::Int64", "<i8"),
    Column("count", "bucket.3::Float64", "<f8"),
)
_ARRAY_JOIN_BUCKETS = """ARRAY JOIN arrayFilter(b -> b.3 > 0, arrayConcat(
    arrayMap((c, i) -> (1::Int8, positive_offset + i - 1, c), positive_counts, arrayEnumerate(positive_counts)),
    arrayMap((c, i) -> (-1::Int8, negative_offset + i - 1, c), negative_counts, arrayEnumerate(negative_counts))
)) AS bucket"""


async def read_histograms(
    reader: Reader, points: PointRange, series: Sequence[Series], budget: Budget
) -> HistogramSamples:
    """Read the native histograms of some series. The result has a row for each series."""
    columns = [*_POINT_COLUMNS, *([POINT_COUNTS] if points.tier_slices else [])]
    rows = await read_columns(reader, points, columns, budget)
    buckets = await read_columns(reader, points, _BUCKET_COLUMNS, budget, array_join=_ARRAY_JOIN_BUCKETS)
    index = RowIndex([s.ids for s in series])
    row, bucket_row = index.rows_of(rows["series"]), index.rows_of(buckets["series"])
    order = _sort_unique(row, rows)
    has_duplicates = order.size < row.size
    row, rows = row[order], rows[order]
    samples = Samples(
        len(series),
        row,
        np.ascontiguousarray(rows["ts"]),
        np.ascontiguousarray(rows["value"]),
        np.ascontiguousarray(rows["start_ts"]),
        np.ascontiguousarray(rows["point_counts"]) if points.tier_slices else None,
    )
    point = _find_points(row, rows, bucket_row, buckets)
    bucket_order = _sort_buckets(point, buckets, has_duplicates=has_duplicates)
    sizes = np.bincount(point[bucket_order], minlength=rows.size)
    histograms = HistogramArray(
        count=np.where(samples.is_stale, 0.0, samples.values),
        sum=np.ascontiguousarray(rows["sum"]),
        zero_count=np.ascontiguousarray(rows["zero_count"]),
        zero_threshold=np.ascontiguousarray(rows["zero_threshold"]),
        scale=rows["scale"].astype(np.int64),
        first=np.concatenate(([0], np.cumsum(sizes))),
        side=buckets["side"].astype(np.int64)[bucket_order],
        index=np.ascontiguousarray(buckets["index"])[bucket_order],
        bucket=np.ascontiguousarray(buckets["count"])[bucket_order],
    )
    return HistogramSamples(samples, histograms)


def _sort_unique(row: Integers, points: NDArray[np.void]) -> NDArray[np.intp]:
    """Return the indexes that sort histogram data points by series and timestamp, without duplicates."""
    order = np.lexsort((points["ts"], row))
    if not order.size:
        return order
    row, ts = row[order], points["ts"][order]
    unique: NDArray[np.intp] = order[np.append((np.diff(row) != 0) | (np.diff(ts) != 0), True)]
    return unique


def _find_points(row: Integers, points: NDArray[np.void], bucket_row: Integers, buckets: NDArray[np.void]) -> Integers:
    """Return the index of the data point to which each histogram bucket belongs.

    The index is -1 if the data point was stored after `points` were read.
    """
    if not points.size or not buckets.size:
        return np.full(buckets.size, -1)
    first = min(points["ts"].min(), buckets["ts"].min())
    span = int(max(points["ts"].max(), buckets["ts"].max()) - first) + 1
    keys, bucket_keys = row * span + (points["ts"] - first), bucket_row * span + (buckets["ts"] - first)
    place = np.minimum(np.searchsorted(keys, bucket_keys), keys.size - 1)
    return np.asarray(np.where(keys[place] == bucket_keys, place, -1), dtype=np.int64)


def _sort_buckets(point: Integers, buckets: NDArray[np.void], *, has_duplicates: bool) -> NDArray[np.intp]:
    """Return the indexes that sort histogram buckets by data point.

    Buckets of unknown and of duplicate data points are left out.
    """
    if not has_duplicates:
        order = np.argsort(point, kind="stable")
        return order[np.searchsorted(point[order], 0) :]
    order = np.lexsort((buckets["index"], buckets["side"], point))
    order = order[np.searchsorted(point[order], 0) :]
    is_same = [np.diff(column[order]) == 0 for column in (point, buckets["side"], buckets["index"])]
    return order[np.append(True, ~np.logical_and.reduce(is_same))] if order.size else order

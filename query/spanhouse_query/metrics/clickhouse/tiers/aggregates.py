"""Reading of aggregates, such as count and sum, of consecutive metric samples.

A rollup row aggregates many samples. Where no rollup exists, each raw data point is its own aggregate.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.clickhouse.points.columns import START_TS, TS, VALUE, Column
from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice
from spanhouse_query.metrics.clickhouse.tiers.reading import RowFormat, read_slices
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.store_access.reader import Reader


@dataclass(frozen=True, slots=True)
class _Aggregate:
    """SQL expressions for an aggregate of metric samples, such as their sum.

    tier_sql: expression for a row of a rollup. point_sql: expression for a single data point.
    """

    tier_sql: str
    point_sql: str
    dtype: str = "<f8"


# first… and last… are of the first and the last sample.
_AGGREGATES: Mapping[str, _Aggregate] = {
    "count": _Aggregate("count::Float64", "1::Float64"),
    "sum": _Aggregate("sum", VALUE.sql),
    "min": _Aggregate("min", VALUE.sql),
    "max": _Aggregate("max", VALUE.sql),
    "first_ts": _Aggregate("toUnixTimestamp64Milli(first_ts)", TS.sql, "<i8"),
    "first_start_ts": _Aggregate("toUnixTimestamp64Milli(first_started)", START_TS.sql, "<i8"),
    "first": _Aggregate("first", VALUE.sql),
    "last_start_ts": _Aggregate("toUnixTimestamp64Milli(last_started)", START_TS.sql, "<i8"),
    "last": _Aggregate("last", VALUE.sql),
    "increase": _Aggregate("increase", "0::Float64"),
}


async def read_aggregates(
    reader: Reader,
    slices: Sequence[TierSlice],
    series: Sequence[Series],
    names: Sequence[str],
    budget: Budget,
) -> NDArray[np.void]:
    """Read aggregates of metric samples, such as `count` and `sum`, from rollups and raw data points.

    The result also has the columns `row` and `ts`, the timestamp of the last sample, and is sorted by both. Each
    series is a row. names: the aggregates to read.
    """
    aggregates = {name: _AGGREGATES[name] for name in names}
    columns = ", ".join(
        [
            "series",
            "toUnixTimestamp64Milli(last_ts) AS ts",
            *(f"({aggregate.tier_sql}) AS _{name}" for name, aggregate in aggregates.items()),
        ]
    )
    row_format = RowFormat(
        point_columns=[Column(name, aggregate.point_sql, aggregate.dtype) for name, aggregate in aggregates.items()],
        tier_sql=f"SELECT {columns} FROM {{table}} FINAL WHERE {{where}}",
    )
    return await read_slices(reader, slices, series, row_format, budget)

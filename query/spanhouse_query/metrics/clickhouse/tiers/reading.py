"""Reading of a time range in parts, from rollups where they exist and from raw data points elsewhere."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.concurrently import run_all

from spanhouse_query.metrics.clickhouse.points.columns import (
    SERIES,
    TS,
    Column,
    PointRange,
    RowIndex,
    Writers,
    decode_rows,
    read_columns,
)
from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.store_access.reader import Reader

_CONDITION = (
    "tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND series IN {ids:Array(UInt64)}"
    " AND until > fromUnixTimestamp64Milli({after:Int64}, 'UTC')"
    " AND until <= fromUnixTimestamp64Milli({until:Int64}, 'UTC')"
)
# A window is stored in the partition of its end, so versions of a window are never in different partitions.
_SETTINGS = {"do_not_merge_across_partitions_select_final": 1}


@dataclass(frozen=True, slots=True)
class RowFormat:
    """The columns to read, besides series and timestamp, from raw data points and from rollups.

    point_columns: the columns for data points. tier_sql: a query for series, timestamp and the same columns of a
    rollup, with the placeholders {table} and {where}. parameters: values of the SQL parameters in `tier_sql`.
    """

    point_columns: Sequence[Column]
    tier_sql: str
    parameters: Mapping[str, int] = field(default_factory=dict)


async def read_slices(
    reader: Reader,
    slices: Sequence[TierSlice],
    series: Sequence[Series],
    row_format: RowFormat,
    budget: Budget,
) -> NDArray[np.void]:
    """Read each part of a time range from its rollup or from raw data points, into one structured array.

    The array has the columns `row` and `ts` and those of `row_format`, and is sorted by row and timestamp. Each series
    is a row.
    """
    columns = [SERIES, TS, *row_format.point_columns]
    metrics, ids = sorted({s.metric.name for s in series}), [s.ids for s in series]
    all_ids, writers = [series_id for row in ids for series_id in row], Writers.of(series, for_increase=True)

    async def read(part: TierSlice) -> NDArray[np.void]:
        if part.tier is None:
            points = PointRange("metric_numbers", metrics, all_ids, part.after, part.until, writers=writers)
            rows = await read_columns(reader, points, columns, budget, condition="NOT isNaN(value)")
            is_duplicate = (rows["series"][1:] == rows["series"][:-1]) & (rows["ts"][1:] == rows["ts"][:-1])
            unique: NDArray[np.void] = rows[np.append(~is_duplicate, True)[: rows.size]]
            return unique
        sql = row_format.tier_sql.format(table=f"metric_numbers{part.tier.table_suffix}", where=_CONDITION)
        parameters = {"metrics": list(metrics), "ids": all_ids, "after": part.after, "until": part.until}
        answer = await reader.raw(
            f"{sql} LIMIT {{limit:UInt64}}",
            output="RowBinary",
            settings=_SETTINGS,
            **parameters,
            **row_format.parameters,
            limit=budget.samples + 1,
        )
        return decode_rows(reader, answer, columns, budget)

    rows = np.concatenate(await run_all([read(part) for part in slices]))
    row = RowIndex(ids).rows_of(rows["series"])
    order = np.lexsort((rows["ts"], row))
    dtype = [("row", "<i8"), ("ts", "<i8"), *((column.name, column.dtype) for column in row_format.point_columns)]
    sorted_rows: NDArray[np.void] = rows[order].view(dtype)
    sorted_rows["row"] = row[order]
    return sorted_rows

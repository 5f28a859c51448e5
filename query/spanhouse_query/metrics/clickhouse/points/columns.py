"""Reading of metric data points as numpy columns, without a Python object for each value."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import HOUR_MS
from spanhouse_storage.writers.merged_points import SharedPoints, View, since_sql

from spanhouse_query.metrics.clickhouse.points.tier_points import tier_points_sql
from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice
from spanhouse_query.metrics.series.arrays import Integers
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.samples import STALE_NAN
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.store_access.reader import Reader

# A constant would reach other shards as the text `nan`, without the bits that make it a staleness marker.
_STALE = f"reinterpretAsFloat64(materialize({STALE_NAN}::UInt64))"
# The year 2100 in unix milliseconds: the largest time that the table's DateTime columns compare with.
_LATEST = 4_102_444_800_000


@dataclass(frozen=True, slots=True)
class Writers:
    """How to merge the points of shared series. since: unix milliseconds after which to do so, by ID."""

    since: Mapping[int, int]
    view: View
    is_delta: bool

    @classmethod
    def of(cls, series: Sequence[Series], *, for_increase: bool) -> Writers | None:
        """Return how to read series of one kind, or None if their stored points serve the purpose."""
        metric = series[0].metric
        has_increments = metric.is_delta or (for_increase and not metric.is_level)
        if not series[0].shared_since or not (has_increments or metric.type == "sum"):
            return None
        since = {series_id: time for s in series for series_id, time in (s.shared_since or {}).items()}
        return cls(since, "increments" if has_increments else "levels", metric.is_delta)


@dataclass(frozen=True, slots=True)
class PointRange:
    """The data points of some series in the time range (after, until], in unix milliseconds.

    tier_slices: parts of the time range, if rollups replace raw data points of histograms.
    delta_ids: set if rollups replace deleted points of any type; the series with delta temporality.
    writers: set if several processes write the series.
    """

    table: str
    metrics: Sequence[str]
    ids: Sequence[int]
    after: int
    until: int
    tier_slices: Sequence[TierSlice] = ()
    delta_ids: Sequence[int] | None = None
    writers: Writers | None = None

    @property
    def source(self) -> str:
        """The database table that holds the data points, or an SQL subquery that replaces the table."""
        return (
            tier_points_sql(self.table, self.tier_slices, self._stored)
            if self.tier_slices
            else self._stored(self.after, self.until)
        )

    def shared(self, writers: Writers, after: int, until: int) -> SharedPoints:
        """Return the raw data points in a part of the time range, as those of several writers."""
        condition = "tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND series IN {ids:Array(UInt64)}"
        return SharedPoints(
            self.table, condition, after, until, since_sql(writers.since), str(writers.is_delta).lower()
        )

    def _stored(self, after: int, until: int) -> str:
        """Return the table or subquery with the raw data points of a time range."""
        writers = self.writers
        return f"({self.shared(writers, after, until).sql(writers.view)})" if writers else self.table

    @property
    def parameters(self) -> dict[str, object]:
        first, last = (min(max(at, 0), _LATEST) // HOUR_MS * 3600 for at in (self.after, self.until))
        return {
            "metrics": list(self.metrics),
            "ids": list(self.ids),
            "after": self.after,
            "until": self.until,
            "first_hour": first,
            "last_hour": last,
            **({} if self.delta_ids is None else {"deltas": list(self.delta_ids)}),
        }

    @property
    def condition(self) -> str:
        """The SQL condition for the data points. The slices in `source` have their own conditions."""
        if self.delta_ids is not None:
            return f"toUnixTimestamp64Milli(ts) BETWEEN {self.after + 1} AND {self.until}"
        return "true" if self.tier_slices else f"{self.condition_of_all_series} AND series IN {{ids:Array(UInt64)}}"

    @property
    def condition_of_all_series(self) -> str:
        """The SQL condition for the data points of all series of the metrics.

        It also limits the hour of the timestamp, because the table is sorted by hour and ClickHouse does not derive
        this condition. As a hint, it selects granules and is not computed for each row.
        """
        return (
            "tenant = {tenant:String} AND metric IN {metrics:Array(String)}"
            " AND ts > fromUnixTimestamp64Milli({after:Int64}, 'UTC')"
            " AND ts <= fromUnixTimestamp64Milli({until:Int64}, 'UTC')"
            " AND indexHint(toStartOfHour(ts) >= toDateTime({first_hour:UInt32}, 'UTC')"
            " AND toStartOfHour(ts) <= toDateTime({last_hour:UInt32}, 'UTC'))"
        )


@dataclass(frozen=True, slots=True)
class Column:
    """A column of a database result.

    sql: the SQL expression to select. dtype: the numpy type that matches ClickHouse's binary format RowBinary.
    """

    name: str
    sql: str
    dtype: str

    @property
    def selected(self) -> str:
        """The column in the SELECT clause of an SQL query."""
        return f"({self.sql}) AS _{self.name}"


SERIES = Column("series", "series", "<u8")
TS = Column("ts", "toUnixTimestamp64Milli(ts)", "<i8")
START_TS = Column("start_ts", "toUnixTimestamp64Milli(started)", "<i8")
POINT_COUNTS = Column("point_counts", "points::Int64", "<i8")
VALUE = Column("value", "value", "<f8")
SUM = Column("value", f"if(bitTest(flags, 0), {_STALE}, coalesce(sum, nan))", "<f8")
COUNT = Column("value", f"if(bitTest(flags, 0), {_STALE}, count::Float64)", "<f8")


async def read_columns(
    reader: Reader,
    points: PointRange,
    columns: Sequence[Column],
    budget: Budget,
    *,
    array_join: str = "",
    condition: str = "",
) -> NDArray[np.void]:
    """Read data points into a structured numpy array, sorted by series and timestamp.

    array_join: an ARRAY JOIN clause for the SQL query. condition: an additional SQL condition.
    """
    selected = ", ".join(column.selected for column in columns)
    where = f"{points.condition} AND {condition}" if condition else points.condition
    answer = await reader.raw(
        f"SELECT {selected} FROM {points.source} {array_join} WHERE {where} ORDER BY metric, series, ts"
        " LIMIT {limit:UInt64}",
        output="RowBinary",
        settings={"optimize_read_in_order": 1},
        **{**points.parameters, "limit": budget.samples + 1},
    )
    return decode_rows(reader, answer, columns, budget)


def decode_rows(reader: Reader, answer: bytes, columns: Sequence[Column], budget: Budget) -> NDArray[np.void]:
    """Decode a binary answer of ClickHouse, and subtract its rows from what the query may still read.

    Raises TooManySamples.
    """
    rows: NDArray[np.void] = np.frombuffer(answer, dtype=[(column.name, column.dtype) for column in columns])
    reader.rows_read += rows.size
    budget.count_samples(rows.size)
    return rows


class RowIndex:
    """A lookup table from the IDs of stored series to the rows of a result.

    ids: the IDs of the stored series that belong to each row.
    """

    def __init__(self, ids: Sequence[Sequence[int]]) -> None:
        self.rows = len(ids)
        flat = np.fromiter(chain.from_iterable(ids), np.uint64)
        rows = np.arange(self.rows)
        if len(flat) != self.rows or not all(ids):
            rows = np.repeat(rows, list(map(len, ids)))
        order = np.argsort(flat)
        self._ids, self._rows = flat[order], rows[order]

    def rows_of(self, series: NDArray[Any]) -> Integers:
        """Return the result row for each ID of a stored series, or -1 if the series has none."""
        places = np.minimum(np.searchsorted(self._ids, series), len(self._ids) - 1)
        return np.where(self._ids[places] == series, self._rows[places], -1)

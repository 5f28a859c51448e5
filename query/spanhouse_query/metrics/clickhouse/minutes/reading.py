"""Reading of per-minute rollups of counters, as matrices with a row for each series and a column for each minute."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import starmap
from typing import Any

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS
from spanhouse_storage.columns import Columns, Names, Table, blocks_of
from spanhouse_storage.counter_resets import CounterPoint, is_reset

from spanhouse_query.metrics.clickhouse.minutes.hour_part import MINUTES_PER_HOUR, HourPart
from spanhouse_query.metrics.clickhouse.points.columns import SERIES, Column, RowIndex
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.source import Series, WindowQuery
from spanhouse_query.store_access.reader import Reader

_HOUR_COLUMNS = (
    SERIES,
    Column("version", "toUnixTimestamp64Milli(version)", "<i8"),
    Column("until_seconds", "toUnixTimestamp(until)", "<u4"),
    Column("is_finite", "is_finite", "?"),
    Column("first_ts", "toUnixTimestamp64Milli(first_ts)", "<i8"),
    Column("first_start_ts", "toUnixTimestamp64Milli(first_started)", "<i8"),
    Column("last_ts", "toUnixTimestamp64Milli(last_ts)", "<i8"),
)
_MINUTE_COLUMNS = (
    Column("counts", "samples", "<u2"),
    Column("first_at", "first_at", "<u2"),
    Column("last_at", "last_at", "<u2"),
    Column("first_value", "first", "<f8"),
    Column("last_value", "last", "<f8"),
)
"""Arrays with an element for each minute."""
# Blocks of 3 MB need few copies, and the engine reuses their memory. Blocks of 512 rows take a fifth more time.
_SETTINGS = {"max_block_size": 2048, "preferred_block_size_bytes": 0, "max_threads": 1}

# Resets are a map, because only maps may differ in length. Its keys have the minutes before and after each reset.
_RESET_KEYS = f"arrayMap((before, after) -> toInt64(before * {MINUTES_PER_HOUR} + after), lost_in, restarted_in)"
_HOURS = f"""
SELECT %s, mapFromArrays({_RESET_KEYS}, lost) AS resets FROM metric_numbers_1m
WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}}
    AND until > toDateTime({{after:UInt32}}, 'UTC') AND until <= toDateTime({{until:UInt32}}, 'UTC')"""
# The cost of a reset grows with the number of windows that contain it.
_MAX_RESETS = 100


@dataclass(frozen=True, slots=True)
class Hours:
    """The whole hours in (after, until], in unix milliseconds, and the part of each that is read."""

    after: int
    until: int
    part: HourPart

    @classmethod
    def of(cls, query: WindowQuery) -> Hours:
        """Return the hours and minutes that the time windows of a query overlap."""
        start, end = query.steps.start - query.window, query.steps.last
        part = HourPart.covering(start // MINUTE_MS, (end - start) // MINUTE_MS)
        return cls(start // HOUR_MS * HOUR_MS, -(-end // HOUR_MS) * HOUR_MS, part)

    @property
    def count(self) -> int:
        return (self.until - self.after) // HOUR_MS

    def numbers(self, until_seconds: NDArray[np.uint32]) -> Integers:
        """Return the numbers, from 0, of the hours that end at these times."""
        return (until_seconds.astype(np.int64) * 1000 - self.after) // HOUR_MS - 1


@dataclass(frozen=True, slots=True)
class Resets(Table):
    """Resets of counters to zero, for example when a process restarts.

    minute_before, minute_after: columns of the last sample before the reset and of the first sample after it.
    lost_value: the value of the counter before the reset.
    """

    row: Integers
    minute_before: Integers
    minute_after: Integers
    lost_value: Floats


@dataclass(frozen=True, slots=True)
class MinuteRollup:
    """Summaries of counter samples by series and minute. All values are 0 for minutes without samples.

    counts: number of samples in the minute.
    first_at, last_at: milliseconds from the start of the minute to its first and to its last sample.
    is_sufficient: whether the rollup of a series gives exact results, because all its values are finite and it has few
    resets.
    """

    counts: NDArray[np.uint16]
    first_at: NDArray[np.uint16]
    last_at: NDArray[np.uint16]
    first_value: Floats
    last_value: Floats
    resets: Resets
    is_sufficient: Bools


async def read_minutes(reader: Reader, series: Sequence[Series], hours: Hours, *, is_complete: bool) -> MinuteRollup:
    """Read the per-minute rollups of counters.

    is_complete: whether `series` contains all series of their metrics, so that the query does not need their IDs.
    """
    minutes = [f"{hours.part.sql(column.sql)} AS _{column.name}" for column in _MINUTE_COLUMNS]
    sql = _HOURS % ", ".join([column.selected for column in _HOUR_COLUMNS] + minutes)
    metrics = sorted({s.metric.name for s in series})
    parameters: dict[str, Any] = {"metrics": metrics, "after": hours.after // 1000, "until": hours.until // 1000}
    if not is_complete:
        sql += " AND series IN {ids:Array(UInt64)}"
        parameters["ids"] = [s.ids[0] for s in series]
    answer = await reader.raw(sql, output="Native", settings=_SETTINGS, **parameters)
    blocks = ({name.removeprefix("_"): array for name, array in block.items()} for block in blocks_of(answer, Names()))
    return await to_thread.run_sync(_RollupBuilder(RowIndex([s.ids for s in series]), hours).build, blocks)


class _RollupBuilder:
    """A builder of per-minute matrices from database rows, each of which holds one hour of a series."""

    def __init__(self, index: RowIndex, hours: Hours) -> None:
        self._index = index
        self._hours = hours
        shape = index.rows, hours.count
        self._versions = np.full(shape, -1, np.int64)
        self._sources = np.full(shape, -1, np.int64)  # number of the database row that each hour is copied from
        self._times = {name: np.zeros(shape, np.int64) for name in ("first_ts", "last_ts", "first_start_ts")}
        self._minutes = {column.name: np.zeros((*shape, hours.part.width), column.dtype) for column in _MINUTE_COLUMNS}
        self._is_sufficient = np.ones(index.rows, np.bool_)

    def build(self, blocks: Iterable[Columns]) -> MinuteRollup:
        """Build the matrices. Rows of series that are not in the index are ignored.

        blocks: have _HOUR_COLUMNS, _MINUTE_COLUMNS, and the map `resets` from _RESET_KEYS to the lost values.
        """
        copied = []
        first = 0
        for block in blocks:
            sources = first + np.arange(len(block["series"]))
            first += len(sources)
            self._copy(block, sources)
            copied.append((block, sources))
        matrices = {name: matrix.reshape(len(matrix), -1) for name, matrix in self._minutes.items()}
        resets = Resets.joined([*starmap(self._resets_within_hours, copied), self._resets_between_hours(matrices)])
        resets = resets[(resets.minute_before >= 0) & (resets.minute_after >= 0)]
        self._is_sufficient &= np.bincount(resets.row, minlength=len(self._is_sufficient)) <= _MAX_RESETS
        return MinuteRollup(
            **matrices, resets=resets[self._is_sufficient[resets.row]], is_sufficient=self._is_sufficient
        )

    def _places(self, block: Columns, rows: Integers | slice = slice(None)) -> tuple[Integers, Integers]:
        """Return two arrays with the matrix row, or -1, and the hour to which database rows belong."""
        return self._index.rows_of(block["series"][rows]), self._hours.numbers(block["until_seconds"][rows])

    def _copy(self, block: Columns, sources: Integers) -> None:
        """Copy database rows into the matrices. If an hour has several versions, only the newest is copied."""
        row, hour = self._places(block)
        cell, versions = row * self._hours.count + hour, self._versions.reshape(-1)
        np.maximum.at(versions, cell, np.where(row >= 0, block["version"], -1))
        is_newest = (row >= 0) & (block["version"] == versions[cell])
        newest = slice(None) if is_newest.all() else is_newest
        self._sources.reshape(-1)[cell[newest]] = sources[newest]
        for name, matrix in (*self._times.items(), *self._minutes.items()):
            matrix.reshape(-1, *matrix.shape[2:])[cell[newest]] = block[name][newest]
        self._is_sufficient[row[is_newest & ~block["is_finite"]]] = False

    def _resets_within_hours(self, block: Columns, sources: Integers) -> Resets:
        """Return the resets of the database rows that are in the matrices.

        An hour that was rolled up twice, in smaller slices, has duplicate rows until its parts are merged.
        """
        rows = np.repeat(np.arange(len(sources)), block["resets.lengths"])
        row, hour = self._places(block, rows)
        before, after = (
            self._hours.part.columns(minute + MINUTES_PER_HOUR * hour)
            for minute in np.divmod(block["resets.keys"], MINUTES_PER_HOUR)
        )
        return Resets(row, before, after, block["resets.values"])[sources[rows] == self._sources[row, hour]]

    def _resets_between_hours(self, matrices: Mapping[str, NDArray[Any]]) -> Resets:
        """Find counter resets between the last sample of an hour and the first sample of the next hour with data."""
        has_data = self._versions >= 0
        row = np.nonzero(has_data)[0]
        first_ts, last_ts, start_ts = (
            self._times[name][has_data] for name in ("first_ts", "last_ts", "first_start_ts")
        )
        before, after = (
            self._hours.part.columns((ts - self._hours.after - 1) // MINUTE_MS) for ts in (last_ts[:-1], first_ts[1:])
        )
        last_value, first_value = matrices["last_value"][row[:-1], before], matrices["first_value"][row[1:], after]
        # The start time of the last sample is not stored, so only a start after this sample is known to be new.
        previous = CounterPoint(last_ts[:-1] + 1, np.full(before.size, -1), last_value)
        resets = is_reset(CounterPoint(first_ts[1:], start_ts[1:], first_value), previous)
        return Resets(row[1:], before, after, last_value)[resets & (row[1:] == row[:-1])]

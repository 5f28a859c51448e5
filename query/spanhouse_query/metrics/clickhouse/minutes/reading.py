"""Reading of per-minute rollups of counters, as matrices with a row for each series and a column for each minute."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS, round_up
from spanhouse_storage.columns import Columns, Names, Table, blocks_of
from spanhouse_storage.semantics.counter_resets import CounterPoint, is_reset

from spanhouse_query.metrics.clickhouse.minutes.hour_part import MINUTES_PER_HOUR, HourPart
from spanhouse_query.metrics.clickhouse.points.columns import SERIES, Column, RowIndex
from spanhouse_query.metrics.clickhouse.tier_coverage import lacks_points
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery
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
"""Arrays with an element for each minute. `first_at` and `last_at` are milliseconds from the start of the minute."""
_BYTES_PER_HOUR, _BYTES_PER_MINUTE = 96, 22
# Blocks of 3 MB need few copies, and the engine reuses their memory. Blocks of 512 rows take a fifth more time.
_SETTINGS = {"max_block_size": 2048, "preferred_block_size_bytes": 0, "max_threads": 1}

# Resets are a map, because only maps may differ in length. Its keys have the minutes before and after each reset.
_RESET_KEYS = f"arrayMap((before, after) -> toInt64(before * {MINUTES_PER_HOUR} + after), lost_in, restarted_in)"
_HOURS = f"""
SELECT %s, mapFromArrays({_RESET_KEYS}, lost) AS resets FROM metric_numbers_1m
WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}}
    AND until > toDateTime({{after:UInt32}}, 'UTC') AND until <= toDateTime({{until:UInt32}}, 'UTC')"""
# The cost of a reset grows with the number of windows that contain it. With more, points are read if they exist.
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
        return cls(start // HOUR_MS * HOUR_MS, round_up(end, HOUR_MS), part)

    @property
    def count(self) -> int:
        return (self.until - self.after) // HOUR_MS

    @property
    def bytes_per_series(self) -> int:
        """The size of a series in the database's answer."""
        return self.count * (_BYTES_PER_HOUR + self.part.width * _BYTES_PER_MINUTE)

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
    """Summaries of counter samples by series and minute.

    They stay in the database's answer until a few series are needed, because filling large matrices is slow.
    offsets: for each of _MINUTE_COLUMNS, where the array of a series and an hour begins in the answer, or -1.
    width: number of minutes in such an array.
    is_sufficient: whether the rollup of a series gives exact results, because all its values are finite and it has few
    resets.
    """

    answer: bytes
    offsets: Mapping[Column, Integers]
    width: int
    resets: Resets
    is_sufficient: Bools

    @property
    def minutes(self) -> int:
        return self.width * int(self.offsets[_MINUTE_COLUMNS[0]].shape[1])

    def matrices(self, rows: slice) -> Iterator[NDArray[Any]]:
        """Yield a new matrix of some series for each of _MINUTE_COLUMNS. Minutes without samples have the value 0."""
        for column, all_offsets in self.offsets.items():
            offsets = all_offsets[rows]
            arrays = _copy_arrays(self.answer, offsets.ravel(), column.dtype, self.width)
            arrays[offsets.ravel() < 0] = 0
            yield arrays.reshape(len(offsets), -1)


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
    max_resets = math.inf if lacks_points(reader, hours.after) else _MAX_RESETS
    return await to_thread.run_sync(_build_rollup, answer, RowIndex([s.ids for s in series]), hours, max_resets)


def _build_rollup(answer: bytes, index: RowIndex, hours: Hours, max_resets: float) -> MinuteRollup:
    """Arrange database rows, each of which holds one hour of a series. Series that are not in the index are ignored."""
    stored = _parse(answer)
    row, hour = index.rows_of(stored["series"]), hours.numbers(stored["until_seconds"])
    newest = _find_newest(row * hours.count + hour, stored["version"])
    offsets = {column: np.full((index.rows, hours.count), -1) for column in _MINUTE_COLUMNS}
    for column, matrix in offsets.items():
        matrix[row[newest], hour[newest]] = stored[column.name][newest]

    sources = np.repeat(np.arange(len(row)), stored["resets.lengths"])
    before, after = (
        hours.part.columns(minute + MINUTES_PER_HOUR * hour[sources])
        for minute in np.divmod(stored["resets.keys"], MINUTES_PER_HOUR)
    )
    within_hours = Resets(row[sources], before, after, stored["resets.values"])[np.isin(sources, newest)]
    resets = Resets.joined([within_hours, _find_resets_between_hours(answer, stored, newest, row[newest], hours)])
    resets = resets[(resets.minute_before >= 0) & (resets.minute_after >= 0)]

    is_sufficient = np.bincount(resets.row, minlength=index.rows) <= max_resets
    is_sufficient[row[newest[stored["is_finite"][newest] == 0]]] = False
    return MinuteRollup(answer, offsets, hours.part.width, resets[is_sufficient[resets.row]], is_sufficient)


def _parse(answer: bytes) -> Columns:
    """Return the columns of an answer. Arrays are not copied, but replaced by their offsets in the answer."""
    address = np.frombuffer(answer, np.uint8).ctypes.data
    parts = defaultdict(list)
    for block in blocks_of(answer, Names()):
        for name, values in block.items():
            is_array = values.ndim > 1
            column = values.ctypes.data - address + values.strides[0] * np.arange(len(values)) if is_array else values
            parts[name.removeprefix("_")].append(column)
    columns = {name: np.concatenate(arrays) for name, arrays in parts.items()}
    return columns or defaultdict(lambda: np.empty(0, np.int64))


def _copy_arrays(answer: bytes, offsets: Integers, dtype: str, length: int) -> NDArray[Any]:
    """Return a matrix whose rows are the arrays of `length` numbers that begin at these offsets in the answer."""
    size = np.dtype(dtype).itemsize * length
    padded = answer.ljust(size)  # an answer without rows is too short for the offset -1
    array_at_offset = np.ndarray(len(padded) - size + 1, f"V{size}", padded, strides=1)
    return array_at_offset[offsets].view(dtype).reshape(-1, length)


def _find_newest(cells: Integers, versions: Integers) -> Integers:
    """Return the database row with the newest version for each cell that is not negative, in the order of the cells.

    An hour that was rolled up twice has several rows, even of the same version, until its parts are merged.
    """
    order = np.lexsort((versions, cells))
    order = order[cells[order] >= 0]
    newest: Integers = order[np.diff(cells[order], append=-1) != 0]
    return newest


def _find_resets_between_hours(answer: bytes, stored: Columns, newest: Integers, row: Integers, hours: Hours) -> Resets:
    """Find counter resets between the last sample of an hour and the first sample of the next hour with data.

    newest: database rows, ordered by series and hour. row: the matrix row of each.
    """

    def find_samples(end: str, sources: Integers) -> tuple[Integers, Integers, Floats]:
        ts = stored[f"{end}_ts"][sources]
        minute = hours.part.columns((ts - hours.after - 1) // MINUTE_MS)
        offsets = stored[f"{end}_value"][sources] + minute % hours.part.width * np.float64().itemsize
        return ts, minute, _copy_arrays(answer, offsets, "<f8", 1).ravel()

    last_ts, before, last_value = find_samples("last", newest[:-1])
    first_ts, after, first_value = find_samples("first", newest[1:])
    # The start time of the last sample is not stored, so only a start after this sample is known to be new.
    previous = CounterPoint(last_ts + 1, np.full(before.size, -1), last_value)
    resets = is_reset(CounterPoint(first_ts, stored["first_start_ts"][newest[1:]], first_value), previous)
    return Resets(row[1:], before, after, last_value)[resets & (row[1:] == row[:-1])]

"""Reading of per-minute rollups of counters, as matrices with a row for each series and a column for each minute."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import starmap
from typing import Any

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS
from spanhouse_storage.columns import Columns, Names, Table, blocks_of
from spanhouse_storage.counter_resets import CounterPoint, is_reset

from spanhouse_query.metrics.clickhouse.points.columns import RowIndex
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.store_access.reader import Reader

# Resets are a map, because only maps may differ in length. A key contains the minutes before and after the reset.
_HOURS = """
SELECT series, toUnixTimestamp64Milli(version) AS version, toUnixTimestamp(until)::Int64 AS until_seconds, is_finite,
    toUnixTimestamp64Milli(first_ts) AS first_ts, toUnixTimestamp64Milli(first_started) AS first_start_ts,
    toUnixTimestamp64Milli(last_ts) AS last_ts,
    samples AS counts, first_at, last_at, first AS first_value, last AS last_value,
    mapFromArrays(arrayMap((before, after) -> toInt64(before * 60 + after), lost_in, restarted_in), lost) AS resets
FROM metric_numbers_1m
WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND series IN {ids:Array(UInt64)}
    AND until > fromUnixTimestamp64Milli({after:Int64}, 'UTC')
    AND until <= fromUnixTimestamp64Milli({until:Int64}, 'UTC')
"""
# The cost of a reset grows with the number of windows that contain it.
_MAX_RESETS = 100
# Blocks of 3 MB need few copies, and the engine reuses their memory. Blocks of 512 rows take a fifth more time.
_SETTINGS = {"max_block_size": 2048, "preferred_block_size_bytes": 0, "max_threads": 1}


@dataclass(frozen=True, slots=True)
class Resets(Table):
    """Resets of counters to zero, for example when a process restarts.

    minute_before, minute_after: minutes of the last sample before the reset and of the first sample after it.
    lost_value: the value of the counter before the reset.
    """

    row: Integers
    minute_before: Integers
    minute_after: Integers
    lost_value: Floats


_EMPTY = np.empty(0, np.int64)
_NO_RESETS = Resets(_EMPTY, _EMPTY, _EMPTY, np.empty(0))
_MATRICES = {"counts": "u2", "first_at": "u2", "last_at": "u2", "first_value": "f8", "last_value": "f8"}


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


async def read_minutes(
    reader: Reader, metrics: Sequence[str], ids: Sequence[int], after: int, until: int
) -> MinuteRollup:
    """Read the per-minute rollups of counters for the whole hours in (after, until], in unix milliseconds.

    ids: the stored series to read, one for each row of the result.
    """
    hours = await reader.raw(
        _HOURS, output="Native", settings=_SETTINGS, metrics=list(metrics), ids=list(ids), after=after, until=until
    )
    return await to_thread.run_sync(_RollupBuilder(ids, after, until).build, hours)


class _RollupBuilder:
    """A builder of per-minute matrices from database rows, each of which holds one hour of a series."""

    def __init__(self, ids: Sequence[int], after: int, until: int) -> None:
        self._index = RowIndex([[series] for series in ids])
        self._after = after
        shape = len(ids), (until - after) // HOUR_MS
        self._versions = np.full(shape, -1, np.int64)
        self._sources = np.full(shape, -1, np.int64)  # number of the database row that each hour is copied from
        self._hours = {name: np.zeros(shape, np.int64) for name in ("first_ts", "last_ts", "first_start_ts")}
        self._minutes = {name: np.zeros((*shape, 60), dtype) for name, dtype in _MATRICES.items()}
        self._is_sufficient = np.ones(len(ids), np.bool_)

    def build(self, hours: bytes) -> MinuteRollup:
        """Build the matrices from ClickHouse's answer to the query `_HOURS`."""
        blocks = []
        first = 0
        for block in blocks_of(hours, Names()):
            sources = first + np.arange(len(block["series"]))
            first += len(sources)
            self._copy(block, sources)
            blocks.append((block, sources))
        matrices = {name: matrix.reshape(len(matrix), -1) for name, matrix in self._minutes.items()}
        all_resets = Resets.joined([*starmap(self._resets_within_hours, blocks), self._resets_between_hours(matrices)])
        self._is_sufficient &= np.bincount(all_resets.row, minlength=len(self._is_sufficient)) <= _MAX_RESETS
        return MinuteRollup(
            **matrices, resets=all_resets[self._is_sufficient[all_resets.row]], is_sufficient=self._is_sufficient
        )

    def _places(self, block: Columns, rows: Integers | slice = slice(None)) -> tuple[Integers, Integers]:
        """Return two arrays with the matrix row and the hour to which database rows belong."""
        hour = (block["until_seconds"][rows] * 1000 - self._after) // HOUR_MS - 1
        return self._index.rows_of(block["series"][rows]), hour

    def _copy(self, block: Columns, sources: Integers) -> None:
        """Copy database rows into the matrices. If an hour has several versions, only the newest is copied."""
        row, hour = self._places(block)
        np.maximum.at(self._versions, (row, hour), block["version"])
        is_newest = block["version"] == self._versions[row, hour]
        newest = slice(None) if is_newest.all() else is_newest
        places = row[newest], hour[newest]
        self._sources[places] = sources[newest]
        for name, matrix in (*self._hours.items(), *self._minutes.items()):
            matrix[places] = block[name][newest]
        self._is_sufficient[row[is_newest & ~block["is_finite"]]] = False

    def _resets_within_hours(self, block: Columns, sources: Integers) -> Resets:
        """Return the resets of the database rows that are in the matrices.

        An hour that was rolled up twice, in smaller slices, has duplicate rows until its parts are merged.
        """
        rows = np.repeat(np.arange(len(sources)), block["resets.lengths"])
        row, hour = self._places(block, rows)
        before, after = np.divmod(block["resets.keys"], 60)
        resets = Resets(row, before + 60 * hour, after + 60 * hour, block["resets.values"])
        return resets[sources[rows] == self._sources[row, hour]]

    def _resets_between_hours(self, matrices: Mapping[str, NDArray[Any]]) -> Resets:
        """Find counter resets between the last sample of an hour and the first sample of the next hour with data."""
        row, hour = np.nonzero(self._versions >= 0)
        if not row.size:
            return _NO_RESETS
        first_ts, last_ts, start_ts = (
            self._hours[name][row, hour] for name in ("first_ts", "last_ts", "first_start_ts")
        )
        first_minute, last_minute = ((ts - self._after - 1) // MINUTE_MS for ts in (first_ts, last_ts))
        first_value = matrices["first_value"][row, first_minute]
        last_value = matrices["last_value"][row, last_minute]
        # The start time of the last sample is not stored, so only a start after this sample is known to be new.
        previous = CounterPoint(last_ts[:-1] + 1, np.full(row.size - 1, -1), last_value[:-1])
        resets = is_reset(CounterPoint(first_ts[1:], start_ts[1:], first_value[1:]), previous)
        return Resets(row[1:], last_minute[:-1], first_minute[1:], last_value[:-1])[resets & (row[1:] == row[:-1])]

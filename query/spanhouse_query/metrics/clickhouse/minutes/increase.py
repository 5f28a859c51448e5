"""Increases of counters over time windows of whole minutes, computed from per-minute rollups.

The results are the same as from raw data points.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_query.metrics.clickhouse.minutes.reading import Hours, MinuteRollup, Resets
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.range_functions.rate import MILLISECONDS, extrapolation_factor
from spanhouse_query.metrics.series.window_query import WindowQuery

_MAX_GAP = 1.0999
"""Slightly less than the 1.1 intervals from which on Prometheus does not extrapolate to the end of the window."""
# Minutes of all rows in a block, whose intermediate results fit into the processor's cache.
_BLOCK_CELLS = 100_000
# numpy copies the rows of a slice into its buffer if several of them fit.
_BUFFER_CELLS = 1024


@dataclass(frozen=True, slots=True)
class MinuteWindows:
    """The time windows of a query, counted in the minutes that are read.

    The first window begins at minute `first`, and each next window begins `step` minutes later. length: minutes in a
    window. count: number of windows.
    """

    first: int
    length: int
    step: int
    count: int

    @classmethod
    def of(cls, query: WindowQuery, hours: Hours) -> MinuteWindows:
        """Return the time windows that end at the evaluation steps of a query."""
        steps = query.steps
        first = hours.part.columns(np.array((steps.start - query.window - hours.after) // MINUTE_MS))
        step = steps.step // MINUTE_MS if steps.count > 1 else 1
        return cls(int(first), query.window // MINUTE_MS, step, steps.count)

    @property
    def first_minutes(self) -> slice:
        return slice(self.first, self.first + (self.count - 1) * self.step + 1, self.step)

    @property
    def last_minutes(self) -> slice:
        return slice(self.first_minutes.start + self.length - 1, self.first_minutes.stop + self.length - 1, self.step)

    def containing(self, resets: Resets) -> tuple[Integers, Integers]:
        """Find the time windows that contain both the sample before and the sample after a counter reset.

        Return the first such window for each reset, and the number of such windows.
        """
        first = np.maximum(-((self.first + self.length - 1 - resets.minute_after) // self.step), 0)
        last = np.minimum((resets.minute_before - self.first) // self.step, self.count - 1)
        return first, np.maximum(last - first + 1, 0)


@dataclass(frozen=True, slots=True)
class _NearestSamples:
    """The counter samples that are nearest to the start and the end of each minute, by series and minute.

    before: milliseconds from the start of the minute to the next sample, which has the value `first_value`.
    after: milliseconds from the last sample before the end of the minute to this end. The sample has the value
    `last_value`.
    counts: number of samples in the minute.
    cumulative_counts: number of samples up to the end of the minute.
    """

    before: NDArray[np.int32]
    after: NDArray[np.int32]
    first_value: Floats
    last_value: Floats
    counts: NDArray[np.uint16]
    cumulative_counts: NDArray[np.int32]


def increases(rollup: MinuteRollup, windows: MinuteWindows) -> tuple[Floats, Bools]:
    """Return the increase of each counter in each time window, and an array that is True where a result exists."""
    shape = len(rollup.is_sufficient), windows.count
    values, present = np.empty(shape), np.empty(shape, np.bool_)
    resets = rollup.resets[np.argsort(rollup.resets.row, kind="stable")]
    block_rows = max(1, _BLOCK_CELLS // rollup.minutes)
    with np.errstate(all="ignore"):
        np.setbufsize(_BUFFER_CELLS)  # until the end of the context
        for first in range(0, shape[0], block_rows):
            block = slice(first, first + block_rows)
            own_resets = resets[slice(*np.searchsorted(resets.row, (first, first + block_rows)))]
            samples = _find_nearest_samples(rollup, block)
            present[block] = _write_increases(values[block], samples, own_resets, first, windows)
    return values, present


def _find_nearest_samples(rollup: MinuteRollup, block: slice) -> _NearestSamples:
    counts, first_at, last_at, first_value, last_value = rollup.matrices(block)
    cumulative_counts = np.cumsum(counts, axis=1, dtype=np.int32)
    before, after = first_at.astype(np.int32), MINUTE_MS - last_at.astype(np.int32)
    if not counts.all():
        empty, earlier, later = _find_gaps(counts)
        before.ravel()[empty] = before.take(later) + (later - empty) * MINUTE_MS
        after.ravel()[empty] = after.take(earlier) + (empty - earlier) * MINUTE_MS
        first_value.ravel()[empty] = first_value.take(later)
        last_value.ravel()[empty] = last_value.take(earlier)
    return _NearestSamples(before, after, first_value, last_value, counts, cumulative_counts)


def _find_gaps(counts: NDArray[np.uint16]) -> tuple[Integers, Integers, Integers]:
    """Return the minutes without samples, and the nearest earlier and later minute with samples for each of them.

    All are positions in the flattened matrix. The first and last minute of a series stand in where there is none.
    """
    empty, width = np.flatnonzero(counts == 0), counts.shape[1]
    starts = np.flatnonzero((np.diff(empty, prepend=-2) != 1) | (empty % width == 0))
    lengths = np.diff(starts, append=empty.size)
    first, last = empty[starts], empty[starts] + lengths - 1
    earlier, later = first - (first % width > 0), last + (last % width < width - 1)
    return empty, np.repeat(earlier, lengths), np.repeat(later, lengths)


def _write_increases(
    result: Floats, samples: _NearestSamples, resets: Resets, first_row: int, windows: MinuteWindows
) -> Bools:
    """Write the increases of a block of series to `result`, and return where they exist."""
    first_minutes, last_minutes = windows.first_minutes, windows.last_minutes
    first_value = samples.first_value[:, first_minutes]
    increase = samples.last_value[:, last_minutes] - first_value
    first_window, sizes = windows.containing(resets)
    reset = np.repeat(np.arange(len(resets)), sizes)
    window = np.arange(reset.size) - np.repeat(np.cumsum(sizes) - sizes - first_window, sizes)
    np.add.at(increase, (resets.row[reset] - first_row, window), resets.lost_value[reset])

    before, after = samples.before[:, first_minutes], samples.after[:, last_minutes]
    length = windows.length * MINUTE_MS
    sampled = length - before
    sampled -= after
    count = samples.cumulative_counts[:, last_minutes] - samples.cumulative_counts[:, first_minutes]
    count += samples.counts[:, first_minutes]
    present = count >= 2
    # Most windows are extrapolated to both ends. The full rule is needed if there is a gap at one end, or if the
    # counter would begin below zero. Without a gap, at most 1.1 times the increase is added at the start.
    is_special = first_value < np.multiply(increase, 1.1, out=result)
    gap = np.multiply(np.maximum(before, after), count - 1, dtype=np.float32)
    is_special |= gap >= np.multiply(sampled, _MAX_GAP, dtype=np.float32)
    is_special &= present
    np.multiply(increase, length, out=result)
    result /= sampled
    special = np.divmod(np.flatnonzero(is_special), windows.count)
    result[special] = increase[special] * extrapolation_factor(
        sampled=sampled[special] / MILLISECONDS,
        before=before[special] / MILLISECONDS,
        after=after[special] / MILLISECONDS,
        count=count[special],
        first_value=first_value[special],
        increase=increase[special],
    )
    return present

"""Sums, extremes and lists of the samples in time windows.

Results are exactly as if each window was computed by itself.
"""

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.compensated_sum import compensated_sum, may_lose_digits
from spanhouse_query.metrics.series.samples import Windows
from spanhouse_query.store_access import compute_budget

_BLOCK = 1_000_000
"""Samples of windows that are copied at once: 8 MB for each column."""
_VISITS_BETWEEN_CHECKS = 100_000_000

# Cost for `compute_budget` of each sample in each window.
_REDUCTION = 1
_COPY = 40
_COMPENSATION = 60


def reduce_windows(operation: np.ufunc, values: Floats, windows: Windows) -> Floats:
    """Combine the values in each time window by a numpy operation, such as `np.add`.

    The results of empty windows are undefined.
    """
    if not values.size:
        return np.zeros(windows.low.shape)
    visits = _charge_visits(windows.counts, _REDUCTION)
    padded = np.append(values, values[-1:])
    pairs = np.stack((windows.low.ravel(), windows.high.ravel()), axis=1)
    results = np.empty(len(pairs))
    for first, last in _split_by_visits(visits, _VISITS_BETWEEN_CHECKS):
        compute_budget.check_deadline()
        results[first:last] = operation.reduceat(padded, pairs[first:last].ravel())[::2]
    return results.reshape(windows.low.shape)


def sum_windows(values: Floats, windows: Windows) -> Floats:
    """Return the sum of the values in each time window.

    The sum is accurate even where large numbers cancel each other out.
    """
    sums = reduce_windows(np.add, values, windows)
    inaccurate = windows.has_samples & may_lose_digits(sums, reduce_windows(np.add, np.abs(values), windows))
    if inaccurate.any():
        counts = windows.counts[inaccurate]
        _charge_visits(counts, _COMPENSATION)
        sums[inaccurate] = compensated_sum(values, windows.low[inaccurate], counts)
    return sums


def take_values(values: Floats | Integers, index: Integers) -> Floats:
    """Return `values[index]`, but allow indexes that are out of range.

    These give arbitrary values, which the caller has to mask.
    """
    if not values.size:
        return np.zeros(index.shape)
    return np.asarray(values[np.clip(index, 0, values.size - 1)], dtype=np.float64)


@dataclass(frozen=True, slots=True)
class WindowMembers:
    """A list of the samples in several time windows.

    cells: number of windows. cell: number of the window to which each sample belongs. sample: index of each sample.
    """

    cells: int
    cell: Integers
    sample: Integers


def expand_ranges(low: Integers, high: Integers) -> WindowMembers:
    """List the samples in each time window.

    low: index of the first sample in each window. high: index of the first sample after each window.
    """
    sizes = np.maximum(high - low, 0)
    cell = np.repeat(np.arange(low.size), sizes)
    starts = np.cumsum(sizes) - sizes
    sample = np.arange(cell.size) - np.repeat(starts - low, sizes)
    return WindowMembers(low.size, cell, sample)


def expand_windows(windows: Windows) -> Iterator[tuple[slice, WindowMembers]]:
    """List the samples in each time window, in blocks of windows.

    Each block begins with a slice that selects its windows, counted row by row.
    """
    visits = _charge_visits(windows.counts, _COPY)
    low, high = windows.low.ravel(), windows.high.ravel()
    for first, last in _split_by_visits(visits, _BLOCK):
        compute_budget.check_deadline()
        yield slice(first, last), expand_ranges(low[first:last], high[first:last])


def windows_as_rows(windows: Windows) -> Iterator[tuple[Integers, Integers, Bools]]:
    """Arrange the samples in time windows as the rows of matrices, in blocks of windows. Empty windows are left out.

    Each block has three arrays: the number of each window, counted row by row; the sample index at each place of the
    matrix; and whether the place belongs to the window, because rows are as long as the longest window of the block.
    """
    counts = windows.counts.ravel()
    _charge_visits(counts, _COPY)
    nonempty = np.flatnonzero(counts)
    low, counts = windows.low.ravel()[nonempty], counts[nonempty]
    first = 0
    while first < nonempty.size:
        compute_budget.check_deadline()
        size = max(1, _BLOCK // int(counts[first]))
        size = max(1, _BLOCK // int(counts[first : first + size].max()))
        block = slice(first, first + size)
        place = np.arange(counts[block].max())
        inside = place < counts[block, np.newaxis]
        yield nonempty[block], np.where(inside, low[block, np.newaxis] + place, low[block, np.newaxis]), inside
        first += size


def count_flags(flags: Bools, windows: Windows) -> Integers:
    """Count the flagged samples in each time window. The first sample of the window does not count."""
    before = np.concatenate(([0], np.cumsum(flags)))
    return np.asarray(
        np.where(windows.has_samples, before[windows.high] - before[np.minimum(windows.low + 1, flags.size)], 0)
    )


def _charge_visits(counts: Integers, cost: int) -> Integers:
    """Add each sample in each time window to the work of the query, which `compute_budget` limits.

    Return the cumulative number of samples.
    """
    visits = np.cumsum(counts)
    total = int(visits[-1]) if visits.size else 0
    compute_budget.charge(total, cost, f"{total:,} samples in {counts.size:,} windows")
    return visits


def _split_by_visits(visits: Integers, limit: int) -> Iterator[tuple[int, int]]:
    """Divide time windows into ranges that have at most `limit` samples, or only one window.

    visits: cumulative number of samples in the windows.
    """
    first = 0
    while first < visits.size:
        before = int(visits[first - 1]) if first else 0
        last = max(first + 1, int(np.searchsorted(visits, before + limit, side="right")))
        yield first, last
        first = last

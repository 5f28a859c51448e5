"""Latency histograms in columns, so that many histograms can be merged at once (docs/adr/0004)."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import ArrayLike, NDArray

from spanhouse_calls.groups import Integers, group_rows, number_values

ZERO_BUCKET = -32768
"""The bucket of durations of 0."""
BUCKETS_PER_OCTAVE = 32
_GROWTH = 2 ** (1 / BUCKETS_PER_OCTAVE)
RELATIVE_MIDPOINT = 2 * _GROWTH / (1 + _GROWTH)
_ROWS_AT_ONCE = 2048
# Only ZERO_BUCKET is lower than -1, the bucket of one nanosecond.
_BELOW_BUCKETS = -2


def bucket_midpoints(buckets: NDArray[np.integer]) -> NDArray[np.float64]:
    """Return the duration in nanoseconds that represents each histogram bucket."""
    return np.where(buckets == ZERO_BUCKET, 0, np.exp2(buckets / BUCKETS_PER_OCTAVE) * RELATIVE_MIDPOINT)


@dataclass(frozen=True, slots=True)
class Sketches:
    """Latency histograms, one for each row of a table.

    n: number of stored durations in each histogram.
    smallest, largest: the shortest and longest duration in nanoseconds; `smallest` is undefined if `n` is 0.
    row, bucket, weight: histogram, bucket number and count of each bucket in use. Entries of the same bucket add up.
    """

    n: Integers
    smallest: NDArray[np.uint64]
    largest: NDArray[np.uint64]
    row: Integers
    bucket: NDArray[np.int16]
    weight: NDArray[np.float64]

    @classmethod
    def build(cls, durations: Integers, weights: NDArray[np.float64], row: Integers, rows: int) -> Sketches:
        """Build latency histograms from durations in nanoseconds. Durations below 0 are ignored.

        weights: how many durations each stored duration represents, because spans can be sampled.
        row: number of the histogram to which each duration belongs. rows: how many histograms to build.
        """
        is_known = durations >= 0
        if not is_known.all():
            known = np.flatnonzero(is_known)
            durations, weights, row = durations.take(known), weights.take(known), row.take(known)
        # Place 0 is for durations of 0, followed by the buckets from -1 on.
        place = np.ceil(np.log2(np.maximum(durations, 1)) * BUCKETS_PER_OCTAVE).astype(np.int64) + (durations > 0)
        places = int(place.max(initial=0)) + 1
        cells, cell = number_values(row * places + place, rows * places)
        n = np.bincount(row, minlength=rows)
        smallest, largest = np.where(n > 0, np.iinfo(np.int64).max, 0), np.zeros(rows, np.int64)
        np.minimum.at(smallest, row, durations)
        np.maximum.at(largest, row, durations)
        row, place = np.divmod(cells, places)
        return cls(
            n,
            smallest.view(np.uint64),
            largest.view(np.uint64),
            row=row,
            bucket=np.where(place == 0, ZERO_BUCKET, place - 2).astype(np.int16),
            weight=np.bincount(cell, weights, len(cells)).astype(np.float64),
        )

    @classmethod
    def concatenate(cls, parts: Sequence[Sketches]) -> Sketches:
        offsets = np.cumsum([0, *(len(part.n) for part in parts[:-1])])
        parts = [replace(part, row=part.row + offset) for part, offset in zip(parts, offsets, strict=True)]
        return cls(*(np.concatenate([getattr(part, name) for part in parts]) for name in cls.__slots__))

    @property
    def nbytes(self) -> int:
        return sum(getattr(self, name).nbytes for name in self.__slots__)

    def __getitem__(self, rows: NDArray[np.bool_]) -> Sketches:
        if rows.all():
            return self
        entries = rows.take(self.row)
        row = (np.cumsum(rows) - 1).take(self.row[entries])
        bounds = self.n[rows], self.smallest[rows], self.largest[rows]
        return Sketches(*bounds, row, self.bucket[entries], self.weight[entries])

    def empty_except(self, rows: NDArray[np.bool_]) -> Sketches:
        """Return the same number of histograms, of which only the selected ones have durations."""
        entries = rows.take(self.row)
        bounds = self.n * rows, self.smallest, self.largest * rows
        return Sketches(*bounds, self.row[entries], self.bucket[entries], self.weight[entries])

    def merge(self, group: Integers, groups: int) -> Sketches:
        """Merge the histograms of each group. group: number of each histogram's group. groups: how many there are."""
        n, largest = np.zeros(groups, np.int64), np.zeros(groups, np.uint64)
        smallest = np.full(groups, np.iinfo(np.uint64).max)
        np.add.at(n, group, self.n)
        np.maximum.at(largest, group, self.largest)
        np.minimum.at(smallest, group[self.n > 0], self.smallest[self.n > 0])
        return Sketches(n, smallest, largest, group[self.row], self.bucket, self.weight)

    def with_unique_buckets(self) -> Sketches:
        """Return the same latency histograms with one sorted entry for each bucket, as ClickHouse stores them."""
        group, entry = group_rows(self.row, self._number_buckets()[1])
        weight = np.bincount(group, self.weight, len(entry)).astype(np.float64)
        smallest = np.where(self.n > 0, self.smallest, np.uint64(0))
        return Sketches(self.n, smallest, self.largest, self.row[entry], self.bucket[entry], weight)

    def weights(self) -> NDArray[np.float64]:
        """Return how many durations each latency histogram represents, including durations of unsampled spans."""
        return np.bincount(self.row, self.weight, len(self.n)).astype(np.float64)

    def sums(self) -> NDArray[np.float64]:
        """Return the estimated sum of the durations in each latency histogram, in nanoseconds."""
        durations = np.clip(bucket_midpoints(self.bucket), self.smallest[self.row], self.largest[self.row])
        return np.bincount(self.row, self.weight * durations, len(self.n)).astype(np.float64)

    def quantiles(self, levels: ArrayLike) -> NDArray[np.float64]:
        """Return quantiles of each latency histogram in nanoseconds, with a row for each histogram.

        Quantiles of empty histograms are undefined.
        levels: numbers between 0 and 1, either the same for all histograms or a row for each histogram.
        """
        levels = np.asarray(levels, np.float64)
        levels = np.broadcast_to(levels, (len(self.n), levels.shape[-1]))
        quantiles = np.zeros(levels.shape)
        for start in range(0, len(self.n), _ROWS_AT_ONCE):
            rows = slice(start, start + _ROWS_AT_ONCE)
            part = self[np.arange(len(self.n)) // _ROWS_AT_ONCE == start // _ROWS_AT_ONCE]
            if len(part.row):
                quantiles[rows] = part._quantiles(levels[rows])
        return quantiles

    def _number_buckets(self) -> tuple[Integers, Integers]:
        """Return the buckets in use in ascending order, and the index of each entry's bucket among them."""
        place = np.maximum(self.bucket, _BELOW_BUCKETS).astype(np.int64) - _BELOW_BUCKETS
        places, index = number_values(place, int(place.max(initial=0)) + 1)
        return np.where(places == 0, ZERO_BUCKET, places + _BELOW_BUCKETS), index

    def _quantiles(self, levels: NDArray[np.float64]) -> NDArray[np.float64]:
        """Compute quantiles of latency histograms, by interpolation between the midpoints of buckets."""
        buckets, index = self._number_buckets()
        counts = np.bincount(self.row * len(buckets) + index, self.weight, len(levels) * len(buckets))
        cumulative = np.cumsum(counts.reshape(len(levels), -1), axis=1, dtype=np.float64)
        ranks = (np.maximum(cumulative[:, -1:], 1) - 1) * levels
        columns = _search_rows(cumulative, np.hstack([np.floor(ranks), np.ceil(ranks)]))
        smallest, largest = (bound[:, np.newaxis].astype(np.float64) for bound in (self.smallest, self.largest))
        below, above = np.hsplit(np.minimum(np.maximum(bucket_midpoints(buckets)[columns], smallest), largest), 2)
        return np.asarray(below + (ranks - np.floor(ranks)) * (above - below))


def _search_rows(rows: NDArray[np.float64], values: NDArray[np.float64]) -> Integers:
    """Return for each value the first column of its ascending row that is greater, or else the last column."""
    width = rows.shape[1]
    starts = np.arange(0, rows.size, width)[:, np.newaxis]
    positions = np.broadcast_to(starts, values.shape).copy()
    while width > 1:
        half = width // 2
        positions += half * (rows.take(positions + (half - 1)) <= values)
        width -= half
    return positions - starts

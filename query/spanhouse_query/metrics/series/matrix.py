"""The matrix of values by series and time step, in which PromQL evaluations return their results."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.series.arrays import Bools, Floats
from spanhouse_query.metrics.series.labels import Identity, Labels, identity
from spanhouse_query.metrics.series.native_histograms.arithmetic import scale_histograms
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix


@dataclass(frozen=True, slots=True)
class Matrix:
    """Values of metric series, with one row for each series and one column for each time step.

    An instant vector has one column. values: numbers, which are undefined where `present` is false. NaN can be a
    present value. histograms: native histograms in cells that hold no number, or None if there are none.
    """

    labels: Sequence[Labels]
    values: Floats
    present: Bools
    histograms: HistogramMatrix | None = None

    @classmethod
    def empty(cls, steps: int) -> Matrix:
        """Return a matrix without series."""
        return cls([], np.empty((0, steps)), np.empty((0, steps), np.bool_))

    @classmethod
    def blank(cls, labels: Sequence[Labels], steps: int) -> Matrix:
        """Return a matrix that has the given series, but no samples."""
        shape = (len(labels), steps)
        return cls(labels, np.zeros(shape), np.zeros(shape, np.bool_))

    @classmethod
    def from_scalar(cls, values: Floats) -> Matrix:
        """Return a matrix with a single series, which has no labels and a value at each time step."""
        return cls([{}], values[np.newaxis, :], np.ones((1, values.size), np.bool_))

    @classmethod
    def concatenate(cls, matrices: Sequence[Matrix], steps: int) -> Matrix:
        nonempty = [matrix for matrix in matrices if len(matrix.labels)]
        if len(nonempty) <= 1:
            return nonempty[0] if nonempty else cls.empty(steps)
        histograms = None
        if any(matrix.histograms is not None for matrix in nonempty):
            histograms = HistogramMatrix.concatenate(
                [matrix.histograms or HistogramMatrix.empty(matrix.shape) for matrix in nonempty]
            )
        return cls(
            [labels for matrix in nonempty for labels in matrix.labels],
            np.concatenate([matrix.values for matrix in nonempty]),
            np.concatenate([matrix.present for matrix in nonempty]),
            histograms,
        )

    @classmethod
    def join_steps(cls, parts: Sequence[Matrix]) -> Matrix:
        """Join matrices of consecutive time steps, whose series are matched by their labels."""
        labels: dict[Identity, Labels] = {}
        keys = []
        for part in parts:
            keys.append([identity(own) for own in part.labels])
            labels |= zip(keys[-1], part.labels, strict=True)
        row_by_key = {key: row for row, key in enumerate(labels)}
        matrix = cls.blank(list(labels.values()), sum(part.shape[1] for part in parts))
        first = 0
        for part, part_keys in zip(parts, keys, strict=True):
            rows, steps = [row_by_key[key] for key in part_keys], slice(first, first + part.shape[1])
            matrix.values[rows, steps], matrix.present[rows, steps] = part.values, part.present
            first += part.shape[1]
        if all(part.histograms is None for part in parts):
            return matrix
        histograms = [
            part._histograms_in_rows([row_by_key[key] for key in part_keys], len(labels)).transpose()
            for part, part_keys in zip(parts, keys, strict=True)
        ]
        return replace(matrix, histograms=HistogramMatrix.concatenate(histograms).transpose())

    def _histograms_in_rows(self, rows: Sequence[int], count: int) -> HistogramMatrix:
        """Return a matrix of `count` rows, which has the native histograms of each series in one of `rows`."""
        own = self.histograms or HistogramMatrix.empty(self.shape)
        with_empty_row = HistogramMatrix.concatenate([own, HistogramMatrix.empty((1, self.shape[1]))])
        sources = np.full(count, len(rows))
        sources[rows] = np.arange(len(rows))
        return with_empty_row.take(sources)

    @property
    def shape(self) -> tuple[int, int]:
        rows, columns = self.values.shape
        return rows, columns

    @property
    def has_sample(self) -> Bools:
        """Whether each cell of the matrix holds a number or a native histogram."""
        return self.present if self.histograms is None else self.present | self.histograms.present

    @property
    def nan_filled(self) -> Floats:
        """The numbers of the matrix, with NaN for missing ones."""
        return np.where(self.present, self.values, np.nan)

    def select_steps(self, steps: slice) -> Matrix:
        """Return the matrix with only some time steps. Native histograms are not supported."""
        return Matrix(self.labels, self.values[:, steps], self.present[:, steps])

    def take(self, rows: NDArray[np.intp]) -> Matrix:
        return Matrix(
            [self.labels[row] for row in rows],
            self.values[rows],
            self.present[rows],
            None if self.histograms is None else self.histograms.take(rows),
        )

    def take_steps(self, steps: NDArray[np.intp]) -> Matrix:
        """Return the selected time steps in the given order. A step may occur several times."""
        histograms = None if self.histograms is None else self.histograms.take_steps(steps)
        return Matrix(self.labels, self.values.take(steps, axis=1), self.present.take(steps, axis=1), histograms)

    def scale(self, factor: float) -> Matrix:
        """Return the matrix with all numbers and native histograms multiplied by a factor."""
        histograms = self.histograms and scale_histograms(self.histograms, np.full(self.shape, factor))
        return replace(self, values=self.values * factor, histograms=histograms)

    def mask(self, cells: Bools) -> Matrix:
        """Return the matrix with only the samples in the selected cells."""
        histograms = None if self.histograms is None else self.histograms.mask(cells)
        return replace(self, present=self.present & cells, histograms=histograms)

    def repeat(self, steps: int) -> Matrix:
        """Return a matrix that repeats the only column of this matrix `steps` times."""
        shape = (len(self.labels), steps)
        values, present = np.broadcast_to(self.values, shape), np.broadcast_to(self.present, shape)
        histograms = None if self.histograms is None else self.histograms.take_steps(np.zeros(steps, np.intp))
        return Matrix(self.labels, values, present, histograms)

    def drop_empty(self) -> Matrix:
        """Return the matrix without series that have no samples."""
        if not len(self.labels):
            return self
        has_sample = self.has_sample.any(axis=1)
        return self if has_sample.all() else self.take(np.flatnonzero(has_sample))

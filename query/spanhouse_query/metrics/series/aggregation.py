"""Aggregation of metric series by group, for matrices of series that arrive one after another."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.series.annotations import add_info, add_warning
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.compensated_sum import compensated_sum, may_lose_digits
from spanhouse_query.metrics.series.labels import Identity, LabelKey, Labels, identity
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.native_histograms.arithmetic import scale_histograms, sum_rows
from spanhouse_query.metrics.series.source import Aggregation, Grouping
from spanhouse_query.store_access.compute_budget import checked

# The operation and the value that stands for an absent number: zero adds nothing, and fmin and fmax ignore NaN.
_OPERATIONS: dict[Aggregation, tuple[np.ufunc, float]] = {
    "sum": (np.add, 0.0),
    "avg": (np.add, 0.0),
    "count": (np.add, 0.0),
    "group": (np.add, 0.0),
    "min": (np.fmin, np.nan),
    "max": (np.fmax, np.nan),
}
_HISTOGRAM_AGGREGATIONS = ("sum", "avg")
_LARGE_GROUP_CELLS = 1000


@dataclass(frozen=True, slots=True)
class _PartialResult:
    """The aggregate of all matrices of series so far.

    numbers, histograms: how many numbers and how many native histograms were aggregated in each cell.
    """

    matrix: Matrix
    numbers: Floats
    histograms: Floats


class GroupAggregator:
    """An aggregator for matrices of series that arrive one after another and have the same number of time steps.

    Without a grouping, it keeps all series.
    """

    def __init__(self, steps: int, grouping: Grouping | None) -> None:
        self._steps = steps
        self._grouping = grouping
        self._matrices: list[Matrix] = []
        self._partial: _PartialResult | None = None

    @property
    def rows(self) -> int:
        if self._partial is not None:
            return len(self._partial.matrix.labels)
        return sum(len(matrix.labels) for matrix in self._matrices)

    def add(self, matrix: Matrix) -> None:
        if self._grouping is None:
            self._matrices.append(matrix)
            return
        partial = _aggregate(matrix, self._grouping)
        if self._partial is not None:
            both = _PartialResult(
                Matrix.concatenate([self._partial.matrix, partial.matrix], self._steps),
                np.concatenate((self._partial.numbers, partial.numbers)),
                np.concatenate((self._partial.histograms, partial.histograms)),
            )
            partial = _aggregate(both.matrix, replace(self._grouping, key=lambda labels: labels), both)
        self._partial = partial

    def matrix(self) -> Matrix:
        if self._partial is None or self._grouping is None:
            return Matrix.concatenate(self._matrices, self._steps)
        return _finish(self._partial, self._grouping.aggregation).drop_empty()


def aggregate(matrix: Matrix, grouping: Grouping) -> Matrix:
    groups = GroupAggregator(matrix.shape[1], grouping)
    groups.add(matrix)
    return groups.matrix()


def aggregate_rows(matrix: Matrix, key: LabelKey, function: Callable[[NDArray[np.intp]], Floats]) -> Matrix:
    """Aggregate the series of each group by a function that needs all of them at once.

    function: gets the rows of a group in the matrix, and returns a value for each time step.
    """
    groups = list(group_rows(matrix.labels, key))
    shape = len(groups), matrix.shape[1]
    values = np.array([function(rows) for _, rows in groups], np.float64).reshape(shape)
    present = np.array([matrix.present[rows].any(axis=0) for _, rows in groups], np.bool_).reshape(shape)
    return Matrix([labels for labels, _ in groups], values, present).drop_empty()


def group_rows(series: Sequence[Labels], key: LabelKey) -> Iterator[tuple[Labels, NDArray[np.intp]]]:
    """Yield the labels of each group of series, with the positions of its series."""
    labels, group = group_series(series, key)
    order = np.argsort(group, kind="stable")
    ends = np.searchsorted(group[order], np.arange(len(labels) + 1))
    for number, group_labels in enumerate(labels):
        yield group_labels, order[ends[number] : ends[number + 1]]


def group_series(series: Sequence[Labels], key: LabelKey) -> tuple[list[Labels], Integers]:
    """Divide series into groups by their labels.

    Return the labels of the groups, and the group number of each series. key: returns the labels of the group for the
    labels of a series.
    """
    numbers: dict[Identity, int] = {}
    number_by_id: dict[int, int] = {}  # series of a selection share label objects, which saves calls of `key`
    group_labels: list[Labels] = []
    group = np.empty(len(series), np.int64)
    for row, labels in enumerate(checked(series)):
        number = number_by_id.get(id(labels), -1)
        if number < 0:
            own = key(labels)
            number = number_by_id[id(labels)] = numbers.setdefault(identity(own), len(group_labels))
            if number == len(group_labels):
                group_labels.append(own)
        group[row] = number
    return group_labels, group


def _aggregate(matrix: Matrix, grouping: Grouping, partial: _PartialResult | None = None) -> _PartialResult:
    """Aggregate the series of each group in a matrix.

    partial: counts of earlier aggregations, if the rows of the matrix are already groups.
    """
    labels, group = group_series(matrix.labels, grouping.key)
    if not labels:
        nothing = np.zeros((0, matrix.shape[1]))
        return _PartialResult(Matrix.empty(matrix.shape[1]), nothing, nothing)
    members = _GroupMembers.of(group, len(labels))
    operation, neutral = _OPERATIONS[grouping.aggregation]
    with np.errstate(all="ignore"):
        is_full = matrix.present.all()
        terms = matrix.values if is_full else np.where(matrix.present, matrix.values, neutral)
        values = members.reduce(operation, terms)
        if operation is np.add and not (terms >= 0).all():
            values = _compensate(values, terms[members.order], members.firsts)
    histograms = matrix.histograms
    sums = None
    if histograms is not None and grouping.aggregation in _HISTOGRAM_AGGREGATIONS:
        sums = sum_rows(histograms, group, len(labels))
    if partial is not None:
        numbers, histogram_counts = members.sum(partial.numbers), members.sum(partial.histograms)
    else:
        numbers = members.count(matrix.present)
        histogram_counts = np.zeros(numbers.shape) if histograms is None else members.count(histograms.present)
    return _PartialResult(Matrix(labels, values, numbers > 0, sums), numbers, histogram_counts)


@dataclass(frozen=True, slots=True)
class _GroupMembers:
    """The rows of a matrix, sorted by group.

    order: row numbers in sorted order. firsts: position at which each group begins.
    """

    order: Integers
    firsts: Integers

    @classmethod
    def of(cls, group: Integers, groups: int) -> _GroupMembers:
        """Sort the rows of a matrix by group. group: group number of each row. Every group has to have a row."""
        order = np.argsort(group, kind="stable")
        return cls(order, np.searchsorted(group[order], np.arange(groups)))

    def reduce(self, operation: np.ufunc, values: Floats) -> Floats:
        """Combine the rows of each group. `reduceat` needs no call for each group, but is slow for each cell."""
        if values.size < _LARGE_GROUP_CELLS * len(self.firsts):
            return np.asarray(operation.reduceat(values[self.order], self.firsts, axis=0))
        groups = np.split(self.order, self.firsts[1:])
        return np.array([operation.reduce(values[rows], initial=None) for rows in groups])  # 0 + -0 would be 0

    def sum(self, counts: Floats) -> Floats:
        return self.reduce(np.add, counts)

    def count(self, present: Bools) -> Floats:
        if not present.all():
            return self.sum(present.astype(np.float64))
        sizes = np.diff(np.append(self.firsts, len(self.order))).astype(np.float64)
        return np.repeat(sizes[:, np.newaxis], present.shape[1], axis=1)


def _compensate(sums: Floats, terms: Floats, firsts: Integers) -> Floats:
    """Recompute sums that are inaccurate because large numbers cancel each other out.

    terms: the rows that were added up, sorted by group.
    """
    inaccurate = may_lose_digits(sums, np.add.reduceat(np.abs(terms), firsts, axis=0))
    if inaccurate.any():
        group, step = np.nonzero(inaccurate)
        counts = np.diff(np.append(firsts, len(terms)))[group]
        steps = terms.shape[1]
        sums[inaccurate] = compensated_sum(terms.ravel(), firsts[group] * steps + step, counts, stride=steps)
    return sums


def _finish(partial: _PartialResult, aggregation: Aggregation) -> Matrix:
    """Return the final result of an aggregation.

    Like Prometheus, leave out cells that mix numbers and native histograms.
    """
    matrix, counts = partial.matrix, partial.numbers + partial.histograms
    if aggregation == "count":
        return replace(matrix, values=counts, present=counts > 0, histograms=None)
    if aggregation == "group":
        return replace(matrix, values=np.ones(counts.shape), present=counts > 0, histograms=None)
    if aggregation not in _HISTOGRAM_AGGREGATIONS:
        if partial.histograms.any():
            add_info(f"ignored histogram in {aggregation} aggregation")
        return replace(matrix, histograms=None)
    is_mixed = (partial.numbers > 0) & (partial.histograms > 0)
    if is_mixed.any():
        add_warning("encountered a mix of histograms and floats for aggregation")
        matrix = matrix.mask(~is_mixed)
    if aggregation == "sum":
        return matrix
    with np.errstate(all="ignore"):
        histograms = matrix.histograms
        if histograms is not None:
            histograms = scale_histograms(histograms, 1 / np.maximum(partial.histograms, 1))
        return replace(matrix, values=matrix.values / np.maximum(partial.numbers, 1), histograms=histograms)

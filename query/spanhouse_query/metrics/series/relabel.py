"""Changes to the labels of metric series, and merging of series whose labels become equal."""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.series.aggregation import group_series
from spanhouse_query.metrics.series.arrays import Integers
from spanhouse_query.metrics.series.labels import LabelKey, Labels, identity
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.native_histograms.arithmetic import sum_rows
from spanhouse_query.store_access.compute_budget import checked


class DuplicateLabels(Exception):
    """An error for two series that would have the same labels and a sample at the same time step."""

    def __init__(self, labels: Labels, rows: NDArray[np.intp]) -> None:
        super().__init__("vector cannot contain metrics with the same labelset")
        self.labels = labels
        self.rows = rows


def relabel(matrix: Matrix, key: LabelKey) -> Matrix:
    """Change the labels of all series in a matrix, and merge series whose labels become equal.

    key: returns the new labels of a series. Raises DuplicateLabels if merged series have samples at the same time step.
    """
    labels = [key(own) for own in checked(matrix.labels)]
    if len({identity(own) for own in labels}) == len(labels):
        return replace(matrix, labels=labels)
    return merge_rows(matrix, *group_series(matrix.labels, key))


def merge_duplicates(matrix: Matrix) -> Matrix:
    """Merge series that have the same labels. Raises DuplicateLabels if they have samples at the same time step."""
    return relabel(matrix, lambda labels: labels)


def merge_rows(matrix: Matrix, labels: list[Labels], group: Integers) -> Matrix:
    """Merge the series of each group into one.

    labels, group: the labels of the groups and the group number of each series, as `group_series` returns them. Raises
    DuplicateLabels if merged series have samples at the same time step.
    """
    if len(labels) == len(group):
        return replace(matrix, labels=labels)
    steps = matrix.shape[1]
    counts = np.zeros((len(labels), steps), np.int64)
    np.add.at(counts, group, matrix.has_sample)
    if (has_duplicates := (counts > 1).any(axis=1)).any():
        first = int(np.flatnonzero(has_duplicates)[0])
        raise DuplicateLabels(labels[first], np.flatnonzero(group == first))
    values = np.zeros((len(labels), steps))
    rows, columns = np.nonzero(matrix.present)
    values[group[rows], columns] = matrix.values[rows, columns]
    present = np.zeros((len(labels), steps), np.bool_)
    present[group[rows], columns] = True
    histograms = None if matrix.histograms is None else sum_rows(matrix.histograms, group, len(labels))
    return Matrix(labels, values, present, histograms)

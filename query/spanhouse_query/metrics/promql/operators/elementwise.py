"""Arithmetic and comparison of two matrices of series whose rows belong together."""

from collections.abc import Callable, Mapping
from typing import Any

import numpy as np

from spanhouse_query.metrics.promql.checks import check_operand_types
from spanhouse_query.metrics.series import Matrix
from spanhouse_query.metrics.series.arrays import Bools
from spanhouse_query.metrics.series.native_histograms.arithmetic import (
    HistogramArray,
    Terms,
    scale_histograms,
    sum_histograms,
)
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix

type Operation = Callable[[Any, Any], Any]

ARITHMETIC: Mapping[str, Operation] = {
    "+": np.add,
    "-": np.subtract,
    "*": np.multiply,
    "/": np.divide,
    "%": np.fmod,
    "^": np.float_power,
    "atan2": np.arctan2,
}
COMPARISON: Mapping[str, Operation] = {
    "==": np.equal,
    "!=": np.not_equal,
    ">": np.greater,
    "<": np.less,
    ">=": np.greater_equal,
    "<=": np.less_equal,
}


def apply_elementwise(operator: str, left: Matrix, right: Matrix, *, returns_bool: bool) -> Matrix:
    """Apply a PromQL operator to each pair of values in two matrices of series.

    The result has the labels of the left matrix. A comparison keeps the left values for which it is true. With
    `returns_bool`, it returns 1 or 0 instead.
    """
    check_operand_types(operator, left, right)
    present = left.present & right.present
    if operator in COMPARISON:
        return _compare(operator, left, right, present, returns_bool=returns_bool)
    values = ARITHMETIC[operator](left.values, right.values)
    histograms = _combine_histograms(operator, left, right)
    return Matrix(left.labels, np.broadcast_to(values, present.shape), present, histograms)


def _compare(operator: str, left: Matrix, right: Matrix, present: Bools, *, returns_bool: bool) -> Matrix:
    is_true = COMPARISON[operator](left.values, right.values)
    if left.histograms is not None and right.histograms is not None and operator in ("==", "!="):
        has_histograms, is_equal = _compare_histograms(left.histograms, right.histograms)
        is_true_histogram = has_histograms & (is_equal if operator == "==" else ~is_equal)
        if returns_bool:
            values = np.where(present, is_true, is_true_histogram).astype(np.float64)
            return Matrix(left.labels, values, present | has_histograms)
        return Matrix(left.labels, left.values, present & is_true, left.histograms.mask(is_true_histogram))
    if returns_bool:
        return Matrix(left.labels, np.broadcast_to(is_true, present.shape).astype(np.float64), present)
    return Matrix(left.labels, left.values, present & is_true)


def _combine_histograms(operator: str, left: Matrix, right: Matrix) -> HistogramMatrix | None:
    """Add or subtract native histograms, or multiply or divide them by numbers."""
    first, second = left.histograms, right.histograms
    if first is not None and second is not None and operator in "+-":
        return _add_histograms(first, second, 1.0 if operator == "+" else -1.0)
    if first is not None and operator in "*/" and right.present.any():
        factor = np.broadcast_to(right.values, first.present.shape)
        return scale_histograms(first, factor if operator == "*" else 1 / factor).mask(right.present)
    if second is not None and operator == "*" and left.present.any():
        return scale_histograms(second, np.broadcast_to(left.values, second.present.shape)).mask(left.present)
    return None


def _add_histograms(first: HistogramMatrix, second: HistogramMatrix, sign: float) -> HistogramMatrix:
    present = first.present & second.present
    cells = np.flatnonzero(present)
    both = HistogramArray.from_matrix(HistogramMatrix.concatenate([first, second]))
    ones = np.ones(cells.size)
    terms = Terms.concatenate([Terms(cells, cells, ones), Terms(cells, cells + present.size, sign * ones)])
    return sum_histograms(both, terms, present)


def _compare_histograms(first: HistogramMatrix, second: HistogramMatrix) -> tuple[Bools, Bools]:
    """Compare the native histograms of two matrices.

    Return the cells in which both matrices have a histogram, and the cells in which these are equal.
    """
    present = first.present & second.present
    difference = _add_histograms(first, second, -1.0)
    has_different_buckets = np.zeros(present.size, np.bool_)
    has_different_buckets[difference.buckets.cell[difference.buckets.count != 0]] = True
    is_equal = (first.count == second.count) & (first.sum == second.sum) & (first.zero_count == second.zero_count)
    is_equal &= (first.scale == second.scale) & (first.zero_threshold == second.zero_threshold)
    return present, is_equal & ~has_different_buckets.reshape(present.shape)

"""PromQL's binary operators for all types of operands, with set operators and the `fill` modifiers."""

from dataclasses import replace

import numpy as np
from promql_parser import BinModifier

from spanhouse_query.metrics.promql.errors import BadExpression, QueryError
from spanhouse_query.metrics.promql.operators.elementwise import ARITHMETIC, COMPARISON, apply_elementwise
from spanhouse_query.metrics.promql.operators.vector_matching import VectorMatching, apply_to_matches
from spanhouse_query.metrics.promql.values import Scalar, String, Value
from spanhouse_query.metrics.series import Matrix, drop_name, identity
from spanhouse_query.metrics.series.aggregation import group_series
from spanhouse_query.metrics.series.arrays import Bools
from spanhouse_query.metrics.series.native_histograms.arithmetic import scale_histograms
from spanhouse_query.metrics.series.relabel import DuplicateLabels, merge_duplicates, relabel

_SET_OPERATORS = ("and", "or", "unless")


def negate(value: Value) -> Value:
    if isinstance(value, Scalar):
        return Scalar(-value.values)
    if isinstance(value, String):
        raise BadExpression("unary expression only allowed on expressions of type scalar or instant vector")
    histograms = value.histograms
    if histograms is not None:
        histograms = scale_histograms(histograms, np.full(value.shape, -1.0))
    return relabel(replace(value, values=-value.values, histograms=histograms), drop_name)


def evaluate_binary(operator: str, left: Value, right: Value, modifier: BinModifier | None) -> Value:
    """Apply a binary PromQL operator, such as `+` or `and`, to two values. Raises QueryError."""
    returns_bool = modifier is not None and modifier.return_bool
    if isinstance(left, String) or isinstance(right, String):
        raise BadExpression("binary expression must contain only scalar and instant vector types")
    are_vectors = isinstance(left, Matrix) and isinstance(right, Matrix)
    if _has_fill(modifier) and (operator in _SET_OPERATORS or not are_vectors):
        raise BadExpression("fill modifiers are only allowed for arithmetic and comparisons between instant vectors")
    if isinstance(left, Scalar) and isinstance(right, Scalar):
        operation = ARITHMETIC.get(operator) or COMPARISON[operator]
        return Scalar(operation(left.values, right.values).astype(np.float64))
    if isinstance(left, Matrix) and isinstance(right, Matrix):
        matching = VectorMatching.of(modifier)
        if operator in _SET_OPERATORS:
            return _apply_set_operator(operator, left, right, matching)
        left, right = _fill_missing(left, right, matching, modifier)
        return apply_to_matches(operator, left, right, matching, returns_bool=returns_bool)
    return _apply_with_scalar(operator, left, right, returns_bool=returns_bool)


def _apply_with_scalar(operator: str, left: Value, right: Value, *, returns_bool: bool) -> Matrix:
    if isinstance(left, Matrix) and isinstance(right, Scalar):
        vector = left
        result = apply_elementwise(operator, left, _as_matrix(right, left), returns_bool=returns_bool)
    elif isinstance(left, Scalar) and isinstance(right, Matrix):
        vector = right
        result = apply_elementwise(operator, _as_matrix(left, right), right, returns_bool=returns_bool)
    else:
        raise BadExpression("set operators are only allowed between instant vectors")
    if operator in COMPARISON and not returns_bool:
        # The value of the vector remains, whichever side it is on.
        return Matrix(vector.labels, vector.values, result.present).drop_empty()
    return relabel(Matrix(vector.labels, result.values, result.present, result.histograms), drop_name).drop_empty()


def _as_matrix(scalar: Scalar, vector: Matrix) -> Matrix:
    """Return a matrix in which each series of the vector has the value of the scalar."""
    return Matrix(vector.labels, np.broadcast_to(scalar.values, vector.shape), np.ones(vector.shape, np.bool_))


def _apply_set_operator(operator: str, left: Matrix, right: Matrix, matching: VectorMatching) -> Matrix:
    if operator == "and":
        return left.mask(_has_match(left, right, matching)).drop_empty()
    if operator == "unless":
        return left.mask(~_has_match(left, right, matching)).drop_empty()
    others = right.mask(~_has_match(right, left, matching)).drop_empty()
    try:
        return merge_duplicates(Matrix.concatenate([left, others], left.shape[1]))
    except DuplicateLabels as error:
        raise QueryError(str(error)) from None


def _has_match(vector: Matrix, other: Matrix, matching: VectorMatching) -> Bools:
    """Return for each series and time step whether the other vector has a sample that matches the series.

    Series match if they agree in the labels that PromQL's `on` or `ignoring` selects.
    """
    numbers: dict[object, int] = {}
    rows, other_rows = (
        [numbers.setdefault(identity(matching.key(labels)), len(numbers)) for labels in matrix.labels]
        for matrix in (vector, other)
    )
    has_sample = np.zeros((len(numbers), other.shape[1]), np.bool_)
    np.logical_or.at(has_sample, other_rows, other.has_sample)
    return np.asarray(has_sample[rows]).reshape(vector.shape)


def _has_fill(modifier: BinModifier | None) -> bool:
    values = None if modifier is None else modifier.fill_values
    return values is not None and (values.lhs is not None or values.rhs is not None)


def _fill_missing(
    left: Matrix, right: Matrix, matching: VectorMatching, modifier: BinModifier | None
) -> tuple[Matrix, Matrix]:
    """Apply PromQL's `fill`, `fill_left` and `fill_right` to the operands of a binary operator.

    If only one side has series with certain matching labels, a series with the fill value is added to the other side.
    """
    if modifier is None or not _has_fill(modifier):
        return left, right
    values = modifier.fill_values
    return _fill(left, right, matching, values.lhs), _fill(right, left, matching, values.rhs)


def _fill(vector: Matrix, other: Matrix, matching: VectorMatching, value: float | None) -> Matrix:
    if value is None or not other.labels:
        return vector
    labels, group = group_series(other.labels, matching.key)
    is_missing = np.zeros((len(labels), vector.shape[1]), np.bool_)
    np.logical_or.at(is_missing, group, other.has_sample & ~_has_match(other, vector, matching))
    missing = Matrix(labels, np.full(is_missing.shape, value), is_missing).drop_empty()
    return Matrix.concatenate([vector, missing], vector.shape[1])

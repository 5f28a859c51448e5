"""PromQL functions of whole vectors, such as `scalar`, `vector`, `absent` and `sort`."""

import math
from typing import Any

import numpy as np
import promql_parser as nodes

from spanhouse_query.metrics.promql.evaluator import FunctionCall
from spanhouse_query.metrics.promql.parser import selector_of, strip_parentheses
from spanhouse_query.metrics.promql.values import Scalar, Value
from spanhouse_query.metrics.series import METRIC_NAME, Labels, Matrix, identity
from spanhouse_query.metrics.series.annotations import add_warning


def scalar(call: FunctionCall) -> Value:
    """Return the value of the only series as a scalar, or NaN if there is no series or more than one."""
    matrix = call.vector()
    is_single = matrix.present.sum(axis=0) == 1
    total = np.where(matrix.present, matrix.values, 0).sum(axis=0)
    return Scalar(np.where(is_single, total, np.nan))


def vector(call: FunctionCall) -> Value:
    """Return a scalar as a series without labels."""
    return Matrix.from_scalar(call.scalar(0))


def pi(call: FunctionCall) -> Value:
    return Scalar.constant(math.pi, call.steps.count)


def absent(call: FunctionCall) -> Value:
    """Return 1 at each time step at which a PromQL expression has no series.

    The result has the labels that the selector requires.
    """
    return _absent(call.vector(), _selector_labels(call.arguments[0]))


def absent_over_time(call: FunctionCall) -> Value:
    """Return 1 at each time step at which no series has a sample in the time range of a selector."""
    node = strip_parentheses(call.arguments[0])
    matrix = call.evaluator.apply_range_function(node, call.steps, "present_over_time")
    return _absent(matrix, _selector_labels(getattr(node, "vector_selector", None)))


def sort(call: FunctionCall) -> Value:
    """Sort series by ascending value. Results of range queries are always sorted by labels."""
    return _sort(call.vector(), 1)


def sort_desc(call: FunctionCall) -> Value:
    return _sort(call.vector(), -1)


def _sort(matrix: Matrix, sign: int) -> Matrix:
    if matrix.shape[1] != 1:
        add_warning("sort is ineffective for range queries since results are always ordered by labels")
        return matrix
    values = matrix.values[:, 0]
    label_rank = np.argsort(np.array(sorted(range(len(values)), key=lambda row: identity(matrix.labels[row])), np.intp))
    order = np.lexsort((label_rank, np.where(np.isnan(values), 0, sign * values), np.isnan(values)))
    return matrix.take(order[matrix.present[order, 0]])


def _absent(matrix: Matrix, labels: Labels) -> Matrix:
    is_absent = np.asarray(~matrix.has_sample.any(axis=0))
    return Matrix([labels], np.ones((1, is_absent.size)), is_absent[np.newaxis, :]).drop_empty()


def _selector_labels(node: Any) -> Labels:
    """Return the labels for which a PromQL selector has a single matcher with the operator `=`.

    Return no labels for other expressions.
    """
    node = strip_parentheses(node)
    if not isinstance(node, nodes.VectorSelector):
        return {}
    matchers = [matcher for matchers in selector_of(node).alternatives for matcher in matchers]
    names = [matcher.name for matcher in matchers]
    return {
        matcher.name: matcher.value
        for matcher in matchers
        if matcher.operator == "=" and matcher.name != METRIC_NAME and names.count(matcher.name) == 1 and matcher.value
    }

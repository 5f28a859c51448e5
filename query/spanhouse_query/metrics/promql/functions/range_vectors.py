"""PromQL functions of range vectors, such as `rate`. The package `series.range_functions` computes their values."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from spanhouse_query.metrics.promql.checks import check_quantiles
from spanhouse_query.metrics.promql.errors import BadExpression
from spanhouse_query.metrics.promql.evaluator import FunctionCall
from spanhouse_query.metrics.promql.parser import is_range_vector
from spanhouse_query.metrics.promql.values import Value
from spanhouse_query.metrics.series import Matrix, drop_name
from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.series.range_functions import RANGE_FUNCTIONS
from spanhouse_query.metrics.series.relabel import merge_duplicates, relabel


def range_function(call: FunctionCall) -> Value:
    place = next((place for place, node in enumerate(call.arguments) if is_range_vector(node)), None)
    if place is None:
        raise BadExpression(f"expected type range vector in call to function {call.function!r}")
    parameters = [call.scalar(other) for other in range(len(call.arguments)) if other != place]
    matrix = _apply(call, call.arguments[place], parameters)
    if call.function == "quantile_over_time" and matrix.labels:
        check_quantiles(parameters[0])
    return matrix if RANGE_FUNCTIONS[call.function].keeps_name else relabel(matrix, drop_name)


def predict_linear(call: FunctionCall) -> Value:
    """Predict the value of each series some seconds after the evaluation step.

    The time counts from the step even if `offset` or `@` moves the range vector.
    """
    node, seconds = call.arguments[0], call.scalar(1)
    ahead = seconds + call.evaluator.range_offset(node, call.steps) / 1000
    matrix = call.evaluator.apply_range_function(node, call.steps, "predict_linear", (float(ahead[0]),))
    if not (ahead == ahead[0]).all():
        slope = call.evaluator.apply_range_function(node, call.steps, "deriv")
        matrix = replace(matrix, values=matrix.values + slope.values * (ahead - ahead[0]))
    return relabel(matrix, drop_name)


def double_exponential_smoothing(call: FunctionCall) -> Value:
    """Smooth the samples of each series. Raises BadExpression for smoothing factors that are not between 0 and 1."""
    for place, name in ((1, "smoothing"), (2, "trend")):
        factor = call.scalar(place)
        if not ((factor > 0) & (factor < 1)).all():
            raise BadExpression(f"invalid {name} factor. Expected: 0 < factor < 1, got: {factor[0]:f}")
    return range_function(call)


def _apply(call: FunctionCall, node: Any, parameters: Sequence[Floats]) -> Matrix:
    """Apply a PromQL range function whose scalar arguments can change from step to step.

    The function is evaluated once for each distinct set of arguments.
    """
    bits = np.stack(parameters).view(np.int64) if parameters else np.empty((0, 1), np.int64)
    distinct, number_of_step = np.unique(bits, axis=1, return_inverse=True)
    matrices = []
    for number, values in enumerate(np.ascontiguousarray(distinct.T).view(np.float64)):
        matrix = call.evaluator.apply_range_function(node, call.steps, call.function, tuple(values.tolist()))
        if distinct.shape[1] > 1:
            matrix = matrix.mask(np.broadcast_to(number_of_step.ravel() == number, matrix.shape))
        matrices.append(matrix)
    return merge_duplicates(Matrix.concatenate(matrices, call.steps.count))

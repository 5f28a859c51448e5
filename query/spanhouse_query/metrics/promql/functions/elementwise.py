"""PromQL functions of single numbers, such as `abs`, `round`, `clamp`, logarithms and trigonometry."""

from collections.abc import Callable, Mapping
from dataclasses import replace

import numpy as np

from spanhouse_query.metrics.promql.evaluator import FunctionCall
from spanhouse_query.metrics.promql.values import Value
from spanhouse_query.metrics.series import Matrix, drop_name
from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.series.relabel import relabel

UNARY: Mapping[str, Callable[[Floats], Floats]] = {
    "abs": np.abs,
    "ceil": np.ceil,
    "floor": np.floor,
    "exp": np.exp,
    "sqrt": np.sqrt,
    "ln": np.log,
    "log2": np.log2,
    "log10": np.log10,
    "sgn": np.sign,
    "sin": np.sin,
    "cos": np.cos,
    "tan": np.tan,
    "asin": np.arcsin,
    "acos": np.arccos,
    "atan": np.arctan,
    "sinh": np.sinh,
    "cosh": np.cosh,
    "tanh": np.tanh,
    "asinh": np.arcsinh,
    "acosh": np.arccosh,
    "atanh": np.arctanh,
    "deg": np.degrees,
    "rad": np.radians,
}


def unary(call: FunctionCall) -> Value:
    return map_numbers(call.vector(), UNARY[call.function])


def round_to_multiple(call: FunctionCall) -> Value:
    """Round the values of series to the nearest multiple of the second argument, halves up."""
    multiple = call.scalar(1) if len(call.arguments) > 1 else np.ones(1)
    inverse = 1 / multiple
    return map_numbers(call.vector(), lambda values: np.floor(values * inverse + 0.5) / inverse)


def clamp(call: FunctionCall) -> Value:
    """Limit the values of series to a range. The result is empty if the minimum is greater than the maximum."""
    minimum, maximum = call.scalar(1), call.scalar(2)
    matrix = call.vector()
    is_valid = np.broadcast_to(~(minimum > maximum), matrix.shape)
    return map_numbers(matrix.mask(is_valid), lambda values: np.minimum(np.maximum(values, minimum), maximum))


def clamp_min(call: FunctionCall) -> Value:
    minimum = call.scalar(1)
    return map_numbers(call.vector(), lambda values: np.maximum(values, minimum))


def clamp_max(call: FunctionCall) -> Value:
    maximum = call.scalar(1)
    return map_numbers(call.vector(), lambda values: np.minimum(values, maximum))


def map_numbers(matrix: Matrix, function: Callable[[Floats], Floats]) -> Matrix:
    """Apply a function to all numbers in a matrix of series. Drop histograms and the metric name."""
    values = np.asarray(function(matrix.values), dtype=np.float64)
    return relabel(replace(matrix, values=values, histograms=None), drop_name).drop_empty()

"""PromQL functions of time and date, such as `time`, `timestamp`, `hour` and `day_of_month`. All use UTC."""

from collections.abc import Callable, Mapping

import numpy as np
import promql_parser as nodes
from numpy.typing import NDArray

from spanhouse_query.metrics.promql.evaluator import FunctionCall
from spanhouse_query.metrics.promql.functions.elementwise import map_numbers
from spanhouse_query.metrics.promql.parser import strip_parentheses
from spanhouse_query.metrics.promql.values import Scalar, Value
from spanhouse_query.metrics.series import Matrix, drop_name
from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.series.relabel import relabel


def time(call: FunctionCall) -> Value:
    """Return the timestamp of each evaluation step in unix seconds."""
    return Scalar(call.steps.instants / 1000)


def timestamp(call: FunctionCall) -> Value:
    """Return the timestamps of the samples that a selector returns.

    For other PromQL expressions, return the timestamps of the evaluation steps.
    """
    node = strip_parentheses(call.arguments[0])
    if isinstance(node, nodes.VectorSelector):
        return relabel(call.evaluator.instant_vector(node, call.steps, "timestamp"), drop_name)
    matrix = call.vector()
    seconds = np.broadcast_to(call.steps.instants / 1000, matrix.shape)
    return relabel(Matrix(matrix.labels, seconds, matrix.has_sample), drop_name)


def date_part(call: FunctionCall) -> Value:
    """Return a part of a date, such as the hour, for each timestamp in the argument.

    Without an argument, the timestamps of the evaluation steps are used.
    """
    part = DATE_PARTS[call.function]
    matrix = call.vector() if call.arguments else Matrix.from_scalar(call.steps.instants / 1000)
    return map_numbers(matrix, lambda values: _apply_to_seconds(part, values))


def _apply_to_seconds(part: Callable[[Floats], Floats], values: Floats) -> Floats:
    is_valid = np.isfinite(values) & (np.abs(values) < 2**53)
    return np.where(is_valid, part(np.where(is_valid, np.trunc(values), 0)), np.nan)


def _dates(seconds: Floats, unit: str) -> NDArray[np.datetime64]:
    return seconds.astype(np.int64).astype("datetime64[s]").astype(f"datetime64[{unit}]")


def _day_of_month(seconds: Floats) -> Floats:
    days = _dates(seconds, "D")
    return np.asarray(((days - days.astype("datetime64[M]")).astype(np.int64) + 1).astype(np.float64))


def _day_of_year(seconds: Floats) -> Floats:
    days = _dates(seconds, "D")
    return np.asarray(((days - days.astype("datetime64[Y]")).astype(np.int64) + 1).astype(np.float64))


def _days_in_month(seconds: Floats) -> Floats:
    months = _dates(seconds, "M")
    length = (months + np.timedelta64(1, "M")).astype("datetime64[D]") - months.astype("datetime64[D]")
    return np.asarray(length.astype(np.int64), dtype=np.float64)


def _month(seconds: Floats) -> Floats:
    return (_dates(seconds, "M").astype(np.int64) % 12 + 1).astype(np.float64)


def _year(seconds: Floats) -> Floats:
    return (_dates(seconds, "Y").astype(np.int64) + 1970).astype(np.float64)


DATE_PARTS: Mapping[str, Callable[[Floats], Floats]] = {
    "minute": lambda seconds: np.floor(seconds / 60) % 60,
    "hour": lambda seconds: np.floor(seconds / 3600) % 24,
    "day_of_week": lambda seconds: (np.floor(seconds / 86_400) + 4) % 7,
    "day_of_month": _day_of_month,
    "day_of_year": _day_of_year,
    "days_in_month": _days_in_month,
    "month": _month,
    "year": _year,
}

"""Series of metrics that TraceQL computes from spans: arithmetic between them, and selection such as topk.

Arithmetic combines series with the same labels, and a series without labels with each series of the other operand.
Series without a counterpart are left out.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.filters.traceql.queries import ArithmeticOperator, Threshold, Top

type _Values = NDArray[np.float64]
# Label of an ungrouped series. It does not tell series apart.
_NAME = "__name__"
_NO_LABELS: frozenset[tuple[str, str]] = frozenset()
_OPERATIONS = {"+": np.add, "-": np.subtract, "*": np.multiply, "/": np.divide}
_COMPARISONS: dict[str, Callable[[_Values, float], NDArray[np.bool_]]] = {
    "=": np.equal,
    "!=": np.not_equal,
    "<": np.less,
    "<=": np.less_equal,
    ">": np.greater,
    ">=": np.greater_equal,
}


@dataclass(frozen=True, slots=True)
class Exemplar:
    """An example span for a value of a metric.

    start: start of the span in unix nanoseconds.
    value: the number of this span that the metric aggregates, such as its duration; None if the metric counts spans.
    """

    trace_id: str
    start: int
    value: float | None


@dataclass(frozen=True, slots=True)
class Series:
    """Values of a metric by time step, NaN if there is none. labels: values with a letter for their type in front."""

    labels: dict[str, str]
    values: _Values
    exemplars: Sequence[Exemplar] = ()


@dataclass(frozen=True, slots=True)
class Grid:
    """The time steps for which a metric is computed. count: number of steps. step: length of a step in nanoseconds."""

    count: int
    step: int


def calculate(
    operator: ArithmeticOperator, left: Sequence[Series] | float, right: Sequence[Series] | float
) -> list[Series]:
    """Calculate with two metrics, or with a metric and a number. A division by zero has no value as result."""
    if isinstance(left, int | float):
        series = right if isinstance(right, Sequence) else []
        return [_calculate_constant(one, operator, left, is_left=True) for one in series]
    if isinstance(right, int | float):
        return [_calculate_constant(one, operator, right) for one in left]
    lefts, rights = ({_labels(series): series for series in side} for side in (left, right))
    results = []
    for labels in lefts if _NO_LABELS in rights else rights:
        first, second = (side.get(labels) or side.get(_NO_LABELS) for side in (lefts, rights))
        if first and second:
            results.append(_combine(operator, first, second))
    return results


def _labels(series: Series) -> frozenset[tuple[str, str]]:
    return frozenset((name, value) for name, value in series.labels.items() if name != _NAME)


def _calculate_constant(
    series: Series, operator: ArithmeticOperator, constant: float, *, is_left: bool = False
) -> Series:
    def result(values: _Values) -> _Values:
        operands = (np.float64(constant), values) if is_left else (values, np.float64(constant))
        return _result(operator, *operands)

    exemplars = [
        exemplar if exemplar.value is None else replace(exemplar, value=float(result(np.array([exemplar.value]))[0]))
        for exemplar in series.exemplars
    ]
    return replace(series, values=result(series.values), exemplars=exemplars)


def _combine(operator: ArithmeticOperator, left: Series, right: Series) -> Series:
    """Calculate with two series. The result has the example spans of the series with labels, or else of both."""
    labels = left.labels | {name: value for name, value in right.labels.items() if name not in left.labels}
    names = [series.labels[_NAME][1:] for series in (left, right) if _NAME in series.labels]
    if labels.pop(_NAME, "") and len(names) == 2:
        labels[_NAME] = f"s({names[0]} {operator} {names[1]})"
    sources = [series for series in (left, right) if _labels(series)] or [left, right]
    exemplars = [exemplar for series in sources for exemplar in series.exemplars]
    return Series(labels, _result(operator, left.values, right.values), exemplars)


def _result(operator: ArithmeticOperator, left: _Values | np.float64, right: _Values | np.float64) -> _Values:
    with np.errstate(all="ignore"):
        values = np.asarray(_OPERATIONS[operator](left, right), dtype=np.float64)
    return np.where(np.isfinite(values), values, np.nan)


def apply_stages(series: Sequence[Series], stages: Sequence[Top | Threshold]) -> list[Series]:
    """Select values of series by the stages of a TraceQL query, such as topk. Series without values are removed."""
    if not series:
        return []
    values = np.stack([one.values for one in series])
    for stage in stages:
        passes = _is_top(values, stage) if isinstance(stage, Top) else _COMPARISONS[stage.operator](values, stage.value)
        values = np.where(passes, values, np.nan)
    return [replace(one, values=row) for one, row in zip(series, values, strict=True) if not np.isnan(row).all()]


def _is_top(values: _Values, stage: Top) -> NDArray[np.bool_]:
    """Return for each value whether it is among the greatest or smallest of its step. Earlier series win ties."""
    order = np.where(np.isnan(values), np.inf, -values if stage.greatest else values)
    ranks = np.argsort(np.argsort(order, axis=0, kind="stable"), axis=0, kind="stable")
    is_top: NDArray[np.bool_] = ranks < stage.count
    return is_top

"""PromQL's aggregation operators, such as `sum by (…)`, `topk`, `quantile` and `count_values`."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

import numpy as np
import promql_parser as nodes
from numpy.typing import NDArray
from spanhouse_runtime.type_aliases import literals

from spanhouse_query.metrics.promql.errors import BadExpression
from spanhouse_query.metrics.promql.formatting import format_histograms, format_number
from spanhouse_query.metrics.promql.parser import label_names
from spanhouse_query.metrics.promql.values import Scalar, String, Value
from spanhouse_query.metrics.series import Grouping, LabelKey, Labels, Matrix, drop_labels, identity, keep_labels
from spanhouse_query.metrics.series.aggregation import aggregate, aggregate_rows, group_rows, group_series
from spanhouse_query.metrics.series.annotations import add_info
from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.series.quantile import quantile_of_rows
from spanhouse_query.metrics.series.source import Aggregation
from spanhouse_query.store_access import compute_budget

SOURCE_AGGREGATIONS: tuple[Aggregation, ...] = literals(Aggregation)
"""Aggregations that a source can apply while it reads the series."""

_SCALE = 2.0**64
"""More than the number of series: the sum of numbers divided by it is finite."""


def group_key(modifier: nodes.AggModifier | None, added_labels: tuple[str, ...] = ()) -> LabelKey:
    """Return a function that maps the labels of a series to those of its group, for PromQL's `by` and `without`.

    added_labels: labels that the aggregation adds before it groups series.
    """
    if modifier is None:
        return keep_labels(added_labels)
    names = label_names(modifier.labels)
    return drop_labels(names) if str(modifier.type).endswith("Without") else keep_labels((*names, *added_labels))


def aggregate_series(matrix: Matrix, grouping: Grouping) -> Matrix:
    """Aggregate the series of each group by sum, avg, min, max, count or group.

    A mean is finite even if the sum is too large for a float.
    """
    result = aggregate(matrix, grouping)
    if not has_overflow(result, grouping):
        return result
    result = aggregate(replace(matrix, values=matrix.values / _SCALE), grouping)
    return replace(result, values=result.values * _SCALE)


def has_overflow(result: Matrix, grouping: Grouping) -> bool:
    """Return whether an aggregated mean may be infinite because the sum is too large for a float."""
    return grouping.aggregation == "avg" and bool(np.isinf(result.values[result.present]).any())


def aggregate_with_parameter(
    name: str, matrix: Matrix, modifier: nodes.AggModifier | None, parameter: Value | None
) -> Matrix:
    if matrix.histograms is not None and name != "count_values":
        add_info(f"ignored histogram in {name} aggregation")
    added_labels = (parameter.text,) if isinstance(parameter, String) else ()
    return AGGREGATIONS[name](matrix, group_key(modifier, added_labels), parameter)


def _variance(matrix: Matrix, key: LabelKey, parameter: Value | None) -> Matrix:
    numbers = replace(matrix, histograms=None)
    labels, group = group_series(numbers.labels, key)
    means = aggregate(numbers, Grouping("avg", key))
    if not len(means.labels):
        return means
    row_by_identity = {identity(own): row for row, own in enumerate(means.labels)}
    mean_row = np.array([row_by_identity.get(identity(own), -1) for own in labels], np.int64)
    squares = (numbers.values - means.values[mean_row[group]]) ** 2
    return aggregate(replace(numbers, values=squares), Grouping("avg", key))


def _standard_deviation(matrix: Matrix, key: LabelKey, parameter: Value | None) -> Matrix:
    variance = _variance(matrix, key, parameter)
    return replace(variance, values=np.sqrt(variance.values))


def _quantile(matrix: Matrix, key: LabelKey, parameter: Value | None) -> Matrix:
    quantiles = _numbers(parameter)

    def quantile(rows: NDArray[np.intp]) -> Floats:
        values, present = matrix.values[rows].T, matrix.present[rows].T
        result = np.empty(quantiles.size)
        for q in np.unique(quantiles):
            steps = np.isnan(quantiles) if np.isnan(q) else quantiles == q
            result[steps] = quantile_of_rows(values[steps], present[steps], float(q))
        return result

    return aggregate_rows(matrix, key, quantile)


def _topk(matrix: Matrix, key: LabelKey, parameter: Value | None) -> Matrix:
    return _first_by_rank(matrix, key, _numbers(parameter), -matrix.values)


def _bottomk(matrix: Matrix, key: LabelKey, parameter: Value | None) -> Matrix:
    return _first_by_rank(matrix, key, _numbers(parameter), matrix.values)


def _first_by_rank(matrix: Matrix, key: LabelKey, count: Floats, sort_values: Floats) -> Matrix:
    """Return the first `count` series of each group, for PromQL's `topk` and `bottomk`.

    Series are sorted by ascending `sort_values`, with NaN at the end.
    """
    if not (np.isfinite(count) & (np.abs(count) < 2**63)).all():
        raise BadExpression("the number of topk and bottomk must be finite")
    selected = np.zeros(matrix.shape, np.bool_)
    order = _sort_by_labels(matrix.labels)
    for _, group in group_rows([matrix.labels[row] for row in order], key):
        rows = order[group]
        nan_last = np.where(matrix.present[rows], np.where(np.isnan(sort_values[rows]), 1, 0), 2)
        places = np.lexsort((sort_values[rows], nan_last), axis=0)
        rank = np.empty_like(places)
        np.put_along_axis(rank, places, np.arange(len(rows))[:, np.newaxis], axis=0)
        selected[rows] = (rank < np.floor(count)) & matrix.present[rows]
    result = replace(matrix, histograms=None).mask(selected)
    if matrix.shape[1] == 1 and matrix.shape[0]:
        result = result.take(np.lexsort((sort_values[:, 0], np.isnan(sort_values[:, 0]))))
    return result.drop_empty()


def _sort_by_labels(labels: Sequence[Labels]) -> NDArray[np.intp]:
    return np.array(sorted(range(len(labels)), key=lambda row: identity(labels[row])), np.intp)


def _count_values(matrix: Matrix, key: LabelKey, parameter: Value | None) -> Matrix:
    if not isinstance(parameter, String) or not parameter.text:
        raise BadExpression('count_values needs the name of a label: count_values("version", …)')
    steps = matrix.shape[1]
    row, step = np.nonzero(matrix.present)
    distinct, value = np.unique(matrix.values[row, step], return_inverse=True)
    texts = [_format_value(number) for number in distinct.tolist()]
    if matrix.histograms is not None:
        text_by_cell = format_histograms(matrix.histograms)
        numbers = {text: number for number, text in enumerate(dict.fromkeys(text_by_cell.values()), len(texts))}
        cells = np.fromiter(text_by_cell, np.int64, len(text_by_cell))
        row, step = np.append(row, cells // steps), np.append(step, cells % steps)
        value = np.append(value, np.array([numbers[text] for text in text_by_cell.values()], np.int64))
        texts += numbers
    size = max(len(texts), 1)
    group_labels, group_of_row = group_series(matrix.labels, key)
    pairs, pair = np.unique(group_of_row[row] * size + value, return_inverse=True)
    # Each pair of a group and a value gets a copy of the labels.
    label_sizes = np.array([labels.__sizeof__() for labels in group_labels], np.int64)
    compute_budget.charge_text(int(label_sizes[pairs // size].sum()), "the labels of count_values")
    labels_of_pairs = [
        {**group_labels[place], parameter.text: texts[number]}
        for place, number in (divmod(number, size) for number in compute_budget.checked(pairs.tolist()))
    ]
    labels, group = group_series(labels_of_pairs, key)
    compute_budget.charge_cells(len(labels), steps)
    counts = np.bincount(group[pair] * steps + step, minlength=len(labels) * steps).reshape(len(labels), steps)
    return Matrix(labels, counts.astype(np.float64), counts > 0)


def _format_value(number: float) -> str:
    text = format_number(number, plain=True)
    compute_budget.charge_text(text.__sizeof__(), "the labels of count_values")
    return text


def _numbers(parameter: Value | None) -> Floats:
    if not isinstance(parameter, Scalar):
        raise BadExpression("expected type scalar in aggregation parameter")
    return parameter.values


type _AggregationFunction = Callable[[Matrix, LabelKey, Value | None], Matrix]

AGGREGATIONS: Mapping[str, _AggregationFunction] = {
    "stddev": _standard_deviation,
    "stdvar": _variance,
    "quantile": _quantile,
    "topk": _topk,
    "bottomk": _bottomk,
    "count_values": _count_values,
}
"""Aggregations that need all series of a group at once."""

"""Checks that add Prometheus' warnings and notices about arguments and metric types to a query result."""

from collections.abc import Iterable

import numpy as np

from spanhouse_query.metrics.promql.formatting import format_number
from spanhouse_query.metrics.series import METRIC_NAME, Matrix, Selection
from spanhouse_query.metrics.series.annotations import add_info, add_warning
from spanhouse_query.metrics.series.arrays import Bools, Floats
from spanhouse_query.metrics.series.metric import COUNTER_SUFFIXES

_GAUGE_PARTS = ("value", "quantile", "info")


def check_quantiles(quantiles: Floats) -> None:
    """Add a warning to the query result for each quantile that is not between 0 and 1."""
    for quantile in np.unique(quantiles[~((quantiles >= 0) & (quantiles <= 1))]).tolist():
        add_warning(f"quantile value should be between 0 and 1, got {format_number(quantile)}")


def check_metric_types(function: str, selection: Selection) -> None:
    """Add a warning or notice to the query result if a PromQL function does not fit the type of a metric.

    Functions for counters should not be applied to gauges, nor functions for gauges to counters.
    """
    if function in ("rate", "increase"):
        check_counter_names(
            series.labels[METRIC_NAME]
            for series in selection.series
            if series.part in _GAUGE_PARTS and not series.metric.monotonic and METRIC_NAME in series.labels
        )
    if function in ("delta", "idelta"):
        names = (series.labels.get(METRIC_NAME, "") for series in selection.series if series.part == "histogram")
        for name in dict.fromkeys(names):
            add_warning(f'this native histogram metric is not a gauge: "{name}"')


def check_counter_names(names: Iterable[str]) -> None:
    """Add a notice to the query result for each metric whose name does not end like that of a counter."""
    for name in dict.fromkeys(names):
        if not name.endswith(COUNTER_SUFFIXES):
            add_info(f'metric might not be a counter, name does not end in {"/".join(COUNTER_SUFFIXES)}: "{name}"')


def check_operand_types(operator: str, left: Matrix, right: Matrix) -> None:
    """Add a notice to the query result if an operator does not support native histograms.

    This depends on the operator, and on whether the other operand is a number or a histogram.
    """
    if left.histograms is None and right.histograms is None:
        return
    for left_type, is_left in _cells_by_type(left):
        for right_type, is_right in _cells_by_type(right):
            if not _is_defined(operator, left_type, right_type) and (is_left & is_right).any():
                types = f"{left_type} {operator} {right_type}"
                add_info(f'incompatible sample types encountered for binary operator "{operator}": {types}')


def _cells_by_type(matrix: Matrix) -> list[tuple[str, Bools]]:
    histograms = [] if matrix.histograms is None else [("histogram", matrix.histograms.present)]
    return [("float", matrix.present), *histograms]


def _is_defined(operator: str, left: str, right: str) -> bool:
    if left == right:
        return left == "float" or operator in ("+", "-", "==", "!=")
    return operator == "*" or (operator == "/" and left == "histogram")

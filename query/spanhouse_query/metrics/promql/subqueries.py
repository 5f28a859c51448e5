"""PromQL subqueries, which evaluate an expression at regular steps and use its values as a range vector."""

import numpy as np
import promql_parser as nodes

from spanhouse_query.metrics.promql.parser import milliseconds
from spanhouse_query.metrics.series import Matrix, RawSeries, Steps, WindowQuery
from spanhouse_query.metrics.series.limits import MAX_SUBQUERY_STEPS, TooManySamples
from spanhouse_query.metrics.series.native_histograms.arithmetic import HistogramArray
from spanhouse_query.metrics.series.native_histograms.functions import (
    FLOAT_FUNCTIONS,
    HistogramSamples,
    apply_float_function,
    apply_histogram_function,
)
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix
from spanhouse_query.metrics.series.range_functions import apply_range_function
from spanhouse_query.metrics.series.samples import Samples

_DEFAULT_STEP = 60_000
"""Prometheus' default evaluation interval, milliseconds."""
_NOT_ADDITIVE = ("timestamp", "present_over_time")
"""Functions whose results for numbers and for histograms are not added."""


def subquery_steps(node: nodes.SubqueryExpr, steps: Steps) -> Steps | None:
    """Return the time steps at which the expression inside a PromQL subquery is evaluated.

    They are the multiples of the subquery's step that lie in its time ranges. Return None if there are none. Raises
    TooManySamples.
    """
    step = milliseconds(node.step) or _DEFAULT_STEP
    first = ((steps.start - milliseconds(node.range)) // step + 1) * step
    if first > steps.last:
        return None
    inner_steps = Steps(first, steps.last, step)
    if inner_steps.count > MAX_SUBQUERY_STEPS:
        raise TooManySamples(
            f"the subquery has {inner_steps.count:,} steps, more than the limit of {MAX_SUBQUERY_STEPS:,}; "
            "use a longer step or a shorter range"
        )
    return inner_steps


def split_subquery(matrix: Matrix, inner_steps: Steps) -> list[RawSeries]:
    """Return the values of a PromQL subquery as samples, series by series."""
    series = []
    for row, labels in enumerate(matrix.labels):
        places = np.flatnonzero(matrix.present[row])
        if places.size:
            series.append(RawSeries(labels, inner_steps.instants[places], matrix.values[row, places]))
    return series


def apply_to_subquery(matrix: Matrix, inner_steps: Steps, query: WindowQuery) -> Matrix:
    row, step = np.nonzero(matrix.present)
    samples = Samples(len(matrix.labels), row, inner_steps.instants[step], matrix.values[row, step])
    values, present = apply_range_function(query.function, samples, query.steps, query.window, query.parameters)
    if matrix.histograms is None:
        return Matrix(matrix.labels, values, present).drop_empty()
    native = _histogram_samples(matrix.histograms, inner_steps)
    if query.function not in FLOAT_FUNCTIONS:
        histograms = apply_histogram_function(query, native)
        histograms = None if histograms is None else histograms.mask(~present)
        return Matrix(matrix.labels, values, present, histograms).drop_empty()
    more, has_more = apply_float_function(query, native)
    if query.function not in _NOT_ADDITIVE:
        more = np.where(present, values, 0) + np.where(has_more, more, 0)
    return Matrix(matrix.labels, np.where(has_more, more, values), present | has_more).drop_empty()


def _histogram_samples(histograms: HistogramMatrix, inner_steps: Steps) -> HistogramSamples:
    row, step = np.nonzero(histograms.present)
    counts = histograms.count[row, step]
    samples = Samples(histograms.present.shape[0], row, inner_steps.instants[step], counts)
    return HistogramSamples(samples, HistogramArray.from_matrix(histograms).take(np.flatnonzero(histograms.present)))

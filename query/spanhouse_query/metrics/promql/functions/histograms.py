"""PromQL's `histogram_…` functions, for classic histograms (series with the label `le`) and native ones."""

from collections.abc import Callable, Mapping

import numpy as np

from spanhouse_query.metrics.promql.checks import check_quantiles
from spanhouse_query.metrics.promql.evaluator import Function, FunctionCall
from spanhouse_query.metrics.promql.functions import classic_histograms, native_histograms
from spanhouse_query.metrics.promql.values import Value
from spanhouse_query.metrics.series import Matrix, drop_name
from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix
from spanhouse_query.metrics.series.relabel import relabel


def quantile(call: FunctionCall) -> Value:
    q, matrix = call.scalar(0), call.vector(1)
    check_quantiles(q)
    results = [classic_histograms.quantiles(matrix, q)]
    if matrix.histograms is not None:
        results.append(_map_histograms(matrix, lambda histograms: native_histograms.quantiles(histograms, q)))
    return relabel(Matrix.concatenate(results, call.steps.count), drop_name)


def fraction(call: FunctionCall) -> Value:
    lower, upper, matrix = call.scalar(0), call.scalar(1), call.vector(2)
    results = [classic_histograms.fractions(matrix, lower, upper)]
    if matrix.histograms is not None:
        results.append(
            _map_histograms(matrix, lambda histograms: native_histograms.fractions(histograms, lower, upper))
        )
    return relabel(Matrix.concatenate(results, call.steps.count), drop_name)


def _map_histograms(matrix: Matrix, function: Callable[[HistogramMatrix], Floats]) -> Matrix:
    """Compute a number from each native histogram. Drop all other samples and the metric name."""
    if matrix.histograms is None:
        return Matrix.empty(matrix.shape[1])
    values = np.asarray(function(matrix.histograms), dtype=np.float64)
    return relabel(Matrix(matrix.labels, values, matrix.histograms.present), drop_name).drop_empty()


def _native(function: Callable[[HistogramMatrix], Floats]) -> Function:
    return lambda call: _map_histograms(call.vector(), function)


FUNCTIONS: Mapping[str, Function] = {
    "histogram_quantile": quantile,
    "histogram_fraction": fraction,
    "histogram_count": _native(lambda histograms: histograms.count),
    "histogram_sum": _native(lambda histograms: histograms.sum),
    "histogram_avg": _native(lambda histograms: histograms.sum / histograms.count),
    "histogram_stdvar": _native(native_histograms.variances),
    "histogram_stddev": _native(lambda histograms: np.sqrt(native_histograms.variances(histograms))),
}

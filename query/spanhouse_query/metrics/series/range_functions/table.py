"""The table of PromQL range functions by name."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series.arrays import Bools, Floats
from spanhouse_query.metrics.series.range_functions import extended, over_time, rate, regression
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.steps import Steps

type Compute = Callable[[Samples, Windows, tuple[float, ...]], tuple[Floats, Bools]]


@dataclass(frozen=True, slots=True, kw_only=True)
class RangeFunction:
    """A PromQL function that computes a value from the samples in each time window.

    compute: returns the values, and an array that tells where a value exists.
    compute_deltas: replaces `compute` for metrics with delta temporality.
    uses_start_ts: whether the function needs the start times of counters.
    sees_stale_markers: whether the function gets staleness markers, too.
    keeps_name: whether the result keeps the metric name.
    """

    compute: Compute
    compute_deltas: Compute | None = None
    uses_start_ts: bool = False
    sees_stale_markers: bool = False
    keeps_name: bool = False


RANGE_FUNCTIONS: Mapping[str, RangeFunction] = {
    "instant": RangeFunction(compute=over_time.instant, sees_stale_markers=True, keeps_name=True),
    "timestamp": RangeFunction(compute=over_time.timestamp, sees_stale_markers=True),
    "rate": RangeFunction(compute=rate.rate, compute_deltas=rate.rate_of_deltas, uses_start_ts=True),
    "increase": RangeFunction(compute=rate.increase, compute_deltas=rate.increase_of_deltas, uses_start_ts=True),
    "irate": RangeFunction(compute=rate.irate, compute_deltas=rate.irate_of_deltas, uses_start_ts=True),
    "delta": RangeFunction(compute=rate.delta),
    "idelta": RangeFunction(compute=rate.idelta),
    "resets": RangeFunction(compute=rate.resets, uses_start_ts=True),
    "changes": RangeFunction(compute=over_time.changes),
    "deriv": RangeFunction(compute=regression.slope),
    "predict_linear": RangeFunction(compute=regression.prediction),
    "double_exponential_smoothing": RangeFunction(compute=regression.smooth),
    "avg_over_time": RangeFunction(compute=over_time.mean),
    "min_over_time": RangeFunction(compute=over_time.minimum),
    "max_over_time": RangeFunction(compute=over_time.maximum),
    "sum_over_time": RangeFunction(compute=over_time.total),
    "count_over_time": RangeFunction(compute=over_time.count),
    "last_over_time": RangeFunction(compute=over_time.last, keeps_name=True),
    "first_over_time": RangeFunction(compute=over_time.first, keeps_name=True),
    "present_over_time": RangeFunction(compute=over_time.present),
    "stddev_over_time": RangeFunction(compute=over_time.standard_deviation),
    "stdvar_over_time": RangeFunction(compute=over_time.variance),
    "quantile_over_time": RangeFunction(compute=over_time.quantile),
    "mad_over_time": RangeFunction(compute=over_time.median_absolute_deviation),
    # See `WindowQuery.extend`.
    "extended instant": RangeFunction(compute=extended.instant, keeps_name=True),
    "extended rate": RangeFunction(
        compute=extended.per_second, compute_deltas=extended.rate_of_deltas, uses_start_ts=True
    ),
    "extended increase": RangeFunction(
        compute=extended.increase, compute_deltas=extended.increase_of_deltas, uses_start_ts=True
    ),
    "extended delta": RangeFunction(compute=extended.delta),
    "extended resets": RangeFunction(compute=extended.resets, uses_start_ts=True),
    "extended changes": RangeFunction(compute=extended.changes),
}


def apply_range_function(
    name: str, samples: Samples, steps: Steps, window: int, parameters: tuple[float, ...] = (), *, deltas: bool = False
) -> tuple[Floats, Bools]:
    """Apply a PromQL range function, such as `rate`, to the samples of series.

    Return the values by series and time step, and an array that tells where a value exists. window: length of the time
    window in milliseconds. deltas: whether the metric has delta temporality.
    """
    function = RANGE_FUNCTIONS[name]
    if not function.sees_stale_markers:
        samples = samples.filter(~samples.is_stale)
    compute = function.compute_deltas if deltas and function.compute_deltas else function.compute
    with np.errstate(all="ignore"):
        return compute(samples, Windows.over(samples, steps, window), parameters)

"""PromQL range functions computed from aggregates of samples, with the same results as from the samples."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_storage.semantics.counter_resets import CounterPoint, is_reset

from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice
from spanhouse_query.metrics.clickhouse.tiers.aggregates import read_aggregates
from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.range_functions.rate import MILLISECONDS, SampledRange
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.metrics.series.window_reduction import reduce_windows, sum_windows, take_values
from spanhouse_query.store_access.reader import Reader

type Aggregates = NDArray[np.void]
"""The result of `read_aggregates`."""


@dataclass(frozen=True, slots=True)
class _Function:
    """A PromQL range function that is computed from aggregates of samples.

    aggregates: names of the aggregates that the function needs. min_samples: how many samples a time window needs for a
    result.
    """

    aggregates: tuple[str, ...]
    compute: Callable[[Aggregates, Windows], Floats]
    min_samples: int = 1


async def evaluate_aggregates(
    reader: Reader, slices: Sequence[TierSlice], series: Sequence[Series], query: WindowQuery, budget: Budget
) -> Matrix:
    """Evaluate a PromQL range function from aggregates of samples. Series without a result are left out."""
    delta_functions = _DELTA_FUNCTIONS if series[0].metric.is_delta else {}
    function = delta_functions.get(query.function, TIER_FUNCTIONS[query.function])
    aggregates = await read_aggregates(reader, slices, series, function.aggregates, budget)

    def compute() -> Matrix:
        samples = Samples(len(series), aggregates["row"], aggregates["ts"], aggregates["ts"])
        windows = Windows.over(samples, query.steps, query.window)
        with np.errstate(all="ignore"):
            values = function.compute(aggregates, windows)
        present = windows.has_samples
        if function.min_samples > 1:
            present &= _count(aggregates, windows) >= function.min_samples
        return Matrix([s.labels for s in series], values, present).drop_empty()

    return await to_thread.run_sync(compute)


def _sum_of(aggregates: Aggregates, windows: Windows, name: str) -> Floats:
    return sum_windows(np.ascontiguousarray(aggregates[name]), windows)


def _sum(aggregates: Aggregates, windows: Windows) -> Floats:
    return _sum_of(aggregates, windows, "sum")


def _count(aggregates: Aggregates, windows: Windows) -> Floats:
    return _sum_of(aggregates, windows, "count")


def _mean(aggregates: Aggregates, windows: Windows) -> Floats:
    return _sum(aggregates, windows) / _count(aggregates, windows)


def _minimum(aggregates: Aggregates, windows: Windows) -> Floats:
    return reduce_windows(np.minimum, aggregates["min"], windows)


def _maximum(aggregates: Aggregates, windows: Windows) -> Floats:
    return reduce_windows(np.maximum, aggregates["max"], windows)


def _last(aggregates: Aggregates, windows: Windows) -> Floats:
    return take_values(aggregates["last"], windows.high - 1)


def _increase(aggregates: Aggregates, windows: Windows) -> Floats:
    """Return the increase of counters in each time window, computed from aggregates of samples.

    Increases within and between aggregates are added up, and extrapolated like increases between samples.
    """
    others = Windows(windows.steps, windows.length, np.minimum(windows.low + 1, windows.high), windows.high)
    between = np.where(others.has_samples, reduce_windows(np.add, _increase_since_previous(aggregates), others), 0.0)
    increases = _sum_of(aggregates, windows, "increase") + between
    sampled_range = SampledRange(
        first_ts=take_values(aggregates["first_ts"], windows.low),
        last_ts=take_values(aggregates["ts"], windows.high - 1),
        count=_count(aggregates, windows),
        first_value=take_values(aggregates["first"], windows.low),
    )
    return increases * sampled_range.extrapolation(windows, increases, is_counter=True)


def _increase_since_previous(aggregates: Aggregates) -> Floats:
    """Return the increase of a counter from the previous aggregate of samples to each aggregate.

    The value is undefined for the first aggregate of a series.
    """
    first = aggregates["first"].astype(np.float64)
    points = CounterPoint(aggregates["first_ts"][1:], aggregates["first_start_ts"][1:], first[1:])
    previous = CounterPoint(aggregates["ts"][:-1], aggregates["last_start_ts"][:-1], aggregates["last"][:-1])
    increases = first.copy()
    # Aggregates overlap if a series alternates between several ids. The negative difference removes the overlap.
    overlaps = aggregates["first_ts"][1:] < aggregates["ts"][:-1]
    overlaps &= aggregates["first_start_ts"][1:] == aggregates["last_start_ts"][:-1]
    increases[1:] -= np.where(is_reset(points, previous) & ~overlaps, 0.0, previous.value)
    return increases


def _rate(aggregates: Aggregates, windows: Windows) -> Floats:
    return _increase(aggregates, windows) / (windows.length / MILLISECONDS)


def _rate_of_deltas(aggregates: Aggregates, windows: Windows) -> Floats:
    return _sum(aggregates, windows) / (windows.length / MILLISECONDS)


_INCREASE = ("count", "first_ts", "first_start_ts", "first", "last_start_ts", "last", "increase")
TIER_FUNCTIONS: Mapping[str, _Function] = {
    "sum_over_time": _Function(("sum",), _sum),
    "count_over_time": _Function(("count",), _count),
    "avg_over_time": _Function(("sum", "count"), _mean),
    "min_over_time": _Function(("min",), _minimum),
    "max_over_time": _Function(("max",), _maximum),
    "last_over_time": _Function(("last",), _last),
    "increase": _Function(_INCREASE, _increase, min_samples=2),
    "rate": _Function(_INCREASE, _rate, min_samples=2),
}
_DELTA_FUNCTIONS: Mapping[str, _Function] = {
    "increase": _Function(("sum",), _sum),
    "rate": _Function(("sum",), _rate_of_deltas),
}

"""Definition of percentiles, and their estimation from the rollups' histograms (docs/adr/0004).

A percentile is interpolated linearly between order statistics (type 7 of Hyndman and Fan, the default of numpy,
quantileExactInclusive in ClickHouse): for n sorted values x[0..n-1], with h = (n - 1) q and k = floor(h), it is
x[k] + (h - k) (x[k + 1] - x[k]).

A sketch is an exponential histogram with bounds at powers of 2^(1/32), weighted by sampling. It estimates each order
statistic as the relative midpoint 2 lo hi / (lo + hi) of its bucket, clipped to the smallest and the largest value. The
relative error is at most 1.083 %, also after interpolation.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray
from pydantic import BaseModel, Field
from spanhouse_calls.sketches import RELATIVE_MIDPOINT, ZERO_BUCKET, Sketches

from spanhouse_query.thresholds import STRICTNESS

SKETCH_ERROR = 0.011
STANDARD_QUANTILES = (0.5, 0.9, 0.95, 0.99)
_COMPARED_PERCENTILES = {"p50": 0.5, "p95": 0.95}


class Latency(BaseModel):
    """Percentiles of durations in nanoseconds; null without values."""

    p50: int | None = Field(description="The median.")
    p90: int | None = Field(description="The 90th percentile.")
    p95: int | None = Field(description="The 95th percentile.")
    p99: int | None = Field(description="The 99th percentile.")
    max: int | None = Field(description="The longest duration.")
    n: int = Field(description="Number of stored values.")
    error: float = Field(description="Maximum relative error of the percentiles; 0 if computed from spans.")


def build_latency(values: Sequence[int], n: int, largest: int, error: float) -> Latency:
    """Build the latency fields of a response.

    values: percentiles for the STANDARD_QUANTILES. They are ignored if `n` is 0.
    n: number of stored durations.
    largest: longest duration in nanoseconds.
    error: maximum relative error of the percentiles.
    """
    p50, p90, p95, p99, maximum = (*values, largest) if n else (None,) * 5
    return Latency(p50=p50, p90=p90, p95=p95, p99=p99, max=maximum, n=n, error=error)


def percentile_name(percentile: float) -> str:
    """Format the name of a percentile, such as `p95` or `p99.9`."""
    return f"p{percentile:.12f}".rstrip("0").rstrip(".")


def exact_percentiles_sql(
    quantiles: Sequence[float], value: str, condition: str | None = None, *, is_weighted: bool = False
) -> str:
    """Return an SQL expression that computes an array of exact percentiles, as integers.

    value: SQL expression for the value of a row.
    condition: SQL condition that selects rows. Without any rows, the percentiles are 0.
    is_weighted: whether a row represents `adjusted_count` values (docs/adr/0009). It makes the query much slower.
    """
    suffix, selection = ("If", f", {condition}") if condition else ("", "")
    if is_weighted:
        values, weights = (f"groupArray{suffix}({column}{selection})" for column in (value, "adjusted_count"))
        percentiles = weighted_percentiles_sql(quantiles, values, weights)
    else:
        percentiles = f"quantilesExactInclusive{suffix}({', '.join(map(repr, quantiles))})({value}{selection})"
    return f"arrayMap(v -> if(isFinite(v), round(v), 0)::UInt64, {percentiles})"


def weighted_percentiles_sql(quantiles: Sequence[float], values: str, weights: str) -> str:
    """Return an SQL expression for the percentiles of an array of values with an array of weights; 0 if they are empty.

    ClickHouse's functions take only whole weights. Here, as in a sketch, x[k] is the first value at which the running
    total of the weights exceeds k.
    """
    low, high = (f"_sorted[arrayFirstIndex(_sum -> _sum > {end}(_rank), _sums)]" for end in ("floor", "ceil"))
    percentile = f"{low} + (_rank - floor(_rank)) * ({high} - {low})"
    # A lambda copies the arrays that it captures for each element, so each one runs on a single element.
    percentiles = ", ".join(f"arrayMap(_rank -> {percentile}, [(_sums[-1] - 1) * {q!r}])[1]" for q in quantiles)
    sums = f"arrayCumSum(arraySort((_weight, _value) -> _value, {weights}, {values}))"
    return f"arrayMap((_sorted, _sums) -> [{percentiles}], [arraySort({values})], [{sums}])[1]"


# Functions for a WITH clause. h is a merged histogram: Map(Int16, Float64) with ascending keys, as sumMap returns it.
SKETCH_FUNCTIONS = f"""
    key -> if(key = {ZERO_BUCKET}, 0, exp2(key / 32) * {RELATIVE_MIDPOINT!r}) AS bucket_middle,
    (h, k, smallest, largest) -> least(greatest(
        bucket_middle(mapKeys(h)[arrayFirstIndex(c -> c > k, arrayCumSum(mapValues(h)))]),
        toFloat64(smallest)), toFloat64(largest)) AS order_statistic,
    (h, rank, smallest, largest) ->
        order_statistic(h, floor(rank), smallest, largest) + (rank - floor(rank))
        * (order_statistic(h, ceil(rank), smallest, largest) - order_statistic(h, floor(rank), smallest, largest))
        AS sketch_percentile
"""


def sketch_percentiles_sql(quantiles: Sequence[float], *, buckets: str, n: str, smallest: str, largest: str) -> str:
    """Return an SQL expression that estimates an array of percentiles from a histogram, as integers.

    The query needs SKETCH_FUNCTIONS in its WITH clause. Without values, the percentiles are 0.

    buckets: SQL expression for the histogram.
    n: SQL expression for the number of values in the histogram.
    smallest, largest: SQL expressions for the smallest and the largest value.
    """
    levels = ", ".join(f"{quantile!r}" for quantile in quantiles)
    value = f"sketch_percentile({buckets}, (greatest({n}, 1) - 1) * q, {smallest}, {largest})"
    return f"arrayMap(q -> round({value})::UInt64, [{levels}])"


def percentile_intervals(latency: str, sketches: Sketches) -> dict[str, NDArray[np.float64]]:
    """Return confidence intervals for the percentiles of latency histograms.

    The keys are names such as `server_ns.p95`. Each value has a row with lower and upper bound for each histogram.
    """
    intervals = {}
    for name, level in _COMPARED_PERCENTILES.items():
        margin = STRICTNESS * np.sqrt(level * (1 - level) / np.maximum(sketches.n, 1))
        levels = np.stack([level - margin, level + margin], axis=1)
        bounds = sketches.quantiles(levels.clip(0, 1)) * (1 - SKETCH_ERROR, 1 + SKETCH_ERROR)
        bounds[(levels[:, 0] <= 0) | (sketches.n == 0), 0] = 0
        bounds[(levels[:, 1] >= 1) | (sketches.n == 0), 1] = np.inf
        intervals[f"{latency}.{name}"] = bounds
    return intervals

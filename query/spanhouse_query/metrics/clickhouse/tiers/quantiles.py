"""Evaluation of `quantile_over_time` from the quantile sketches of rollups (docs/adr/0004, docs/adr/0012).

A sketch counts samples in buckets of 1/32 octave. One value represents all samples of a bucket. This value differs from
each sample by at most 1.1 %, and is not beyond the smallest and the largest sample of the rollup's window.
"""

import math
from collections.abc import Sequence

import numpy as np
from anyio import to_thread

from spanhouse_query.metrics.clickhouse.points.columns import VALUE, Column
from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice
from spanhouse_query.metrics.clickhouse.tiers.reading import RowFormat, read_slices
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.quantile import quantile_of_weighted
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.metrics.series.window_reduction import expand_windows
from spanhouse_query.services.percentiles import SKETCH_ERROR
from spanhouse_query.store_access.reader import Reader

BUCKETS_PER_WINDOW = 32
"""Usual number of buckets in a window of a rollup tier."""

_RATIO = 2 ** (1 / 32)
# The value 2 * low * high / (low + high) of the bounds of bucket k. Bucket -32768 counts zeros.
_MAGNITUDE = f"if(k = -32768, 0, exp2(k / 32) * {2 * _RATIO / (1 + _RATIO)!r})"

# One row for each value in a span of {span} milliseconds, at the end of the span. Spans end at the last step.
_TIER_SQL = f"""
WITH {{{{last:Int64}}}} AS last_step, {{{{span:Int64}}}} AS length
SELECT
    series,
    last_step - intDiv(last_step - toUnixTimestamp(until) * 1000, length) * length AS ts,
    greatest(min, least(max, sampled.1)) AS value,
    sum(sampled.2) AS weight
FROM
(
    SELECT
        series, until, min, max,
        arrayJoin(arrayConcat(
            arrayMap((k, n) -> ({_MAGNITUDE}, n), mapKeys(positive), mapValues(positive)),
            arrayMap((k, n) -> (-{_MAGNITUDE}, n), mapKeys(negative), mapValues(negative))
        )) AS sampled
    FROM {{table}} FINAL
    WHERE {{where}}
)
GROUP BY series, ts, value
"""
_POINT_COLUMNS = (VALUE, Column("weight", "1::Float64", "<f8"))


async def evaluate_quantiles(
    reader: Reader, slices: Sequence[TierSlice], series: Sequence[Series], query: WindowQuery, budget: Budget
) -> Matrix:
    """Evaluate PromQL's `quantile_over_time` from quantile sketches. Series without a result are left out."""
    reader.record_estimate_error(SKETCH_ERROR)
    steps = query.steps
    span = math.gcd(query.window, steps.step) if steps.count > 1 else query.window
    row_format = RowFormat(_POINT_COLUMNS, _TIER_SQL, {"last": steps.last, "span": span})
    rows = await read_slices(reader, slices, series, row_format, budget)

    def compute() -> Matrix:
        windows = Windows.over(Samples(len(series), rows["row"], rows["ts"], rows["value"]), steps, query.window)
        values = np.zeros(windows.low.size)
        for cells, members in expand_windows(windows):
            values[cells] = quantile_of_weighted(
                rows["value"][members.sample],
                rows["weight"][members.sample],
                members.cell,
                members.cells,
                query.parameters[0],
            )
        shape = windows.low.shape
        return Matrix([s.labels for s in series], values.reshape(shape), windows.has_samples).drop_empty()

    return await to_thread.run_sync(compute)

"""PromQL range functions that ClickHouse computes itself, so that it returns results instead of all samples.

ClickHouse's timeSeries…ToGrid functions have Prometheus 3's windows, extrapolation and resets. But they ignore the
start times of counters, and lose track of increases at infinite values. Series with either are computed in Python
instead. The functions also treat staleness markers as numbers. So markers are filtered out, except for `instant`, which
only picks a sample.

The functions are optional: older versions lack some of them and their setting, and a server can forbid preview
features. Python then computes all series.
"""

import logging
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import ceil_div
from spanhouse_storage import StoreError
from spanhouse_storage.errors import is_unsupported

from spanhouse_query.metrics.clickhouse.points.columns import PointRange, RowIndex
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.range_functions import RANGE_FUNCTIONS
from spanhouse_query.metrics.series.samples import STALE_NAN
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.reader import Reader

logger = logging.getLogger(__name__)

ABSENT_NAN = 0x7FF8_5350_414E_4841
"""The bits of a NaN that no client sends, for steps without a value."""

_LATEST = 4_102_444_800_000
"""The year 2100 in unix milliseconds, beyond which ClickHouse's functions are not used."""

_FUNCTIONS: Mapping[str, str] = {
    "instant": "Last",
    "last_over_time": "Last",
    "rate": "Rate",
    "increase": "Increase",
    "delta": "Delta",
    "irate": "InstantRate",
    "idelta": "InstantDelta",
    "changes": "Changes",
    "resets": "Resets",
    "sum_over_time": "Sum",
    "count_over_time": "Count",
    "min_over_time": "Min",
    "max_over_time": "Max",
}
_DELTA_FUNCTIONS: Mapping[str, str] = {"rate": "Sum", "increase": "Sum"}

_NEEDS_SAMPLES = "max(toUnixTimestamp64Milli(started)) >= min(toUnixTimestamp64Milli(ts)) OR NOT min(isFinite(value))"
# Later versions return counts as integers. Without `materialize`, other servers would receive the constant as `nan`.
_STEPS = """
SELECT
    series,
    {needs_samples} AS needs_samples,
    arrayMap(
        x -> ifNull(toFloat64(x), reinterpretAsFloat64(materialize({absent}::UInt64))),
        timeSeries{function}ToGrid('{start}', '{end}', '{step}', '{window}')(ts, value)
    ) AS grid
FROM {table}
WHERE {condition}
GROUP BY series
ORDER BY series
"""
_SETTINGS = {"enable_time_series_aggregate_functions": 1}
_PROBE = "SELECT " + ", ".join(
    f"timeSeries{function}ToGrid('60.000', '60.000', '1.000', '30.000')(toDateTime64(50, 3, 'UTC'), 1::Float64)"
    for function in sorted(set(_FUNCTIONS.values()))
)

# By `Store.inserter`, which changes when `promote` moves a store to another engine.
_stores_without_functions: set[str] = set()


@dataclass(frozen=True, slots=True)
class EngineResult:
    """The results that ClickHouse computed, and the series that have to be computed in Python instead."""

    matrix: Matrix
    remaining: Sequence[Series]


def is_supported(query: WindowQuery, series: Series) -> bool:
    is_delta = series.metric.is_delta and RANGE_FUNCTIONS[query.function].compute_deltas is not None
    has_function = query.function in (_DELTA_FUNCTIONS if is_delta else _FUNCTIONS)
    in_range = query.steps.start > query.window and query.steps.last < _LATEST
    return has_function and in_range and series.part == "value" and len(series.ids) == 1 and not series.shared_since


async def evaluate_in_engine(
    reader: Reader, points: PointRange, series: Sequence[Series], query: WindowQuery, *, is_complete: bool = False
) -> EngineResult:
    """Let ClickHouse compute a PromQL range function for each series, as far as it can.

    is_complete: whether `series` contains all series of their metrics, so that the query does not need their IDs.
    """
    if reader.store.inserter not in _stores_without_functions:
        try:
            return await _evaluate(reader, points, series, query, is_complete=is_complete)
        except StoreError as error:
            if not is_unsupported(error):
                raise
        await _probe_functions(reader)
    return EngineResult(Matrix.empty(query.steps.count), series)


async def _probe_functions(reader: Reader) -> None:
    """Find out whether a failure was caused by the store, not by the query, and remember it."""
    try:
        await reader.raw(_PROBE, output="RowBinary", settings=_SETTINGS)
    except StoreError as error:
        if not is_unsupported(error):
            raise
        if reader.store.inserter not in _stores_without_functions:
            _stores_without_functions.add(reader.store.inserter)
            logger.info("ClickHouse lacks or forbids its time series functions, so PromQL reads all samples: %s", error)


async def _evaluate(
    reader: Reader, points: PointRange, series: Sequence[Series], query: WindowQuery, *, is_complete: bool
) -> EngineResult:
    steps, is_delta = query.steps, series[0].metric.is_delta
    is_delta_function = is_delta and query.function in _DELTA_FUNCTIONS
    condition = points.condition_of_all_series if is_complete else points.condition
    if query.function != "instant":
        condition += f" AND reinterpretAsUInt64(value) != {STALE_NAN}"
    sql = _STEPS.format(
        needs_samples=_NEEDS_SAMPLES if RANGE_FUNCTIONS[query.function].uses_start_ts and not is_delta else "false",
        absent=ABSENT_NAN,
        function=(_DELTA_FUNCTIONS if is_delta_function else _FUNCTIONS)[query.function],
        start=_seconds(steps.start),
        end=_seconds(steps.last),
        step=_seconds(steps.step if steps.count > 1 else 1000),
        window=_seconds(query.window),
        table=points.table,
        condition=condition,
    )
    parameters = {name: value for name, value in points.parameters.items() if not is_complete or name != "ids"}
    answer = await reader.raw(sql, output="RowBinary", settings=_SETTINGS, **parameters)
    return _decode(answer, series, query, per_second=is_delta_function and query.function == "rate")


def _decode(answer: bytes, series: Sequence[Series], query: WindowQuery, *, per_second: bool) -> EngineResult:
    """Convert ClickHouse's binary answer to the results of a range function.

    per_second: whether the values are sums that have to be divided by the length of the time window.
    """
    steps = query.steps.count
    length_size = ceil_div(steps.bit_length(), 7)  # RowBinary writes the length of an array as a varint
    layout = [("series", "<u8"), ("needs_samples", "u1"), ("length", f"V{length_size}"), ("grid", "<f8", (steps,))]
    rows: NDArray[np.void] = np.frombuffer(answer, np.dtype(layout))
    row = RowIndex([s.ids for s in series]).rows_of(rows["series"])
    is_final = (row >= 0) & (rows["needs_samples"] == 0)
    values = np.ascontiguousarray(rows["grid"][is_final])
    bits = values.view(np.int64)
    present = bits != ABSENT_NAN
    if query.function == "instant":
        present &= bits != STALE_NAN
    if per_second:
        values = values / (query.window / 1000)
    labels = [series[place].labels for place in row[is_final].tolist()]
    remaining = [series[place] for place in row[(row >= 0) & ~is_final].tolist()]
    return EngineResult(Matrix(labels, values, present).drop_empty(), remaining)


def _seconds(milliseconds: int) -> str:
    return f"{milliseconds // 1000}.{milliseconds % 1000:03d}"

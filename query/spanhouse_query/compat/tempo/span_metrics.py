"""Metrics that TraceQL computes from spans, with a value for each time step and group of spans.

A sampled span counts as many times as the number of spans that it represents. Quantiles are estimated from the same
kind of histogram as latencies (docs/adr/0004). Quantiles and histograms leave out negative numbers. Durations are in
seconds.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
from spanhouse_calls.sketches import ZERO_BUCKET

from spanhouse_query.compat.tempo.series import Exemplar, Grid, Series
from spanhouse_query.compat.tempo.span_values import SpanValues
from spanhouse_query.filters.ast import Field
from spanhouse_query.filters.related_spans import in_trace
from spanhouse_query.filters.span_filter import MAX_DURATION, SpanFilter
from spanhouse_query.filters.traceql.names import format_name
from spanhouse_query.filters.traceql.queries import Metric, MetricFunction
from spanhouse_query.filters.values import Bindings, number_of
from spanhouse_query.services.percentiles import SKETCH_FUNCTIONS
from spanhouse_query.store_access.reader import Reader

# From sums over the spans of a group and step: their number n, and the total, minimum and maximum of their numbers.
_VALUES: dict[MetricFunction, str] = {
    "rate": "n / ({step:Int64} / 1e9)",
    "count_over_time": "n",
    "histogram_over_time": "n",
    "sum_over_time": "total",
    "avg_over_time": "total / n",
    "min_over_time": "smallest",
    "max_over_time": "largest",
}
_COUNTS = ("rate", "count_over_time", "histogram_over_time")
_BUCKET = "concat('d', toString(if(x = 0, 0, exp2(ceil(log2(x)))) / {unit:Float64}))"


def metric_sql(metric: Metric, source: str, by: Sequence[str], bind: Bindings) -> str:
    """Return an SQL query that computes a TraceQL metric from spans. The groups with the most spans come first.

    Each row has a group of spans, with its time steps as (number, values, example span).
    source, by: SQL from `SpanValues`. bind: collects the parameters of the SQL query.
    """
    groups = f"[{', '.join(by)}]::Array(String)"
    if metric.function == "histogram_over_time":
        groups = f"arrayConcat({groups}, [{_BUCKET}])"
    is_sketch = metric.function in ("quantile_over_time", "histogram_over_time")
    histogram = f"sumMap(map(if(x = 0, {ZERO_BUCKET}, ceil(log2(x) * 32) - 1)::Int16, weight))"
    return f"""
SELECT groups, groupArray((number, point, exemplar)) AS points, sum(n) AS spans
FROM
(
    WITH {SKETCH_FUNCTIONS}
    SELECT
        groups, number, n, {_values(metric)} AS point,
        (lower(hex(latest.1)), latest.2, latest.3 / {{unit:Float64}}) AS exemplar
    FROM
    (
        WITH toUnixTimestamp64Nano(ts) AS start, adjusted_count AS weight, assumeNotNull({_number(metric, bind)}) AS x
        SELECT
            {groups} AS groups,
            intDiv(start - {{from:Int64}}, {{step:Int64}}) AS number,
            sum(weight) AS n, sum(x * weight) AS total, min(x) AS smallest, max(x) AS largest,
            {histogram if metric.function == "quantile_over_time" else "0"} AS histogram,
            argMax((trace_id, start, x), (start, span_id, trace_id)) AS latest
        FROM {source} AND {_number(metric, bind)} {">= 0" if is_sketch else "IS NOT NULL"}
        GROUP BY groups, number
    )
)
GROUP BY groups
ORDER BY spans DESC, groups
LIMIT {{series:UInt32}}
"""


def _number(metric: Metric, bind: Bindings) -> str:
    """Return an SQL expression for the number of a span that a metric aggregates, or 1 if the metric counts spans."""
    if metric.of is None:
        return "toFloat64(1)"
    return (
        f"toFloat64(least(duration, {MAX_DURATION}))" if metric.of == Field("duration") else number_of(metric.of, bind)
    )


def _values(metric: Metric) -> str:
    if metric.function != "quantile_over_time":
        unit = "" if metric.function in _COUNTS else " / {unit:Float64}"
        return f"[{_VALUES[metric.function]}{unit}]::Array(Float64)"
    levels = ", ".join(f"{quantile!r}" for quantile in metric.quantiles)
    value = "sketch_percentile(histogram, (greatest(n, 1) - 1) * q, smallest, largest)"
    return f"arrayMap(q -> {value} / {{unit:Float64}}, [{levels}])::Array(Float64)"


async def metric_series(reader: Reader, metric: Metric, where: SpanFilter, grid: Grid, limit: int) -> list[Series]:
    """Compute a TraceQL metric for the `limit` groups with the most spans. Each quantile has its own series."""
    bind = Bindings()
    values = SpanValues(bind, in_trace("true"))
    by = await values.expressions(reader, where.range, metric.by)
    sql = metric_sql(metric, values.source(where.sql), by, bind)
    unit = 1e9 if metric.of == Field("duration") else 1.0
    rows = await reader.rows(sql, {**where.parameters, **bind.parameters}, step=grid.step, series=limit, unit=unit)
    return [series for row in rows for series in _group_series(metric, row, grid)]


def _group_series(metric: Metric, row: dict[str, Any], grid: Grid) -> list[Series]:
    names = [format_name(name) for name in metric.by]
    labels = dict(zip([*names, "__bucket"], row["groups"], strict=False))
    values = np.full((max(1, len(metric.quantiles)), grid.count), 0.0 if metric.function in _COUNTS else np.nan)
    exemplars: list[list[Exemplar]] = [[] for _ in values]
    for number, point, (trace_id, start, x) in sorted(row["points"]):
        values[:, number] = point
        nearest = int(np.argmin(np.abs(values[:, number] - x)))
        exemplars[nearest].append(Exemplar(trace_id, start, None if metric.of is None else x))
    all_labels = [{**labels, "p": f"d{quantile!r}"} for quantile in metric.quantiles]
    all_labels = all_labels or [labels or {"__name__": f"s{metric.function}"}]
    return [Series(*parts) for parts in zip(all_labels, values, exemplars, strict=True)]

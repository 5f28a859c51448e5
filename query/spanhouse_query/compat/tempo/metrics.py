"""Endpoints of Tempo's API that compute metrics from spans with TraceQL, over time or for the whole time range."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import count
from typing import Any

import numpy as np
import orjson
from spanhouse_runtime.units import MILLISECOND_NS, ceil_div
from starlette.responses import Response

from spanhouse_query.compat.tempo.answers import any_value
from spanhouse_query.compat.tempo.app import parse_query
from spanhouse_query.compat.tempo.parameters import InstantParameters, RangeParameters
from spanhouse_query.compat.tempo.series import Exemplar, Grid, Series, apply_stages, calculate
from spanhouse_query.compat.tempo.span_comparison import comparison_series
from spanhouse_query.compat.tempo.span_metrics import metric_series
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.filters.traceql import MetricsCalculation, MetricsQuery, SearchQuery
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import align_to_step
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.store_access.compute_budget import stops_at_deadline
from spanhouse_query.store_access.time_range import TimeRange

_MAX_SERIES = 1000
# Of all series together.
_MAX_POINTS = 250_000


@stops_at_deadline
async def tempo_query_range(context: RequestContext, parameters: RangeParameters) -> Response:
    """Answer for whole steps. With `compare` the numbers are those of the requested range instead."""
    query = _query(parameters)
    time_range, step = _steps(parameters, context.reader.now)
    if isinstance(query, MetricsQuery) and query.metric.selection:
        time_range = parameters.range
    # In Tempo a step includes its end, but not its start.
    time_range = TimeRange(time_range.start + 1, time_range.end + 1)
    series, is_partial = await _series(context, query, time_range, step, parameters.q)
    if 0 < parameters.maxSeries < len(series):
        series, is_partial = series[: parameters.maxSeries], True
    series = _limit_exemplars(series, parameters.exemplars)
    return _answer(context, [_range_series(one, time_range.start, step) for one in series], is_partial)


@stops_at_deadline
async def tempo_query(context: RequestContext, parameters: InstantParameters) -> Response:
    time_range = parameters.range
    length = time_range.end - time_range.start
    series, is_partial = await _series(context, _query(parameters), time_range, length, parameters.q)
    return _answer(context, [{"labels": _labels(one.labels), "value": one.values[0]} for one in series], is_partial)


def _query(parameters: InstantParameters) -> MetricsQuery | MetricsCalculation:
    query = parse_query(parameters.q)
    if isinstance(query, SearchQuery):
        raise invalid_parameter("q", "a query without a metric, such as | rate(), belongs to /api/search")
    return query


def _steps(parameters: RangeParameters, now: int) -> tuple[TimeRange, int]:
    """Return the whole steps of a query, and the length of a step. The first step ends at the requested start."""
    time_range, step = align_to_step(parameters.range, parameters.step)
    start = max(0, time_range.start - step)
    return TimeRange(start, max(start + step, min(time_range.end, now // step * step))), step


async def _series(
    context: RequestContext, query: MetricsQuery | MetricsCalculation, time_range: TimeRange, step: int, text: str
) -> tuple[list[Series], bool]:
    """Compute the series of a TraceQL metrics query. Returns True as second value if the limit left out series."""
    if isinstance(query, MetricsCalculation):
        sides: list[list[Series] | float] = []
        is_partial = False
        for side in (query.left, query.right):
            if isinstance(side, int | float):
                sides.append(side)
                continue
            series, is_side_partial = await _series(context, side, time_range, step, text)
            sides.append(series)
            is_partial |= is_side_partial
        return apply_stages(calculate(query.operator, *sides), query.stages), is_partial
    grid = Grid(ceil_div(time_range.end - time_range.start, step), step)
    where = await build_span_filter(context.reader, time_range, query.spans, q=text)
    if query.metric.selection:
        return await comparison_series(context.reader, query.metric.selection, where, grid, text), False
    series_per_group = max(1, len(query.metric.quantiles))
    groups = max(1, min(_MAX_SERIES, _MAX_POINTS // (grid.count * series_per_group)))
    series = await metric_series(context.reader, query.metric, where, grid, groups + 1)
    limit = groups * series_per_group
    return apply_stages(series[:limit], query.stages), len(series) > limit


def _answer(context: RequestContext, series: Sequence[dict[str, Any]], is_partial: bool) -> Response:
    body: dict[str, Any] = {"series": series, "metrics": {"inspectedSpans": str(context.reader.rows_read)}}
    reasons = list(context.reader.warnings)
    if is_partial:
        reasons.append(f"there are more series than these {len(series)}, which have the most spans")
    if reasons:
        body |= {"status": "PARTIAL", "message": " ".join(reasons)}
    return Response(orjson.dumps(body, option=orjson.OPT_SERIALIZE_NUMPY), media_type="application/json")


def _limit_exemplars(series: Sequence[Series], limit: int) -> list[Series]:
    """Reduce the example traces of all series to at most `limit`, by taking every n-th one."""
    interval = max(1, ceil_div(sum(len(one.exemplars) for one in series), max(1, limit)))
    number = count()
    return [
        replace(one, exemplars=[exemplar for exemplar in one.exemplars if next(number) % interval == 0 and limit])
        for one in series
    ]


def _range_series(series: Series, start: int, step: int) -> dict[str, Any]:
    """Convert a series to the JSON of Tempo's API. The timestamp of each value is the end of its time step."""
    points = dict.fromkeys(np.flatnonzero(~np.isnan(series.values)).tolist())
    return {
        "labels": _labels(series.labels),
        "samples": [
            {"timestampMs": str((start - 1 + (number + 1) * step) // MILLISECOND_NS), "value": series.values[number]}
            for number in points
        ],
        "exemplars": [
            _exemplar(exemplar, series.values[number])
            for exemplar in series.exemplars
            if (number := (exemplar.start - start) // step) in points
        ],
    }


def _exemplar(exemplar: Exemplar, point: float) -> dict[str, Any]:
    return {
        "labels": _labels({"trace:id": f"s{exemplar.trace_id}"}),
        "value": point if exemplar.value is None else exemplar.value,
        "timestampMs": str(exemplar.start // MILLISECOND_NS),
    }


def _labels(labels: dict[str, str]) -> list[dict[str, Any]]:
    return [{"key": name, "value": any_value(value)} for name, value in labels.items()]

"""Endpoint for a latency heat map, which shows numbers of spans by duration and time.

Counts come from the rollups (totals for each minute, hour or day), or from the spans if the request has a filter.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial
from typing import Literal

from pydantic import BaseModel, Field
from spanhouse_calls.sketches import ZERO_BUCKET

from spanhouse_query.filters.span_filter import MAX_DURATION, SpanFilter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import DEFAULT_POINTS, Duration, align_to_step
from spanhouse_query.http_api.problems import query_too_large
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.span_series import ROLLUP_STEP, SPAN_STEP, SpanParameters, SpanSeries, read_rollups
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import TimeRange

STORED_SCALE = 5
MAX_CELLS = 1_000_000
_EMPTY: Counter[int] = Counter()
# The rollups' histogram bucket for a duration other than 0.
_BUCKET = f"(ceil(log2(least(duration, {MAX_DURATION})) * 32) - 1)"


class HeatmapParameters(SpanParameters):
    step: Duration | None = Field(
        None,
        examples=["1m"],
        description="Width of a column. Without q, it must be whole minutes. The default is a round duration that "
        f"makes at most {DEFAULT_POINTS} columns.",
    )
    scale: int = Field(
        2,
        ge=0,
        le=STORED_SCALE,
        description="Resolution of durations: there are 2^scale rows between a duration and its double.",
    )
    exemplars: Literal["true", "false"] = Field("true", description="Whether to find an example trace for each row.")


class HeatmapRow(BaseModel):
    """Durations longer than `above_ns`, up to `up_to_ns`. Both are 0 in the row for spans without a duration."""

    above_ns: float = Field(description="Lower bound, which is not included.")
    up_to_ns: float = Field(description="Upper bound, which is included.")
    n: int = Field(description="Number of spans in all steps.")
    exemplar: str | None = Field(description="Id of the latest trace with such a span; null without exemplars.")


class HeatmapColumn(BaseModel):
    """Numbers of spans in one step, by duration."""

    t: str = Field(description="Start of the step, nanoseconds since 1970.")
    counts: list[int] = Field(description="Number of spans for each row.")


class HeatmapAnswer(BaseModel):
    """Numbers of spans by duration and time. They are exact, but sampled spans are weighted."""

    rows: list[HeatmapRow] = Field(description="From the shortest duration to the longest, without gaps.")
    columns: list[HeatmapColumn] = Field(description="The counts of each step.")
    step_ns: int = Field(description="Length of a step.")
    scale: int = Field(description="Each doubling of the duration has 2^scale rows.")
    meta: Meta


def heatmap_sql(parameters: HeatmapParameters, red: str) -> str:
    """Build the query for a histogram by time step. red: subquery that selects rows of the rollup tables."""
    return f"""
SELECT
    {ROLLUP_STEP} AS number,
    sum(r.spans) AS spans,
    sum(r.requests) AS requests,
    sumMap(r.buckets) AS histogram
FROM ({red}
) AS r
WHERE {parameters.rollup_condition}
GROUP BY number
ORDER BY number
"""


def filtered_sql(where: SpanFilter) -> str:
    """Build the SQL query that computes a histogram of durations for each time step from the selected spans."""
    return f"""
SELECT
    {SPAN_STEP} AS number,
    count() AS spans,
    sum(adjusted_count) AS requests,
    sumMap(map(if(duration = 0, {ZERO_BUCKET}, {_BUCKET})::Int16, adjusted_count)) AS histogram
FROM spans_v2
WHERE {where.sql}
GROUP BY number
ORDER BY number
"""


def exemplars_sql(where: SpanFilter) -> str:
    """Build the SQL query that finds for each bucket of durations the latest trace with such a span."""
    return f"""
SELECT
    if(duration = 0, {ZERO_BUCKET}, floor({_BUCKET} / {{width:UInt8}}))::Int32 AS bucket,
    lower(hex(argMax(trace_id, (ts, trace_id)))) AS trace
FROM spans_v2
WHERE {where.sql}
GROUP BY bucket
"""


async def heatmap(context: RequestContext, parameters: HeatmapParameters) -> HeatmapAnswer:
    view = await parameters.read_view(context)
    if parameters.q is None and parameters.has_rows(view):
        series = await read_rollups(context, parameters, view, parameters.step, partial(heatmap_sql, parameters))
    else:
        series = await _read_spans(context, parameters, view)
    steps = {row["number"]: merge_buckets(row["histogram"], parameters.scale) for row in series.rows}
    needs_traces = parameters.exemplars == "true" and steps
    traces = await _exemplars(context, parameters, view, series.effective) if needs_traces else {}
    buckets = _fill_gaps(bucket for histogram in steps.values() for bucket in histogram)
    cells = len(buckets) * (series.effective.end - series.effective.start) // series.step
    if cells > MAX_CELLS:
        raise query_too_large(
            f"the heat map has {cells:,} cells, but at most {MAX_CELLS:,} are allowed: use a longer step or a smaller "
            "scale"
        )
    totals: Counter[int] = sum(steps.values(), Counter())
    return HeatmapAnswer(
        rows=[_row(bucket, parameters.scale, totals[bucket], traces.get(bucket)) for bucket in buckets],
        columns=[
            HeatmapColumn(t=str(start), counts=[steps.get(number, _EMPTY)[bucket] for bucket in buckets])
            for number, start in enumerate(range(series.effective.start, series.effective.end, series.step))
        ],
        step_ns=series.step,
        scale=parameters.scale,
        meta=await context.reader.meta(**series.meta),
    )


def merge_buckets(histogram: Mapping[int, float], scale: int) -> Counter[int]:
    """Merge stored buckets, so that 2^scale remain between a duration and its double, and round the counts."""
    totals: defaultdict[int, float] = defaultdict(float)
    for bucket, count in histogram.items():
        totals[bucket if bucket == ZERO_BUCKET else bucket >> (STORED_SCALE - scale)] += count
    return Counter({bucket: round(count) for bucket, count in totals.items()})


async def _select_timed(
    context: RequestContext, parameters: HeatmapParameters, view: RequestView, effective: TimeRange
) -> SpanFilter:
    where = await parameters.build_filter(context.reader, effective, view)
    return replace(where, sql=f"{where.sql} AND {parameters.is_timed(view)}")


async def _read_spans(context: RequestContext, parameters: HeatmapParameters, view: RequestView) -> SpanSeries:
    effective, step = align_to_step(parameters.range, parameters.step)
    where = await _select_timed(context, parameters, view, effective)
    rows = await context.reader.rows(filtered_sql(where), where.parameters, step=step)
    return SpanSeries(rows, effective, step, ["raw"], context.spans_missing_before(effective.start))


async def _exemplars(
    context: RequestContext, parameters: HeatmapParameters, view: RequestView, effective: TimeRange
) -> dict[int, str]:
    where = await _select_timed(context, parameters, view, effective)
    width = 1 << (STORED_SCALE - parameters.scale)
    rows = await context.reader.rows(exemplars_sql(where), where.parameters, width=width)
    return {row["bucket"]: row["trace"] for row in rows}


def _fill_gaps(buckets: Iterable[int]) -> list[int]:
    others = set(buckets)
    zero = [ZERO_BUCKET] if ZERO_BUCKET in others else []
    others.discard(ZERO_BUCKET)
    return [*zero, *(range(min(others), max(others) + 1) if others else ())]


def _row(bucket: int, scale: int, n: int, exemplar: str | None) -> HeatmapRow:
    bounds = (0.0, 0.0) if bucket == ZERO_BUCKET else (2 ** (bucket / 2**scale), 2 ** ((bucket + 1) / 2**scale))
    return HeatmapRow(above_ns=bounds[0], up_to_ns=bounds[1], n=n, exemplar=exemplar)

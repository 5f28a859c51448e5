"""The endpoint GET /api/v1/metrics/query_range, which returns a value for each group of series and time step."""

from collections.abc import Sequence

from pydantic import BaseModel, Field
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.queries.evaluation import QueryResult
from spanhouse_query.metrics.queries.parameters import ComparedParameters, PointsParameters, window_ends
from spanhouse_query.metrics.queries.responses import MetricInfo, Number, metric_info, number_at
from spanhouse_query.metrics.series import Steps
from spanhouse_query.store_access.reader import Meta, RangeAnswer


class QueryRangeParameters(PointsParameters, ComparedParameters):
    """A metric query with steps that can be compared with an earlier time."""


class MetricPoint(BaseModel):
    """The value of one step."""

    t: str = Field(description="Start of the step, nanoseconds since 1970.")
    value: Number | None = Field(description="Null if there is none in the step.")
    low: Number | None = Field(
        description="For percentiles and extremes of histograms: lower bound of the observation, if it is known."
    )
    high: Number | None = Field(description="Upper bound of the observation.")
    previous: Number | None = Field(description="The value of the earlier step; null without compare.")


class MetricSeries(BaseModel):
    """One group over time, with a point for every step."""

    group: dict[str, str | None] = Field(description="Null for attributes that its series do not have.")
    points: list[MetricPoint]


class MetricsRangeAnswer(BaseModel):
    """Groups over time, those with the greatest values first."""

    metric: MetricInfo
    series: list[MetricSeries]
    step_ns: int
    averaged_steps: int = Field(description="Number of steps in the moving average; 1 without one.")
    compared_with: RangeAnswer | None = Field(description="The earlier range; null without compare.")
    meta: Meta


async def metrics_query_range(context: RequestContext, parameters: QueryRangeParameters) -> MetricsRangeAnswer:
    effective, step = parameters.effective(context.reader)
    steps, averaged_steps = window_ends(effective, step), parameters.count_averaged_steps(step)
    query, result = await parameters.evaluate(context, steps, averaged_steps)
    return MetricsRangeAnswer(
        metric=metric_info(query.metric, query.plan),
        series=[_series(result, row, query.group_by, steps) for row in range(len(result.values.labels))],
        step_ns=step,
        averaged_steps=averaged_steps,
        compared_with=parameters.compared_range(effective),
        meta=await context.reader.meta(truncated=result.truncated, effective=effective),
    )


def _series(result: QueryResult, row: int, names: Sequence[str], steps: Steps) -> MetricSeries:
    return MetricSeries(
        group={name: result.values.labels[row].get(name) for name in names},
        points=[
            MetricPoint(
                t=str((end - steps.step) * MILLISECOND_NS),
                value=number_at(result.values, row, place),
                low=number_at(result.low, row, place),
                high=number_at(result.high, row, place),
                previous=number_at(result.previous, row, place),
            )
            for place, end in enumerate(steps.instants.tolist())
        ],
    )

"""The endpoint GET /api/v1/metrics/query, which returns one value for each group of series."""

from collections.abc import Sequence

from pydantic import BaseModel, Field

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.queries.evaluation import QueryResult
from spanhouse_query.metrics.queries.parameters import ComparedParameters, window_ends
from spanhouse_query.metrics.queries.responses import MetricInfo, Number, metric_info, number_at
from spanhouse_query.metrics.trends import Verdict, relative_change, verdict_of_change
from spanhouse_query.store_access.reader import Meta, RangeAnswer


class QueryParameters(ComparedParameters):
    """A metric query with one value for each group."""

    threshold: float = Field(
        0.05, ge=0, le=1, description="With compare: relative change up to which the verdict is stable."
    )


class GroupValue(BaseModel):
    """The value of one group."""

    group: dict[str, str | None] = Field(description="Null for attributes that its series do not have.")
    value: Number | None = Field(description="Null if there is none in the range.")
    low: Number | None = Field(
        description="For percentiles and extremes of histograms: lower bound of the observation, if it is known."
    )
    high: Number | None = Field(description="Upper bound of the observation.")
    previous: Number | None = Field(description="The value of the earlier range; null without compare.")
    change: Number | None = Field(description="Relative to the earlier value: 0.05 for 5 % more; null from 0.")
    verdict: Verdict | None = Field(description="Verdict on the change; null without both values.")


class MetricsQueryAnswer(BaseModel):
    """Groups, those with the greatest values first."""

    metric: MetricInfo
    groups: list[GroupValue]
    compared_with: RangeAnswer | None = Field(description="The earlier range; null without compare.")
    meta: Meta


async def metrics_query(context: RequestContext, parameters: QueryParameters) -> MetricsQueryAnswer:
    time_range = parameters.readable_range(context.reader)
    query, result = await parameters.evaluate(context, window_ends(time_range))
    effective = None if time_range == parameters.range else time_range
    return MetricsQueryAnswer(
        metric=metric_info(query.metric, query.plan),
        groups=[
            _group_value(result, row, query.group_by, parameters.threshold) for row in range(len(result.values.labels))
        ],
        compared_with=parameters.compared_range(time_range),
        meta=await context.reader.meta(truncated=result.truncated, effective=effective),
    )


def _group_value(result: QueryResult, row: int, names: Sequence[str], threshold: float) -> GroupValue:
    value, previous = number_at(result.values, row, 0), number_at(result.previous, row, 0)
    both = (previous, value) if isinstance(previous, float) and isinstance(value, float) else None
    return GroupValue(
        group={name: result.values.labels[row].get(name) for name in names},
        value=value,
        low=number_at(result.low, row, 0),
        high=number_at(result.high, row, 0),
        previous=previous,
        change=relative_change(*both) if both else None,
        verdict=verdict_of_change(*both, threshold) if both else None,
    )

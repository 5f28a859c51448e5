"""Endpoints for the results of analyses."""

from pydantic import Field, field_validator
from spanhouse_query.interface.endpoints import Duration, ListMeta, Parameters
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.analysis import Finding, Insight, forecast_capacity
from spanhouse_alerting.analysis.capacity import DEFAULT_HORIZON, MAX_HORIZON, MIN_HORIZON, forecast_hosts
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS, describe_error
from spanhouse_alerting.http_api.answers import InsightAnswer, InsightsAnswer
from spanhouse_alerting.http_api.listing import ListParameters, list_records
from spanhouse_alerting.service import Alerting


class InsightsParameters(ListParameters):
    type: str | None = Field(None, examples=["capacity"])
    category: str | None = Field(None, examples=["learning"])


class ForecastParameters(Parameters):
    look_ahead: Duration | None = Field(None, description="Replaces the horizon of each capacity; 15m to 366d.")

    @field_validator("look_ahead")
    @classmethod
    def _check_range(cls, duration: int | None) -> int | None:
        if duration is not None and not MIN_HORIZON <= duration // MILLISECOND_NS <= MAX_HORIZON:
            raise ValueError("look_ahead must be between 15m and 366d")
        return duration

    @property
    def horizon(self) -> int | None:
        return None if self.look_ahead is None else self.look_ahead // MILLISECOND_NS


async def list_insights(alerting: Alerting, context: RequestContext, parameters: InsightsParameters) -> InsightsAnswer:
    insights, meta = await list_records(
        alerting,
        context.reader.tenant,
        Insight,
        parameters,
        period=lambda item: (item.at, item.ended_at),
        includes=lambda item: parameters.type in (None, item.type) and parameters.category in (None, item.category),
        order=lambda item: (-item.at, item.key),
    )
    return InsightsAnswer(insights=[_insight_answer(insight) for insight in insights], meta=meta)


async def forecast_capacities(
    alerting: Alerting, context: RequestContext, parameters: ForecastParameters
) -> InsightsAnswer:
    tenant = context.reader.tenant
    insights = await forecast_hosts(alerting.queries(tenant), parameters.horizon or DEFAULT_HORIZON, alerting.clock())
    for capacity in alerting.config(tenant).settings.capacities:
        forecast = capacity.model_copy(update={"horizon": parameters.horizon or capacity.horizon})
        try:
            insights += await forecast_capacity(alerting.queries(tenant), forecast, alerting.clock())
        except (ValueError, *QUERY_ERRORS) as error:
            finding = Finding(type="analysis", category="failure", summary=describe_error(error))
            insights.append(Insight.from_finding(finding, capacity.id, alerting.clock()))
    answers = [_insight_answer(insight) for insight in insights]
    return InsightsAnswer(insights=answers, meta=ListMeta(total=len(answers), truncated=False))


def _insight_answer(insight: Insight) -> InsightAnswer:
    return InsightAnswer(
        analysis=insight.analysis,
        type=insight.type,
        category=insight.category,
        summary=insight.summary,
        series=dict(insight.labels),
        values=dict(insight.values),
        started=insight.start,
        ended=insight.end,
        at=insight.at,
        current=insight.ended_at is None,
    )

"""Endpoints for error budgets and the results of analyses."""

from __future__ import annotations

from pydantic import Field
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters

from spanhouse_alerting.analysis import Insight, read_budget
from spanhouse_alerting.http_api.answers import MILLISECOND, InsightAnswer, InsightsAnswer, SloAnswer, SlosAnswer
from spanhouse_alerting.http_api.listing import ListParameters, list_meta, read_records
from spanhouse_alerting.service import Alerting


class InsightsParameters(ListParameters):
    type: str | None = Field(None, examples=["capacity"])
    category: str | None = Field(None, examples=["learning"])


async def list_slos(alerting: Alerting, context: RequestContext, parameters: NoParameters) -> SlosAnswer:
    tenant, answers = context.reader.tenant, []
    for slo in alerting.config(tenant).settings.slos:
        budget = await read_budget(alerting.queries(tenant), slo, alerting.clock())
        answers.append(
            SloAnswer(
                name=slo.name,
                service=slo.service or None,
                objective=slo.objective,
                window_ns=slo.window * MILLISECOND,
                total=budget.total,
                errors=budget.errors,
                remaining=budget.remaining,
                burn_rates=dict(budget.burn_rates),
            )
        )
    return SlosAnswer(slos=answers)


async def list_insights(alerting: Alerting, context: RequestContext, parameters: InsightsParameters) -> InsightsAnswer:
    insights, is_incomplete = await read_records(alerting, context.reader.tenant, Insight, parameters)
    selected = [
        insight
        for insight in insights
        if parameters.overlaps(insight.at, insight.ended_at)
        and parameters.type in (None, insight.type)
        and parameters.category in (None, insight.category)
    ]
    selected.sort(key=lambda insight: (-insight.at, insight.key))
    answers = [
        InsightAnswer(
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
        for insight in selected[: parameters.limit]
    ]
    return InsightsAnswer(insights=answers, meta=list_meta(selected, parameters.limit, is_incomplete=is_incomplete))

"""The endpoint of the page Insights."""

from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Endpoint, Instant, Parameters
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_MS, MILLISECOND_NS

from spanhouse_monitors.insights.answers import InsightsOverview
from spanhouse_monitors.insights.search import find_insights


class InsightsParameters(Parameters):
    at: Instant = Field("now", validate_default=True, description="End of the week to examine; now at the latest.")


async def show_insights(context: RequestContext, parameters: InsightsParameters) -> InsightsOverview:
    reader = context.reader
    end = min(parameters.at, reader.now) // MILLISECOND_NS
    reader.note_expiry("hours", (end - 7 * DAY_MS) * MILLISECOND_NS)
    # The last batch must end before `query_timeout`.
    return await find_insights(reader, end - 7 * DAY_MS, end, seconds=reader.pool.limits.seconds / 3)


_SUMMARY = "Unusual periods, trends, leaks and resources that run out"
ENDPOINTS = [Endpoint("GET /insights/overview", show_insights, _SUMMARY, Action.READ, signals=())]

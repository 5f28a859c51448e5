"""The features that Grafana's Logs Drilldown may use, and the queries that its paths accept."""

from spanhouse_query.compat.loki.syntax import LogQuery
from spanhouse_query.compat.loki.translation import parse_logql
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.metrics.promql import BadExpression


class DrilldownLimits(Answer):
    """The options of Loki by which Logs Drilldown chooses its features."""

    limits: dict[str, bool | int]
    pattern_ingester_enabled: bool = True
    version: str = "unknown"


async def loki_drilldown_limits(context: RequestContext, nothing: NoParameters) -> DrilldownLimits:
    return DrilldownLimits(limits={"max_entries_limit_per_query": 5000, "volume_enabled": True})


def parse_log_query(text: str) -> LogQuery:
    """Parse a query for records. Raises BadExpression."""
    query = parse_logql(text)
    if not isinstance(query, LogQuery):
        raise BadExpression('expected a selector such as {app="shop"}')
    return query

"""The choice between PromQL and LogQL for a rule that is valid in both, such as `rate({app="shop"}[5m]) > 1`."""

from collections.abc import Iterable

from spanhouse_query.interface.logql import Language, LogQuery, has_records, parse_rule, rule_languages
from spanhouse_query.interface.metric_sources import SPAN_METRICS, metrics_of
from spanhouse_query.interface.promql import selectors_in
from spanhouse_query.interface.series import METRIC_NAME
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.files.rule_file import RuleGroup

_LOG_COUNTERS = {name for name, metric in SPAN_METRICS.items() if metric.signal == "logs"}


def has_two_languages(expr: str) -> bool:
    return len(rule_languages(expr)) > 1


async def find_language(context: RequestContext, expr: str, groups: Iterable[RuleGroup]) -> Language:
    """Return the language of a valid expression. One of both is PromQL if any stored series matches a selector.

    groups: all of the tenant. What their rules record from logs does not count, because it has the labels of logs.
    Nor does the counter of log records, if the selector matches records too.
    """
    if not has_two_languages(expr):
        return rule_languages(expr)[0]
    from_logs = {rule.record for group in groups for rule in group.rules if "logql" in rule_languages(rule.expr)}
    for selector in selectors_in(parse_rule(expr)):
        selection = await metrics_of(context, listing=True).select(selector, 0, context.reader.now // MILLISECOND_NS)
        names = {series.labels[METRIC_NAME] for series in selection.series} - from_logs
        logs, all_time = LogQuery(selector.alternatives[0]), TimeRange(0, context.reader.now)
        if names - _LOG_COUNTERS or (names and not await has_records(context, logs, all_time)):
            return "promql"
    return "logql"

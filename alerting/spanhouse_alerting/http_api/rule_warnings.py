"""Warnings about rules that miss data, or get estimates. They are searched on request, so evaluations cost no more."""

from collections.abc import Collection, Iterable
from contextlib import suppress
from functools import lru_cache
from itertools import chain
from typing import NamedTuple

import anyio
from anyio import to_thread
from spanhouse_query.interface.logql import LogRange, parse_rule, rule_languages, search_pitfalls
from spanhouse_query.interface.metric_sources import SPAN_METRICS, metrics_of, names_connector, names_server, names_span
from spanhouse_query.interface.promql import find_reach, selectors_in
from spanhouse_query.interface.series import Selector, Steps, collect_annotations
from spanhouse_query.interface.tenant_data import RequestContext, TenantQueries, TimeRange
from spanhouse_runtime.units import DAY_MS, HOUR_MS, HOUR_NS, MILLISECOND_NS, MINUTE_NS

from spanhouse_alerting.evaluation.language import find_language
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS, evaluate_in_context
from spanhouse_alerting.files.rule_file import RuleGroup

_MAX_SECONDS = 3
_MAX_AGE = MINUTE_NS
_SHORTEST_RETENTION = DAY_MS


class _Search(NamedTuple):
    at: int = 0
    warnings: tuple[str, ...] = ()


async def find_rule_warnings(
    context: RequestContext, expressions: Iterable[str], groups: Collection[RuleGroup]
) -> dict[str, tuple[str, ...]]:
    """Return the warnings by expression. The oldest results are renewed first, so that each rule gets its turn.

    groups: all of the tenant.
    """
    now, cache = context.reader.now, context.cache
    suspects = await to_thread.run_sync(lambda: list(filter(_may_miss_data, expressions)))
    searches = {expr: cache.get(("rule warnings", expr), _Search) or _Search() for expr in suspects}
    outdated = [expr for expr, search in searches.items() if abs(now - search.at) >= _MAX_AGE]
    outdated.sort(key=lambda expr: searches[expr].at)
    if outdated:  # if all the time is not enough for it, it keeps its warnings, and must not block the others
        cache.put(("rule warnings", outdated[0]), searches[outdated[0]]._replace(at=now))
    with anyio.move_on_after(_MAX_SECONDS):
        for expr in outdated:
            with suppress(*QUERY_ERRORS):
                searches[expr] = _Search(now, await _search(context, expr, groups))
            cache.put(("rule warnings", expr), searches[expr]._replace(at=now))
    return {expr: search.warnings for expr, search in searches.items()}


def _may_miss_data(expr: str) -> bool:
    return (
        "logql" in rule_languages(expr) or bool(_list_named_selectors(expr)) or _find_reach(expr) > _SHORTEST_RETENTION
    )


@lru_cache(maxsize=4096)
def _find_reach(expr: str) -> int:
    return find_reach(parse_rule(expr))


@lru_cache(maxsize=4096)
def _list_named_selectors(expr: str) -> tuple[Selector, ...]:
    """Return the selectors of computed metrics that may miss data.

    A span or a peer that they name may be beyond a budget, and the connector's metrics may lack a label.
    """
    return tuple(
        selector
        for selector in selectors_in(parse_rule(expr))
        if names_connector(selector.alternatives)
        or (
            selector.metric_name in SPAN_METRICS
            and any(names_span(matcher) or names_server(matcher) for matcher in chain(*selector.alternatives))
        )
    )


async def _find_missed_spans(context: RequestContext, expr: str) -> tuple[str, ...]:
    """Return the warnings that the selectors of a rule get for the last hour."""
    end, source = context.reader.now // MILLISECOND_NS, metrics_of(context, listing=True)
    start = end - HOUR_MS
    with collect_annotations() as annotations:
        for selector in _list_named_selectors(expr):
            if not await source.selects_received_connector(selector, start):
                await source.select(selector, start, end)
    return tuple(warning.removeprefix("PromQL warning: ") for warning in annotations.warnings)


async def _find_expired_metrics(context: RequestContext, expr: str) -> tuple[str, ...]:
    """Return the warnings of an evaluation, if a rule looks further back than the points of metrics."""
    now = context.reader.now // MILLISECOND_NS
    if now - _find_reach(expr) >= context.reader.points_start:
        return ()
    # Another context, so that these warnings are not those of the request.
    queries = TenantQueries(context.reader.store, context.reader.tenant, context.settings)
    with collect_annotations() as annotations, queries.context(now) as own_context:
        await evaluate_in_context(own_context, expr, Steps.at(now))
    estimates = (warning.removeprefix("PromQL warning: ") for warning in annotations.warnings)
    return (*own_context.reader.warnings, *estimates)


async def _search(context: RequestContext, expr: str, groups: Collection[RuleGroup]) -> tuple[str, ...]:
    if await find_language(context, expr, groups) != "logql":
        return (*await _find_missed_spans(context, expr), *await _find_expired_metrics(context, expr))
    tree, reader = parse_rule(expr, "logql"), context.reader
    calls = [LogRange.of(selector).call for selector in selectors_in(tree)]
    length = max([HOUR_NS, *((call.window + call.offset) * MILLISECOND_NS for call in calls)])
    reader.time_range = TimeRange(max(0, reader.now - length), reader.now)
    warnings = {warning: None async for warning in search_pitfalls(context, tree)}
    if reader.now - length < reader.kept_from("logs"):
        warnings["the rule looks further back than log records are stored, so it misses the earlier ones"] = None
    return tuple(warnings)

"""Endpoints of Prometheus' API that evaluate and format PromQL expressions."""

from collections.abc import Callable
from functools import partial
from typing import Any

import promql_parser as nodes

from spanhouse_query.analyze.gauge import MetricsAndAnalyses
from spanhouse_query.compat.prometheus.parameters import (
    FormatParameters,
    QueryParameters,
    RangeQueryParameters,
    parse_duration,
    parse_steps,
    parse_timestamp,
)
from spanhouse_query.compat.prometheus.responses import apply_limit, instant_response, range_response, raw_response
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse.matchers import match_groups
from spanhouse_query.metrics.promql import LOOKBACK, BadExpression, parse, run_query
from spanhouse_query.metrics.promql.evaluator import Evaluator
from spanhouse_query.metrics.promql.formatting import charge_labels
from spanhouse_query.metrics.promql.missing_calls import hide_unknown
from spanhouse_query.metrics.promql.modifiers import format_expression
from spanhouse_query.metrics.promql.parser import is_range_vector, strip_parentheses
from spanhouse_query.metrics.promql.values import Scalar, String
from spanhouse_query.metrics.series import Matrix, Steps


async def query(context: RequestContext, parameters: QueryParameters) -> dict[str, Any]:
    step = Steps.at(parse_timestamp("time", parameters.time, context.reader.now // 1_000_000))
    tree = parse(parameters.query)

    def evaluate(evaluator: Evaluator) -> dict[str, Any]:
        if is_range_vector(tree):
            return raw_response(evaluator.range_samples(strip_parentheses(tree), step))
        return instant_response(hide_unknown(evaluator.evaluate(tree, step), tree, step, context.reader), step)

    return await _run(context, parameters, step, evaluate)


async def query_range(context: RequestContext, parameters: RangeQueryParameters) -> dict[str, Any]:
    steps = parse_steps(parameters)
    tree = parse(parameters.query)
    is_string = isinstance(strip_parentheses(tree), nodes.StringLiteral)
    if is_string or is_range_vector(tree):
        raise BadExpression(
            f'invalid parameter "query": invalid expression type "{"string" if is_string else "range vector"}" '
            "for range query, must be Scalar or instant Vector"
        )

    def evaluate(evaluator: Evaluator) -> dict[str, Any]:
        value = hide_unknown(evaluator.evaluate(tree, steps), tree, steps, context.reader)
        assert not isinstance(value, String)  # noqa: S101 - strings are rejected above
        return range_response(
            Matrix.from_scalar(value.values) if isinstance(value, Scalar) else value.drop_empty(), steps
        )

    return await _run(context, parameters, steps, evaluate)


async def format_query(context: RequestContext, parameters: FormatParameters) -> str:
    return format_expression(parse(parameters.query))


async def _run(
    context: RequestContext,
    parameters: QueryParameters | RangeQueryParameters,
    steps: Steps,
    evaluate: Callable[[Evaluator], dict[str, Any]],
) -> dict[str, Any]:
    """Evaluate a PromQL query within its time limit, and return at most as many series as the request allows."""
    lookback = parse_duration("lookback_delta", parameters.lookback_delta, LOOKBACK)
    if lookback <= 0:
        raise BadExpression('invalid parameter "lookback_delta": it must be longer than 0')
    max_timeout = context.reader.store.queries.limits.seconds
    timeout = parse_duration("timeout", parameters.timeout, 0) / 1000

    def evaluate_and_limit(evaluator: Evaluator) -> dict[str, Any]:
        response = evaluate(evaluator)
        if response["resultType"] in ("vector", "matrix"):
            response["result"] = apply_limit(response["result"], parameters.limit)
            charge_labels(series["metric"] for series in response["result"])
        return response

    response = await run_query(
        MetricsAndAnalyses(context),
        partial(match_groups, context.reader),
        steps,
        evaluate_and_limit,
        lookback=lookback,
        max_seconds=min(timeout, max_timeout) if timeout > 0 else max_timeout,
    )
    if parameters.stats:
        response["stats"] = {"timings": dict.fromkeys(("evalTotalTime", "execTotalTime"), context.reader.elapsed)}
    return response

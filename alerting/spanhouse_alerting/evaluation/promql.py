"""Evaluation of single PromQL expressions for a tenant."""

from functools import partial
from typing import cast

from spanhouse_query.interface.metric_sources import MetricsAndAnalyses, match_groups
from spanhouse_query.interface.promql import (
    BadExpression,
    QueryError,
    Scalar,
    String,
    Value,
    charge_labels,
    hide_unknown,
    parse,
    run_query,
)
from spanhouse_query.interface.series import DuplicateLabels, Matrix, Steps
from spanhouse_query.interface.tenant_data import (
    ComputationTooLarge,
    RequestContext,
    TenantQueries,
    TooManyComputations,
)
from spanhouse_storage import StoreError

QUERY_ERRORS = (QueryError, DuplicateLabels, ComputationTooLarge, TooManyComputations, StoreError, TimeoutError)
"""The errors of expressions that are invalid, too large or too slow, and those of the store."""


async def evaluate_expression(queries: TenantQueries, expr: str, steps: Steps, now: int) -> Matrix:
    """Return the series of an expression. A scalar is one series without labels. Raises one of QUERY_ERRORS."""
    with queries.context(now) as context:
        return await evaluate_in_context(context, expr, steps)


async def evaluate_in_context(context: RequestContext, expr: str, steps: Steps) -> Matrix:
    tree = parse(expr)
    matrix = await run_query(
        MetricsAndAnalyses(context),
        partial(match_groups, context.reader),
        steps,
        lambda evaluator: as_matrix(evaluator.evaluate(tree, steps)),
        max_seconds=context.reader.store.queries.limits.seconds,
    )
    return cast(Matrix, hide_unknown(matrix, tree, steps, context.reader))


def as_matrix(value: Value) -> Matrix:
    """Return the series of a value that have samples. Raises BadExpression for a string."""
    if isinstance(value, String):
        raise BadExpression("the result is a string, but must be a number or an instant vector")
    matrix = Matrix.from_scalar(value.values) if isinstance(value, Scalar) else value.drop_empty()
    charge_labels(matrix.labels)
    return matrix


def describe_error(error: Exception) -> str:
    """Return the message of an error for users."""
    if isinstance(error, TimeoutError):
        return "the query took longer than query_timeout"
    return str(error).removeprefix('invalid parameter "query": ') or type(error).__name__

"""Errors of PromQL queries, with the HTTP status and error type that Prometheus uses."""

from typing import ClassVar, Literal


class QueryError(Exception):
    """An error because of which a PromQL query has no result. error_type: the `errorType` in Prometheus' API."""

    error_type: ClassVar[Literal["bad_data", "execution"]] = "execution"
    status: ClassVar[int] = 422


class BadExpression(QueryError):
    """An error in a PromQL expression or in another parameter of the query."""

    error_type: ClassVar[Literal["bad_data", "execution"]] = "bad_data"
    status = 400


class ExpressionTooLarge(BadExpression):
    """An expression that exceeds a limit. The message names it."""

    error_type = "execution"
    status = 422


class Unsupported(QueryError):
    """An error for valid PromQL that this service does not support."""

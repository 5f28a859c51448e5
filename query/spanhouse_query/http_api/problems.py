"""Error responses of the HTTP API, as problem details (RFC 9457)."""

import logging
from typing import Any

import orjson
from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic_core import ErrorDetails
from spanhouse_access.errors import AccessError, Conflict, Forbidden, NotFound, TooManyAttempts, Unauthenticated
from spanhouse_storage import QueryCancelled, QueryTimeout, QueryTooLarge, StoreError, StoreUnavailable
from spanhouse_storage.errors import AccessDamaged, ColdQueryTimeout, ParametersTooLarge, PartUnreadable
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.filter_error import FilterError, FilterTooLarge
from spanhouse_query.store_access.computation_queue import TooManyComputations
from spanhouse_query.store_access.compute_budget import ComputationTooLarge
from spanhouse_query.store_access.free_memory import NotEnoughMemory

MEDIA_TYPE = "application/problem+json"
BODY = "body"
"""The field of a parameter model that holds the JSON body."""
# For the scheme Basic, browsers would show a dialog of their own.
_HEADERS = {401: {"WWW-Authenticate": 'Bearer realm="Spanhouse"'}, 503: {"Retry-After": "1"}}

_log = logging.getLogger(__name__)


class ProblemDetails(BaseModel):
    """An error. Programs can rely on `type`; `detail` explains to people what is wrong and what is allowed."""

    model_config = ConfigDict(extra="allow")

    type: str
    title: str
    status: int
    detail: str
    instance: str = Field(description="Path of the request.")
    parameter: str | None = Field(None, description="Name of the invalid parameter.")
    position: int | None = Field(None, description="Position of the error in the parameter's value, from 0.")
    allowed: list[str] | None = Field(None, description="Allowed parameters, values or methods.")


class Problem(Exception):
    """Exception for an error response. members: optional fields such as `parameter` and `allowed`, if not None."""

    def __init__(self, status: int, kind: str, title: str, detail: str, **members: Any) -> None:
        super().__init__(detail)
        self.status = status
        self.kind = kind
        self.title = title
        self.detail = detail
        self.members = {name: value for name, value in members.items() if value is not None}
        self.headers = dict(_HEADERS.get(status, {}))

    def response(self, instance: str) -> Response:
        """Return the HTTP response for this error. instance: path of the request."""
        body = {
            "type": self.kind,
            "title": self.title,
            "status": self.status,
            "detail": self.detail,
            "instance": instance,
            **self.members,
        }
        return Response(orjson.dumps(body), self.status, self.headers, MEDIA_TYPE)


def invalid_parameter(parameter: str, detail: str, **members: Any) -> Problem:
    return Problem(400, "invalid-parameter", "Invalid parameter", detail, parameter=parameter, **members)


def invalid_body(detail: str, field: str | None = None) -> Problem:
    return Problem(400, "invalid-body", "Invalid body", detail, parameter=field)


def unknown_parameter(parameter: str, names: list[str]) -> Problem:
    listing = ", ".join(names) if names else "none"
    detail = f"{parameter!r} is not a parameter of this endpoint; it takes: {listing}"
    return Problem(400, "unknown-parameter", "Unknown parameter", detail, parameter=parameter, allowed=names)


def not_implemented(detail: str) -> Problem:
    return Problem(501, "not-implemented", "Not implemented", detail)


def not_found(detail: str, *, allowed: list[str] | None = None) -> Problem:
    return Problem(404, "not-found", "Not found", detail, allowed=allowed)


def body_too_large(detail: str) -> Problem:
    return Problem(413, "body-too-large", "The body is too large", detail)


def conflict(detail: str) -> Problem:
    return Problem(409, "conflict", "Not possible in the current state", detail)


def query_too_large(detail: str, **members: Any) -> Problem:
    return Problem(422, "query-too-large", "The query is too large", detail, **members)


def filter_problem(parameter: str, error: FilterError, prefix: str = "") -> Problem:
    """Convert the error of a query in a parameter. prefix: for the message."""
    if isinstance(error, FilterTooLarge):
        return query_too_large(f"{prefix}{error}", parameter=parameter, position=error.position)
    return invalid_parameter(parameter, f"{prefix}{error}", position=error.position, allowed=error.expected)


def validation_problem(error: ValidationError) -> Problem:
    """Convert a validation error into an error response for the first invalid parameter, with the allowed values."""
    first = error.errors(include_url=False)[0]
    if first["loc"][:1] == (BODY,):
        return _body_problem(first)
    parameter = str(first["loc"][0]) if first["loc"] else str(first.get("ctx", {}).get("parameter", ""))
    if first["type"] == "missing":
        return invalid_parameter(parameter, f"{parameter} is required")
    message = first["msg"].removeprefix("Value error, ")
    value = "" if not first["loc"] else f"{parameter}={first['input']!r}: "
    choices = first.get("ctx", {}).get("expected")
    allowed = [name.strip(" '") for name in choices.replace(" or ", ", ").split(",")] if choices else None
    return invalid_parameter(parameter, f"{value}{message}", allowed=allowed)


def _body_problem(error: ErrorDetails) -> Problem:
    field = "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in error["loc"][1:]).lstrip(".")
    reasons = {"missing": "this key is missing", "extra_forbidden": "this key is unknown"}
    reasons["model_type"] = "expected a JSON object"
    reason = reasons.get(error["type"], error["msg"].removeprefix("Value error, "))
    return invalid_body(f"{field or BODY}: {reason}", field or None)


def problem_from_error(error: Exception, hint: str) -> Problem:
    """Convert any exception to an error response, and log unexpected ones. hint: how to make the query cheaper."""
    match error:
        case Problem():
            return error
        case FilterError():
            return filter_problem("q", error)
        case StoreError():
            problem = store_problem(error, hint)
        case ComputationTooLarge():
            problem = query_too_large(str(error))
        case TooManyComputations():
            problem = Problem(503, "too-busy", "The service is busy", str(error))
        case TimeoutError():
            problem = store_problem(QueryTimeout(), hint)
        case _:
            problem = _internal_error()
    if problem.status == 500:
        _log.error("request failed", exc_info=error)
    return problem


def access_problem(error: AccessError) -> Problem:
    match error:
        case Unauthenticated():
            return Problem(401, "unauthenticated", "Not signed in", str(error))
        case Forbidden():
            return Problem(403, "forbidden", "Forbidden", str(error))
        case TooManyAttempts():
            problem = Problem(429, "too-many-attempts", "Too many attempts", str(error))
            problem.headers["Retry-After"] = str(error.retry_after)
            return problem
        case NotFound():
            return not_found(str(error))
        case Conflict():
            return conflict(str(error))
        case _:
            return invalid_body(str(error))


def store_problem(error: StoreError, hint: str) -> Problem:
    """Convert an exception of the ClickHouse store into an error response; see `problem_from_error`."""
    match error:
        case QueryTimeout():
            detail = f"the query exceeded its time limit (query_timeout); {hint}"
            if isinstance(error, ColdQueryTimeout):
                detail += ". Data older than cold_after is in cold storage, which may be slow or down"
            return Problem(504, "query-timeout", "The query timed out", detail)
        case ParametersTooLarge():
            return query_too_large(f"{error}; {hint}")
        case QueryTooLarge():
            return query_too_large(
                f"the query exceeded its limit of memory (query_memory) or rows (query_rows); {hint}"
            )
        case QueryCancelled():
            return Problem(503, "query-cancelled", "The query was cancelled", "the service is stopping; try again")
        case PartUnreadable():
            return Problem(503, "store-damaged", "Stored data is damaged", str(error))
        case AccessDamaged():  # the client is not known
            detail = "credentials cannot be checked until an operator runs `spanhouse verify --repair`"
            return Problem(503, "store-damaged", "Stored data is damaged", detail)
        case StoreUnavailable() if isinstance(error, NotEnoughMemory) or "memory limit exceeded" in str(error):
            cause = error if isinstance(error, NotEnoughMemory) else "ClickHouse is at its memory limit (engine_memory)"
            detail = f"not enough memory for the query: {cause}; {hint}, or raise the limit"
            return Problem(503, "store-unavailable", "The store is unavailable", detail)
        case StoreUnavailable():
            return Problem(503, "store-unavailable", "The store is unavailable", f"try again: {error}")
        case _:
            return Problem(500, "store-error", "The store failed", "the query failed; see the log of the service")


async def handle_http_exception(request: Request, error: Exception, *, otlp_http: str = "") -> Response:
    """Convert an exception of Starlette, such as for an unknown path or method, into an error response.

    otlp_http: URL of the receiver in this process, if there is one.
    """
    status, headers = (error.status_code, error.headers or {}) if isinstance(error, HTTPException) else (500, {})
    if status == 404:
        problem = not_found(
            f"there is nothing at {request.url.path}; {_unknown_path_hint(request.url.path, otlp_http)}"
        )
    elif status == 405:
        methods = sorted(headers.get("Allow", "GET").split(", "))
        detail = f"this path supports {' and '.join(methods)}"
        problem = Problem(405, "method-not-allowed", "Method not allowed", detail, allowed=methods)
    else:
        problem = _internal_error()
    response = problem.response(request.url.path)
    response.headers.update(headers)
    return response


def _unknown_path_hint(path: str, otlp_http: str) -> str:
    receiver = otlp_http or "the collector (port 4318 by default)"
    if path in ("/v1/traces", "/v1/metrics", "/v1/logs"):
        return f"this port answers queries, send OTLP/HTTP to {receiver}"
    if path.removeprefix("/prometheus") in ("/v1/prometheus/write", "/api/v1/write", "/api/v1/push"):
        return f"this port answers queries, send remote write to /v1/prometheus/write at {receiver}"
    if path == "/loki/api/v1/push":
        return f"this port answers queries, send logs to this path at {receiver}"
    if path.startswith("/heartbeat/"):
        return f"this port answers queries, report runs to this path at {receiver}"
    return "see /openapi.json"


def _internal_error() -> Problem:
    return Problem(500, "internal", "Internal error", "the request failed; see the log of the service")

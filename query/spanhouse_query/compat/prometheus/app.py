"""Adapter that reads HTTP requests to Prometheus' API, and writes errors in its format."""

import logging
from functools import partial
from typing import Literal

import orjson
from pydantic import BaseModel
from spanhouse_access.roles import Action
from spanhouse_storage import QueryTimeout, QueryTooLarge, StoreError
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.http_api.adapter import EndpointAdapter, read_query_and_form
from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import Problem, store_problem
from spanhouse_query.metrics.promql import QueryError
from spanhouse_query.store_access.computation_queue import TooManyComputations
from spanhouse_query.store_access.compute_budget import ComputationTooLarge

_log = logging.getLogger(__name__)

type ErrorType = Literal["bad_data", "execution", "timeout", "unavailable", "internal", "unauthorized", "forbidden"]
_ERROR_TYPES: dict[int, ErrorType] = {401: "unauthorized", 403: "forbidden", 422: "execution", 503: "unavailable"}


class PrometheusError(BaseModel):
    """An error of Prometheus' API."""

    status: Literal["error"] = "error"
    errorType: ErrorType
    error: str


class PrometheusAdapter(EndpointAdapter):
    """Adapter between HTTP requests to an endpoint of Prometheus' API and the function that answers them.

    Unknown parameters are ignored.
    """

    async def handle(self, request: Request) -> Response:
        try:
            return await self._respond(request)
        except QueryError as error:
            return _error(error.status, error.error_type, str(error))
        except ComputationTooLarge as error:
            return _error(422, "execution", str(error))
        except TooManyComputations as error:
            return _error(503, "unavailable", str(error))
        except TimeoutError:
            return _error(503, "timeout", "query timed out in expression evaluation")
        except Problem as problem:
            return self._error_response(problem, request)
        except StoreError as error:
            return self._store_error(error)
        except Exception:
            _log.exception("request failed")
            return _error(500, "internal", "the request failed; see the log of the service")

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        return self._parse_known_parameters(request, await read_query_and_form(request), now)

    def _error_response(self, problem: Problem, request: Request) -> Response:
        response = _error(problem.status, _ERROR_TYPES.get(problem.status, "bad_data"), problem.detail)
        response.headers.update(problem.headers)
        return response

    def _store_error(self, error: StoreError) -> Response:
        problem = store_problem(error, self._endpoint.hint)
        self._on_store_error(problem.kind)
        if isinstance(error, QueryTimeout):
            return _error(503, "timeout", problem.detail)
        if isinstance(error, QueryTooLarge):
            return _error(422, "execution", problem.detail)
        if problem.status == 503:
            return _error(503, "unavailable", problem.detail)
        _log.error("query failed", exc_info=error)
        return _error(500, "internal", problem.detail)


prometheus_endpoint = partial(
    Endpoint,
    permission=Action.READ,
    prefix="/prometheus/api/v1",
    adapter=PrometheusAdapter,
    media_types={"application/json": {"type": "object"}},
    error_model=PrometheusError,
)


def _error(status: int, error_type: ErrorType, text: str) -> Response:
    body = PrometheusError(errorType=error_type, error=text).model_dump()
    headers = {"Retry-After": "1"} if status == 503 else None
    return Response(orjson.dumps(body), status, headers, "application/json")

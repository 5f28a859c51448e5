"""Adapter that reads HTTP requests to Jaeger's API, and writes errors in the format of its version 1 or 3."""

import re
from functools import partial

from pydantic import BaseModel
from spanhouse_access.roles import Action
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.compat.jaeger.answers import GatewayError, GatewayRefusal, JaegerError, JaegerRefusal
from spanhouse_query.compat.jaeger.indentation import indent_response
from spanhouse_query.http_api.adapter import EndpointAdapter
from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import Problem

_UNDERSCORE = re.compile("_([a-z])")
_OLD_NAMES = {"query.num_traces": "query.searchDepth", "query.span_name": "query.operationName"}
NARROWING_HINT = "ask for fewer traces or a shorter time"


class JaegerAdapter(EndpointAdapter):
    """Adapter for HTTP requests to Jaeger's API, which ignores unknown parameters and those without a value."""

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        pairs = [(_parameter_name(name), value) for name, value in request.query_params.multi_items() if value]
        return self._parse_known_parameters(request, pairs, now)

    async def _respond(self, request: Request) -> Response:
        response = await super()._respond(request)
        if request.query_params.get("prettyPrint", "") not in ("", "false"):
            return indent_response(response)
        return response

    def _error_response(self, problem: Problem, request: Request) -> Response:
        if self._endpoint.error_model is GatewayRefusal:
            body: BaseModel = GatewayRefusal(error=GatewayError(httpCode=problem.status, message=problem.detail))
        else:
            body = JaegerRefusal(errors=[JaegerError(code=problem.status, msg=problem.detail)])
        return Response(body.model_dump_json(), problem.status, problem.headers, "application/json")


jaeger_endpoint = partial(
    Endpoint, permission=Action.READ, adapter=JaegerAdapter, narrowing_hint=NARROWING_HINT, signals=("traces",)
)


def _parameter_name(name: str) -> str:
    """Return the current name of a parameter. Older clients send `query.service_name` for `query.serviceName`."""
    return _OLD_NAMES.get(name) or _UNDERSCORE.sub(lambda match: match[1].upper(), name)

"""The adapter that turns an HTTP request into the call of an operation, and its result into a response."""

import json
from collections.abc import Callable, Iterable
from typing import Any
from urllib.parse import parse_qsl, unquote

import orjson
from anyio import to_thread
from pydantic import BaseModel
from spanhouse_storage import StoreError
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.http_api.admission import (
    READING,
    TENANT_PARAMETER,
    Admission,
    Call,
    require_json,
)
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import (
    BODY,
    Problem,
    invalid_body,
    invalid_parameter,
    problem_from_error,
    unknown_parameter,
)

ERROR_FORMAT = "error_format"
"""In the state of a request, the function that converts a Problem to a response in the format of its API."""
_FORM = "application/x-www-form-urlencoded"
_MAX_WARNING_LENGTH = 200


async def read_query_and_form(request: Request) -> list[tuple[str, str]]:
    """Return the parameters in the URL, followed by those in the form of a POST request."""
    pairs = request.query_params.multi_items()
    if request.method == "POST" and request.headers.get("content-type", _FORM).startswith(_FORM):
        pairs += parse_qsl((await request.body()).decode("utf-8", "replace"), keep_blank_values=True)
    return pairs


class EndpointAdapter:
    """Starlette endpoint that reads the parameters, runs the operation and turns errors into responses.

    Subclasses override `_parse_parameters` and `_error_response` to follow the conventions of other APIs.

    on_store_error: function that is called with the problem type of each failed store query.
    """

    def __init__(self, endpoint: Endpoint, operations: Operations, on_store_error: Callable[[str], None]) -> None:
        self._endpoint = endpoint
        self._operations = operations
        self._on_store_error = on_store_error

    async def handle(self, request: Request) -> Response:
        try:
            return await self._respond(request)
        except Exception as error:
            problem = problem_from_error(error, self._endpoint.hint)
            if isinstance(error, StoreError):
                self._on_store_error(problem.kind)
            return self._error_response(problem, request)

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        """Validate the parameters of a request. Raises Problem for invalid, unknown and repeated parameters."""
        values: dict[str, Any] = self._path_values(request) | await self._body_values(request)
        names = self._endpoint.query_parameters
        for name, value in request.query_params.multi_items():
            if name not in names:
                raise unknown_parameter(name, names)
            if name in self._endpoint.list_parameters:
                values.setdefault(name, []).append(value)
            elif name in values:
                raise invalid_parameter(name, f"{name} is given twice")
            else:
                values[name] = value
        return await self._validate(values, now)

    async def _validate(self, values: dict[str, Any], now: int) -> Parameters:
        if BODY in values:  # it may have thousands of items
            return await to_thread.run_sync(self._endpoint.validate, values, now)
        return self._endpoint.validate(values, now)

    def _error_response(self, problem: Problem, request: Request) -> Response:
        return problem.response(request.url.path)

    async def _respond(self, request: Request) -> Response:
        request.scope.setdefault("state", {})[ERROR_FORMAT] = self._error_response
        endpoint = self._endpoint
        warnings: list[str] = []
        headers: dict[str, str] = {}

        async def parse(admission: Admission, now: int) -> Parameters:
            only_reads_file = endpoint.takes_file and endpoint.permission in READING
            if "GET" not in endpoint.methods and not only_reads_file:  # with GET, POST is the same query as a form
                require_json(admission, request)
            parameters = await self._parse_parameters(request, now)
            warnings.extend(parameters.warnings)
            return parameters

        async def handle(context: RequestContext, parameters: Parameters) -> BaseModel | Response:
            answer = await endpoint.bound_handler(context, parameters)
            warnings.extend(context.reader.all_warnings)
            headers.update(context.reader.freshness_headers)
            return answer

        takes_tenant = TENANT_PARAMETER in endpoint.parameters.model_fields
        tenant = request.query_params.get(TENANT_PARAMETER, "") if takes_tenant else ""
        call = Call.from_request(self._operations.access, request, tenant)
        response = await self._operations.run(call, endpoint.permission, parse, handle, endpoint.signals)
        http_response = await self._encode(response, warnings)
        http_response.headers.update(headers)
        for warning in warnings:  # the answers of Tempo and Jaeger have no field for them
            http_response.headers.append("Warning", f"299 - {json.dumps(warning[:_MAX_WARNING_LENGTH])}")
        return http_response

    async def _encode(self, answer: BaseModel | Response, warnings: list[str]) -> Response:
        if isinstance(answer, Response):
            return answer
        if warnings and "warnings" in type(answer).model_fields:
            answer = answer.model_copy(update={"warnings": [*vars(answer)["warnings"], *warnings]})
        body = await to_thread.run_sync(lambda: answer.model_dump_json(by_alias=True))
        return Response(body, media_type="application/json")

    def _parse_known_parameters(
        self, request: Request, query_parameters: Iterable[tuple[str, str]], now: int
    ) -> Parameters:
        """Validate the known parameters of a request. The first value counts if one that is not a list is repeated."""
        values: dict[str, Any] = self._path_values(request)
        ignored: dict[str, None] = {}
        for name, value in query_parameters:
            if name in self._endpoint.list_parameters:
                values.setdefault(name, []).append(value)
            elif name in self._endpoint.query_parameters:
                values.setdefault(name, value)
            elif name in self._endpoint.parameters.unsupported and value not in ("", "false"):
                ignored[name] = None
        parameters = self._endpoint.validate(values, now)
        parameters.warnings.extend(f"the parameter {name} is not supported, and has no effect" for name in ignored)
        return parameters

    async def _body_values(self, request: Request) -> dict[str, Any]:
        if self._endpoint.takes_file:
            return {BODY: await request.body()}
        if self._endpoint.body_model is None:
            return {}
        body = await request.body() or b"{}"
        try:
            # Programs on Windows save files with a byte order mark, or as UTF-16.
            return {BODY: orjson.loads(body.decode(json.detect_encoding(body)))}
        except (orjson.JSONDecodeError, UnicodeDecodeError) as error:
            raise invalid_body(f"the body is not valid JSON: {error}") from None

    def _path_values(self, request: Request) -> dict[str, Any]:
        # Starlette matches the decoded path, in which an escaped slash (%2F) would split a value.
        template = self._endpoint.path.split("/")
        segments = (request.scope.get("raw_path") or b"").partition(b"?")[0].decode("ascii", "replace").split("/")
        if len(segments) != len(template):
            return dict(request.path_params)
        pairs = zip(template, segments, strict=True)
        return {part.strip("{}").partition(":")[0]: unquote(value) for part, value in pairs if part.startswith("{")}

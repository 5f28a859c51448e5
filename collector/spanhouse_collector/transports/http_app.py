"""The web application that receives telemetry: OTLP/HTTP, the APIs of other tools, and Jaeger's remote sampling."""

from collections.abc import Awaitable, Callable, Mapping
from http import HTTPStatus
from typing import TYPE_CHECKING

import grpc
from google.rpc.status_pb2 import Status
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.middleware.cors import CORSMiddleware
from starlette.requests import Request as HttpRequest
from starlette.responses import Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from spanhouse_collector.admission.authentication import Authenticator
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import MalformedRequest, RequestError
from spanhouse_collector.receiver import Receiver
from spanhouse_collector.signals import LOGS, METRICS, SIGNALS, TRACES, Repairs, ValidationResult
from spanhouse_collector.transports.log_shippers.endpoints import LogsEndpoint, LokiPushEndpoint
from spanhouse_collector.transports.otlp_http import JSON, OtlpEndpoint, error_response, message_response, peer_of
from spanhouse_collector.transports.remote_write.endpoint import RemoteWriteEndpoint
from spanhouse_collector.transports.zipkin_json import request_from_zipkin
from spanhouse_collector.transports.zipkin_records import RecentSpans

if TYPE_CHECKING:
    from spanhouse_collector.sampling_file import SamplingFile  # loads pydantic models and YAML

_CORS_SECONDS = 7200
_ZIPKIN_PATH = "/api/v2/spans"
_REMOTE_WRITE_PATH = "/v1/prometheus/write"
_LOKI_PATH = "/loki/api/v1/push"
_PATHS = ", ".join([*(signal.http_path for signal in SIGNALS.values()), _ZIPKIN_PATH, _REMOTE_WRITE_PATH, _LOKI_PATH])


class _ZipkinEndpoint(OtlpEndpoint):
    """Receives spans in Zipkin's format. Like Zipkin, it answers with 202."""

    transport = "zipkin"
    media_types = (JSON,)

    def __init__(self, receiver: Receiver, config: CollectorConfig) -> None:
        super().__init__(TRACES, receiver, config)
        self._recent_spans = RecentSpans()

    def _convert_json(self, body: bytes, repairs: Repairs, tenant: str) -> bytes:
        return request_from_zipkin(body, repairs, self._recent_spans, tenant)

    def _success_response(self, result: ValidationResult, media_type: str) -> Response:
        if not result.is_complete:  # the protocol has no partial success
            message = f"accepted {result.items - result.rejected} spans; {result.message}"
            return error_response(MalformedRequest(message), JSON)
        return Response(status_code=HTTPStatus.ACCEPTED)


class _Application(Starlette):
    """A Starlette application that calls the applications in `shortcuts` directly for POST requests to their paths.

    They handle their errors themselves, so Starlette's middleware and router would only cost time.
    """

    shortcuts: Mapping[str, ASGIApp]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        shortcut = self.shortcuts.get(scope["path"]) if scope.get("method") == "POST" else None
        await (shortcut or super().__call__)(scope, receive, send)


def otlp_http_app(receiver: Receiver, config: CollectorConfig, sampling: SamplingFile | None = None) -> Starlette:
    """Return the web application that receives telemetry over HTTP, and serves sampling strategies for Jaeger."""
    endpoints = {
        signal.http_path: OtlpEndpoint(signal, receiver, config, for_agents=True) for signal in (TRACES, METRICS)
    }
    endpoints[LOGS.http_path] = LogsEndpoint(receiver, config)
    endpoints[_LOKI_PATH] = LokiPushEndpoint(receiver, config)
    endpoints[_ZIPKIN_PATH] = _ZipkinEndpoint(receiver, config)
    endpoints[_REMOTE_WRITE_PATH] = RemoteWriteEndpoint(receiver, config)
    routes = [Route(path, endpoint, methods=["POST"]) for path, endpoint in endpoints.items()]
    if sampling:
        routes.append(Route("/sampling", _sampling_endpoint(sampling, receiver.authenticator)))
    application = _Application(
        routes=routes,
        middleware=[_cors(config.cors_origins)] if config.cors_origins else [],
        exception_handlers={HTTPException: _not_found},
    )
    application.shortcuts = {} if config.cors_origins else endpoints
    return application


def _sampling_endpoint(
    sampling: SamplingFile, authenticator: Authenticator
) -> Callable[[HttpRequest], Awaitable[Response]]:
    async def get_strategy(http: HttpRequest) -> Response:
        try:
            await authenticator.admit(http.headers, peer_of(http.scope))
        except RequestError as error:
            return error_response(error, JSON)
        return Response(sampling.response(http.query_params.get("service", "")), media_type=JSON)

    return get_strategy


def _cors(origins: tuple[str, ...]) -> Middleware:
    """Return middleware that allows web pages of these origins to send telemetry.

    Credentials are allowed because `navigator.sendBeacon` always sends them. Browsers then need the actual origin in
    the response, not `*`.
    """
    return Middleware(
        CORSMiddleware,
        allow_origins=[origin for origin in origins if origin != "*"],
        allow_origin_regex=".*" if "*" in origins else None,
        allow_methods=["POST"],
        allow_headers=["*"],
        allow_credentials=True,
        allow_private_network=True,
        max_age=_CORS_SECONDS,
    )


async def _not_found(http: HttpRequest, error: Exception) -> Response:
    """Answer a request for an unknown path or method with an error that lists the existing paths."""
    assert isinstance(error, HTTPException)  # noqa: S101 - the type that it is registered for
    message = f"{http.method} {http.url.path}: {error.detail}; this server accepts POST {_PATHS}"
    status = Status(code=grpc.StatusCode.UNIMPLEMENTED.value[0], message=message)
    return message_response(status, JSON, error.status_code, error.headers)

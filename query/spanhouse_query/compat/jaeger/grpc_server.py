"""gRPC server for version 3 of Jaeger's API, the service `jaeger.api_v3.QueryService`."""

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Any
from urllib.parse import unquote

import grpc
from google.protobuf.message import DecodeError, Message
from grpc import aio
from grpc_reflection.v1alpha import reflection
from spanhouse_access.config import AccessConfig
from spanhouse_access.origin import Origin
from spanhouse_runtime.turns import for_current_tenant, has_room
from spanhouse_storage import StoreError
from starlette.datastructures import Headers

from spanhouse_query.compat.jaeger.app import NARROWING_HINT
from spanhouse_query.compat.jaeger.grpc_methods import METHODS, parse_trace_request
from spanhouse_query.compat.jaeger.messages import SERVICE, message_type
from spanhouse_query.http_api.admission import Admission, Call
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.problems import Problem, problem_from_error
from spanhouse_query.http_api.unsent_responses import FREE_BYTES, MAX_BYTES, UNSENT, Recipient, no_room
from spanhouse_query.internal_telemetry.metrics import QueryMetrics

Context = aio.ServicerContext[Any, Any]

_CODES = {
    400: grpc.StatusCode.INVALID_ARGUMENT,
    401: grpc.StatusCode.UNAUTHENTICATED,
    403: grpc.StatusCode.PERMISSION_DENIED,
    404: grpc.StatusCode.NOT_FOUND,
    422: grpc.StatusCode.RESOURCE_EXHAUSTED,
    503: grpc.StatusCode.UNAVAILABLE,
    504: grpc.StatusCode.DEADLINE_EXCEEDED,
}
# Clients may ping every ten seconds. gRPC closes connections with shorter intervals than the limit, by default 5 min.
_OPTIONS = (
    ("grpc.so_reuseport", 0),
    ("grpc.keepalive_permit_without_calls", 1),
    ("grpc.http2.min_ping_interval_without_data_ms", 5_000),
    ("grpc.keepalive_time_ms", 30_000),  # closes the connection of a client that reads nothing
)
# The library cannot take a message back from a call that has stalled on a live connection, so these get only a share.
_MAX_UNSENT_BYTES = MAX_BYTES // 4


class JaegerGrpc:
    """gRPC server for Jaeger's API. Like the OpenAPI document, its reflection is public.

    address: HOST:PORT. With the port 0, the system chooses a free port.
    """

    def __init__(
        self,
        address: str,
        operations: Operations,
        metrics: QueryMetrics,
        credentials: grpc.ServerCredentials | None = None,
    ) -> None:
        self.address = address
        self._credentials = credentials
        self._server = aio.server(options=_OPTIONS)
        service = QueryService(operations, metrics)
        self._server.add_generic_rpc_handlers((service.handler(),))
        reflection.enable_server_reflection((SERVICE, reflection.SERVICE_NAME), self._server)

    async def start(self) -> None:
        """Start the server, and set the actual port in `address`. Raises OSError if the address is not available."""
        try:
            if self._credentials is None:
                port = self._server.add_insecure_port(self.address)
            else:
                port = self._server.add_secure_port(self.address, self._credentials)
        except RuntimeError as error:
            raise OSError(f"cannot listen on {self.address}: {error}") from error
        self.address = f"{self.address.rpartition(':')[0]}:{port}"
        await self._server.start()

    async def stop(self) -> None:
        """Stop the gRPC server: reject new calls, and cancel running calls after a second."""
        await self._server.stop(1.0)


class QueryService:
    """Jaeger's gRPC service. The metadata of a call has the same meaning as the headers of an HTTP request."""

    def __init__(self, operations: Operations, metrics: QueryMetrics) -> None:
        self._operations = operations
        self._metrics = metrics
        self._unsent_bytes: Counter[str] = Counter()

    def handler(self) -> grpc.GenericRpcHandler:
        return grpc.method_handlers_generic_handler(SERVICE, {name: self._stream(name) for name in METHODS})

    def _stream(self, name: str) -> grpc.RpcMethodHandler[Any, Any]:
        """Serve a method as a stream, which tells when a message is sent. A unary response is a stream of one."""

        async def method(request: bytes, context: Context) -> AsyncIterator[bytes]:
            recipient = Recipient()
            recipient.await_response()
            async with self._observe(name, context):
                async for message in self._call(name, request, context):
                    with self._unsent(recipient, message):
                        yield message

        return grpc.unary_stream_rpc_method_handler(method)

    @contextmanager
    def _unsent(self, recipient: Recipient, message: bytes) -> Iterator[None]:
        """Count a message until its client has taken it. Raises Problem if there is no room for it."""
        tenant = recipient.tenant
        has_share = len(message) <= FREE_BYTES or has_room(self._unsent_bytes, tenant, 0, 2 * _MAX_UNSENT_BYTES, 0.5)
        if not (has_share and UNSENT.make_room(len(message), tenant)):
            raise no_room()
        self._unsent_bytes[tenant] += len(message)
        try:
            with UNSENT.hold(recipient, message):
                yield
        finally:
            self._unsent_bytes -= {tenant: len(message)}

    @asynccontextmanager
    async def _observe(self, method: str, context: Context) -> AsyncIterator[None]:
        """Count a gRPC call in the metrics. If it raises an error, end the call with the matching status."""
        route, start = f"/{SERVICE}/{method}", time.perf_counter()
        problem: Problem | None = None
        with self._metrics.running.track_inprogress():
            try:
                yield
            except asyncio.CancelledError:
                self._metrics.abandoned.labels(route).inc()
                raise
            except Exception as error:
                problem = problem_from_error(error, NARROWING_HINT)
                if isinstance(error, StoreError):
                    self._metrics.count_failure(problem.kind)
        self._metrics.requests.labels(route, str(problem.status if problem else 200)).inc()
        self._metrics.duration.labels(route).observe(time.perf_counter() - start)
        if problem:
            metadata = tuple((name.lower(), value) for name, value in problem.headers.items())
            await context.abort(_CODES.get(problem.status, grpc.StatusCode.INTERNAL), problem.detail, metadata)

    async def _call(self, name: str, request: bytes, context: Context) -> AsyncIterator[bytes]:
        """Generate the messages of a response. As with HTTP, the limit on computation ends with the first one."""
        permission, method = METHODS[name]

        async def parse(admission: Admission, now: int) -> object:
            message = _parse_request(name, request)
            return parse_trace_request(message) if name == "GetTrace" else message

        async def start(query: RequestContext, arguments: object) -> tuple[bytes | None, AsyncIterator[bytes]]:
            messages = for_current_tenant(method(query, arguments))
            first = await anext(messages, None)
            freshness = [(name.lower(), value) for name, value in query.reader.freshness_headers.items()]
            context.set_trailing_metadata([*freshness, *(("warning", text) for text in query.reader.all_warnings)])
            return first, messages

        call = Call(_origin(self._operations.access.config, context), "POST", f"/{SERVICE}/{name}")
        message, messages = await self._operations.run(call, permission, parse, start, ["traces"])
        while message is not None:
            yield message
            message = await anext(messages, None)


def _origin(config: AccessConfig, context: Context) -> Origin:
    """Return the connection of a call, with its metadata as headers."""
    pairs = [(key, value) for key, value in context.invocation_metadata() or () if isinstance(value, str)]
    # Such as ipv4:127.0.0.1:5000 or ipv6:%5B::1%5D:5000.
    address = unquote(context.peer()).partition(":")[2].rpartition(":")[0].strip("[]")
    names = [name.decode(errors="replace") for name in context.auth_context().get("x509_common_name", ())]
    headers = Headers(raw=[(key.encode(), value.encode()) for key, value in pairs])
    return Origin(config, headers, address, certificate=names[0] if names else None)


def _parse_request(method: str, request: bytes) -> Message:
    name = f"{method}Request"
    try:
        message: Message = message_type(name).FromString(request)
    except DecodeError:
        detail = f"the message is no {SERVICE.rpartition('.')[0]}.{name}"
        raise Problem(400, "malformed", "Malformed request", detail) from None
    return message

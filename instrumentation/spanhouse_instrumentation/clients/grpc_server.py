"""Spans for handlers of gRPC servers.

OpenTelemetry's interceptors replace the servicer context, and in `grpc.aio` they break handlers that are synchronous
or call `context.write`.
"""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Callable, Iterator
from functools import partial, wraps
from types import ModuleType
from typing import Any
from urllib.parse import unquote

import grpc
from opentelemetry.context import attach, get_current
from opentelemetry.propagate import extract
from opentelemetry.trace import Span, SpanKind, StatusCode, get_current_span, set_span_in_context
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.clients.grpc_span import STATUS_CODE, start_span
from spanhouse_instrumentation.errors import suppress_errors

_SERVER_ERRORS = ("UNKNOWN", "DEADLINE_EXCEEDED", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS")
_CODES_BY_NUMBER = {code.value[0]: code for code in grpc.StatusCode}


def trace_handlers(server: ModuleType) -> None:
    wrap_function_wrapper(server, "_Server.__init__", partial(_create_server, _Interceptor()))


def trace_aio_handlers(library: ModuleType) -> None:
    wrap_function_wrapper(library.aio._server, "Server.__init__", partial(_create_server, _AioInterceptor()))


def _create_server(interceptor: object, init: Callable[..., None], _server: Any, args: Any, kwargs: Any) -> None:
    if len(args) < 3:  # this constructor is private, so another version of gRPC can call it differently
        init(*args, **kwargs)
        return
    interceptors = list(args[2] or ())
    if not any(type(other).__module__.startswith("opentelemetry.instrumentation.grpc") for other in interceptors):
        interceptors.insert(0, interceptor)
    init(*args[:2], interceptors, *args[3:], **kwargs)


class _Interceptor(grpc.ServerInterceptor):
    def intercept_service(self, continuation: Any, handler_call_details: Any) -> Any:
        handler = continuation(handler_call_details)
        return _trace_handler(handler, handler_call_details.method) or handler


class _AioInterceptor(grpc.aio.ServerInterceptor):
    async def intercept_service(self, continuation: Any, handler_call_details: Any) -> Any:
        handler = await continuation(handler_call_details)
        return _trace_handler(handler, handler_call_details.method) or handler


@suppress_errors(default=None)
def _trace_handler(handler: Any, path: str) -> Any:
    if handler is None:
        return None
    request_kind = "stream" if handler.request_streaming else "unary"
    response_kind = "stream" if handler.response_streaming else "unary"
    behavior = getattr(handler, f"{request_kind}_{response_kind}")

    async def coroutine(request: Any, context: Any) -> Any:
        with _ServerCall(path, context):
            return await behavior(request, context)

    async def async_generator(request: Any, context: Any) -> AsyncIterator[Any]:
        with _ServerCall(path, context):
            async for response in behavior(request, context):
                yield response

    def function(request: Any, context: Any, *callback: Any) -> Any:
        with _ServerCall(path, context) as call:
            result = behavior(request, context, *callback)
            if handler.response_streaming and isinstance(result, Iterator):
                call.has_pending_stream = True
                return call.stream(result)
            return result

    # gRPC decides how to run a handler from the kind of the function, and from its attributes.
    traced: Callable[..., Any] = function
    if inspect.iscoroutinefunction(behavior):
        traced = coroutine
    elif inspect.isasyncgenfunction(behavior):
        traced = async_generator
    create_handler = getattr(grpc, f"{request_kind}_{response_kind}_rpc_method_handler")
    return create_handler(wraps(behavior)(traced), handler.request_deserializer, handler.response_serializer)


class _ServerCall:
    """A context manager that makes the span of a call current, and then ends it unless a stream follows."""

    def __init__(self, path: str, servicer_context: Any) -> None:
        self.has_pending_stream = False
        self._servicer_context = servicer_context
        self._trace_context = get_current()
        self._span = self._start(path)

    def __enter__(self) -> _ServerCall:
        self._previous_context = get_current()
        attach(self._trace_context)
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        # Not `detach`, because the garbage collector closes a cancelled stream in an unrelated context.
        if get_current_span() is self._span:
            attach(self._previous_context)
        if self._span is not None and not self.has_pending_stream:
            self._end(self._span, error)

    def stream(self, responses: Iterator[Any]) -> Iterator[Any]:
        self.has_pending_stream = False
        with self:
            for response in responses:  # noqa: UP028  # `yield from` would close the program's iterator
                yield response

    @suppress_errors(default=None)
    def _start(self, path: str) -> Span | None:
        metadata = dict(self._servicer_context.invocation_metadata() or ())
        parent = extract(metadata)
        span = start_span(path, SpanKind.SERVER, parent)
        if span is None:
            return None
        if "user-agent" in metadata:
            span.set_attribute("rpc.user_agent", metadata["user-agent"])
        scheme, _, address = unquote(self._servicer_context.peer()).partition(":")
        if scheme in ("ipv4", "ipv6"):
            ip, _, port = address.rpartition(":")
            span.set_attributes({"net.peer.ip": ip, "net.peer.port": port})
            if ip in ("127.0.0.1", "[::1]"):
                span.set_attribute("net.peer.name", "localhost")
        self._trace_context = set_span_in_context(span, parent)
        return span

    @suppress_errors(default=None)
    def _end(self, span: Span, error: BaseException | None) -> None:
        code, details = _read_status(self._servicer_context)
        # gRPC's `abort` raises a plain Exception, and reading from a client that has left raises a plain RpcError.
        is_abort = type(error) is Exception and code is not None
        is_from_grpc = is_abort or type(error) is grpc.RpcError or isinstance(error, grpc.aio.BaseError)
        if isinstance(error, Exception) and not is_from_grpc:
            span.record_exception(error)
            code = code or grpc.StatusCode.UNKNOWN
            details = details or type(error).__name__
        elif code is None:
            code = grpc.StatusCode.OK if error is None else grpc.StatusCode.CANCELLED
        span.set_attribute(STATUS_CODE, int(code.value[0]))
        if code.name in _SERVER_ERRORS:
            span.set_attribute("error.type", code.name)
            span.set_status(StatusCode.ERROR, f"{code}:{details or code.value[1]}")
        span.end()


def _read_status(servicer_context: Any) -> tuple[grpc.StatusCode | None, str | None]:
    if not hasattr(servicer_context, "code"):
        return None, None  # a synchronous handler in `grpc.aio`
    code: Any = servicer_context.code() or None  # older versions of `grpc.aio` return 0 if no code is set
    details = servicer_context.details()
    if isinstance(details, bytes):
        details = details.decode(errors="replace")
    return _CODES_BY_NUMBER.get(code, code), details

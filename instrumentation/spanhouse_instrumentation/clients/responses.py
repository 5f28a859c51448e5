"""The places at which each HTTP client reads the body of a response."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any

from opentelemetry.trace import Span, get_current_span
from wrapt import ObjectProxy, wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.lifecycle.bodies import Body, find_body, finish_body, trace_reads, wait_for_body

Function = Callable[..., Any]


def with_body(send: Function) -> Function:
    """Wrap the function that an instrumentation calls within its new span, so that the span waits for the body."""
    parent = get_current_span()

    def send_and_follow(*args: Any, **kwargs: Any) -> Any:
        response = send(*args, **kwargs)
        if (span := get_current_span()) is not parent:
            follow_response(span, response)
        return response

    return send_and_follow


def with_async_body(send: Function) -> Function:
    parent = get_current_span()

    async def send_and_follow(*args: Any, **kwargs: Any) -> Any:
        response = await send(*args, **kwargs)
        if (span := get_current_span()) is not parent:
            follow_response(span, response)
        return response

    return send_and_follow


@suppress_errors(default=None)
def follow_response(span: Span, response: Any) -> None:
    """Keep a span open if the body of a response is still to be read. Other classes, such as mocks, are left alone."""
    cls: Any = type(response)
    match cls.__module__.partition(".")[0], cls.__name__:
        case "http", "HTTPResponse" if not _is_complete(response):
            trace_reads(cls, ("read", "read1", "readinto", "readline"), _is_complete)
            wait_for_body(span, response)
        case "requests", "Response":
            follow_response(span, response.raw)
        case "urllib3", "HTTPResponse" if response._original_response and not _is_complete(response._original_response):
            _trace_urllib3(cls)
            wait_for_body(span, response)
        case "httpx" | "httpx2", "Response" if type(response.stream).__name__.endswith("ResponseStream"):
            _trace_httpx(response.stream.__class__)
            wait_for_body(span, response.stream)
        case "aiohttp", "ClientResponse" if not response.content.is_eof():
            _trace_aiohttp(cls, sys.modules["aiohttp"].StreamReader)
            wait_for_body(span, response.content, response)


def _is_complete(response: Any) -> bool:
    return bool(response.isclosed() or getattr(response, "length", None) == 0)


@cache
def _trace_urllib3(cls: Any) -> None:
    catch_errors = cls._error_catcher  # it surrounds each read

    @contextmanager
    def read(response: Any, body: Body) -> Iterator[None]:
        with body, catch_errors(response):
            yield
        if _is_complete(response._original_response):
            body.finish()

    cls._error_catcher = lambda self: read(self, body) if (body := find_body(self)) else catch_errors(self)
    trace_reads(cls, (), _is_complete)


@cache
def _trace_aiohttp(response_class: type, reader_class: Any) -> None:
    trace_reads(reader_class, ("read", "readany", "readchunk", "readuntil"), reader_class.is_eof)
    for name in ("close", "release"):
        call_before(response_class, name, lambda response: finish_body(response.content))


@cache
def _trace_httpx(cls: type) -> None:
    def iterate(method: Function, stream: Any, _args: Any, _kwargs: Any) -> Any:
        return _Parts(method(), body) if (body := find_body(stream)) else method()

    is_async = hasattr(cls, "__aiter__")
    wrap_function_wrapper(cls, "__aiter__" if is_async else "__iter__", iterate)
    call_before(cls, "aclose" if is_async else "close", finish_body)


class _Parts(ObjectProxy):  # type: ignore[misc]
    """The generator of a body. A second generator around it would change when an abandoned one is closed."""

    def __init__(self, parts: Any, body: Body) -> None:
        super().__init__(parts)
        self._self_body = body

    def __iter__(self) -> _Parts:
        return self

    __aiter__ = __iter__

    def __next__(self) -> Any:
        with self._self_body:
            return next(self.__wrapped__)

    async def __anext__(self) -> Any:
        with self._self_body:
            return await anext(self.__wrapped__)

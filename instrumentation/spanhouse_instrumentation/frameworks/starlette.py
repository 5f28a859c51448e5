"""The exceptions of streamed responses of Starlette and FastAPI."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any
from weakref import proxy

from starlette.responses import StreamingResponse
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.frameworks.mounts import SPAN_KEY
from spanhouse_instrumentation.lifecycle.open_spans import record_error


@cache  # for FastAPI and Starlette
def record_stream_errors() -> None:
    """Patch streamed responses, whose exception `BaseHTTPMiddleware` raises only after the span has ended."""

    async def call(function: Callable[..., Any], _response: Any, args: Any, kwargs: Any) -> Any:
        try:
            return await function(*args, **kwargs)
        except Exception as error:
            _record_once(error, *args, **kwargs)
            raise

    wrap_function_wrapper(StreamingResponse, "__call__", call)


@suppress_errors(default=None)
def _record_once(error: Exception, scope: Any, *_: Any, **__: Any) -> None:
    """Record an exception, which OpenTelemetry would add again at each of its layers that the exception passes."""
    span = scope.get(SPAN_KEY)
    if span is None or not span.is_recording():
        return
    span.record_exception(error)
    # Strong references would form cycles, which keep the frames of the stream.
    error_id, weak_span, record = id(error), proxy(span), type(span).record_exception

    def record_other(exception: BaseException, *args: Any, **kwargs: Any) -> None:
        if id(exception) != error_id:
            record(weak_span, exception, *args, **kwargs)

    span.record_exception = record_other
    record_error(span, error)

"""Spans of web requests that stay open while the response is streamed."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from contextlib import nullcontext
from types import GeneratorType
from typing import Any, TypeVar

from opentelemetry.context import attach, detach, get_current
from opentelemetry.trace import Span

from spanhouse_instrumentation.concurrency.threads import call_in
from spanhouse_instrumentation.lifecycle.bodies import find_body, finish_body, wait_for_body
from spanhouse_instrumentation.lifecycle.open_spans import record_error

T = TypeVar("T")


class StreamSpan:
    """The open span of a web request whose response is streamed, with the context that is current now.

    finish: called once when the stream is closed or fails; it has to call `end`, which is also the default.
    """

    def __init__(self, span: Span, finish: Callable[[], object] | None = None) -> None:
        self._span = span
        self._finish: Callable[[], object] | None = finish or self.end
        self._context = get_current()
        self._error: BaseException | None = None

    def deactivate(self, activation: Any) -> None:
        """Exit the context manager with which OpenTelemetry made the span current, without ending the span."""
        span: Any = self._span
        held_end = vars(span).get("end")
        span.end = lambda end_time=None: None
        try:
            activation.__exit__(None, None, None)
        finally:
            if held_end:
                span.end = held_end
            else:
                del span.end

    def run(self, function: Callable[[], T]) -> T:
        """Call a function in the trace context of the request."""
        return call_in(self._context, function)

    async def iterate(self, parts: Any) -> AsyncIterator[Any]:
        """Yield the parts of an asynchronous response, each created in the trace context of the request."""
        iterator = aiter(parts)
        while True:
            token = attach(self._context)
            try:
                part = await anext(iterator)
            except StopAsyncIteration:
                return
            except Exception as error:
                self.fail(error)
                raise
            finally:
                detach(token)
            yield part

    def fail(self, error: BaseException) -> None:
        """Record the error of a failed stream and finish the request, because some servers do not close the stream."""
        self._error = error
        try:
            self.close()
        finally:
            self._error = None  # its traceback refers to this object, and the cycle would keep the stream's frames

    def close(self) -> None:
        """Finish the request, which ends its span; further calls have no effect."""
        finish, self._finish = self._finish, None
        if finish is not None:
            finish()

    def end(self) -> None:
        """End the span of the request, and record the error if the stream has failed."""
        if self._error is not None and self._span.is_recording():
            record_error(self._span, self._error)
        self._span.end()


class StreamParts:
    """An iterator over the parts of a streamed response, each created in the trace context of the request."""

    def __init__(self, stream_span: StreamSpan, parts: Iterable[Any]) -> None:
        self._stream_span = stream_span
        self._iterator = iter(parts)
        self._close = getattr(parts, "close", None)

    def __iter__(self) -> Iterator[Any]:
        return self

    def __next__(self) -> Any:
        try:
            return self._stream_span.run(self._iterator.__next__)
        except StopIteration:
            raise
        except BaseException as error:
            self._stream_span.fail(error)
            raise

    def close(self) -> None:
        """Close the original iterator; servers call this at the end, even if the client has disconnected."""
        if self._close is not None:
            self._stream_span.run(self._close)


def follow_generator(span: Span | None, body: Any) -> Any:
    """Return the body for a WSGI response. A generator keeps the span open, although its instrumentation ends it."""
    if span is None or not isinstance(body, GeneratorType):
        return body
    parts = _GeneratorParts(body)
    wait_for_body(span, parts)
    return parts


class _GeneratorParts:
    def __init__(self, generator: Any) -> None:
        self._generator = generator
        self._context = get_current()

    def __iter__(self) -> Iterator[Any]:
        return self

    def __next__(self) -> Any:
        with find_body(self) or nullcontext():
            return call_in(self._context, next, self._generator)

    def close(self) -> None:
        finish_body(self)
        call_in(self._context, self._generator.close)

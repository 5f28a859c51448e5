"""Exceptions that fail a WSGI request after its framework has ended the span.

For example, a view returns 200, and then a middleware fails to write its audit log. The server answers 500. So the
span is held open until the outermost application has returned.
"""

from __future__ import annotations

from contextvars import ContextVar
from typing import Any

from opentelemetry.trace import SpanKind

from spanhouse_instrumentation.errors import describe_error, suppress_errors
from spanhouse_instrumentation.lifecycle.open_spans import is_failure, record_error

_STATUS_KEYS = {"http.response.status_code", "http.status_code"}

_current: ContextVar[ApplicationCall | None] = ContextVar(__name__, default=None)


def hold_span(span: Any) -> None:
    """Keep the span of a request open until the current call of an application ends."""
    call = _current.get()
    if call and call.is_running and span.is_recording() and span.kind is SpanKind.SERVER and "end" not in vars(span):
        call.hold(span)


class ApplicationCall:
    """A context manager around the call of a WSGI application. Within another one, it does nothing."""

    def __init__(self) -> None:
        self.is_running = False  # copies of the context can outlast the call
        self._span: Any = None
        self._has_ended = False

    def __enter__(self) -> None:
        outer = _current.get()
        if not (outer and outer.is_running):
            self.is_running = True
            _current.set(self)

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if self.is_running:
            self.is_running = False
            _current.set(None)
            self._release(error)

    def hold(self, span: Any) -> None:
        self._release(None)  # a middleware can call its application again
        self._span, self._has_ended = span, False
        span.end = self._postpone_end

    def _postpone_end(self, end_time: int | None = None) -> None:
        self._has_ended = True

    @suppress_errors(default=None)
    def _release(self, error: BaseException | None) -> None:
        span, self._span = self._span, None
        if span is None or not span.is_recording():
            return
        del span.end
        if error is not None and is_failure(error, span):
            _record_failure(span, error)
        # A stream ends the span later, unless the server does not get it.
        if self._has_ended or error is not None:
            span.end()


def _record_failure(span: Any, error: BaseException) -> None:
    keys = _STATUS_KEYS & span.attributes.keys()
    if not keys:  # without a response, a library such as Flask-Sock tells the server that a WebSocket has ended
        return
    span.set_attributes(dict.fromkeys(keys, 500))
    if not span.status.description:
        record_error(span, error)
    elif span.status.description != describe_error(error):  # the view has failed too
        span.record_exception(error)

"""Exceptions that fail a WSGI request after its framework has ended the span and measured the duration.

For example, a view returns 200, and then a middleware fails to write its audit log. The server answers 500. So the
span and the measurement are held until the outermost application has returned.
"""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from typing import Any

from opentelemetry.trace import SpanKind

from spanhouse_instrumentation.errors import describe_error, suppress_errors
from spanhouse_instrumentation.lifecycle.open_spans import is_failure, record_error

Measurement = Callable[[dict[str, Any]], None]
"""Records the duration of a request. It gets the attributes of a late failure, or none."""

_STATUS_KEYS = {"http.response.status_code", "http.status_code"}

_current: ContextVar[ApplicationCall | None] = ContextVar(__name__, default=None)


@suppress_errors(default=None)
def hold_span(span: Any) -> None:
    """Keep the span of a request open until the current call of an application ends."""
    call = _current.get()
    if call and call.is_running and span and span.is_recording() and span.kind is SpanKind.SERVER:
        call.hold_span(span)


def hold_measurement(measurement: Measurement) -> None:
    """Record a duration when the current call of an application ends, or now if there is no such call."""
    call = _current.get()
    if call and call.is_running:
        call.hold_measurement(measurement)
    else:
        measurement({})


class ApplicationCall:
    """A context manager around the call of a WSGI application. Within another one, it does nothing.

    A middleware can call its application again. Only the last span and measurement are held.
    """

    def __init__(self) -> None:
        self.is_running = False  # copies of the context can outlast the call
        self._span: Any = None
        self._postpones_end = False
        self._has_ended = False
        self._measurement: Measurement | None = None

    def __enter__(self) -> None:
        outer = _current.get()
        if not (outer and outer.is_running):
            self.is_running = True
            _current.set(self)

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        if self.is_running:
            self.is_running = False
            _current.set(None)
            failure = error if is_failure(error, self._span) else None
            self._release_measurement(failure)
            self._release_span(failure, has_raised=error is not None)

    def hold_span(self, span: Any) -> None:
        if span is self._span:
            return
        self._release_span(None)
        self._span, self._has_ended = span, False
        self._postpones_end = "end" not in vars(span)  # otherwise it waits for its body
        if self._postpones_end:
            span.end = self._postpone_end

    def hold_measurement(self, measurement: Measurement) -> None:
        self._release_measurement(None)
        self._measurement = measurement

    def _postpone_end(self, end_time: int | None = None) -> None:
        self._has_ended = True

    @suppress_errors(default=None)
    def _release_measurement(self, failure: BaseException | None) -> None:
        measurement, self._measurement = self._measurement, None
        if measurement and failure is not None:
            measurement({"http.response.status_code": 500, "error.type": type(failure).__qualname__})
        elif measurement:
            measurement({})

    @suppress_errors(default=None)
    def _release_span(self, failure: BaseException | None, *, has_raised: bool = False) -> None:
        span, self._span = self._span, None
        if span is None or not span.is_recording():
            return
        if failure is not None:
            _record_failure(span, failure)
        if self._postpones_end:
            del span.end
            # A stream ends the span later, unless the server does not get it.
            if self._has_ended or has_raised:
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

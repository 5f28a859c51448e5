"""A request that a server passes to its application, with a span that starts only when it is needed.

Until then, the instrumentation of a framework can take the request over at almost no cost. The sampler also has a
better chance to see the route.
"""

from __future__ import annotations

import sys
import time
from contextvars import ContextVar
from threading import RLock
from typing import Any, cast

from opentelemetry import propagate, trace
from opentelemetry.context import Context, attach, detach, get_value
from opentelemetry.instrumentation._semconv import HTTP_DURATION_HISTOGRAM_BUCKETS_NEW

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.lifecycle.caught_errors import record_caught_errors, remember_error
from spanhouse_instrumentation.lifecycle.open_spans import is_failure, record_error, watch
from spanhouse_instrumentation.own_providers import get_meter, get_tracer
from spanhouse_instrumentation.servers.attributes import is_excluded, read_attributes, read_headers
from spanhouse_instrumentation.servers.routes import find_route_in_callers, read_route

DURATION_METRIC = "http.server.request.duration"

_NAME = "spanhouse_instrumentation.servers"
_METRIC_KEYS = ("http.request.method", "network.protocol.version", "url.scheme")

_current: ContextVar[Request | None] = ContextVar(_NAME, default=None)
_tracer = get_tracer(_NAME)
_durations = get_meter(_NAME).create_histogram(
    DURATION_METRIC,
    unit="s",
    description="Duration of HTTP server requests.",
    explicit_bucket_boundaries_advisory=HTTP_DURATION_HISTOGRAM_BUCKETS_NEW,
)


def find_request() -> Request | None:
    # Middleware can replace the trace context, and other threads inherit nothing else.
    return _current.get() or cast("Request | None", get_value(_NAME))


def count_failure(environ: dict[str, Any], route: str, start_time: int, failure: dict[str, Any]) -> None:
    """Record the duration of a WSGI request if it has failed. failure: the attributes that say how."""
    if failure:
        known = read_attributes(environ, "", {}) | {"http.route": route}
        attributes = {key: known[key] for key in (*_METRIC_KEYS, "http.route") if known.get(key)}
        _durations.record(max(time.time_ns() - start_time, 0) / 1e9, attributes | failure)


@trace.Span.register
class Request:
    """A request, which is the current span in a `with` block. Any use as a span starts the real one."""

    def __init__(self, scope: dict[str, Any], path: str, *, has_baggage: bool) -> None:
        self.is_open = True  # neither finished nor left to another instrumentation
        self.is_claimed = False  # no further instrumentation can take it over
        self.histogram: object = None  # the one that has counted it
        self.span: trace.Span | None = None
        self.route = ""
        self.status_code = 0
        self._scope = scope
        self._path = path  # routers change it in the scope
        self._start_time = time.time_ns()
        self._lock = RLock()
        self._start_attributes: dict[str, Any] = {}
        self._baggage = self._extract_context() if has_baggage else {}
        watch(self)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.start(), name)

    def get_span_context(self) -> trace.SpanContext:
        # The job finder takes this method from the class.
        return self.start().get_span_context()

    @property
    def real_span(self) -> trace.Span:
        return self.start()

    @property
    def end_time(self) -> int | None:
        """Each wait of a task or thread reads this, which must not start the span."""
        return getattr(self.span, "end_time", None)

    def __enter__(self) -> None:
        _current.set(self)
        span: Any = self
        self._token = attach(trace.set_span_in_context(span, Context({**self._baggage, _NAME: self})))

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        detach(self._token)
        _current.set(None)
        if error is not None:
            self.finish(error)

    @suppress_errors(default=cast(trace.Span, trace.INVALID_SPAN))
    def start(self) -> trace.Span:
        with self._lock:
            if self.span is None and self.is_open:
                self.span = trace.INVALID_SPAN  # for samplers and processors that use the current span
                headers = read_headers(self._scope)
                attributes = read_attributes(self._scope, self._path, headers)
                if not is_excluded(f"{attributes['url.scheme']}://{headers.get('host', '')}{self._path}"):
                    self._start_attributes = attributes
                    self._start_span(propagate.extract(headers, Context()))
            return self.span or trace.INVALID_SPAN

    @suppress_errors(default=None)
    def respond(self, status_code: int | str) -> None:
        if self.is_open:
            self.is_claimed = True
            self.status_code = int(status_code)
            if self.status_code >= 500:  # error pages are often sent while their exception is handled
                remember_error(self, sys.exc_info()[1])
            self.route = self.route or read_route(self._scope) or find_route_in_callers(self.status_code)

    @suppress_errors(default=None)
    def finish(self, error: BaseException | None = None) -> None:
        if not self.is_open:
            return
        span = self.start()
        self.is_open, self.is_claimed = False, True
        if not self._start_attributes:
            return
        name = self._find_name()
        if getattr(span, "name", "") == name.split()[0]:  # otherwise, it has its route, or a name from the program
            span.update_name(name)
        attributes = {key: self._start_attributes.get(key) for key in _METRIC_KEYS}
        if error is not None and is_failure(error, span):
            self.status_code = self.status_code or 500
            attributes["error.type"] = type(error).__qualname__
            record_error(span, error)
        elif self.status_code >= 500:
            attributes["error.type"] = str(self.status_code)
            span.set_status(trace.StatusCode.ERROR)
        attributes |= {"http.route": self.route, "http.response.status_code": self.status_code}
        outcome = {key: value for key, value in attributes.items() if value}
        span.set_attributes(outcome)
        if self._scope.get("type") != "websocket":
            seconds = max(time.time_ns() - self._start_time, 0) / 1e9
            _durations.record(seconds, outcome, trace.set_span_in_context(span))
        record_caught_errors(span, self)
        span.end()

    @suppress_errors(default=Context())
    def _extract_context(self) -> Context:
        return propagate.extract(read_headers(self._scope))

    def _start_span(self, parent: Context) -> None:
        # This span must not look like that of another instrumentation.
        was_claimed, self.is_claimed = self.is_claimed, True
        name, kind = self._find_name(), trace.SpanKind.SERVER
        self.span = _tracer.start_span(name, parent, kind, self._start_attributes, start_time=self._start_time)
        self.is_claimed = was_claimed

    def _find_name(self) -> str:
        self.route = self.route or read_route(self._scope)
        method = self._start_attributes["http.request.method"].replace("_OTHER", "HTTP")
        return f"{method} {self.route}".strip()

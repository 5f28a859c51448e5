"""Handover of requests to other instrumentations, so that each request has one server span and is counted once."""

from __future__ import annotations

import os
from functools import cache, partial, wraps
from typing import Any

from opentelemetry.context import attach, get_current
from opentelemetry.sdk.metrics import Histogram
from opentelemetry.sdk.trace import Tracer
from opentelemetry.trace import INVALID_SPAN, SpanKind, get_current_span, set_span_in_context

from spanhouse_instrumentation.call_hooks import call_after, call_before
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.libraries import loaded_instrumentations
from spanhouse_instrumentation.otel_variables import disabled_names
from spanhouse_instrumentation.own_providers import is_program_tracer, providers, reaches_us
from spanhouse_instrumentation.sampling.tracer import OutcomeTracer
from spanhouse_instrumentation.servers.late_errors import hold_measurement
from spanhouse_instrumentation.servers.request import DURATION_METRIC, Request, find_request
from spanhouse_instrumentation.servers.routes import ROUTERS, read_route

# The methods through which a request reaches an instrumentation. Middleware has no name and is always on.
_ENTRANCES = (
    ("django", "django.core.handlers.base", "BaseHandler.get_response"),
    ("django", "django.core.handlers.base", "BaseHandler.get_response_async"),
    ("falcon", "falcon", "App.__call__"),
    ("fastapi", "fastapi", "FastAPI.__call__"),
    ("pyramid", "pyramid.router", "Router.__call__"),
    ("starlette", "starlette.applications", "Starlette.__call__"),
    ("", "opentelemetry.instrumentation.asgi", "OpenTelemetryMiddleware.__call__"),
    ("", "opentelemetry.instrumentation.wsgi", "collect_request_attributes"),  # also the first step for Flask
)
_DISABLED_NAMES = disabled_names(os.environ.get("OTEL_PYTHON_DISABLED_INSTRUMENTATIONS", ""))


@cache
def watch_frameworks() -> None:
    for instrumentation, module, method in _ENTRANCES:
        when_imported(module, partial(call_before, name=method, hook=partial(_hand_over, instrumentation)))
    if "flask" in _DISABLED_NAMES:
        when_imported("flask", partial(call_before, name="Flask.request_context", hook=partial(_hand_over, "flask")))
    for module, method in ROUTERS.items():
        when_imported(module, partial(call_after, name=method, hook=_store_route))
    _watch_server_spans(Tracer)
    _watch_server_spans(OutcomeTracer)
    count_requests_once()


def _find_unclaimed_request() -> Request | None:
    request = find_request()
    return request if request and not request.is_claimed else None


def _hand_over(name: str, /, *_: Any, **__: Any) -> None:
    """Leave it to an instrumentation whether the request is traced, also if the user has disabled it."""
    is_responsible = not name or name in loaded_instrumentations or name in _DISABLED_NAMES
    if is_responsible and (request := _find_unclaimed_request()) and request.is_open:
        request.is_open = False
        # OpenTelemetry starts a server span only outside of other spans. The request's `with` block undoes this.
        attach(set_span_in_context(INVALID_SPAN))


def _store_route(_router: Any, match: Any) -> None:
    if (request := _find_unclaimed_request()) and request.is_open and not request.route:
        request.route = read_route({"route": match[0] if isinstance(match, tuple) else match})


def _watch_server_spans(tracer_class: Any) -> None:
    """Patch a tracer, so that a request belongs to whoever starts a server span for it, such as the program."""
    original = tracer_class.start_span

    @wraps(original)
    def start_span(
        self: Any,
        name: str,
        context: Any = None,
        kind: Any = SpanKind.INTERNAL,
        attributes: Any = None,
        *args: Any,
        **kwargs: Any,
    ) -> Any:
        if kind is SpanKind.SERVER and (request := _find_unclaimed_request()) and not _is_other_protocol(attributes):
            parent: object = get_current_span(context)
            span = request.start() if parent is request else request.span
            # The program's backend needs a span of its own, which is nested in ours if that is needed too.
            if is_program_tracer(self) and (span or not reaches_us(self)):
                return original(self, name, context, kind, attributes, *args, **kwargs)
            request.is_open, request.is_claimed = False, True
            if span and span is not INVALID_SPAN:  # it may have children already
                span.update_name(name)
                span.set_attributes(attributes or {})
                return span
        return original(self, name, context, kind, attributes, *args, **kwargs)

    tracer_class.start_span = start_span


@cache
def count_requests_once() -> None:
    """Patch histograms, so that of nested instrumentations only the innermost, which knows the route, counts."""
    histogram_class: Any = Histogram
    original = histogram_class.record

    @wraps(original)
    def record(self: Any, amount: float, attributes: Any = None, context: Any = None) -> None:
        if self.name != DURATION_METRIC or not _is_ours(self):
            original(self, amount, attributes, context)
            return
        if request := find_request():
            request.histogram = request.histogram or self
            if request.histogram is not self:
                return
        context = context or get_current()
        hold_measurement(lambda failure: original(self, amount, {**(attributes or {}), **failure}, context))

    histogram_class.record = record


def _is_ours(histogram: Any) -> bool:
    consumers = [getattr(owner, "_measurement_consumer", None) for owner in (histogram, providers.meter)]
    return providers.meter is None or consumers[0] is consumers[1]


def _is_other_protocol(attributes: Any) -> bool:
    """Return whether a server span is for something that HTTP only carries, such as a remote procedure call."""
    return bool(attributes) and not any(str(key).startswith(("http.", "url.")) for key in attributes)

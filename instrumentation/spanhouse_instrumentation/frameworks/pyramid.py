"""Spans of Pyramid requests that cover all tweens, and are named like those of other frameworks.

OpenTelemetry starts a span only after routing, so the commit of a transaction in a tween would be another trace.
"""

from __future__ import annotations

import re
from contextlib import ExitStack
from functools import partial
from types import SimpleNamespace
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.frameworks.stream import follow_generator
from spanhouse_instrumentation.lifecycle.caught_errors import remember_error
from spanhouse_instrumentation.servers.late_errors import hold_span

# A placeholder with a regular expression, such as `{year:\d{4}}`.
_PLACEHOLDER = re.compile(r"\{(\w+):(?:[^{}]|\{[^{}]*\})*\}")


def trace_all_tweens(package: Any) -> None:
    from pyramid.interfaces import IRoutesMapper  # type: ignore[import-not-found]

    upstream = package.callbacks
    start_span, create_tween = upstream._before_traversal, upstream.trace_tween_factory

    @suppress_errors(default=None)
    def start(request: Any) -> None:
        if not request.environ[upstream._ENVIRON_ENABLED_KEY]:
            return
        # The sampler needs a route now. The router's own search would run the program's predicates twice.
        mapper = request.registry.queryUtility(IRoutesMapper)
        routes = mapper.get_routes() if mapper else ()
        path = request.environ.get("PATH_INFO") or "/"
        route = next((route for route in routes if route.match(path) is not None), None)
        event = SimpleNamespace(request=SimpleNamespace(environ=request.environ, matched_route=route))
        start_span(event)
        set_name(event)

    @suppress_errors(default=None)
    def set_name(event: Any) -> None:
        request = event.request
        span = request.environ.get(upstream._ENVIRON_SPAN_KEY)
        if span is None or not span.is_recording():
            return
        name = upstream.otel_wsgi.get_default_span_name(request.environ).partition(" ")[0]
        if request.matched_route:
            route = "/" + _PLACEHOLDER.sub(r"{\1}", request.matched_route.pattern).lstrip("/")
            span.set_attribute("http.route", route)
            name = f"{name} {route}"
        span.update_name(name)

    @suppress_errors(default=None)
    def replace_error(request: Any) -> None:
        """Report the exception that a view has answered. OpenTelemetry takes a response with 5xx itself for one."""
        if activation := request.environ.get(upstream._ENVIRON_ACTIVATION_KEY):
            remember_error(request.environ[upstream._ENVIRON_SPAN_KEY], getattr(request, "exception", None))
            new_activation = request.environ[upstream._ENVIRON_ACTIVATION_KEY] = ExitStack()
            new_activation.callback(activation.__exit__, None, None, None)

    def handle(handler: Any, request: Any) -> Any:
        start(request)
        response = handler(request)
        replace_error(request)
        span = request.environ.get(upstream._ENVIRON_SPAN_KEY)
        if hasattr(response, "_app_iter"):  # the property would remove Content-Length
            response._app_iter = follow_generator(span, response._app_iter)
        hold_span(span)
        return response

    def put_first(list_tweens: Any, *_: Any) -> Any:
        return sorted(list_tweens(), key=lambda tween: tween[0] != upstream.TWEEN_NAME)

    upstream._before_traversal = lambda event: set_name(event)  # Pyramid counts the parameters
    package.trace_tween_factory = lambda handler, registry: create_tween(partial(handle, handler), registry)
    wrap_function_wrapper("pyramid.config.tweens", "Tweens.implicit", put_first)

"""Tracing of applications through their framework's own class, which OpenTelemetry replaces with a subclass."""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import wraps
from inspect import signature
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_after, call_before
from spanhouse_instrumentation.instrumentor_options import read_options


def restore_class(module: Any, name: str, instrumentor: Any, instrument: Callable[[Any], None] | None = None) -> None:
    """Put the original class back into its module, and instrument each new application instead."""
    original = next(base for base in getattr(module, name).__mro__ if not _is_replacement(base))
    setattr(module, name, original)
    instrument = instrument or _make_replaceable(name, instrumentor)

    def instrument_application(application: Any, _result: None) -> None:
        # The program can turn the instrumentation off, and on again with OpenTelemetry's subclass.
        if instrumentor.is_instrumented_by_opentelemetry and not any(map(_is_replacement, type(application).__mro__)):
            instrument(application)

    call_after(original, "__init__", instrument_application)


def _make_replaceable(name: str, instrumentor: Any) -> Callable[[Any], None]:
    """Return a function that instruments an application until the program calls `instrument_app` for it."""
    original = instrumentor.instrument_app
    parameters = signature(original).parameters

    def instrument(app: Any) -> None:
        original(app, **{key: value for key, value in read_options(instrumentor).items() if key in parameters})
        app._spanhouse_framework = name
        if name == "Flask":  # the program can wrap `wsgi_app` in middleware, which has to remain
            app._spanhouse_wsgi_app = app.wsgi_app
            app.wsgi_app = wraps(app.wsgi_app)(lambda *args, **kwargs: app._spanhouse_wsgi_app(*args, **kwargs))

    def instrument_app(app: Any, *args: Any, **options: Any) -> None:
        has_started = getattr(app, "middleware_stack", None) or getattr(app, "_got_first_request", False)
        is_ours = vars(app).pop("_spanhouse_framework", "") == name and app._is_instrumented_by_opentelemetry
        if is_ours and not has_started:
            _uninstrument(name, instrumentor, app)
        original(app, *args, **options)

    type(instrumentor).instrument_app = staticmethod(wraps(original)(instrument_app))
    return instrument


def _uninstrument(name: str, instrumentor: Any, app: Any) -> None:
    if name == "Flask":
        app._spanhouse_wsgi_app, app._original_wsgi_app = app._original_wsgi_app, app.wsgi_app
        instrumentor.uninstrument_app(app)
    elif name == "FastAPI":  # after `uninstrument_app`, this and Starlette would accept no more middleware
        app.build_middleware_stack = app._original_build_middleware_stack
    else:
        app.user_middleware = [entry for entry in app.user_middleware if not _is_replacement(entry.cls)]
    app._is_instrumented_by_opentelemetry = False


def _is_replacement(application_class: type) -> bool:
    return getattr(application_class, "__module__", "").startswith("opentelemetry.")


def restore_aiohttp_class(upstream: Any) -> None:
    trace = upstream.create_aiohttp_middleware()

    async def trace_once(request: Any, handler: Any) -> Any:
        try:
            _ = request.url.host, request.url.port
        except ValueError:  # OpenTelemetry would fail for this invalid Host header
            return await handler(request)
        is_nested = request.app is not request.match_info.apps[0]
        return await (handler(request) if is_nested else trace(request, handler))

    def instrument(application: Any) -> None:
        application.middlewares.insert(0, upstream.web.middleware(trace_once))

    restore_class(upstream.web, "Application", upstream.AioHttpServerInstrumentor(), instrument)


def restore_falcon_class(upstream: Any) -> None:
    """Give each application a twin of OpenTelemetry's class, which traces the requests and passes them back."""
    original = upstream._InstrumentedFalconAPI.__base__
    original_call = original.__call__
    forwarder = type("Forwarder", (original,), {"__call__": lambda twin, *args: original_call(twin.application, *args)})
    twin_class = type("Twin", (upstream._InstrumentedFalconAPI, forwarder), {})

    def instrument(application: Any) -> None:
        if not application._ASGI:
            twin = twin_class(_otel_opts=dict(read_options(upstream.FalconInstrumentor())))
            middleware = twin._middlewares_list[0]
            twin.application, middleware.twin = application, twin  # the application accepts no new attributes
            application._unprepared_middleware.insert(0, middleware)
            application.add_middleware([])

    def call(function: Any, application: Any, args: Any, kwargs: Any) -> Any:
        tracers = (entry for entry in application._unprepared_middleware if type(entry) is upstream._TraceMiddleware)
        return getattr(next(tracers, None), "twin", function)(*args, **kwargs)

    def store_exception(_application: Any, request: Any, *_: Any, **__: Any) -> None:
        request.env[upstream._ENVIRON_EXC] = sys.exc_info()[1]

    restore_class(upstream.falcon, "App", upstream.FalconInstrumentor(), instrument)
    wrap_function_wrapper(original, "__call__", call)
    call_before(original, "_handle_exception", store_exception)

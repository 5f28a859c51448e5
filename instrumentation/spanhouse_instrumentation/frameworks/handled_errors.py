"""The exceptions that a framework answers itself. With a status code from 500 on, they are on the request's span.

Below 500, the request has no error status. An exception that the framework treats as a crash remains an event.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache
from types import ModuleType
from typing import Any

from opentelemetry.trace import Status
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.errors import describe_error, suppress_errors
from spanhouse_instrumentation.lifecycle.caught_errors import remember_error
from spanhouse_instrumentation.servers.late_errors import hold_span

_SERVER_ERROR = 500


def correct_django_status() -> None:
    """Patch OpenTelemetry's middleware, which sees only the exceptions of views, and takes even `Http404` for one."""
    from django.core import exceptions, signals  # type: ignore[import-untyped]
    from django.http import Http404  # type: ignore[import-untyped]
    from django.http.multipartparser import MultiPartParserError  # type: ignore[import-untyped]

    rejections = (exceptions.BadRequest, exceptions.PermissionDenied, exceptions.SuspiciousOperation)
    client_errors = (*rejections, Http404, MultiPartParserError)

    def remove_exception(middleware: Any, request: Any, response: Any) -> None:
        if middleware._environ_exception_key in request.META and response.status_code < _SERVER_ERROR:
            error = request.META.pop(middleware._environ_exception_key)
            if not isinstance(error, client_errors):
                request.META[middleware._environ_span_key].record_exception(error)

    def hold(middleware: Any, request: Any, _response: Any) -> None:
        hold_span(request.META.get(middleware._environ_span_key))

    @suppress_errors(default=None)
    def store_exception(request: Any = None, **_: Any) -> None:
        if request is not None and upstream._environ_span_key in request.META:
            request.META[upstream._environ_exception_key] = sys.exc_info()[1]

    upstream = sys.modules["opentelemetry.instrumentation.django.middleware.otel_middleware"]._DjangoMiddleware
    call_before(upstream, "process_response", remove_exception)
    call_before(upstream, "process_response", hold)
    signals.got_request_exception.connect(store_exception, weak=False, dispatch_uid=__name__)


def correct_falcon_status(upstream: ModuleType) -> None:
    """Patch OpenTelemetry's middleware, which reports 500 for any exception, and 404 for any answer before routing.

    It also records no exception, and ends the span before a streamed body.
    """
    from spanhouse_instrumentation.frameworks.stream import follow_generator

    def remove_exception(_middleware: Any, request: Any, response: Any, *_: Any, **__: Any) -> None:
        if isinstance(response.status, int):
            # OpenTelemetry raises an exception unless the status is text. Falcon would convert it next.
            response.status = upstream.falcon.code_to_http_status(response.status)
        remember_error(request.env.get(upstream._ENVIRON_SPAN_KEY), request.env.pop(upstream._ENVIRON_EXC, None))

    def pretend_resource(process: Callable[..., Any], _middleware: Any, args: Any, kwargs: Any) -> Any:
        return process(*args[:2], True, *args[3:], **kwargs)

    def follow_stream(_middleware: Any, request: Any, response: Any, *_: Any, **__: Any) -> None:
        span = request.env.get(upstream._ENVIRON_SPAN_KEY)
        response.stream = follow_generator(span, response.stream)
        hold_span(span)

    wrap_function_wrapper(upstream, "_TraceMiddleware.process_response", pretend_resource)
    call_before(upstream, "_TraceMiddleware.process_response", remove_exception)
    call_before(upstream, "_TraceMiddleware.process_response", follow_stream)


@cache  # for FastAPI and Starlette
def correct_asgi_status() -> None:
    """Patch OpenTelemetry, which sets the error status before FastAPI calls the program's handler for `Exception`.

    It also misses an exception that another handler answers. That answer is sent within the `except` block.
    """

    def reset_status(_instance: None, span: Any, status_code: Any, *_: Any, **__: Any) -> None:
        error = sys.exc_info()[1]
        if error is None or not span.is_recording():
            return
        if int(status_code) >= _SERVER_ERROR:
            remember_error(span, error)
        # A status with another description is the program's own. The API cannot take a status back.
        elif span.status.description == describe_error(error):
            span._status = Status()

    call_before("opentelemetry.instrumentation.asgi", "set_status_code", reset_status)


def correct_flask_status(upstream: ModuleType) -> None:
    """Patch Flask, for which OpenTelemetry sets the error status whatever the program's handler for 500 answers."""
    import flask

    @suppress_errors(default=None)
    def remove_exception(response: Any, error: Exception) -> None:
        environment = flask.request.environ
        activation = environment.get(upstream._ENVIRON_ACTIVATION_KEY)
        if activation and response.status_code < _SERVER_ERROR:
            environment[upstream._ENVIRON_SPAN_KEY].record_exception(error)
            new_activation = environment[upstream._ENVIRON_ACTIVATION_KEY] = ExitStack()
            new_activation.callback(activation.__exit__, None, None, None)

    def handle_exception(handle: Callable[..., Any], _application: Any, args: Any, kwargs: Any) -> Any:
        response = handle(*args, **kwargs)
        remove_exception(response, *args[-1:], *kwargs.values())
        return response

    def remember(_application: Any, *args: Any, **kwargs: Any) -> None:
        if span := flask.request.environ.get(upstream._ENVIRON_SPAN_KEY):
            remember_error(span, *args[-1:], *kwargs.values())

    wrap_function_wrapper(flask, "Flask.handle_exception", handle_exception)
    call_before(flask, "Flask.handle_user_exception", remember)

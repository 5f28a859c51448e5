"""Corrections of the spans of Flask requests."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from types import GeneratorType
from typing import Any

import flask
from opentelemetry.instrumentation import flask as upstream
from werkzeug.exceptions import HTTPException
from werkzeug.wsgi import ClosingIterator
from wrapt import ObjectProxy, wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_after, call_before
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.frameworks.stream import StreamParts, StreamSpan
from spanhouse_instrumentation.servers.handover import count_requests_once
from spanhouse_instrumentation.servers.late_errors import ApplicationCall, hold_measurement, hold_span
from spanhouse_instrumentation.servers.request import count_failure


def trace_flask_streams() -> None:
    """Patch Flask, so that new applications keep spans open during streaming."""
    call_after(flask.Flask, "__init__", lambda application, _: application.after_request(_trace_stream))


def record_late_errors() -> None:
    """Patch Flask, so that the span and the duration of a request show the failure of a teardown or a middleware."""

    def call(function: Callable[..., Any], _application: Any, args: Any, kwargs: Any) -> Any:
        with ApplicationCall():
            return function(*args, **kwargs)

    def hold(*_: Any, **__: Any) -> None:
        environ, rule = flask.request.environ, flask.request.url_rule
        if span := environ.get(upstream._ENVIRON_SPAN_KEY):
            hold_span(span)
            if "HTTP_UPGRADE" not in environ:  # OpenTelemetry's own measurement follows, unless a teardown fails
                start_time = environ[upstream._ENVIRON_STARTTIME_KEY]
                hold_measurement(partial(count_failure, environ, str(rule or ""), start_time))

    def tear_down(function: Callable[..., Any], application: Any, args: Any, kwargs: Any) -> Any:
        try:
            return function(*args, **kwargs)
        except BaseException:
            _leave_span(application, *args, *kwargs.values())
            raise

    count_requests_once()
    wrap_function_wrapper(flask.Flask, "__call__", call)
    call_before(flask.Flask, "finalize_request", hold)
    wrap_function_wrapper(flask.Flask, "do_teardown_request", tear_down)


def hide_unknown_paths() -> None:
    """Patch OpenTelemetry, which names a request without a route after its path, with any ids in it."""
    module: Any = upstream
    find_name = module.get_default_span_name
    module.get_default_span_name = lambda: find_name() if flask.request.url_rule else find_name().partition(" ")[0]


def accept_invalid_hosts() -> None:
    """Patch OpenTelemetry, which reads each request's URL, although that fails if the host is not trusted."""
    module: Any = upstream
    if module._excluded_urls_from_env._excluded_urls:
        module.flask = _FlaskModule(flask)
    else:
        module._excluded_urls_from_env = None  # then it needs no URL


class _FlaskModule(ObjectProxy):  # type: ignore[misc]
    @property
    def request(self) -> Any:
        return _Request(flask.request) if flask.has_request_context() else flask.request


class _Request(ObjectProxy):  # type: ignore[misc]
    @property
    def url(self) -> str:
        try:
            return flask.request.url
        except HTTPException:
            return flask.request.path


@suppress_errors(default=None)
def _leave_span(application: flask.Flask, *arguments: Any) -> None:
    """Call OpenTelemetry's teardown function, which Flask skips after another one has failed."""
    view_error = next((value for value in arguments if isinstance(value, BaseException)), None)
    for function in application.teardown_request_funcs.get(None, ()):
        if getattr(function, "__module__", "") == upstream.__name__:
            function(view_error)


def _trace_stream(response: flask.Response) -> flask.Response:
    # Werkzeug passes files to the server, and does not learn when they are sent. Its error pages look like streams,
    # which the test client does not close.
    may_be_file_or_error_page = response.direct_passthrough or response.status_code >= 400
    if isinstance(response.response, GeneratorType) or (response.is_streamed and not may_be_file_or_error_page):
        _keep_span_open(response)
    return response


@suppress_errors(default=None)
def _keep_span_open(response: flask.Response) -> None:
    environment = flask.request.environ
    span, activation = environment.get(upstream._ENVIRON_SPAN_KEY), environment.get(upstream._ENVIRON_ACTIVATION_KEY)
    if span is None or activation is None:
        return
    stream_span = StreamSpan(span)
    new_activation = environment[upstream._ENVIRON_ACTIVATION_KEY] = ExitStack()
    new_activation.callback(stream_span.deactivate, activation)
    response.response = StreamParts(stream_span, response.response)
    if response.direct_passthrough:  # the server closes the parts, and not the response
        response.response = ClosingIterator(response.response, stream_span.close)
    response.call_on_close(stream_span.close)

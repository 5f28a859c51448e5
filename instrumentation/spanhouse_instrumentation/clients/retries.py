"""The attempts of a request that a client repeats by itself, within the one span that OpenTelemetry creates.

urllib3 gets 503, 503 and 200. After each failure, a copy of the span is ended as that attempt, and the span goes on
with a new id. So there are three spans side by side, and each is the parent of one span of the server.

httpx repeats only the opening of a connection, and a span of botocore is a whole operation. These keep their one span,
which gets an event for each failure.
"""

from __future__ import annotations

import sys
import time
from functools import cache
from typing import Any

from opentelemetry.trace import SpanContext, SpanKind, Status, StatusCode, get_current_span
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_before
from spanhouse_instrumentation.clients.guard import Function
from spanhouse_instrumentation.clients.headers import set_context
from spanhouse_instrumentation.errors import describe_error, suppress_errors
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.own_providers import providers
from spanhouse_instrumentation.span_places import is_program_span

_RESEND_COUNT = "http.request.resend_count"
_AWAITS_RESEND = "_spanhouse_awaits_resend"
_SAMPLING_BITS = (1 << 64) - 1  # of a trace id


@cache  # requests and urllib3 both need it
def trace_urllib3_retries() -> None:
    wrap_function_wrapper("urllib3.util.retry", "Retry.increment", _increment)
    call_before("urllib3.connectionpool", "HTTPConnectionPool._make_request", _begin_attempt)


def trace_httpcore_retries(package: str) -> None:
    # A backend sleeps only between two attempts to connect.
    when_imported(f"{package}._backends.sync", lambda sync: call_before(sync.SyncBackend, "sleep", _add_connect_event))
    when_imported(f"{package}._backends.auto", lambda auto: call_before(auto.AutoBackend, "sleep", _add_connect_event))


@cache  # aiobotocore inherits the method
def trace_botocore_retries() -> None:
    call_before("botocore.endpoint", "Endpoint._update_retries_context", _add_botocore_event)


def _find_span(key: str = "http.request.method") -> Any:
    """Return the current span if it is ours for a request, and not the parent of an excluded one."""
    span: Any = get_current_span()
    is_call = span.is_recording() and getattr(span, "kind", None) is SpanKind.CLIENT
    return span if is_call and key in span.attributes and not is_program_span(span) else None


def _increment(increment: Function, _retry: Any, args: Any, kwargs: Any) -> Any:
    next_retry = increment(*args, **kwargs)  # raises after the last attempt
    _end_attempt(kwargs.get("response"), kwargs.get("error"))
    return next_retry


@suppress_errors(default=None)
def _end_attempt(response: Any, error: Exception | None) -> None:
    is_failure = error is not None or (response is not None and not response.get_redirect_location())
    if not is_failure or (span := _find_span()) is None:
        return
    attempt = span._readable_span()
    attempt._end_time = time.time_ns()
    attempt._attributes = dict(span.attributes)
    attempt._events = ()
    if error is not None:
        attempt._attributes["error.type"] = type(error).__qualname__
        attempt._status = Status(StatusCode.ERROR, describe_error(error))
    else:
        attempt._attributes["http.response.status_code"] = response.status
        if response.status >= 400:  # a program can also repeat a request that gets 202
            attempt._attributes["error.type"] = str(response.status)
            attempt._status = Status(StatusCode.ERROR)
    span._span_processor.on_end(attempt)
    span._context = _create_next_context(span)
    span._start_time = attempt.end_time
    vars(span)[_AWAITS_RESEND] = True
    _count_resend(span)


def _create_next_context(span: Any) -> SpanContext:
    old, generator = span.context, providers.tracer.id_generator
    trace_id = old.trace_id
    if span.parent is None:  # a trace has one root
        trace_id = generator.generate_trace_id() & ~_SAMPLING_BITS | trace_id & _SAMPLING_BITS
    new = SpanContext(trace_id, generator.generate_span_id(), False, old.trace_flags, old.trace_state)
    vars(new).update(vars(old))  # its place beside the spans of another provider
    return new


def _begin_attempt(_pool: Any, *_args: Any, headers: Any = None, **_kwargs: Any) -> None:
    span: Any = get_current_span()
    if getattr(span, _AWAITS_RESEND, False):
        delattr(span, _AWAITS_RESEND)
        span._start_time = time.time_ns()  # after the backoff
        set_context(headers)


def _add_connect_event(_backend: Any, _seconds: float) -> None:
    if span := _find_span():
        _add_event(span, type(sys.exc_info()[1]).__qualname__)


def _add_botocore_event(_endpoint: Any, _context: Any, attempt: int, success_response: Any = None) -> None:
    if attempt > 1 and (span := _find_span("rpc.system")):
        _add_event(span, str(success_response[0].status_code) if success_response else "_OTHER")


def _add_event(span: Any, error_type: str) -> None:
    span.add_event("retry", {"error.type": error_type})
    _count_resend(span)


def _count_resend(span: Any) -> None:
    span.set_attribute(_RESEND_COUNT, span.attributes.get(_RESEND_COUNT, 0) + 1)

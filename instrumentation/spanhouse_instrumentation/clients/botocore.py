"""Outcomes of botocore's calls: streamed bodies, and answers that are exceptions but no failures."""

from __future__ import annotations

import sys
from contextvars import ContextVar
from typing import Any

from opentelemetry.trace import StatusCode, get_current_span
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_after
from spanhouse_instrumentation.clients.responses import follow_response
from spanhouse_instrumentation.errors import suppress_errors

_waiter: ContextVar[Any] = ContextVar("waiter", default=None)


def correct_outcomes(upstream: Any) -> None:
    upstream.http_status_to_status_code = _find_status
    wrap_function_wrapper("botocore.waiter", "Waiter.wait", _wait)
    call_after("botocore.response", "StreamingBody.__init__", _follow_body)


def _find_status(status_code: int) -> StatusCode:
    """Return the status for the `ClientError` that the instrumentation is handling."""
    if not 100 <= status_code < 400 and not _is_expected(sys.exc_info()[1], status_code):
        return StatusCode.ERROR
    span: Any = get_current_span()
    if span.is_recording():
        span.record_exception = lambda *_, **__: None
    return StatusCode.UNSET


@suppress_errors(default=False)
def _is_expected(error: Any, status_code: int) -> bool:
    if status_code == 404 and error.operation_name.startswith("Head"):  # a test for existence
        return True
    acceptors = waiter.config.acceptors if (waiter := _waiter.get()) else ()
    states = [acceptor.state for acceptor in acceptors if acceptor.matcher_func(error.response)]
    return states[:1] in (["retry"], ["success"])


def _wait(wait: Any, waiter: Any, args: Any, kwargs: Any) -> Any:
    token = _waiter.set(waiter)
    try:
        return wait(*args, **kwargs)
    finally:
        _waiter.reset(token)


def _follow_body(body: Any, _result: None) -> None:
    span: Any = get_current_span()
    if span.is_recording() and span.attributes.get("rpc.system") == "aws-api":
        follow_response(span, body._raw_stream)

"""The open spans of a process, so that work which is cancelled or aborted does not look successful.

OpenTelemetry's instrumentations notice only an `Exception`, but not `CancelledError`, `SystemExit` or a signal.
"""

from __future__ import annotations

import re
import sys
import traceback
from _thread import get_ident
from collections.abc import Callable
from functools import wraps
from types import FrameType
from typing import Any
from weakref import WeakKeyDictionary

from opentelemetry.sdk.trace import Span, SpanProcessor
from opentelemetry.trace import SpanKind, StatusCode

from spanhouse_instrumentation.errors import describe_error, suppress_errors
from spanhouse_instrumentation.lifecycle.caught_errors import record_caught_errors

_ENTRY_KINDS = (SpanKind.SERVER, SpanKind.CONSUMER)
_SETTERS = ("add_event", "add_link", "end", "set_attribute", "set_attributes", "set_status", "update_name")
_BLOCKING_REDIS_COMMANDS = r"B[LRZ]M?(POP|MOVE)|XREAD"

# For each span: its thread, and the id of the exception that was being handled at its start.
_open_spans: WeakKeyDictionary[Any, tuple[int, int]] = WeakKeyDictionary()
# These are called at the start of a call outside any span, with its stack.
lone_call_hooks: list[Callable[[], None]] = []


class OpenSpanProcessor(SpanProcessor):
    """A span processor that watches the spans of its provider. It patches `end`, because `on_end` is too late."""

    def __init__(self) -> None:
        original = Span.end

        @wraps(original)
        def end(self: Span, end_time: int | None = None) -> None:
            before_end(self)
            original(self, end_time)

        Span.end = end  # type: ignore[method-assign]

    def on_start(self, span: Span, parent_context: object = None) -> None:
        watch(span)
        if span.kind is SpanKind.CLIENT and (span.parent is None or span.parent.is_remote):
            for hook in lone_call_hooks:
                hook()


def watch(span: object) -> None:
    _open_spans[span] = get_ident(), id(sys.exc_info()[1])


def forget(span: object) -> None:
    """Leave the outcome of a span to the caller."""
    _open_spans.pop(span, None)


def forget_all() -> None:
    _open_spans.clear()


def before_end(span: Any) -> None:
    """Complete the outcome of a call, request or job, from the exception that is passing through it."""
    record_caught_errors(span)
    start = _open_spans.pop(span, None)
    if start is None:
        return
    error = sys.exc_info()[1]
    if error is not None or span.status.status_code is StatusCode.ERROR:
        _complete_outcome(span, None if id(error) == start[1] else error)


@suppress_errors(default=None)
def _complete_outcome(span: Any, error: BaseException | None) -> None:
    if span.kind is SpanKind.INTERNAL or not span.is_recording():
        return
    if error is not None and not isinstance(error, Exception) and is_failure(error, span):
        record_error(span, error)
        if span.kind is SpanKind.SERVER and "http.request.method" in span.attributes:
            span.set_attribute("http.response.status_code", span.attributes.get("http.response.status_code", 500))
    elif span.status.status_code is StatusCode.ERROR and "error.type" not in span.attributes:
        names = [event.attributes.get("exception.type") for event in getattr(span, "events", ())]
        if name := type(error).__qualname__ if error is not None else next(filter(None, reversed(names)), None):
            span.set_attribute("error.type", name.rpartition(".")[2])


def is_failure(error: BaseException | None, span: Any) -> bool:
    """Return whether an exception means that the work of a span has failed, and not that nobody needs it any more."""
    if error is None or isinstance(error, Exception):
        return error is not None
    if isinstance(error, GeneratorExit) or re.match(_BLOCKING_REDIS_COMMANDS, getattr(span, "name", "")):
        return False
    if isinstance(error, SystemExit) and not error.code:
        return getattr(span, "kind", SpanKind.SERVER) is SpanKind.SERVER  # a job is done, but a client gets no answer
    if type(error).__name__.startswith("Cancelled") and getattr(span, "kind", None) is not SpanKind.CLIENT:
        return "graceful shutdown exceeded" in str(error)  # from uvicorn; otherwise the client has left
    return True


@suppress_errors(default=None)
def record_error(span: Any, error: BaseException) -> None:
    """Mark a span as failed, and add the exception unless the span has one."""
    span.set_attribute("error.type", type(error).__qualname__)
    span.set_status(StatusCode.ERROR, describe_error(error))
    if not any(event.name == "exception" for event in getattr(span, "events", ())):
        span.record_exception(error)


@suppress_errors(default=None)
def abort_open_spans(error_type: str, message: str, frame: FrameType | None = None) -> None:
    """End the requests and jobs of this process, and their open calls, as failed and with the stack of their thread.

    frame: where a signal handler has interrupted this thread.
    """
    frames = {**sys._current_frames(), get_ident(): frame}
    threads: dict[Any, int] = {}
    for reference in _open_spans.keyrefs():
        if (item := reference()) is not None and (start := _open_spans.get(item)):
            threads.setdefault(getattr(item, "real_span", item), start[0])
    spans = [span for span in threads if span.is_recording()]
    trace_ids = {span.get_span_context().trace_id for span in spans if span.kind in _ENTRY_KINDS}
    for span in reversed(spans):
        # The interrupted thread would never release the lock.
        is_locked = hasattr(span, "_lock") and span._lock.locked()
        if span.get_span_context().trace_id in trace_ids and not is_locked:
            _abort(span, error_type, message, frames.get(threads[span]))


def _abort(span: Any, error_type: str, message: str, frame: FrameType | None) -> None:
    forget(span)
    stack = "".join(traceback.format_stack(frame)) if frame else ""
    stacktrace = f"Traceback (most recent call last):\n{stack}{error_type}: {message}\n"
    exception = {"exception.type": error_type, "exception.message": message, "exception.stacktrace": stacktrace}
    span.add_event("exception", exception)
    span.set_attribute("error.type", error_type)
    span.set_status(StatusCode.ERROR, f"{error_type}: {message}")
    type(span).end(span)  # without waiting for a body
    # The code that owns the span may still run, and the SDK would warn about each of its calls.
    vars(span).update(dict.fromkeys(_SETTERS, lambda *_, **__: None))

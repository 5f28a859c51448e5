"""Separate traces for the jobs that one worker thread runs.

OpenTelemetry runs a thread in the trace context in which it was started. If a request starts the only worker
thread of a program, the jobs of all later requests would join the trace of that request.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from functools import update_wrapper, wraps
from time import time_ns
from typing import Any, TypeVar

from opentelemetry import trace
from opentelemetry.context import Context, attach, detach, get_current

from spanhouse_instrumentation.concurrency.waits import has_trace_expired, keep_trace
from spanhouse_instrumentation.errors import suppress_errors

T = TypeVar("T")

_START_CONTEXT = "_otel_context"  # upstream's attribute of a thread for the context in which it was started


class BuiltinWrapper:
    """A wrapper that, like a built-in function, binds no `self` and is pickled by its name.

    call: gets the function and its arguments.
    """

    def __init__(self, function: Callable[..., Any], call: Callable[..., Any]) -> None:
        update_wrapper(self, function)
        self._function = function
        self._call = call

    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        return self._call(self._function, *args, **kwargs)

    def __reduce__(self) -> str:
        return self._function.__name__

    def __repr__(self) -> str:
        return repr(self._function)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._function, name)

    @property  # type: ignore[misc]
    def __class__(self) -> type:  # for `inspect.isroutine`
        return type(self._function)


def _sleep(sleep: Callable[..., None], /, *args: Any, **kwargs: Any) -> None:
    start = time_ns()
    sleep(*args, **kwargs)
    leave_ended_trace()
    leave_expired_trace(start)


def separate_thread_jobs() -> None:
    """Patch waiting functions, so that a worker thread leaves a trace that ended while the thread waited.

    Daemon threads leave it at once, because they wait for further jobs. Other threads usually end with their only
    job, so they leave it when a task would.
    """
    original_wait = threading.Event.wait

    @wraps(original_wait)
    def wait(self: threading.Event, timeout: float | None = None) -> bool:
        start = time_ns()
        try:
            return original_wait(self, timeout)
        finally:
            # Without a timeout, the thread waits for something that belongs to the same job, such as another thread.
            if timeout is not None:
                leave_ended_trace()
            leave_expired_trace(start)

    threading.Event.wait = wait  # type: ignore[method-assign]
    time.sleep = BuiltinWrapper(time.sleep, _sleep)
    _separate_timers()


def call_in(context: Context, function: Callable[..., T], /, *args: Any, **kwargs: Any) -> T:
    """Call a function in this trace context, and then return to the current one."""
    token = attach(context)
    try:
        return function(*args, **kwargs)
    finally:
        detach(token)


def run_in(context: Context) -> None:
    """Run the current thread in this trace context until the thread gets its next job."""
    setattr(threading.current_thread(), _START_CONTEXT, context)
    attach(context)
    keep_trace(context)


@suppress_errors(default=None)
def enter_job_context(context: Context) -> None:
    """Switch the current thread to the trace context of a new job, unless the thread is in a span of its own."""
    if has_span(context) and _is_between_jobs():
        run_in(context)


@suppress_errors(default=None)
def leave_ended_trace() -> None:
    """Remove the current thread from its trace if the trace has ended and the thread waits for its next job."""
    # First, because `current_thread` adds threads that `threading` did not start to `threading.enumerate()`.
    if not _has_ended_span(get_current()):
        return
    thread = threading.current_thread()
    is_worker = thread.daemon and not isinstance(thread, threading.Timer)
    if is_worker and _is_between_jobs():
        run_in(Context())


@suppress_errors(default=None)
def leave_expired_trace(wait_start: int) -> None:
    if has_trace_expired(wait_start) and _is_between_jobs():
        run_in(Context())


def has_span(context: Context | None = None) -> bool:
    """Return whether a trace context, or the current one, contains a span, which would be the parent of new spans."""
    span = trace.get_current_span(context)
    return is_open_request(span) or span.get_span_context().is_valid


def _separate_timers() -> None:
    """Patch `threading.Timer`, so that timers that start one another do not continue an ended trace forever."""
    original_run: Callable[[Any], None] = threading.Timer.run

    @wraps(original_run)
    def run(self: Any) -> None:
        if _has_ended_span(getattr(self, _START_CONTEXT, None) or Context()):
            setattr(self, _START_CONTEXT, Context())
        original_run(self)

    threading.Timer.run = run  # type: ignore[method-assign]


def _is_between_jobs() -> bool:
    """Return whether the current thread has no active span but the one that started it or gave it its last job."""
    start_context = getattr(threading.current_thread(), _START_CONTEXT, None)
    return start_context is not None and (get_current() is start_context or not has_span(get_current()))


def _has_ended_span(context: Context) -> bool:
    """Return whether the span in a trace context has ended. Unsampled spans always count as ended."""
    span = trace.get_current_span(context)
    return not is_open_request(span) and has_span(context) and not span.is_recording()


def is_open_request(span: object) -> bool:
    """Recognize a server's request without starting its span, because a framework may still take it over."""
    return getattr(span, "is_open", False) is True

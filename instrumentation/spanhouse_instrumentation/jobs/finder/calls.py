"""The spans of the calls that are taken for jobs. Two kinds of mistake are corrected while a call runs.

A small callback looks like a handler of messages. So such a call is *on trial*: its span is dropped, unless the call
does work. It does if it makes a call or a log record, fails, or takes 10 ms. From then on, its function is a job.

A main function looks like a job if an unknown library starts it. It shows itself when jobs run within its first call.
Its span then stops being their parent.
"""

from __future__ import annotations

import time
from dataclasses import dataclass
from functools import cached_property
from types import FrameType
from typing import TYPE_CHECKING, Any

from opentelemetry.context import attach, detach
from opentelemetry.trace import INVALID_SPAN_CONTEXT, SpanContext, SpanKind, get_current_span, set_span_in_context

from spanhouse_instrumentation.concurrency.inherited_trace import inheritance
from spanhouse_instrumentation.concurrency.threads import is_open_request
from spanhouse_instrumentation.jobs.finder.callers import Caller, Callers
from spanhouse_instrumentation.jobs.finder.functions import Function, find_name, is_signal_handler
from spanhouse_instrumentation.jobs.finder.libraries import INSTRUCTIONS_TO_WORKERS
from spanhouse_instrumentation.jobs.finder.thread_usage import ThreadUsage
from spanhouse_instrumentation.lifecycle.open_spans import abort_open_spans, forget, is_failure, record_error
from spanhouse_instrumentation.own_providers import get_tracer

if TYPE_CHECKING:
    from spanhouse_instrumentation.jobs.finder.rate_limit import RateLimit

_WORK_NS = 10_000_000
_TIMED_TRIALS = 10
"""Of more calls, one would sooner or later be slow by chance."""
_MAIN_NS = 10_000_000_000
"""After so long, a first call may be a main function. Earlier calls within it are probably its own steps."""


@dataclass(slots=True)
class _Call:
    """hidden_context: that of the span while it is no parent. usage: at the start of a timed trial."""

    function: Function
    caller: Caller
    span: Any
    start_ns: int
    is_limited: bool
    token: Any = None
    hidden_context: SpanContext | None = None
    usage: ThreadUsage | None = None

    def read_context(self) -> SpanContext:
        """Stands in for the span's `get_span_context`, which its children and log records call."""
        self.function.is_job = True
        return _context_of(self.span)

    def hide(self) -> None:
        forget(self.span)  # the end of the process does not make it fail
        self.hidden_context, self.span._context = self.span._context, INVALID_SPAN_CONTEXT


class Calls:
    """The open calls, by the id of their frame."""

    def __init__(self, callers: Callers) -> None:
        self.open: dict[int, _Call] = {}
        self._callers = callers
        self._first_calls: dict[int, _Call] = {}  # by the id of their span
        self._tracer = get_tracer("spanhouse_instrumentation.jobs.finder")

    @cached_property
    def _limit(self) -> RateLimit:
        from spanhouse_instrumentation.jobs.finder.rate_limit import RateLimit  # slow, and most programs have no jobs

        return RateLimit()

    def begin(self, function: Function, frame: FrameType) -> bool:
        """Start a span if a call may be a job, and return whether it is."""
        parent = get_current_span()
        outer = self._first_calls.get(id(parent))
        if outer is None and (starts_when_used(parent) or is_open_request(parent) or _context_of(parent).is_valid):
            return False
        caller = self._callers.find(frame)
        if caller is None or (not function.is_job and is_signal_handler(frame)):
            return False
        if outer is not None:
            is_old = time.perf_counter_ns() - outer.start_ns > _MAIN_NS
            if not caller.is_unmistakable and not (caller.is_certain and is_old):
                return False
            self._first_calls.pop(id(parent), None)
            outer.hide()
        return self._start_span(function, frame, caller)

    def end(self, frame: FrameType, error: BaseException | None) -> None:
        if (call := self.open.pop(id(frame), None)) is None:
            return
        span, function, duration = call.span, call.function, time.perf_counter_ns() - call.start_ns
        self._release(call)
        if get_current_span() is span:  # the garbage collector closes a coroutine in any context
            detach(call.token)
        is_stopped_main = call.hidden_context is not None and not isinstance(error, Exception | None)
        span._context = call.hidden_context or span._context
        has_failed = is_failure(error, span) and type(error).__name__ not in INSTRUCTIONS_TO_WORKERS
        # A library that defines an exception expects it, as it expects the result of a validator.
        is_surprise = has_failed and type(error).__module__.partition(".")[0] != call.caller.package
        is_slow = call.usage is not None and call.usage.correct(duration) >= _WORK_NS
        function.is_job = function.is_job or is_surprise or is_slow
        function.returns += 1
        if is_stopped_main or not function.is_job:
            span._context = INVALID_SPAN_CONTEXT  # it is not exported, and its tasks and threads begin their own traces
            span.end()
            return
        inheritance.deadline = 0.0
        if error is not None and has_failed:
            record_error(span, error)
        if call.is_limited:
            self._limit.end(span, duration)
        span.end()

    def give_up(self, function: Function) -> None:
        """Forget the open calls of a function whose end will not be seen."""
        for key, call in list(self.open.items()):
            if call.function is function:
                self.open.pop(key, None)
                self._release(call)
                call.hide()

    def abort(self) -> None:
        """Let the jobs fail that a worker abandons in its daemon threads when it exits, as Huey does after SIGTERM."""
        if any(call.caller.is_unmistakable for call in list(self.open.values())):
            abort_open_spans("SystemExit", "the process has exited during this work")

    def _start_span(self, function: Function, frame: FrameType, caller: Caller) -> bool:
        name = find_name(frame)
        deadline = inheritance.deadline
        span = self._tracer.start_span(name, kind=SpanKind.CONSUMER, attributes={"code.function.name": name})
        if not span.get_span_context().is_valid:  # tracing is off
            return False
        function.is_job = function.is_job or caller.is_certain
        is_limited = self._limit.begin(span)
        call = _Call(function, caller, span, time.perf_counter_ns(), is_limited)
        if not function.is_job:
            inheritance.deadline = deadline  # a call on trial does not end the trace from TRACEPARENT
            vars(span)["get_span_context"] = call.read_context
            call.usage = ThreadUsage.read() if function.returns < _TIMED_TRIALS else None
        if not function.returns and not caller.is_unmistakable:
            self._first_calls[id(span)] = call
        call.token = attach(set_span_in_context(span))
        self.open[id(frame)] = call
        return True

    def _release(self, call: _Call) -> None:
        forget(call.span)
        self._first_calls.pop(id(call.span), None)
        vars(call.span).pop("get_span_context", None)


def starts_when_used(span: object) -> bool:
    """Return whether a current span stands for one that any question would start, as for a message from SQS."""
    return not hasattr(span.__class__, "get_span_context")


def _context_of(span: Any) -> SpanContext:
    """Return the context of a span without making a call on trial look like work."""
    context: SpanContext | None = span.__class__.get_span_context(span)
    return context or INVALID_SPAN_CONTEXT

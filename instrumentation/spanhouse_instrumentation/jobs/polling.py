"""No spans for the Redis commands with which job queues wait for work and keep their records."""

from __future__ import annotations

import sys
from inspect import iscoroutine
from time import time_ns
from types import FrameType
from typing import Any

from opentelemetry.instrumentation.utils import is_instrumentation_enabled
from opentelemetry.trace import SpanKind, get_current_span
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.concurrency.inherited_trace import is_inherited
from spanhouse_instrumentation.concurrency.threads import leave_expired_trace
from spanhouse_instrumentation.concurrency.waits import leave_after
from spanhouse_instrumentation.instrumentor_options import read_options, store_options
from spanhouse_instrumentation.sampling.open_span import set_threshold
from spanhouse_instrumentation.span_places import Place, set_place

# Unlike the sampler's rule for Celery, this one covers only Redis and stops at asyncio: a job may be `requests.get`
# itself, and arq is at the bottom of the stack of every task that a job starts.
_QUEUE_PACKAGES = {"arq", "django_q", "dramatiq", "huey", "redbeat", "remoulade", "rq", "rq_scheduler", "saq"}
_INTERMEDIATE_PACKAGES = {"opentelemetry", "redis", "spanhouse_installation", "spanhouse_instrumentation", "wrapt"}
_CHANNELS_POLLS = {"_brpop_with_clean", "_clean_receive_backup"}  # these run for as long as a websocket is open
_BLOCKING_METHODS = {"blmove", "blmpop", "blpop", "brpop", "brpoplpush", "bzmpop", "bzpopmax", "bzpopmin"}
_BLOCKING_METHODS |= {"xread", "xreadgroup"}
_POPS = {"LMOVE", "LMPOP", "LPOP", "RPOP", "RPOPLPUSH", "XREAD", "XREADGROUP", "ZMPOP", "ZPOPMAX", "ZPOPMIN"}


def hide_polling(upstream: Any) -> None:
    upstream.is_instrumentation_enabled = lambda: is_instrumentation_enabled() and not _is_bookkeeping()
    instrumentor = upstream.RedisInstrumentor()
    instrumentor._uninstrument()
    store_options(instrumentor, read_options(instrumentor) | {"response_hook": _drop_empty_poll})
    instrumentor._instrument(**read_options(instrumentor))
    commands = sys.modules["redis.commands.core"]
    for owner in (commands.ListCommands, commands.SortedSetCommands, commands.StreamCommands):
        for name in vars(owner).keys() & _BLOCKING_METHODS:
            wrap_function_wrapper(owner, name, _wait_for_work)


def _wait_for_work(command: Any, _client: Any, args: Any, kwargs: Any) -> Any:
    """Let a worker that a request has started leave its trace, as after any other wait."""
    start = time_ns()
    result = command(*args, **kwargs)
    if iscoroutine(result):
        return leave_after(lambda: result)()
    leave_expired_trace(start)
    return result


def _is_bookkeeping() -> bool:
    parent = get_current_span()
    has_job_span = getattr(parent, "kind", None) in (SpanKind.PRODUCER, SpanKind.CONSUMER)
    is_in_request = parent.get_span_context().is_valid and not has_job_span  # it may read the result of a job
    if is_in_request and "channels_redis" not in sys.modules:
        return False
    frame: FrameType | None = sys._getframe()
    while frame is not None:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package not in _INTERMEDIATE_PACKAGES:
            if package == "channels_redis":
                return frame.f_code.co_name in _CHANNELS_POLLS
            return package in _QUEUE_PACKAGES and not is_in_request
        frame = frame.f_back
    return False


def _drop_empty_poll(span: Any, _client: Any, response: Any) -> None:
    """Drop a trace that consists of one pop, blocking or not, from an empty queue, whichever library polls it."""
    if not span.is_recording() or span.name.removeprefix("B") not in _POPS or response:
        return
    if span.parent is None or is_inherited(span.parent):
        set_threshold(span, None)
        set_place(span.context, Place())  # nor is a span of the program's provider copied

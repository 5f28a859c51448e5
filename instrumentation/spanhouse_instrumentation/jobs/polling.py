"""No spans for the Redis commands with which job queues wait for work and keep their records."""

from __future__ import annotations

import sys
from types import FrameType
from typing import Any

from opentelemetry.instrumentation.utils import is_instrumentation_enabled
from opentelemetry.trace import SpanKind, get_current_span

from spanhouse_instrumentation.connections.polling import drop

# Unlike the sampler's rule for Celery, this one covers only Redis and stops at asyncio: a job may be `requests.get`
# itself, and arq is at the bottom of the stack of every task that a job starts.
_QUEUE_PACKAGES = {"arq", "django_q", "dramatiq", "huey", "redbeat", "remoulade", "rq", "rq_scheduler", "saq"}
_INTERMEDIATE_PACKAGES = {"opentelemetry", "redis", "spanhouse_instrumentation", "wrapt"}
_POPS = {"LMOVE", "LMPOP", "LPOP", "RPOP", "RPOPLPUSH", "XREAD", "XREADGROUP", "ZMPOP", "ZPOPMAX", "ZPOPMIN"}


def hide_polling(upstream: Any) -> None:
    upstream.is_instrumentation_enabled = lambda: is_instrumentation_enabled() and not _is_bookkeeping()
    instrumentor = upstream.RedisInstrumentor()
    instrumentor._uninstrument()
    instrumentor._spanhouse_options = {"response_hook": _drop_empty_poll}  # the program's own options are added
    instrumentor._instrument(**instrumentor._spanhouse_options)


def _is_bookkeeping() -> bool:
    parent = get_current_span()
    has_job_span = getattr(parent, "kind", None) in (SpanKind.PRODUCER, SpanKind.CONSUMER)
    if parent.get_span_context().is_valid and not has_job_span:
        return False  # such as a request that reads the result of a job
    frame: FrameType | None = sys._getframe()
    while frame is not None:
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package not in _INTERMEDIATE_PACKAGES:
            return package in _QUEUE_PACKAGES
        frame = frame.f_back
    return False


def _drop_empty_poll(span: Any, _client: Any, response: Any) -> None:
    """Drop a trace that consists of one pop, blocking or not, from an empty queue, whichever library polls it."""
    if span.is_recording() and span.parent is None and span.name.removeprefix("B") in _POPS and not response:
        drop(span)

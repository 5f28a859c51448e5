"""No traces for the query with which a background thread asks again and again whether there is work."""

from __future__ import annotations

import threading
from typing import Any

from opentelemetry.trace import SpanContext

_SLOW_SECONDS = 0.1
_previous = threading.local()


def drop_repeated_poll(span: Any, text: str, seconds: float, *, has_parameters: bool) -> None:
    """Drop the span of a successful query outside a trace, if the previous one of its daemon thread was the same."""
    if not span.is_recording() or span.parent is not None:
        return
    is_repeated = not has_parameters and getattr(_previous, "text", None) == text
    _previous.text = text
    is_fast_query = span.name.upper() == "SELECT" and seconds < _SLOW_SECONDS
    if is_repeated and is_fast_query and threading.current_thread().daemon:
        drop(span)


def drop(span: Any) -> None:
    """Mark an open span as not sampled, so that it is not exported."""
    span._context = SpanContext(span.context.trace_id, span.context.span_id, is_remote=False)

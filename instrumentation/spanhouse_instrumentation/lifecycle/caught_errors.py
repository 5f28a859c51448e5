"""Exceptions that a library catches within a span, so that no instrumentation sees them.

What one means is known only when the span ends. A framework answers `OutOfStock` with 409, which is no failure, and
`DatabaseError` with 503, which is. A framework for agents tells the model about a tool's exception, and continues.

Until then, only a summary is kept. The exception would keep its frames, and so their open files, cursors and locks.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from traceback import TracebackException
from typing import Any

from opentelemetry.util.types import Attributes

from spanhouse_instrumentation.errors import suppress_errors

_KEY = "_spanhouse_caught_errors"
_MAX_FAILURES = 128  # as many events as a span keeps


class Summary:
    """What an event needs of an exception. Most become none, so the stack is formatted later."""

    def __init__(self, error: BaseException, time_ns: int | None = None) -> None:
        kind = type(error)
        self.name = f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")
        self.traceback = TracebackException.from_exception(error, lookup_lines=False, compact=True)
        self.time_ns = time_ns or time.time_ns()

    def record(self, span: Any, attributes: Attributes = None, *, escaped: bool = False) -> None:
        described = {
            "exception.type": self.name,
            "exception.message": str(self.traceback),
            "exception.stacktrace": "".join(self.traceback.format()),
        }
        # The attributes replace those of the exception.
        span.record_exception(Exception(), {**described, **(attributes or {})}, self.time_ns, escaped)


@dataclass(slots=True)
class _Caught:
    """last: the reason for a status code from 500 on. failures: an ordered set, for spans with no such code."""

    last: Summary
    failures: dict[Summary, None] = field(default_factory=dict)


@suppress_errors(default=None)
def remember_error(span: object, error: BaseException | None) -> None:
    """Note an exception that is a failure only if the request is answered with a status code from 500 on."""
    if isinstance(error, Exception):
        remember_summary(span, Summary(error), is_failure=False)


def remember_summary(span: object, summary: Summary, *, is_failure: bool) -> None:
    """Note an exception, or correct whether it is a failure."""
    if not hasattr(span, "__dict__"):
        return
    caught = vars(span).setdefault(_KEY, _Caught(summary))
    if summary.time_ns >= caught.last.time_ns:
        caught.last = summary
    if not is_failure:
        caught.failures.pop(summary, None)
    elif len(caught.failures) < _MAX_FAILURES:
        caught.failures[summary] = None


def record_caught_errors(span: Any, holder: object = None) -> None:
    """Add the failures to a span that is about to end. holder: what was the current span in its place."""
    if caught := getattr(holder or span, _KEY, None):
        vars(holder or span).pop(_KEY, None)
        _record_failures(span, caught)


@suppress_errors(default=None)
def _record_failures(span: Any, caught: _Caught) -> None:
    if not span.is_recording() or getattr(span, "has_exception", False):  # an unsampled span has no events to compare
        return
    events = getattr(span, "events", ())
    stacks = [str(event.attributes.get("exception.stacktrace")) for event in events if event.name == "exception"]
    status_code = span.attributes.get("http.response.status_code") or span.attributes.get("http.status_code") or 0
    if span.kind.name == "SERVER" and status_code >= 400:
        failures = [caught.last] if status_code >= 500 and not stacks else []
    else:
        failures = list(caught.failures)
    for summary in failures:
        last_line = "".join(summary.traceback.format_exception_only())
        if not any(last_line in stack for stack in stacks):  # also as the cause of the span's exception
            summary.record(span)

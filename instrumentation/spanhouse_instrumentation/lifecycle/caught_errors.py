"""Exceptions that a library catches within a span, so that no instrumentation sees them.

What one means is known only when the span ends. A framework answers `OutOfStock` with 409, which is no failure, and
`DatabaseError` with 503, which is. A framework for agents tells the model about a tool's exception, and continues.
"""

from __future__ import annotations

import time
import traceback
from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

from spanhouse_instrumentation.errors import suppress_errors

_KEY = "_spanhouse_caught_errors"
_MAX_ERRORS = 128  # as many events as a span keeps


class _Caught(NamedTuple):
    error: BaseException
    time_ns: int
    is_failure: Callable[[BaseException], bool] | None


def remember_error(
    span: object, error: BaseException | None, is_failure: Callable[[BaseException], bool] | None = None
) -> None:
    """Keep an exception until a span ends. is_failure: decides then about it, unless a status code does."""
    if isinstance(error, Exception) and hasattr(span, "__dict__"):
        errors = vars(span).setdefault(_KEY, deque(maxlen=_MAX_ERRORS))
        if not errors or errors[-1].error is not error:
            errors.append(_Caught(error, time.time_ns(), is_failure))


def forget_error(span: object, error: BaseException) -> None:
    """Release the last exception of a span, and so its frames, if it is this one or its cause."""
    errors = getattr(span, "__dict__", {}).get(_KEY)
    if errors and (errors[-1].error is error or errors[-1].error is error.__cause__):
        errors.pop()


def record_caught_errors(span: Any, holder: object = None) -> None:
    """Add the failures to a span that is about to end. holder: what was the current span in its place."""
    if errors := getattr(holder or span, _KEY, None):
        _record_failures(span, list(errors))
        errors.clear()


@suppress_errors(default=None)
def _record_failures(span: Any, errors: list[_Caught]) -> None:
    if not span.is_recording() or getattr(span, "has_exception", False):  # an unsampled span has no events to compare
        return
    events = getattr(span, "events", ())
    stacks = [str(event.attributes.get("exception.stacktrace")) for event in events if event.name == "exception"]
    status_code = span.attributes.get("http.response.status_code") or span.attributes.get("http.status_code") or 0
    if span.kind.name == "SERVER" and status_code >= 400:
        failures = errors[-1:] if status_code >= 500 and not stacks else []
    else:
        causes = {id(caught.error.__cause__) for caught in errors}
        failures = [
            caught
            for caught in errors
            if caught.is_failure and caught.is_failure(caught.error) and id(caught.error) not in causes
        ]
    for error, time_ns, _ in failures:
        last_line = "".join(traceback.format_exception_only(error))
        if not any(last_line in stack for stack in stacks):  # also as the cause of the span's exception
            span.record_exception(error, timestamp=time_ns)

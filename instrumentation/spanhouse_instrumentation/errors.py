"""Suppression and logging of errors, so that the instrumentation never raises an exception into the program."""

from __future__ import annotations

import functools
import logging
import os
import re
from collections.abc import Callable
from inspect import CO_VARARGS
from types import FrameType
from typing import ParamSpec, TypeVar

from spanhouse_instrumentation.privacy.query_secrets import remove_secrets

P = ParamSpec("P")
T = TypeVar("T")
D = TypeVar("D")

_CONTROL_CHARACTERS = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]+")

logger = logging.getLogger("spanhouse")
_logged_messages: set[str] = set()


def suppress_errors(default: D) -> Callable[[Callable[P, T]], Callable[P, T | D]]:
    """Decorate a function to log each type of exception once, and to return `default` instead of raising it.

    Exceptions are raised only in Spanhouse's own tests, or if they are the program's, as a timeout from a signal is.
    """

    def decorate(function: Callable[P, T]) -> Callable[P, T | D]:
        @functools.wraps(function)
        def call(*args: P.args, **kwargs: P.kwargs) -> T | D:
            try:
                return function(*args, **kwargs)
            except Exception as error:
                if is_raising_errors() or _is_from_signal_handler(error):
                    raise
                warn_once(f"{function.__qualname__}: {type(error).__name__}", error)
                return default

        return call

    return decorate


def _is_from_signal_handler(error: Exception) -> bool:
    """Recognize a handler in a traceback by an argument after the signal: the frame that it has interrupted."""
    entry = error.__traceback__
    while entry is not None and entry.tb_next is not None:
        interrupted, entry = entry.tb_frame, entry.tb_next
        if any(value is interrupted for value in _read_arguments(entry.tb_frame)[1:]):
            return True
    return False


def _read_arguments(frame: FrameType) -> list[object]:
    code, values = frame.f_code, frame.f_locals
    arguments = [values.get(name) for name in code.co_varnames[: code.co_argcount]]
    rest = code.co_flags & CO_VARARGS and values.get(code.co_varnames[code.co_argcount + code.co_kwonlyargcount])
    return [*arguments, *rest] if type(rest) is tuple else arguments


def describe_error(error: BaseException) -> str:
    """Return the type and message of one of the program's exceptions, whose `__str__` can fail."""
    try:
        return f"{type(error).__name__}: {error}"
    except Exception:
        return type(error).__name__


def is_raising_errors() -> bool:
    return "TEST_SPANHOUSE_RAISES" in os.environ and os.environ.get("SPANHOUSE_OTEL_CONTAIN") != "1"


def warn_once(message: str, error: BaseException | None = None) -> None:
    """Log a warning, unless this process has already logged the same message, even with another error."""
    if message not in _logged_messages:
        _logged_messages.add(message)
        warn(f"{message} ({error})" if error else message)


def warn(message: str) -> None:
    """Log a warning on a single line, without passwords and other secrets that the message may contain."""
    logger.warning("spanhouse instrumentation: %s", _CONTROL_CHARACTERS.sub(" ", remove_secrets(message)))

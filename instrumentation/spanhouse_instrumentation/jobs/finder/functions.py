"""The functions of the program that may be jobs."""

from __future__ import annotations

import inspect
import time
from dataclasses import dataclass
from types import CodeType, FrameType

from spanhouse_instrumentation.jobs.finder.frames import find_wrapped, module_of

_MAIN_MODULES = ("__main__", "__mp_main__")
_GENERATORS = inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR
# A function is no longer watched after so many calls within so many seconds.
_JOB_LIMIT, _OTHER_LIMIT = (10_000, 2), (500, 5)
_monotonic = time.monotonic  # a program's tests may replace the function


@dataclass(slots=True)
class Function:
    """What the calls of a function have shown. returns: of the calls that had a span."""

    is_job: bool = False
    returns: int = 0
    _calls: int = 0
    _counted_since: float = 0.0

    def count_call(self) -> bool:
        """Return whether the function can still be watched, which takes some microseconds for each call."""
        max_calls, seconds = _JOB_LIMIT if self.is_job else _OTHER_LIMIT
        if not self._calls:
            self._counted_since = _monotonic()
        self._calls += 1
        if self._calls < max_calls:
            return True
        self._calls = 0
        return _monotonic() - self._counted_since > seconds


def can_be_job(code: CodeType) -> bool:
    """Return whether code is an ordinary function. A generator shares the trace context of whoever continues it."""
    is_function = code.co_flags & inspect.CO_OPTIMIZED  # and not the body of a module or class
    is_special = code.co_name.startswith("__") and code.co_name.endswith("__") and code.co_name != "__call__"
    return bool(is_function) and not is_special and not code.co_flags & _GENERATORS


def is_signal_handler(frame: FrameType) -> bool:
    """Return whether a function has got a frame as an argument, as a handler gets the one that it interrupts."""
    values = list(frame.f_locals.values())
    arguments = [*values, *(item for value in values if type(value) is tuple for item in value[:2])]
    return FrameType in map(type, arguments)


def find_name(frame: FrameType) -> str:
    """Return a name such as `shop.tasks.send_mail`. The wrapper of a decorator has that of its function."""
    code, module = frame.f_code, module_of(frame)
    name: str = getattr(code, "co_qualname", code.co_name)
    if wrapped := find_wrapped(frame):
        module, name = wrapped.__module__, wrapped.__qualname__
    name = name.replace(".<locals>", "")
    return name if module in _MAIN_MODULES else f"{module}.{name}"

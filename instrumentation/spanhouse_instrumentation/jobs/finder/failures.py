"""Whether an exception of the program is a failure that a library has hidden.

An exception is followed from frame to frame. The last one that it enters and does not leave has caught it:

    shop.tools     find_order  raise KeyError(order)      it leaves the program, and is followed from now on
    agents.retry   wrapper     finally: count += 1        it enters a library, and leaves it
    agents.tools   call_tool   except Exception: ...      it enters a library, and stays: a failure

It is no failure if it stays in the program or in a future, or if the library expects it, as it does its own exceptions.

Exceptions are known only by their ids, and no frame is kept, so that both are freed as early as without tracing.
"""

from __future__ import annotations

import weakref
from collections import OrderedDict
from dataclasses import dataclass
from functools import cached_property
from inspect import getattr_static
from types import FrameType

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.jobs.finder.callers import Callers
from spanhouse_instrumentation.jobs.finder.frames import is_intermediate, is_other_caller, package_of
from spanhouse_instrumentation.jobs.finder.libraries import (
    INSTRUCTIONS_TO_WORKERS,
    INTERMEDIATE_PACKAGES,
    TRACED_PACKAGES,
)
from spanhouse_instrumentation.lifecycle.caught_errors import Summary, remember_summary

_ANSWERS = (NotImplementedError, StopAsyncIteration, StopIteration, Warning)
_MAX_FOLLOWED = 1000
_MAX_CAUSES = 8  # they can form a cycle


@dataclass(slots=True)
class _Followed:
    """span: in which the exception has left the program. summary: from the first library that could catch it."""

    span: weakref.ref[object]
    summary: Summary | None = None


class Failures:
    """The exceptions that have passed from the program into a library."""

    def __init__(self, callers: Callers) -> None:
        self.followed: OrderedDict[int, _Followed] = OrderedDict()  # by their id
        self._callers = callers

    def follow(self, error: BaseException, span: object) -> None:
        self.followed[id(error)] = _Followed(weakref.ref(span))
        if len(self.followed) > _MAX_FOLLOWED:
            self.followed.popitem(last=False)

    @suppress_errors(default=None)
    def move(self, error: BaseException, frame: FrameType | None) -> None:
        """Note the frame that an exception has entered, or None if it has left one. It carries its cause along."""
        if error.__traceback__ is None or error.__traceback__.tb_next is None:  # a new one can have a used id
            self.followed.pop(id(error), None)
        for _ in range(_MAX_CAUSES):
            if followed := self.followed.get(id(error)):
                self._judge(followed, error, frame)
                return
            if error.__cause__ is None or error.__cause__.__traceback__ is None:
                return
            error = error.__cause__

    def _judge(self, followed: _Followed, error: BaseException, frame: FrameType | None) -> None:
        if (span := followed.span()) is None:
            return
        is_failure = False
        if frame is not None and self._can_hide(frame):
            followed.summary = followed.summary or Summary(error)
            is_failure = package_of(frame) not in TRACED_PACKAGES and not self._is_expected(error)
        if followed.summary:
            remember_summary(span, followed.summary, is_failure=is_failure)

    def _can_hide(self, frame: FrameType) -> bool:
        has_handlers = bool(getattr(frame.f_code, "co_exceptiontable", b""))
        if not has_handlers or package_of(frame) in INTERMEDIATE_PACKAGES:
            return False
        return not self._callers.is_own(frame) and not is_other_caller(frame)

    def _is_expected(self, error: BaseException) -> bool:
        if isinstance(error, _ANSWERS) or type(error).__name__ in INSTRUCTIONS_TO_WORKERS:
            return True
        # The packages of one family, such as `langchain` and `langchain_core`, share their exceptions.
        families, entry = set(), error.__traceback__
        while entry is not None and not self._callers.is_own(entry.tb_frame):
            if not is_intermediate(entry.tb_frame):
                families.add(package_of(entry.tb_frame).partition("_")[0])
            entry = entry.tb_next
        if entry is None or (isinstance(error, AttributeError) and _is_property(entry.tb_frame)):
            return True
        return any(kind.__module__.replace("_", ".").partition(".")[0] in families for kind in type(error).__mro__)


def _is_property(frame: FrameType) -> bool:
    """Recognize a property, whose `AttributeError` tells `getattr` that there is no value."""
    code = frame.f_code
    owner = type(frame.f_locals.get(code.co_varnames[0])) if code.co_argcount == 1 else None
    return isinstance(getattr_static(owner, code.co_name, None), property | cached_property)

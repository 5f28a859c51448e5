"""Safe copies of the stacks of other threads, greenlets and tasks.

Python can switch threads between any two lines. If the sampler held a frame at that moment, the variables of a function
would outlive its return: a file would be closed late, and by the wrong thread. So frames only pass through lazy
iterators that are written in C, and one call consumes them without running any Python code. Do not use loops instead.

The same holds for greenlets. When a thread ends, the package `greenlet` frees its main greenlet even if a local
variable of another thread still refers to it.
"""

from __future__ import annotations

import gc
import inspect
import sys
from collections.abc import Callable, Iterator
from itertools import accumulate, chain, compress, islice, repeat, starmap, takewhile, tee
from operator import attrgetter, methodcaller, not_
from types import AsyncGeneratorType, CodeType, CoroutineType, GeneratorType
from typing import Any
from weakref import ref

Position = tuple[CodeType, int | None]  # a function and its current line

_ONE_CALL = [()]  # for `starmap`, which then calls a function lazily and without arguments
_current_frames = inspect.unwrap(sys._current_frames)  # `hide_background_threads` wraps it in Python code
_AWAITABLE_READERS: dict[type, Callable[[Any], Any]] = {
    CoroutineType: attrgetter("cr_code", "cr_frame.f_lineno", "cr_await"),
    AsyncGeneratorType: attrgetter("ag_code", "ag_frame.f_lineno", "ag_await"),
    GeneratorType: attrgetter("gi_code", "gi_frame.f_lineno", "gi_yieldfrom"),
}
_AWAITABLE_WRAPPERS = ("async_generator_asend", "async_generator_athrow", "coroutine_wrapper")
_enable_collector: Iterator[None] = iter(())


def read_thread(thread_id: int) -> list[Position]:
    """Return the stack of a thread with the outermost function first, or an empty list if the thread has ended."""
    return _read_callers(map(methodcaller("get", thread_id), starmap(_current_frames, _ONE_CALL)))


def read_greenlet(greenlet: ref[Any]) -> list[Position]:
    """Return the stack of a waiting greenlet, or an empty list if it runs or has ended."""
    return _read_callers(map(attrgetter("gr_frame"), _if_alive(greenlet)))


def is_running(greenlet: ref[Any]) -> bool:
    return None in map(attrgetter("gr_frame"), _if_alive(greenlet))


def has_waiting_parent(greenlet: ref[Any]) -> bool:
    parent = filter(None, map(attrgetter("parent"), _if_alive(greenlet)))
    return any(map(attrgetter("gr_frame"), parent))


def read_coroutine(coroutine: object) -> list[Position]:
    """Return the chain of `await` of a waiting coroutine, or an empty list if it runs or has ended."""
    if type(coroutine) is not CoroutineType:
        return []
    positions = []
    awaitable: object = coroutine
    while reader := _AWAITABLE_READERS.get(type(awaitable)):
        # In old Pythons, `cr_await` reads the value stack, which is invalid while the coroutine runs.
        is_waiting = map(not_, map(attrgetter("cr_running"), [coroutine]))
        try:
            [(code, line, awaitable)] = _consume(map(reader, compress([awaitable], is_waiting)))
        except (AttributeError, ValueError):  # it has no frame anymore, or it runs
            return []
        positions.append((code, line))
        if type(awaitable).__name__ in _AWAITABLE_WRAPPERS:
            awaitable = gc.get_referents(awaitable)[0]
    return positions


def restore_collector() -> None:
    """Enable the garbage collector if a read has disabled it and was interrupted, which an audit hook can do."""
    next(_enable_collector, None)


def _if_alive(greenlet: ref[Any]) -> Iterator[Any]:
    return filter(None, starmap(greenlet, _ONE_CALL))  # a greenlet is false after its end


def _read_callers(innermost_frame: Iterator[Any]) -> list[Position]:
    frame_or_none = islice(chain(innermost_frame, [None]), 1)
    steps: Iterator[Any] = chain(frame_or_none, repeat("f_back"))
    frames = accumulate(steps, getattr)  # frame, frame.f_back, and so on
    positions = map(attrgetter("f_code", "f_lineno"), takewhile(bool, frames))
    return _consume(positions)[::-1]


def _consume(items: Iterator[Any]) -> list[Any]:
    """Return the items of an iterator, without a garbage collection between them.

    Before Python 3.12, any allocation can begin one, and its finalizers let other threads run. Inside `f_back`,
    Python 3.11 then reads freed memory. The collector is off only within one call, so the program cannot notice it.
    """
    global _enable_collector
    if sys.version_info < (3, 12):
        is_enabled, was_enabled = tee(starmap(gc.isenabled, _ONE_CALL))
        disable_collector = starmap(gc.disable, compress(_ONE_CALL, is_enabled))
        _enable_collector = starmap(gc.enable, compress(_ONE_CALL, was_enabled))
        try:
            return list(filter(None, chain(disable_collector, items, _enable_collector)))
        finally:
            restore_collector()
    return list(items)

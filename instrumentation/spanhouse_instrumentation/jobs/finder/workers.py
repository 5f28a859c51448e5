"""Whether a library is a *worker*: it calls the program for work that it has found, and not on behalf of a caller.

    shop       main            huey.consumer   Worker.loop       shop     main
    pandas     Series.apply    huey.api        Task.execute      oven     serve   has polled its database
    shop       clean           shop            send_mail         shop     bake

    main waits for a result    no code of the program waits      main waits, but only for the end of a loop
    no worker                  a worker                          a worker

The program waits for a loop if the function that it has called makes calls outside any span, or if the library's own
names say so, as in `Consumer.start`.
"""

from __future__ import annotations

import re
from types import CodeType, FrameType, FunctionType
from typing import NamedTuple

from spanhouse_instrumentation.jobs.finder.frames import find_wrapped, is_pool, name_of, package_of
from spanhouse_instrumentation.jobs.finder.libraries import NO_WORKERS, TRACED_PACKAGES

_WORKER_NAME = r"(?i)worker|consum|schedul|job|task|forever"


class Stack(NamedTuple):
    """The libraries that have led to a call in its thread, task or process, from the nearest one on.

    is_below_program: whether the program has called the last of them, itself or through a pool.
    """

    libraries: list[FrameType]
    is_below_program: bool


class Workers:
    """is_test_run: whether the process runs tests, in which only unmistakable workers count."""

    def __init__(self) -> None:
        self.is_test_run = False
        self._polling_functions: set[CodeType] = set()

    def notice_call(self, stack: Stack) -> None:
        """Remember the function of a library that has called a database or another service outside any span."""
        if stack.libraries and stack.is_below_program:
            self._polling_functions.add(stack.libraries[-1].f_code)

    def is_worker(self, stack: Stack, code: CodeType, *, is_unmistakable: bool) -> bool:
        """Return whether a worker calls the program's function with this code."""
        libraries = [frame for frame in stack.libraries if not is_pool(frame)]
        if not libraries or package_of(libraries[0]) in TRACED_PACKAGES:
            return False
        if not NO_WORKERS.isdisjoint(map(package_of, libraries)):
            return False
        if _is_wrapper_of(stack.libraries[-1], code):
            return False  # only decorators are between the function and its caller
        if self.is_test_run:
            return is_unmistakable
        is_polling = stack.libraries[-1].f_code in self._polling_functions
        return not stack.is_below_program or is_polling or has_worker_name(stack)


def _is_wrapper_of(frame: FrameType, code: CodeType) -> bool:
    function, seen = find_wrapped(frame), set()
    while type(function) is FunctionType and function not in seen:
        seen.add(function)
        function = vars(function).get("__wrapped__")
    return any(wrapped.__code__ is code for wrapped in seen)


def has_worker_name(stack: Stack) -> bool:
    return any(re.search(_WORKER_NAME, name_of(frame)) for frame in stack.libraries if not is_pool(frame))

"""The events of `sys.monitoring` for the start and the end of functions.

Python reports the first call of each function. For those of libraries, and for the program's once they are called
often, the answer `DISABLE` removes the event, so they run at full speed. Returns are reported only for possible jobs.

The callbacks run within any code, also in Temporal's sandbox, so they import nothing and raise nothing.
"""

from __future__ import annotations

import atexit
import os
import sys
from collections.abc import Callable
from functools import cache
from types import CodeType, ModuleType
from typing import Any

from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.jobs.finder.callers import Callers
from spanhouse_instrumentation.jobs.finder.calls import Calls
from spanhouse_instrumentation.jobs.finder.functions import Function, can_be_job, find_name
from spanhouse_instrumentation.jobs.finder.libraries import HAS_MONITORING
from spanhouse_instrumentation.settings import Settings

_monitoring: Any = getattr(sys, "monitoring", None)
_FREE_TOOLS = (4, 3)  # the others are meant for debuggers, coverage, profilers and optimizers
_CALLBACK_DEPTH = 3  # a callback, `suppress_errors` and `_guard`


def _guard(callback: Callable[..., Any]) -> Callable[..., Any]:
    """Decorate a callback, which can run so near the limit of recursion that not even a warning is possible."""
    call = suppress_errors(default=None)(callback)

    def guarded(*arguments: Any) -> Any:
        try:
            return call(*arguments)
        except RecursionError:
            return None

    return guarded


class Finder:
    """One tool of `sys.monitoring`."""

    def __init__(self, tool: int, callers: Callers) -> None:
        self.callers = callers
        self._tool, self._calls = tool, Calls(callers)
        # Not by their code, which Dask creates anew for each task that it unpickles.
        self._functions: dict[tuple[str, int, str], Function] = {}
        self._task_factories: set[int] = set()

    def start(self) -> None:
        events = _monitoring.events
        _monitoring.use_tool_id(self._tool, "spanhouse")
        callbacks = {events.PY_START: self._on_start, events.PY_RETURN: self._on_return}
        for event, callback in {**callbacks, events.PY_UNWIND: self._on_unwind}.items():
            _monitoring.register_callback(self._tool, event, callback)
            atexit.register(_monitoring.register_callback, self._tool, event, None)
        atexit.register(self._calls.abort)
        _monitoring.set_events(self._tool, events.PY_START | events.PY_UNWIND)

    def watch_tasks(self, asyncio: Any) -> None:
        """Get the tasks that are created. The last function serves asyncio's own event loop, the others any."""
        functions = asyncio.create_task, asyncio.ensure_future, asyncio.TaskGroup.create_task
        for function in (*functions, asyncio.BaseEventLoop.create_task):
            self._task_factories.add(id(function.__code__))
            _monitoring.set_local_events(self._tool, function.__code__, _monitoring.events.PY_RETURN)

    @_guard
    def _on_start(self, code: CodeType, _offset: int) -> Any:
        frame = sys._getframe(_CALLBACK_DEPTH)
        if not self.callers.is_own(frame) or not can_be_job(code):
            return _monitoring.DISABLE
        key = code.co_filename, code.co_firstlineno, code.co_name
        function = self._functions.get(key) or self._functions.setdefault(key, Function())
        if function.count_call():
            if self._calls.begin(function, frame):
                _monitoring.set_local_events(self._tool, code, _monitoring.events.PY_RETURN)
            return None
        if function.is_job:
            warn_once(f"{find_name(frame)} has no more spans as a job: it is called thousands of times a second")
        self._calls.give_up(function)
        _monitoring.set_local_events(self._tool, code, 0)
        return _monitoring.DISABLE

    @_guard
    def _on_return(self, code: CodeType, _offset: int, result: Any) -> None:
        frame = sys._getframe(_CALLBACK_DEPTH)
        if id(code) not in self._task_factories:
            self._calls.end(frame, None)
        elif hasattr(result, "get_coro"):
            self.callers.notice_task(result, frame)

    def _on_unwind(self, _code: CodeType, _offset: int, error: BaseException) -> None:
        # This event cannot be limited to some functions, so the usual case has to be fast.
        if self._calls.open and id(frame := sys._getframe(1)) in self._calls.open:
            _guard(self._calls.end)(frame, error)


def find_jobs_of_worker(worker: ModuleType) -> None:
    """Find the jobs of a library that a test covers, unless the option is off."""
    if HAS_MONITORING and Settings.read(os.environ).find_jobs is not False and (finder := _start_finder()):
        finder.callers.workers.add(worker.__name__)


def find_all_jobs() -> None:
    if not HAS_MONITORING:
        warn_once("SPANHOUSE_OTEL_FIND_JOBS is ignored: it needs Python 3.12 or newer")
    elif finder := _start_finder():
        finder.callers.finds_all = True
        when_imported("asyncio", finder.watch_tasks)


@cache
def _start_finder() -> Finder | None:
    tool = next((tool for tool in _FREE_TOOLS if _monitoring.get_tool(tool) is None), None)
    if tool is None:
        warn_once("jobs are not found, because other tools use all of sys.monitoring")
        return None
    finder = Finder(tool, Callers(Settings.read(os.environ).packages))
    finder.start()
    return finder

"""The events of `sys.monitoring` for the start and the end of functions, and for exceptions.

Python reports the first call of each function. For those of libraries, and for the program's once they are called
often, the answer `DISABLE` removes the event, so they run at full speed. Returns are reported only for possible jobs.

The callbacks run within any code, also in Temporal's sandbox, so they raise nothing, and only a job imports.
"""

from __future__ import annotations

import atexit
import sys
from collections.abc import Collection
from inspect import CO_COROUTINE
from types import CodeType, FrameType
from typing import Any

from opentelemetry.trace import get_current_span

from spanhouse_instrumentation.concurrency.threads import has_span, is_open_request
from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.jobs.finder.callers import Callers
from spanhouse_instrumentation.jobs.finder.calls import Calls, starts_when_used
from spanhouse_instrumentation.jobs.finder.failures import Failures
from spanhouse_instrumentation.jobs.finder.frames import package_of, read_way
from spanhouse_instrumentation.jobs.finder.functions import Function, can_be_job, find_name
from spanhouse_instrumentation.jobs.finder.libraries import AGENT_FRAMEWORKS, RUN_FUNCTIONS
from spanhouse_instrumentation.lifecycle.open_spans import lone_call_hooks
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.span_places import is_program_span

_monitoring: Any = getattr(sys, "monitoring", None)
_NAME = "spanhouse"
_FREE_TOOLS = (4, 3)  # the others are meant for debuggers, coverage, profilers and optimizers
_TEST_RUNNERS = {("_pytest", "wrap_session"), ("unittest", "TextTestRunner.run")}
_SUBMISSIONS = {("concurrent", "ThreadPoolExecutor.submit"), ("anyio", "run_sync")}
_NOTICED_NAMES = {*RUN_FUNCTIONS, *(name.rpartition(".")[2] for _, name in _TEST_RUNNERS | _SUBMISSIONS)}


class Finder:
    """One tool of `sys.monitoring`."""

    def __init__(self, tool: int, callers: Callers) -> None:
        self._tool, self._callers, self._calls = tool, callers, Calls(callers)
        self._failures = Failures(callers)
        self._functions: dict[tuple[str, int, str], Function] = {}
        self._task_factories: set[int] = set()
        self._library_files: set[str] = set()

    def start(self) -> None:
        events = _monitoring.events
        _monitoring.use_tool_id(self._tool, _NAME)
        # Not EXCEPTION_HANDLED, whose callback could make Python skip a `finally` block if a signal interrupts it.
        callbacks = {
            events.PY_START: self._on_call,
            events.PY_RETURN: self._on_return,
            events.RAISE: self._on_raise,
            events.RERAISE: self._on_raise,
            events.PY_UNWIND: self._on_unwind,
        }
        for event, callback in callbacks.items():
            _monitoring.register_callback(self._tool, event, callback)
            atexit.register(_monitoring.register_callback, self._tool, event, None)
        atexit.register(self._calls.abort)
        _monitoring.set_events(self._tool, events.PY_START | events.RAISE | events.RERAISE | events.PY_UNWIND)

    def watch_tasks(self, asyncio: Any) -> None:
        """Get the tasks that are created. The last function serves asyncio's own event loop, the others any."""
        functions = asyncio.create_task, asyncio.ensure_future, asyncio.TaskGroup.create_task
        for function in (*functions, asyncio.BaseEventLoop.create_task):
            self._task_factories.add(id(function.__code__))
            _monitoring.set_local_events(self._tool, function.__code__, _monitoring.events.PY_RETURN)

    # These four callbacks run for the code of all libraries, so their usual case has to be fast. They can run so near
    # the limit of recursion that no further call is possible, not even that of `contextlib.suppress`.

    def _on_call(self, code: CodeType, _offset: int) -> Any:
        if code.co_filename in self._library_files and code.co_name not in _NOTICED_NAMES:
            return _monitoring.DISABLE
        try:
            return self._examine(sys._getframe(1))
        except RecursionError:
            return None

    def _on_return(self, code: CodeType, _offset: int, result: Any) -> None:
        try:
            if id(code) in self._task_factories:
                self._notice_task(sys._getframe(1), result)
            elif self._calls.open:
                self._end(sys._getframe(1), None)
        except RecursionError:
            return

    def _on_raise(self, _code: CodeType, _offset: int, error: BaseException) -> None:
        try:
            if id(error) in self._failures.followed or error.__cause__ is not None:
                self._failures.move(error, sys._getframe(1))
        except RecursionError:
            return

    def _on_unwind(self, code: CodeType, _offset: int, error: BaseException) -> None:
        try:
            if id(error) in self._failures.followed or error.__cause__ is not None:
                self._failures.move(error, None)
            if code.co_filename not in self._library_files or code.co_name in _NOTICED_NAMES:
                self._end(sys._getframe(1), error)
        except RecursionError:
            return

    @suppress_errors(default=None)
    def _examine(self, frame: FrameType) -> Any:
        code = frame.f_code
        # Not by the code itself, which Dask creates anew for each task that it unpickles.
        key = code.co_filename, code.co_firstlineno, code.co_name
        if (function := self._functions.get(key)) is None:
            if not self._is_candidate(frame):
                return self._notice(frame)
            function = self._functions.setdefault(key, Function())
        if function.count_call():
            if self._calls.begin(function, frame):
                _monitoring.set_local_events(self._tool, code, _monitoring.events.PY_RETURN)
            return None
        if function.is_job:
            warn_once(f"{find_name(frame)} has no more spans as a job: it is called thousands of times a second")
        self._calls.give_up(function)
        _monitoring.set_local_events(self._tool, code, 0)
        return _monitoring.DISABLE

    def _is_candidate(self, frame: FrameType) -> bool:
        code = frame.f_code
        if self._callers.is_own(frame):
            return can_be_job(code)
        if code.co_filename != "<dynamic-code>":
            self._library_files.add(code.co_filename)
        return code.co_name in RUN_FUNCTIONS and package_of(frame) in AGENT_FRAMEWORKS and can_be_job(code)

    def _notice(self, frame: FrameType) -> Any:
        """Learn from the call of a function that is no job; return `DISABLE` unless its next call matters too."""
        name = package_of(frame), frame.f_code.co_qualname
        if name in _TEST_RUNNERS:
            self._callers.workers.is_test_run = True
        if name not in _SUBMISSIONS:
            return _monitoring.DISABLE
        if not (starts_when_used(get_current_span()) or has_span()):
            self._callers.notice_submission(frame)
        return None

    @suppress_errors(default=None)
    def _end(self, frame: FrameType, error: BaseException | None) -> None:
        if id(frame) in self._calls.open:
            self._calls.end(frame, error)
        elif isinstance(error, Exception) and self._is_called_by_library(frame):
            span = get_current_span()
            if is_open_request(span) or (span.is_recording() and not is_program_span(span)):
                self._failures.follow(error, span)

    @suppress_errors(default=None)
    def _notice_task(self, frame: FrameType, task: Any) -> None:
        if hasattr(task, "get_coro"):
            self._callers.notice_task(task, frame)

    @suppress_errors(default=None)
    def notice_call(self) -> None:
        self._callers.workers.notice_call(self._callers.read_stack(sys._getframe(1)))

    def _is_called_by_library(self, frame: FrameType) -> bool:
        caller = frame.f_back
        if caller is None or self._callers.is_own(caller) or not self._callers.is_own(frame):
            return False
        # A coroutine that is resumed with an exception has a caller that is suspended, and so makes no call.
        is_call = frame.f_code.co_flags & CO_COROUTINE or read_way(caller.f_code, caller.f_lasti)
        return bool(is_call) and can_be_job(frame.f_code)


def find_jobs(settings: Settings, disabled: Collection[str]) -> None:
    """Start to watch the program. disabled: the packages whose calls are no jobs."""
    if _NAME in map(_monitoring.get_tool, _FREE_TOOLS):  # some workers initialize OpenTelemetry again
        return
    tool = next((tool for tool in _FREE_TOOLS if _monitoring.get_tool(tool) is None), None)
    if tool is None:
        warn_once("jobs are not found, because other tools use all of sys.monitoring")
        return
    finder = Finder(tool, Callers(settings.packages, disabled, finds_all=bool(settings.find_jobs)))
    lone_call_hooks.append(finder.notice_call)
    finder.start()
    when_imported("asyncio", finder.watch_tasks)

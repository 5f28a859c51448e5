"""Whether the call of one of the program's functions is a job, judged by its callers.

Libraries also call the program for sort keys, properties and hooks. How the nearest library calls tells them apart:

    task.function(*args, **kwargs)   a job, with the arguments that were stored for it
    self.job()                       a job
    await handler(message)           a job
    on_message(client, message)      perhaps a job; a sort key looks the same
    plugin.refresh()                 perhaps a job; libraries call many methods of a subclass by their names
    item.price                       no job
"""

from __future__ import annotations

import re
import sys
from collections.abc import Collection, Iterable, Iterator
from functools import partial
from inspect import CO_COROUTINE, getattr_static
from types import CodeType, FrameType, FunctionType, MethodType
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from spanhouse_instrumentation.concurrency.executors import ThreadJob
from spanhouse_instrumentation.jobs.finder.frames import (
    Way,
    find_wrapped,
    is_intermediate,
    is_other_caller,
    is_pool,
    module_of,
    name_of,
    package_of,
    read_way,
)
from spanhouse_instrumentation.jobs.finder.libraries import (
    AGENT_FRAMEWORKS,
    INTERMEDIATE_PACKAGES,
    PROCESS_POOLS,
    WEB_SERVERS,
)
from spanhouse_instrumentation.jobs.finder.workers import Stack, Workers, has_worker_name
from spanhouse_instrumentation.source_files import is_own_file

_EVENT_LOOP = {"asyncio.base_events", "asyncio.events", "asyncio.runners"}
# The frames beyond these are those of other tasks, or of the parent process.
_BEGINNINGS = {*_EVENT_LOOP, "multiprocessing.forkserver", "multiprocessing.popen_fork", "multiprocessing.process"}
_HOOK_CALLER = r"(?:^|_)(?:pre|post|before|after|hooks?|initialize|startup|shutdown|setup|teardown)(?:_|$)"


class Caller(NamedTuple):
    """The library that runs a job.

    is_unmistakable: whether the call is no main function. is_certain: whether it is a job even without visible work.
    """

    package: str
    is_unmistakable: bool
    is_certain: bool


class Callers:
    """finds_all: whether each library counts as a worker. disabled: the packages that do not."""

    def __init__(self, own_packages: tuple[str, ...], disabled: Collection[str], *, finds_all: bool) -> None:
        self.own_packages, self.disabled, self.finds_all = own_packages, disabled, finds_all
        self.workers = Workers()
        self._creators: WeakKeyDictionary[Any, Caller] = WeakKeyDictionary()  # by task
        self._submitters: WeakKeyDictionary[CodeType, Caller | None] = WeakKeyDictionary()
        self._delegated: set[CodeType] = set()  # the functions of libraries that the program has passed to a pool
        self._queues: set[str] = set()  # the packages that have run an unmistakable job

    def is_own(self, frame: FrameType) -> bool:
        filename = frame.f_code.co_filename
        if filename == "<dynamic-code>":  # from cloudpickle, which keeps the module's file unless it is a notebook
            filename = str(frame.f_globals.get("__file__", "notebook"))
        return is_own_file(filename, self.own_packages)

    def find(self, frame: FrameType) -> Caller | None:
        """Return the library that has called a function as a job, or None."""
        if not self.is_own(frame):
            return self._judge_run(frame)
        if self._creators and (task := _find_task(frame)) is not None:
            return self._creators.pop(task, None)
        stack, code = self.read_stack(frame.f_back), frame.f_code
        if not stack.libraries:
            return None
        if all(map(is_pool, stack.libraries)) and (submitter := self._submitters.get(code)):
            return submitter
        way = _find_way(stack.libraries[0], code)
        return None if way is None else self._judge(stack, code, way)

    def notice_task(self, task: Any, frame: FrameType) -> None:
        """Remember which library has created a task of asyncio, because only the event loop calls its coroutine."""
        coroutine_frame = getattr(task.get_coro(), "cr_frame", None)
        if coroutine_frame is None or not self.is_own(coroutine_frame):
            return
        if caller := self._judge_handover(self._read_handover(frame), coroutine_frame.f_code):
            self._creators[task] = caller

    def notice_submission(self, frame: FrameType) -> None:
        """Remember who passes a function to a pool of threads, because only the pool calls it."""
        stack = self._read_handover(frame)
        for code in _list_code(frame.f_locals.values()):
            if is_own_file(code.co_filename, self.own_packages):
                self._submitters[code] = self._judge_handover(stack, code)
            elif stack.libraries:
                self._delegated.discard(code)
            else:
                self._delegated.add(code)

    def read_stack(self, frame: FrameType | None) -> Stack:
        libraries: list[FrameType] = []
        while frame is not None and module_of(frame) not in _BEGINNINGS:
            if self.is_own(frame) or (libraries and self._acts_for_program(frame, libraries[-1])):
                return Stack(libraries, is_below_program=True)
            if not is_intermediate(frame):
                libraries.append(frame)
            frame = frame.f_back
        return Stack(libraries, is_below_program=False)

    def _acts_for_program(self, frame: FrameType, callee: FrameType) -> bool:
        """Return whether a frame is that of a pool that calls a library for the program, as in `submit(minimize, f)`.

        Where the submitter is unknown, the program is assumed. A worker then shows itself by its name or its polling.
        """
        if not is_pool(frame) or is_pool(callee):
            return False
        return callee.f_code in self._delegated or name_of(frame).startswith(PROCESS_POOLS)

    def _judge_run(self, frame: FrameType) -> Caller | None:
        """Return the framework if the program begins the run of an agent, and the framework does not call itself."""
        package = package_of(frame)
        if package in self.disabled or (self.workers.is_test_run and not self.finds_all):
            return None
        callers = [caller for caller in self.read_stack(frame.f_back).libraries if not find_wrapped(caller)]
        is_internal = not AGENT_FRAMEWORKS.isdisjoint(map(package_of, callers))
        return None if is_internal else Caller(package, is_unmistakable=True, is_certain=True)

    def _read_handover(self, frame: FrameType | None) -> Stack:
        """Return the libraries that pass a function to a pool or an event loop."""
        while frame is not None and package_of(frame) in INTERMEDIATE_PACKAGES and not self.is_own(frame):
            if module_of(frame) == "asyncio.events":  # a callback of the event loop, or a task of the standard library
                return Stack([], is_below_program=False)
            frame = frame.f_back
        return self.read_stack(frame)

    def _judge_handover(self, stack: Stack, code: CodeType) -> Caller | None:
        return self._judge(stack, code, Way.STORED_ARGUMENTS) if stack.libraries else None

    def _judge(self, stack: Stack, code: CodeType, way: Way) -> Caller | None:
        nearest, packages = stack.libraries[0], set(map(package_of, stack.libraries))
        package = package_of(nearest)
        if is_other_caller(nearest) or not packages.isdisjoint((*WEB_SERVERS, *self.disabled)):
            return None
        is_beside_jobs = way is not Way.STORED_ARGUMENTS and package in self._queues
        if is_beside_jobs or _is_hook(stack):
            return None
        is_unmistakable = way is Way.STORED_ARGUMENTS and has_worker_name(stack)
        if not self.finds_all and not self.workers.is_worker(stack, code, is_unmistakable=is_unmistakable):
            return None
        if is_unmistakable:
            self._queues.add(package)
        elif _is_in_web_server(nearest):
            return None
        return Caller(package, is_unmistakable, is_certain=way is not Way.FIXED_ARGUMENTS)


def _find_way(caller: FrameType, code: CodeType) -> Way | None:
    """Return how a library calls a function. A method is part of an interface if the library knows its name."""
    way = read_way(caller.f_code, caller.f_lasti)
    if way is Way.FIXED_ARGUMENTS and code.co_name == "__call__":  # as for the middleware of WSGI
        return None
    is_method = code.co_varnames[:1] in (("self",), ("cls",))
    if way is not Way.NO_ARGUMENTS or not is_method:
        return way
    texts = [constant for constant in caller.f_code.co_consts if type(constant) is str]  # for `getattr`
    return Way.FIXED_ARGUMENTS if code.co_name in (*caller.f_code.co_names, *texts) else way


def _is_hook(stack: Stack) -> bool:
    """Judge by the names of the two nearest callers, because a helper such as `maybe_await` can be between."""
    names = [frame.f_code.co_name for frame in stack.libraries[:2]]
    is_awaited_at_start = names[0] in ("start", "stop") and stack.libraries[0].f_code.co_flags & CO_COROUTINE
    return bool(is_awaited_at_start) or any(re.search(_HOOK_CALLER, name) for name in names)


def _is_in_web_server(frame: FrameType | None) -> bool:
    """Return whether a request or a web server has led to a frame. Other tasks of its event loop can be jobs."""
    requests = sys.modules.get("spanhouse_instrumentation.servers.request")  # only servers import it
    if requests and hasattr(requests, "find_request") and requests.find_request():
        return True
    while frame is not None and module_of(frame) not in _EVENT_LOOP:
        if package_of(frame) in WEB_SERVERS:
            return True
        frame = frame.f_back
    return False


def _list_code(values: Iterable[Any]) -> Iterator[CodeType]:
    """Yield the code of the functions among some arguments. It asks only for types, which runs no code of theirs."""
    for value in values:
        kind = type(value)
        if kind is FunctionType:
            yield value.__code__
        elif kind is MethodType:
            yield from _list_code([value.__func__])
        elif kind is ThreadJob:
            yield from _list_code([value.function])
        elif kind is partial:
            yield from _list_code([value.func, *value.args[:1]])  # as in `partial(context.run, function)`
        elif kind is tuple:
            yield from _list_code(value[:1])
        elif callable(value) and type(method := getattr_static(kind, "__call__", None)) is FunctionType:
            yield method.__code__


def _find_task(frame: FrameType) -> Any:
    """Return the task of asyncio whose outermost coroutine a frame is, or None."""
    asyncio = sys.modules["asyncio"]
    loop = asyncio._get_running_loop()
    task = loop and asyncio.current_task(loop)
    return task if task and getattr(task.get_coro(), "cr_frame", None) is frame else None

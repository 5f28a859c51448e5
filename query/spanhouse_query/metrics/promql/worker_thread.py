"""Execution of a blocking function in a worker thread, while its reads run in the event loop.

The reads run in the task of the caller, so cancelling the caller cancels them. The function then gets `WorkerCancelled`
from its next read, and the caller returns when the function has ended. (anyio's `from_thread.run` starts a task of its
own for each call. If that task is cancelled, the thread may wait forever.)
"""

import math
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any

import anyio
from anyio import CapacityLimiter, from_thread, to_thread
from anyio.streams.memory import MemoryObjectReceiveStream, MemoryObjectSendStream
from spanhouse_runtime.turns import Turns

from spanhouse_query.store_access import compute_budget

_TURNS = Turns(16, spare=16)
_THREADS = CapacityLimiter(math.inf)
"""Separate from the threads that the function waits for. `compute_budget` limits how many of them compute at once."""


class WorkerCancelled(Exception):
    """An error in a worker thread whose caller was cancelled, so that nobody needs the thread's result."""


@dataclass(frozen=True, slots=True)
class _Call:
    function: Callable[[], Awaitable[Any]]
    result: Future[Any]


class EventLoopCaller:
    """An object with which a worker thread calls asynchronous functions in the event loop."""

    def __init__(self, calls: MemoryObjectSendStream[_Call]) -> None:
        self._calls = calls

    def __call__[T](self, function: Callable[[], Awaitable[T]]) -> T:
        """Run an asynchronous function in the event loop, and return its result to the worker thread.

        Raises WorkerCancelled.
        """
        call = _Call(function, Future())
        from_thread.run_sync(self._calls.send_nowait, call)
        result: T = call.result.result()
        return result


async def run_in_worker[T](function: Callable[[EventLoopCaller], T]) -> T:
    """Run a blocking function in a worker thread and return its result.

    The function gets an object with which it can call asynchronous functions.
    """
    send, receive = anyio.create_memory_object_stream[_Call](1)
    result: Future[T] = Future()
    finished = anyio.Event()

    def work() -> None:
        try:
            result.set_result(function(EventLoopCaller(send)))
        except BaseException as error:
            result.set_exception(error)
        finally:
            from_thread.run_sync(send.close)

    async with receive, anyio.create_task_group() as tasks:
        tasks.start_soon(_run_thread, work, send)
        tasks.start_soon(compute_budget.stop_when_cancelled, finished)
        try:
            async for call in receive:
                await _await_call(call)
        except anyio.get_cancelled_exc_class():
            tasks.cancel_scope.cancel()  # asyncio cancels only this task, so the computation would go on
            with anyio.CancelScope(shield=True):
                await _cancel_calls(receive)
            raise
        finished.set()
    return result.result()


async def _run_thread(work: Callable[[], None], send: MemoryObjectSendStream[_Call]) -> None:
    with send:  # closes the stream also if the task is cancelled before the thread starts
        async with _TURNS.take():
            await to_thread.run_sync(work, limiter=_THREADS)


async def _await_call(call: _Call) -> None:
    try:
        call.result.set_result(await call.function())
    except Exception as error:
        call.result.set_exception(error)
    except anyio.get_cancelled_exc_class():
        call.result.set_exception(WorkerCancelled())
        raise


async def _cancel_calls(calls: MemoryObjectReceiveStream[_Call]) -> None:
    async for call in calls:
        call.result.set_exception(WorkerCancelled())

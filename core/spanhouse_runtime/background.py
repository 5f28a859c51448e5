"""The start and end of background tasks. Tasks that end with the function that starts them use a task group."""

import asyncio
import logging
from collections.abc import Callable, Coroutine
from contextlib import AsyncExitStack
from typing import Any

logger = logging.getLogger("spanhouse")


def start_task[T](work: Coroutine[Any, Any, T], name: str) -> asyncio.Task[T]:
    """Start a task whose failure is logged at once. Its owner ends it with `stop_tasks`."""
    task = asyncio.create_task(work, name=name)
    task.add_done_callback(_log_failure)
    return task


async def stop_tasks(*tasks: asyncio.Task[Any], seconds: float | None = None) -> None:
    """Cancel tasks, and wait until they have ended or the time is up."""
    running = [task for task in tasks if task.cancel()]
    if running:
        await asyncio.wait(running, timeout=seconds)


async def wait_shielded[T](future: asyncio.Future[T]) -> T:
    """Return the result of a future, which goes on if the caller is cancelled. Its error is then dropped.

    After `asyncio.shield`, such an error would be logged, although it is usual when the process stops.
    """
    if not future.done():
        future.add_done_callback(lambda _: future.cancelled() or future.exception())
        await asyncio.wait([future])
    return future.result()


class BackgroundTasks:
    """Runs tasks until a stack closes. Each one ends before whatever was added to the stack earlier.

    stop_seconds: returns how long to wait for a cancelled task, which may be stuck in a query.
    """

    def __init__(self, stack: AsyncExitStack, stop_seconds: Callable[[], float]) -> None:
        self._stack = stack
        self._stop_seconds = stop_seconds

    def start[T](self, work: Coroutine[Any, Any, T], name: str) -> asyncio.Task[T]:
        task = start_task(work, name)
        self._stack.push_async_callback(lambda: stop_tasks(task, seconds=self._stop_seconds()))
        return task


def _log_failure(task: asyncio.Task[Any]) -> None:
    if not task.cancelled() and (error := task.exception()):
        logger.error("the background task %s has failed", task.get_name(), exc_info=error)

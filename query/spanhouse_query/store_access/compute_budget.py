"""Limits on the computation of each request.

ClickHouse limits its own queries. This module limits what Python does with their results. A request charges the
estimated operations to its budget before it allocates memory, and the bytes of the text that it makes. Small requests
run at once. Large requests wait in a ComputationQueue, so that neither a few large requests nor a single tenant delay
all others.
"""

import asyncio
import math
import threading
import time
from collections.abc import Callable, Coroutine, Iterable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import wraps
from itertools import batched
from typing import Any

import anyio
from anyio import from_thread

from spanhouse_query.store_access.computation_queue import LARGE_COMPUTATIONS, ComputationQueue
from spanhouse_query.store_access.free_memory import require_memory

MAX_OPERATIONS = 10_000_000_000
"""Limit for one request. An operation is an addition in numpy, which takes about a quarter of a nanosecond."""
SMALL_REQUEST = MAX_OPERATIONS // 100
"""Operations up to which a request does not wait in the queue."""
OPERATIONS_PER_CELL = 100
"""Cost of a cell of a result: cells are copied several times, and memory is slower than addition."""
OPERATIONS_PER_LABEL = 200
"""Cost of a step in Python, such as to look up a label."""
MAX_TEXT_BYTES = 128 << 20
"""Limit for the labels and lines that one request computes, and for the labels in its answer."""
_BYTES_PER_CELL = 32  # with its copies
_ITEMS_PER_CHECK = 1000
_ADVICE = "use a longer step, a shorter window or range, or fewer series"


class ComputationTooLarge(Exception):
    """Raised if a request would exceed a limit of its budget. The message names the limit."""


class ComputationCancelled(Exception):
    """Raised in a computation whose client no longer waits for the response."""


@dataclass(eq=False)
class ComputeBudget:
    """Operations, text and time that the computation of one request may use, in all of its threads.

    deadline: time by the clock `time.monotonic`.
    """

    tenant: str
    deadline: float
    queue: ComputationQueue = LARGE_COMPUTATIONS
    operations: int = 0
    text_bytes: int = 0
    has_slot: bool = False
    _is_cancelled: bool = False
    _lock: threading.Lock = field(default_factory=threading.Lock)

    @property
    def seconds_left(self) -> float:
        return max(0.0, self.deadline - time.monotonic())

    def check_deadline(self) -> None:
        """Raise TimeoutError after the deadline of the request, or ComputationCancelled if its client is gone."""
        if self._is_cancelled:
            raise ComputationCancelled
        if time.monotonic() >= self.deadline:
            raise TimeoutError

    def charge(self, count: int, cost: int, description: str, advice: str = _ADVICE) -> None:
        """Add the cost of planned work to the operations of the request. A large request then waits for its turn.

        count: number of units of work.
        cost: number of operations for each unit.
        description: the amount of work in words, for the error message. advice: how to avoid the error.

        Raises ComputationTooLarge above the limit, TooManyComputations if too many large requests wait, or the
        exceptions of `check_deadline`.
        """
        with self._lock:
            self.check_deadline()
            self.operations += count * cost
            if self.operations > MAX_OPERATIONS:
                raise ComputationTooLarge(
                    f"the query would compute {description}, which exceeds the limit of "
                    f"{MAX_OPERATIONS // cost:,} for one query; {advice}"
                )
            if self.operations > SMALL_REQUEST and not self.has_slot:
                self.queue.acquire(self)
                self.has_slot = True

    def charge_text(self, size: int, description: str) -> None:
        """Add bytes to the text of the request. Raises ComputationTooLarge, or the exceptions of `check_deadline`."""
        self.check_deadline()
        self.text_bytes += size
        if self.text_bytes > MAX_TEXT_BYTES:
            raise ComputationTooLarge(
                f"{description} exceed the limit of {MAX_TEXT_BYTES >> 20} MiB for the text of one query; "
                "select fewer series or records, or use shorter labels"
            )

    def cancel(self) -> None:
        """Cancel the computation. Each thread of the request raises ComputationCancelled at its next check."""
        self._is_cancelled = True
        self.queue.wake()

    def close(self) -> None:
        """End the computation, and free its slot. Threads that still work for the request stop at their next check."""
        with self._lock:
            self._is_cancelled = True
            if self.has_slot:
                self.queue.release(self)
                self.has_slot = False


_current: ContextVar[ComputeBudget | None] = ContextVar("compute_budget", default=None)


@contextmanager
def limit_computation(tenant: str, seconds: float) -> Iterator[ComputeBudget]:
    """Limit the computation of the current request, with its threads and tasks. seconds: time until the deadline."""
    budget = ComputeBudget(tenant, time.monotonic() + seconds)
    if outer := _current.get():  # a step must not wait for the slot that its request holds
        budget.queue = ComputationQueue(slots=1) if outer.has_slot else outer.queue
    token = _current.set(budget)
    try:
        yield budget
    finally:
        _current.reset(token)
        budget.close()


def charge(count: int, cost: int, description: str, advice: str = _ADVICE) -> None:
    """Add the cost of planned work to the operations of the current request; see `ComputeBudget.charge`."""
    if budget := _current.get():
        budget.charge(count, cost, description, advice)


def charge_cells(rows: int, columns: int) -> None:
    """Charge the current request for the memory of a result with a row for each series and a column for each step."""
    charge(rows * columns, OPERATIONS_PER_CELL, f"{rows * columns:,} values ({rows:,} series at {columns:,} steps)")
    require_memory(rows * columns * _BYTES_PER_CELL)


def charge_text(size: int, description: str) -> None:
    """Charge the current request for bytes of text. description: a plural noun for the error message."""
    if budget := _current.get():
        budget.charge_text(size, description)


def check_deadline() -> None:
    """Raise an exception if the current request is late, cancelled or out of memory. Long loops call this often."""
    if budget := _current.get():
        budget.check_deadline()
        with suppress(anyio.NoEventLoopError):  # outside of a worker thread
            from_thread.check_cancelled()  # after a disconnect, the request still waits for this thread
        require_memory()


def checked[Item](items: Iterable[Item]) -> Iterator[Item]:
    """Iterate over items that each take little work, and call `check_deadline` now and then."""
    for batch in batched(items, _ITEMS_PER_CHECK, strict=False):
        check_deadline()
        yield from batch


async def within_deadline[Result](work: Coroutine[Any, Any, Result]) -> Result:
    """Await the work of the current request. Raises TimeoutError at the deadline of the request.

    Threads cannot be interrupted. They end in the background, at their next check.
    """
    budget = _current.get()
    if budget is None:
        return await work
    task = asyncio.create_task(work)
    _background_tasks.add(task)
    task.add_done_callback(_forget)
    try:
        finished_tasks, _ = await asyncio.wait({task}, timeout=budget.seconds_left)
    finally:
        if not task.done():
            task.cancel()
            budget.cancel()
    if not finished_tasks:
        raise TimeoutError
    return task.result()


def stops_at_deadline[**Arguments, Result](
    handler: Callable[Arguments, Coroutine[Any, Any, Result]],
) -> Callable[Arguments, Coroutine[Any, Any, Result]]:
    """Run a handler `within_deadline`. This is for those whose work in Python can take longer than their queries."""

    @wraps(handler)
    async def run(*arguments: Arguments.args, **keywords: Arguments.kwargs) -> Result:
        return await within_deadline(handler(*arguments, **keywords))

    return run


def seconds_left() -> float:
    """Return the time until the deadline of the current request."""
    budget = _current.get()
    return budget.seconds_left if budget else math.inf


async def within_seconds[Result](seconds: float, work: Coroutine[Any, Any, Result]) -> Result:
    """Await a step of the current request. Raises TimeoutError if it is late, after which the request can go on."""
    request = _current.get()
    if request is None:
        return await work
    with limit_computation(request.tenant, min(seconds, request.seconds_left)):
        return await within_deadline(work)


_background_tasks: set[asyncio.Task[Any]] = set()


def _forget(task: asyncio.Task[Any]) -> None:
    _background_tasks.discard(task)
    if not task.cancelled():
        task.exception()  # marks an exception after the deadline as retrieved, so that asyncio does not log it


async def stop_when_cancelled(end_event: anyio.Event) -> None:
    """Stop the threads of the current request if this task is cancelled before `end_event`, which they set."""
    try:
        await end_event.wait()
    except anyio.get_cancelled_exc_class():
        if budget := _current.get():
            budget.cancel()
        raise

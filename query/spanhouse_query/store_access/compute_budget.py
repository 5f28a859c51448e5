"""Limits on the computation of each request, and a queue for large requests.

ClickHouse limits its own queries. This module limits what numpy does with their results. A request charges the
estimated cost to its budget before it allocates memory. Small requests run at once. Large requests wait for a
FairSemaphore, so that neither a few large requests nor a single tenant delay all others.
"""

import asyncio
import math
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import wraps
from typing import Any

import anyio
from spanhouse_runtime.resources import own_resources

from spanhouse_query.store_access.free_memory import require_memory

MAX_OPERATIONS = 10_000_000_000
"""Limit for one request. An operation is an addition in numpy, which takes about a quarter of a nanosecond."""
SMALL_REQUEST = MAX_OPERATIONS // 100
"""Operations up to which a request does not wait for the semaphore."""
OPERATIONS_PER_CELL = 100
"""Cost of a cell of a result: cells are copied several times, and memory is slower than addition."""
_BYTES_PER_CELL = 32  # with its copies
_SLOTS = max(1, min(own_resources().cores // 2, own_resources().memory // (512 << 20)))


class ComputationTooLarge(Exception):
    """Raised if a request would need more than MAX_OPERATIONS."""


class ComputationCancelled(Exception):
    """Raised in a computation whose client no longer waits for the response."""


class TooManyComputations(Exception):
    """Raised if the queue of large requests is full."""

    def __init__(self) -> None:
        super().__init__("too many large queries are running; try again, or ask for less at once")


class FairSemaphore:
    """Semaphore that limits how many large computations run at once.

    The next slot goes to the waiting tenant that has used the least computing time. If the queue is full, the tenant
    with the most waiting computations loses its latest one.
    """

    def __init__(self, slots: int = _SLOTS, max_waiting: int = 8) -> None:
        self._free_slots = slots
        self._max_waiting = max_waiting
        self._waiting: list[ComputeBudget] = []
        self._used_seconds: dict[str, float] = defaultdict(float)
        self._condition = threading.Condition()

    def acquire(self, budget: ComputeBudget) -> None:
        """Block until the computation of a request may run.

        Raises TooManyComputations if the queue is full, TimeoutError after the deadline of the request, and
        ComputationCancelled if its client is gone.
        """
        with self._condition:
            if len(self._waiting) >= self._max_waiting:
                self._evict_for(budget.tenant)
            if self._waiting:
                # An idle tenant must not save up time: it starts level with the least active one.
                least = min(self._used_seconds[other.tenant] for other in self._waiting)
                self._used_seconds[budget.tenant] = max(self._used_seconds[budget.tenant], least)
            self._waiting.append(budget)
            try:
                while not self._free_slots or self._next() is not budget:
                    self._condition.wait(budget.seconds_left)
                    budget.check_deadline()
                    if budget not in self._waiting:
                        raise TooManyComputations
                self._free_slots -= 1
            finally:
                if budget in self._waiting:
                    self._waiting.remove(budget)
                self._condition.notify_all()

    def release(self, tenant: str, seconds: float) -> None:
        """Free the slot of a finished computation. seconds: how long the tenant used the slot."""
        with self._condition:
            self._free_slots += 1
            self._used_seconds[tenant] += seconds
            if not self._waiting:
                self._used_seconds.clear()
            self._condition.notify_all()

    def wake(self) -> None:
        with self._condition:
            self._condition.notify_all()

    def _next(self) -> ComputeBudget:
        return min(self._waiting, key=lambda budget: self._used_seconds[budget.tenant])

    def _evict_for(self, tenant: str) -> None:
        """Remove a waiting computation of the busiest tenant. Raises TooManyComputations if this is `tenant`."""
        counts = Counter(budget.tenant for budget in self._waiting)
        busiest = max(counts, key=lambda name: counts[name], default=tenant)
        if counts[tenant] + 1 >= counts[busiest]:
            raise TooManyComputations
        self._waiting.remove(next(budget for budget in reversed(self._waiting) if budget.tenant == busiest))
        self._condition.notify_all()


_SEMAPHORE = FairSemaphore()


@dataclass(eq=False)
class ComputeBudget:
    """Operations and time that the computation of one request may use, in all of its threads.

    deadline: time by the clock `time.monotonic`.
    """

    tenant: str
    deadline: float
    semaphore: FairSemaphore = _SEMAPHORE
    operations: int = 0
    _is_cancelled: bool = False
    _acquired_at: float | None = None
    _lock: threading.Lock = field(default_factory=threading.Lock)

    @property
    def seconds_left(self) -> float:
        return max(0.0, self.deadline - time.monotonic())

    @property
    def has_slot(self) -> bool:
        return self._acquired_at is not None

    def check_deadline(self) -> None:
        """Raise TimeoutError after the deadline of the request, or ComputationCancelled if its client is gone."""
        if self._is_cancelled:
            raise ComputationCancelled
        if time.monotonic() >= self.deadline:
            raise TimeoutError

    def charge(self, count: int, cost: int, description: str) -> None:
        """Add the cost of planned work to the operations of the request. A large request then waits for its turn.

        count: number of units of work.
        cost: number of operations for each unit.
        description: the amount of work in words, for the error message.

        Raises ComputationTooLarge above the limit, TooManyComputations if too many large requests wait, or the
        exceptions of `check_deadline`.
        """
        with self._lock:
            self.check_deadline()
            self.operations += count * cost
            if self.operations > MAX_OPERATIONS:
                raise ComputationTooLarge(
                    f"the query would compute {description}, which exceeds the limit of "
                    f"{MAX_OPERATIONS // cost:,} for one query; use a longer step, a shorter window or range, "
                    "or fewer series"
                )
            if self.operations > SMALL_REQUEST and not self.has_slot:
                self.semaphore.acquire(self)
                self._acquired_at = time.monotonic()

    def cancel(self) -> None:
        """Cancel the computation. Each thread of the request raises ComputationCancelled at its next check."""
        self._is_cancelled = True
        self.semaphore.wake()

    def close(self) -> None:
        """End the computation, and free its slot. Threads that still work for the request stop at their next check."""
        with self._lock:
            self._is_cancelled = True
            if self._acquired_at is not None:
                self.semaphore.release(self.tenant, time.monotonic() - self._acquired_at)
                self._acquired_at = None


_current: ContextVar[ComputeBudget | None] = ContextVar("compute_budget", default=None)


@contextmanager
def limit_computation(tenant: str, seconds: float) -> Iterator[ComputeBudget]:
    """Limit the computation of the current request, with its threads and tasks. seconds: time until the deadline."""
    budget = ComputeBudget(tenant, time.monotonic() + seconds)
    token = _current.set(budget)
    try:
        yield budget
    finally:
        _current.reset(token)
        budget.close()


def charge(count: int, cost: int, description: str) -> None:
    """Add the cost of planned work to the operations of the current request; see `ComputeBudget.charge`."""
    if budget := _current.get():
        budget.charge(count, cost, description)


def charge_cells(rows: int, columns: int) -> None:
    """Charge the current request for the memory of a result with a row for each series and a column for each step."""
    charge(rows * columns, OPERATIONS_PER_CELL, f"{rows * columns:,} values ({rows:,} series at {columns:,} steps)")
    require_memory(rows * columns * _BYTES_PER_CELL)


def check_deadline() -> None:
    """Raise an exception if the current request is late, cancelled or out of memory. Long loops call this often."""
    if budget := _current.get():
        budget.check_deadline()
        require_memory()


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
    with limit_computation(request.tenant, min(seconds, request.seconds_left)) as step:
        # A step must not wait for the slot that its request holds.
        step.semaphore = FairSemaphore(slots=1) if request.has_slot else request.semaphore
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

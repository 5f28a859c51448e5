"""The queue in which large computations wait for a core."""

import threading
import time
from collections import Counter, defaultdict
from typing import Protocol

from spanhouse_runtime.resources import own_resources

_SLOTS = max(1, min(own_resources().cores // 2, own_resources().memory // (512 << 20)))


class Computation(Protocol):
    """What the queue needs to know of a request's budget."""

    tenant: str

    @property
    def seconds_left(self) -> float: ...

    def check_deadline(self) -> None: ...


class TooManyComputations(Exception):
    """Raised if the queue of large requests is full."""

    def __init__(self) -> None:
        super().__init__("too many large queries are running; try again, or ask for less at once")


class ComputationQueue:
    """Queue that limits how many large computations run at once.

    The next slot goes to the waiting tenant that has used the least computing time. If the queue is full, the tenant
    with the most waiting computations loses its latest one.
    """

    def __init__(self, slots: int = _SLOTS, max_waiting: int = 8) -> None:
        self._free_slots = slots
        self._max_waiting = max_waiting
        self._waiting: list[Computation] = []
        self._used_seconds: dict[str, float] = defaultdict(float)
        self._started: dict[Computation, float] = {}
        self._condition = threading.Condition()

    def acquire(self, budget: Computation) -> None:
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
                self._started[budget] = time.monotonic()
            finally:
                if budget in self._waiting:
                    self._waiting.remove(budget)
                self._condition.notify_all()

    def release(self, budget: Computation) -> None:
        """Free the slot of a finished computation."""
        with self._condition:
            self._free_slots += 1
            self._used_seconds[budget.tenant] += time.monotonic() - self._started.pop(budget)
            if not self._waiting:
                self._used_seconds.clear()
            self._condition.notify_all()

    def wake(self) -> None:
        with self._condition:
            self._condition.notify_all()

    def _next(self) -> Computation:
        return min(self._waiting, key=lambda budget: self._used_seconds[budget.tenant])

    def _evict_for(self, tenant: str) -> None:
        """Remove a waiting computation of the busiest tenant. Raises TooManyComputations if this is `tenant`."""
        counts = Counter(budget.tenant for budget in self._waiting)
        busiest = max(counts, key=lambda name: counts[name], default=tenant)
        if counts[tenant] + 1 >= counts[busiest]:
            raise TooManyComputations
        self._waiting.remove(next(budget for budget in reversed(self._waiting) if budget.tenant == busiest))
        self._condition.notify_all()


LARGE_COMPUTATIONS = ComputationQueue()

"""The queue in which the threads of large computations wait for a core."""

import threading
from typing import Protocol

from spanhouse_runtime.resources import own_resources
from spanhouse_runtime.turns import Turn, Turns

_SLOTS = max(1, min(own_resources().cores // 2, own_resources().memory // (512 << 20)))


class Computation(Protocol):
    """What the queue needs to know of a request's budget."""

    tenant: str

    @property
    def seconds_left(self) -> float: ...

    def check_deadline(self) -> None: ...


class TooManyComputations(Exception):
    """Raised if too many large requests of a tenant wait."""

    def __init__(self) -> None:
        super().__init__("too many large queries are running; try again, or ask for less at once")


class ComputationQueue:
    """Limits how many large computations run at once. max_waiting: of one tenant, because each holds its input."""

    def __init__(self, slots: int = _SLOTS, max_waiting: int = 8) -> None:
        self.turns = Turns(slots)
        self._max_waiting = max_waiting
        self._running: dict[Computation, Turn] = {}
        self._condition = threading.Condition()

    def acquire(self, budget: Computation) -> None:
        """Block until a computation may run. Raises TooManyComputations, and the errors of `check_deadline`."""
        with self._condition:
            if self.turns.count_waiting(budget.tenant) >= self._max_waiting:
                raise TooManyComputations
            turn = self.turns.ask(lambda _: self._condition.notify_all(), budget.tenant)
            try:
                while not turn.has_begun:
                    budget.check_deadline()
                    self._condition.wait(min(budget.seconds_left, threading.TIMEOUT_MAX))
            except BaseException:
                self.turns.end(turn)
                raise
            self._running[budget] = turn

    def release(self, budget: Computation) -> None:
        """Free the slot of a finished computation."""
        with self._condition:
            self.turns.end(self._running.pop(budget))

    def wake(self) -> None:
        """Let the waiting computations check their deadlines."""
        with self._condition:
            self._condition.notify_all()


LARGE_COMPUTATIONS = ComputationQueue()

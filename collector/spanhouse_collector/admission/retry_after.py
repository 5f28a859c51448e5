"""Estimates of how long senders should wait before they repeat a refused request."""

import math
import random
import time
from collections.abc import Callable

type Clock = Callable[[], float]

MIN_DELAY = 0.1
# After a longer delay the queue would have been empty for a while: failed exports are retried every ten seconds.
MAX_DELAY = 30.0
_MEMORY = 10.0  # seconds after which a measured rate counts for a third


def retry_delay(seconds: float) -> float:
    """Return how many seconds a refused sender should wait. seconds: estimated time until there is capacity again.

    Up to a third of the delay is random, so that refused senders do not all return at once.
    """
    return min(max(seconds, MIN_DELAY), MAX_DELAY) * random.uniform(1.0, 1.5)  # noqa: S311 - jitter


class DrainRate:
    """Measures how fast a queue is emptied, to estimate when it has room again.

    The rate is roughly that of the last ten seconds, or that between the last two removals if these are further apart.
    While nothing is removed, the estimate grows with the time since the last removal. Of such a standstill, at most
    `MAX_DELAY` seconds count in later estimates.
    """

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self._clock = clock
        self._amount = 0.0
        self._seconds = 0.0
        self._last_removal = clock()

    def start(self) -> None:
        """Restart the measurement for the first entry of a queue, whose idle time says nothing about its speed."""
        self._last_removal = self._clock()

    def record(self, amount: float) -> None:
        now = self._clock()
        elapsed_seconds, self._last_removal = min(max(0.0, now - self._last_removal), MAX_DELAY), now
        decay = math.exp(-elapsed_seconds / _MEMORY)
        weight = _MEMORY * (1 - decay)  # how many of the elapsed seconds count, and the same share of the amount
        self._amount = self._amount * decay + (amount * weight / elapsed_seconds if elapsed_seconds else amount)
        self._seconds = self._seconds * decay + weight

    def seconds_for(self, amount: float) -> float:
        """Estimate how many seconds it takes to remove `amount` from the queue."""
        at_current_rate = amount * self._seconds / self._amount if self._amount > 0 else 0.0
        return max(at_current_rate, self._clock() - self._last_removal)


class Outage:
    """Measures for how long an operation has been failing. Senders wait for this time, so their delays grow."""

    def __init__(self, clock: Clock = time.monotonic) -> None:
        self._clock = clock
        self._start: float | None = None
        self._last_failure = 0.0

    def record_failure(self) -> float:
        """Return the seconds since the first failure of an outage, which ends after a minute without failures."""
        now = self._clock()
        if self._start is None or now - self._last_failure > 2 * MAX_DELAY:
            self._start = now
        self._last_failure = now
        return now - self._start

    def end(self) -> None:
        self._start = None

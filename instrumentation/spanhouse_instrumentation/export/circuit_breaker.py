"""A circuit breaker, which pauses requests to an endpoint that does not respond."""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from enum import IntEnum

FAILURE_THRESHOLD = 3
MAX_PAUSE = 60.0
MAX_RETRY_AFTER = 3600.0
_MAX_DOUBLINGS = 6  # 2**6 seconds are more than MAX_PAUSE
_PROBE_CHECK_INTERVAL = 0.5
_RANDOM = random.SystemRandom()  # the program may have seeded the shared generator


class BreakerState(IntEnum):
    """State of a circuit breaker."""

    CLOSED = 0  # allows all requests
    HALF_OPEN = 1  # allows a single request to test the endpoint
    OPEN = 2  # allows no requests


class CircuitBreaker:
    """A circuit breaker that pauses requests to an endpoint after three consecutive failures.

    The first pause lasts a second. Each further failure doubles the pause, up to a minute. A single timeout opens
    the breaker too, because new spans would pile up during two more timeouts. Each pause is shortened by a random
    part of up to half, so that processes do not return all at once. There is no lock: two threads that ask in the
    same instant may both be allowed to test the endpoint.

    clock: returns monotonic seconds. random_fraction: returns a number from 0 to 1.
    """

    def __init__(
        self, *, clock: Callable[[], float] = time.monotonic, random_fraction: Callable[[], float] = _RANDOM.random
    ) -> None:
        self._clock = clock
        self._random_fraction = random_fraction
        self._failures = 0
        self._paused_until = clock()
        self._is_probing = False

    @property
    def state(self) -> BreakerState:
        if self._is_probing:
            return BreakerState.HALF_OPEN
        if self._clock() < self._paused_until:
            return BreakerState.OPEN
        return BreakerState.CLOSED if self._failures < FAILURE_THRESHOLD else BreakerState.HALF_OPEN

    def allows_request(self) -> bool:
        """Return whether a request may be sent now, after which the caller has to record its success or failure."""
        if self._clock() < self._paused_until:
            return False
        if self._failures >= FAILURE_THRESHOLD:
            self._is_probing = True
            self._paused_until = self._clock() + MAX_PAUSE  # in case the caller never records the result of the probe
        return True

    def record_success(self) -> bool:
        """Close the circuit breaker after a successful request; return whether the breaker was open."""
        was_open = self._failures >= FAILURE_THRESHOLD
        self._failures = 0
        self._paused_until = self._clock()
        self._is_probing = False
        return was_open

    def record_failure(self, retry_after: float = 0.0, *, timed_out: bool = False) -> bool:
        """Record a failed request; return whether this failure opened the circuit breaker.

        retry_after: seconds that the endpoint asked to wait. timed_out: whether the endpoint did not respond in time.
        """
        self._failures = max(self._failures + 1, FAILURE_THRESHOLD if timed_out else 0)
        self._is_probing = False
        pause = min(retry_after, MAX_RETRY_AFTER)
        if (doublings := self._failures - FAILURE_THRESHOLD) >= 0:
            backoff = min(MAX_PAUSE, 2.0 ** min(doublings, _MAX_DOUBLINGS))
            pause = max(pause, backoff * (1 - self._random_fraction() / 2))
        self._paused_until = self._clock() + pause
        return doublings == 0

    def seconds_until_retry(self) -> float:
        """Return how many seconds to wait before calling `allows_request` again."""
        if self._is_probing:
            return _PROBE_CHECK_INTERVAL
        return max(0.0, self._paused_until - self._clock())

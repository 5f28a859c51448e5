"""The agent's clock, which follows that of the collector if the two differ."""

from __future__ import annotations

import logging
import sys
import time
from collections.abc import Callable
from functools import partial

_TOLERANCE = 1_000_000_000
# Unlike `time.monotonic` on Linux and macOS, it keeps running while the machine sleeps.
if sys.platform == "win32":
    _STEADY = time.monotonic_ns
else:
    _STEADY = partial(time.clock_gettime_ns, getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))

logger = logging.getLogger(__name__)


class CorrectedClock:
    """A clock in unix nanoseconds. difference: seconds by which the system's clock is ahead, None if unknown.

    A corrected time advances with the steady clock, so it stays right when somebody sets the system's clock.
    """

    def __init__(self, *, system: Callable[[], int] = time.time_ns, steady: Callable[[], int] = _STEADY) -> None:
        self.difference: float | None = None
        self.steady = steady
        self._system = system
        self._origin: int | None = None  # the collector's time when the steady clock was at 0

    def __call__(self) -> int:
        origin = self._origin
        return self._system() if origin is None else origin + self.steady()

    def compare(self, collector_time: int, sent_at: int) -> None:
        """Compare the clock with the time in a response that has just arrived. sent_at: by the steady clock."""
        received_at = self.steady()
        # The collector read its clock at some moment of the request, so a slow response proves little.
        uncertainty = (received_at - sent_at) // 2
        estimate = collector_time + uncertainty
        difference = self._system() - estimate
        if 2 * uncertainty <= _TOLERANCE or abs(difference) > _TOLERANCE + uncertainty:
            self.difference = difference / 1e9
        if abs(self() - estimate) > _TOLERANCE + uncertainty:
            self._origin = estimate - received_at
            if abs(difference) > _TOLERANCE:
                logger.warning("this host's clock differs by %+.1f s; using the collector's time", difference / 1e9)
        if abs(difference) + uncertainty <= _TOLERANCE and self._origin is not None:
            self._origin = None
            logger.info("this host's clock agrees with the collector again")

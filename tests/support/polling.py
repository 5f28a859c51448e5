from __future__ import annotations

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

# An attempt is often a query. Without a pause, queries would take the CPU time of the process that they wait for.
_FIRST_PAUSE, _LONGEST_PAUSE, _PAUSE_AFTER_SLOW_ATTEMPT = 0.02, 0.2, 0.8
# The limit for waits that need one: in threads, during cleanup, and instead of a library's short default.
# pytest-timeout ends a test much earlier, but not its threads.
MAX_SECONDS = 900


def eventually(attempt: Callable[[], T | None]) -> T:
    """Repeat `attempt` until its result is true, and return the result."""
    deadline = time.monotonic() + MAX_SECONDS
    pause, start = _FIRST_PAUSE, time.monotonic()
    while not (result := attempt()):
        end = time.monotonic()
        assert end < deadline
        time.sleep(max(pause, min(2 * (end - start), _PAUSE_AFTER_SLOW_ATTEMPT)))
        pause, start = min(_LONGEST_PAUSE, pause * 1.5), time.monotonic()
    return result

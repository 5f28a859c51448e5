from __future__ import annotations

import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

# An attempt is often a query. Without a pause, queries would take the CPU time of the process that they wait for.
_FIRST_PAUSE, _LONGEST_PAUSE = 0.02, 0.2
# The limit for waits that need one: in threads, during cleanup, and instead of a library's short default.
# pytest-timeout ends a test much earlier, but not its threads.
MAX_SECONDS = 900


def eventually(attempt: Callable[[], T | None]) -> T:
    """Repeat `attempt` until its result is true, and return the result."""
    deadline = time.monotonic() + MAX_SECONDS
    pause = _FIRST_PAUSE
    while not (result := attempt()):
        assert time.monotonic() < deadline
        time.sleep(pause)
        pause = min(_LONGEST_PAUSE, pause * 1.5)
    return result

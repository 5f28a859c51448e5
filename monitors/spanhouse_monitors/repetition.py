"""Background work that goes on after errors."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable

from spanhouse_storage import StoreError

logger = logging.getLogger("spanhouse")


async def repeat(task: str, seconds: float, work: Callable[[], Awaitable[object]]) -> None:
    """Start some work at an interval until the task is cancelled. Of consecutive failures, only the first is logged.

    task: what the work does, for the log. After slow work, the pause is at least half of the interval.
    """
    is_failing = False
    while True:
        start = time.monotonic()
        try:
            await work()
        except Exception as error:  # of any kind: monitoring must go on
            if not is_failing:
                is_expected = isinstance(error, StoreError | TimeoutError)
                logger.error("cannot %s, trying again: %s", task, error, exc_info=not is_expected)
            is_failing = True
        else:
            is_failing = False
        await asyncio.sleep(max(seconds / 2, start + seconds - time.monotonic()))

"""Detection of an event loop that runs late, and so would blame a target for its own delay."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager

MAX_LATENESS_MS = 250
_TICK_MS = 50


class LatenessMonitor:
    """Timer that ticks while attempts run. Its clock is unix time, which also shows that the host was suspended."""

    def __init__(self, clock: Callable[[], int]) -> None:
        self._clock = clock
        self._delays = 0
        self._watchers = 0
        self._last_tick = 0
        self._timer: asyncio.TimerHandle | None = None

    @contextmanager
    def watch(self) -> Iterator[Callable[[], bool]]:
        """Provide a function that returns whether the loop has been late since the start of the block."""
        if self._timer is None:
            self._schedule()
        delays = self._delays
        self._watchers += 1
        try:
            yield lambda: self._delays > delays or self._is_overdue()
        finally:
            self._watchers -= 1

    def _is_overdue(self) -> bool:
        return self._clock() - self._last_tick > (_TICK_MS + MAX_LATENESS_MS) * 1_000_000

    def _schedule(self) -> None:
        self._last_tick = self._clock()
        self._timer = asyncio.get_running_loop().call_later(_TICK_MS / 1000, self._tick)

    def _tick(self) -> None:
        self._delays += self._is_overdue()
        self._timer = None
        if self._watchers:
            self._schedule()

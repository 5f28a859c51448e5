"""Detection of times without new data, in which background jobs run less often to save CPU time."""

import asyncio
import time
from collections.abc import Callable

import anyio

# Jobs also have work that time causes, or other collectors.
_MAX_WAIT_SECONDS = 50.0


class ExportActivity:
    """Tracks the exports of one signal to ClickHouse. All callers must use the same event loop.

    count: number of segments that were stored, or replaced by others.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self.count = 0
        self._clock = clock
        self._last_export = clock()
        self._has_exported = asyncio.Event()

    def record(self) -> None:
        self.count += 1
        self._last_export = self._clock()
        self._has_exported.set()
        self._has_exported.clear()

    async def wait_if_idle(self, seconds: float) -> None:
        """If nothing was exported in the last `seconds`, wait for the next export, but for less than a minute."""
        if self._clock() - self._last_export >= seconds:
            with anyio.move_on_after(_MAX_WAIT_SECONDS):
                await self._has_exported.wait()

"""A gate at which statements wait while a store moves to another engine."""

import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import anyio

from spanhouse_storage.errors import StoreUnavailable

# An event would belong to one event loop, but commands use a store from several.
POLL_SECONDS = 0.02
_MAX_WAIT_SECONDS = 60.0


class Gate:
    def __init__(self) -> None:
        self.is_open = True
        self._running = 0

    @asynccontextmanager
    async def enter(self) -> AsyncIterator[None]:
        """Run a statement once the gate is open. Raises StoreUnavailable if that takes a minute."""
        deadline = time.monotonic() + _MAX_WAIT_SECONDS
        while not self.is_open:
            if time.monotonic() > deadline:
                raise StoreUnavailable("the data is being moved to a ClickHouse server; see `spanhouse promote`")
            await anyio.sleep(POLL_SECONDS)
        self._running += 1
        try:
            yield
        finally:
            self._running -= 1

    async def close(self) -> None:
        """Make further statements wait, and return when the running ones have ended."""
        self.is_open = False
        while self._running:  # noqa: ASYNC110 - see POLL_SECONDS
            await anyio.sleep(POLL_SECONDS)

"""The precedence of alerting rules over background work in the same process."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager, suppress

MAX_WAIT_SECONDS = 30.0


class Priority:
    """Lets background work wait for urgent work. It is not interrupted, so it should wait before each of its steps."""

    def __init__(self) -> None:
        self._urgent_tasks = 0
        self._is_free = asyncio.Event()

    @contextmanager
    def urgent(self) -> Iterator[None]:
        self._urgent_tasks += 1
        self._is_free.clear()
        try:
            yield
        finally:
            self._urgent_tasks -= 1
            if not self._urgent_tasks:
                self._is_free.set()

    async def give_way(self) -> None:
        """Wait until no urgent work runs. The time is limited, because in an overload that may never happen."""
        if self._urgent_tasks:
            with suppress(TimeoutError):
                async with asyncio.timeout(MAX_WAIT_SECONDS):
                    await self._is_free.wait()

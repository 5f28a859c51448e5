"""Detection of times without queries, in which the collector inserts data less often to save CPU time.

The inserts of a segment cost about 70 ms of CPU before they store the first span, and 240 ms without spanhouse-native.
Their parts have to be merged too. The first query after a pause waits for the data that is not stored yet.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress

# People look again, or at the next page.
_ACTIVE_SECONDS = 60.0
_CATCH_UP_SECONDS = 2.0
# Between two inserts for a page that nobody operates. It loads new data every three seconds at most.
_PAGE_SECONDS = 5.0


class QueryActivity:
    """Tracks the queries that this process answers. All callers must use the same event loop.

    catch_up: function that waits until recent data is stored. idle_segment_age: seconds for which data is collected
    before an insert while there are no queries, or None if other processes answer queries too.
    """

    def __init__(
        self,
        catch_up: Callable[[], Awaitable[object]],
        idle_segment_age: float | None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._catch_up = catch_up
        self._idle_segment_age = idle_segment_age
        self._clock = clock
        self._running_queries = 0
        self._open_pages = 0
        self._active_until = clock() + _ACTIVE_SECONDS
        self._catch_up_task: asyncio.Task[None] | None = None
        self._next_catch_up = clock()

    @property
    def is_active(self) -> bool:
        """Whether there was a query in the last minute. Always True if other processes answer queries too."""
        return self._idle_segment_age is None or self._running_queries > 0 or self._clock() < self._active_until

    def segment_age(self, active_age: float, pause: float = 0.0) -> float:
        """Return for how many seconds data is collected before an insert: `active_age`, or longer without queries.

        pause: seconds without data before the segment. An open page shows the first data after a pause soon.
        """
        if self._idle_segment_age is None or self.is_active:
            return active_age
        return max(active_age, _PAGE_SECONDS - pause if self._open_pages else self._idle_segment_age)

    @contextmanager
    def track_page(self) -> Iterator[None]:
        """Count an open page within this context."""
        self._open_pages += 1
        try:
            yield
        finally:
            self._open_pages -= 1

    @asynccontextmanager
    async def track_query(self) -> AsyncIterator[None]:
        """Count a query within this context. The first one after a pause waits up to two seconds for recent data."""
        was_active = self.is_active
        self._running_queries += 1
        try:
            if not was_active:
                self._catch_up_task = asyncio.create_task(self._wait_for_catch_up())
            if self._catch_up_task is not None:
                await asyncio.shield(self._catch_up_task)
            yield
        finally:
            self._active_until = self._clock() + _ACTIVE_SECONDS
            self._running_queries -= 1

    async def store_recent_data(self) -> None:
        """Wait up to two seconds for recent data. Unlike a query, this does not make later inserts more frequent."""
        if not self.is_active and self._clock() >= self._next_catch_up:
            self._next_catch_up = self._clock() + _PAGE_SECONDS
            await self._wait_for_catch_up()

    async def _wait_for_catch_up(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(_CATCH_UP_SECONDS):
                await self._catch_up()

"""Tracking of the signals that are being read. The collector inserts the others less often, to save CPU time.

The inserts of a segment cost about 70 ms of CPU before they store the first span, and 240 ms without spanhouse-native.
Their parts have to be merged too. So a query first waits for the data of its signals that is not stored yet.
"""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterator
from contextlib import asynccontextmanager, contextmanager

_CATCH_UP_SECONDS = 2.0
# After the start, and after a query has waited in vain, data is stored without a reader, and queries do not wait.
_EAGER_SECONDS = 60.0
# Between two inserts for a background job, or for a page that nobody operates, which loads data every three seconds.
_PAGE_SECONDS = 5.0


class QueryActivity:
    """Tracks the queries that this process answers. All callers must use the same event loop.

    catch_up: function that waits until the recent data of some signals is stored. idle_segment_age: seconds for which
    data is collected before an insert while nothing reads it, or None if other processes answer queries too.
    """

    def __init__(
        self,
        catch_up: Callable[[Collection[str]], Awaitable[object]],
        idle_segment_age: float | None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._catch_up = catch_up
        self._idle_segment_age = idle_segment_age
        self._clock = clock
        self._readers: Counter[str] = Counter()
        self._open_pages = 0
        self._eager_until = clock() + _EAGER_SECONDS
        self._next_job_reads: dict[str, float] = {}

    @property
    def _is_eager(self) -> bool:
        return self._idle_segment_age is None or self._clock() < self._eager_until

    def segment_age(self, signal: str, active_age: float, pause: float = 0.0) -> float:
        """Return for how many seconds data is collected before an insert: `active_age`, or longer without a reader.

        pause: seconds without data before the segment. An open page shows the first data after a pause soon.
        """
        if self._idle_segment_age is None or self._is_eager or self._readers[signal]:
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
    async def track_query(self, signals: Collection[str]) -> AsyncIterator[None]:
        """Count a reader of some signals within this context. It first waits up to two seconds for their data."""
        self._readers.update(signals)
        try:
            if signals and not self._is_eager:
                await self._wait_for_catch_up(signals)
            yield
        finally:
            self._readers.subtract(signals)

    async def store_recent_data(self, signals: Collection[str]) -> None:
        """Wait like a query, but only for the signals that no job has waited for in the last five seconds."""
        now = self._clock()
        due = [signal for signal in signals if now >= self._next_job_reads.get(signal, now)]
        self._next_job_reads |= dict.fromkeys(due, now + _PAGE_SECONDS)
        async with self.track_query(due):
            pass

    async def _wait_for_catch_up(self, signals: Collection[str]) -> None:
        try:
            async with asyncio.timeout(_CATCH_UP_SECONDS):
                await self._catch_up(signals)
        except TimeoutError:
            self._eager_until = self._clock() + _EAGER_SECONDS

"""Tracking of the signals that are being read. The collector inserts the others less often, to save CPU time.

The inserts of a segment cost about 70 ms of CPU before they store the first span.
Their parts have to be merged too. So a query first waits for the data of its signals that is not stored yet.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Iterator
from contextlib import contextmanager
from typing import NamedTuple

from spanhouse_runtime.unstored_data import Need, Unstored

# Jobs leave the newest data alone. Otherwise the rules of each tenant would cause an insert.
_JOB_WAIT_SECONDS, _JOB_MIN_AGE = 10.0, 5.0
# After the start, data is stored without a reader, so pages and jobs do not wait.
_EAGER_SECONDS = 60.0
# After a query has waited for an insert, another one is likely to follow.
_READ_SECONDS = 60.0
# Between two inserts for a page that nobody operates, which loads data every three seconds.
_PAGE_SECONDS = 5.0
# The built-in rules store spans every 15 seconds. A page waits a little longer, so that it causes no further insert.
_PAGE_SECONDS_OF_STEADY_SPANS = 16.0
# A signal is steady after this time without a longer gap. SDKs send spans every five seconds.
_STEADY_SECONDS, _MAX_GAP_SECONDS = 30.0, 10.0


class _Flow(NamedTuple):
    """The first and the last of some arrivals without a long gap, by the monotonic clock."""

    first: float
    last: float

    def continues_at(self, now: float) -> bool:
        return now - self.last <= _MAX_GAP_SECONDS

    @property
    def is_steady(self) -> bool:
        return self.last - self.first >= _STEADY_SECONDS


class QueryActivity:
    """Tracks the queries that this process answers. All callers must use the same event loop.

    catch_up: function that gets the name of a signal, and calls `Pipeline.catch_up` with the other arguments.
    idle_segment_age: seconds for which data is collected before an insert while nothing reads it, or None if other
    processes answer queries too.
    """

    def __init__(
        self,
        catch_up: Callable[[str, Need, float, float | None], Awaitable[Unstored]],
        idle_segment_age: float | None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._catch_up = catch_up
        self._idle_segment_age = idle_segment_age
        self._clock = clock
        self._open_pages = 0
        self._eager_until = clock() + _EAGER_SECONDS
        self._read_until: dict[str, float] = {}  # by signal
        self._flows: dict[tuple[str, str | None], _Flow] = {}  # by signal and tenant

    @property
    def _is_eager(self) -> bool:
        return self._idle_segment_age is None or self._clock() < self._eager_until

    def is_unread(self, signal: str) -> bool:
        """Return whether no query has lately waited for an insert of a signal, so that larger ones delay nobody."""
        return not self._is_eager and self._clock() >= self._read_until.get(signal, 0.0)

    def segment_age(self, signal: str, active_age: float, pause: float = 0.0) -> float:
        """Return for how many seconds data is collected if no query asks for it. This is at least `active_age`.

        pause: seconds without data before the segment. An open page shows the first data after a pause soon.
        """
        if self._idle_segment_age is None or self._is_eager:
            return active_age
        if not self._open_pages:
            return max(active_age, self._idle_segment_age)
        has_steady_spans = signal == "traces" and pause < _PAGE_SECONDS
        interval = _PAGE_SECONDS_OF_STEADY_SPANS if has_steady_spans else _PAGE_SECONDS
        return max(active_age, min(interval - pause, self._idle_segment_age))

    def record_arrival(self, signal: str, tenant: str) -> None:
        now = self._clock()
        if (signal, tenant) not in self._flows:  # forget the tenants that have stopped
            self._flows = {key: flow for key, flow in self._flows.items() if flow.continues_at(now)}
        flow = self._flows.get((signal, tenant))
        self._flows[signal, tenant] = _Flow(flow.first if flow and flow.continues_at(now) else now, now)

    @contextmanager
    def track_page(self) -> Iterator[None]:
        """Count an open page within this context."""
        self._open_pages += 1
        try:
            yield
        finally:
            self._open_pages -= 1

    async def store_for_query(self, need: Need, seconds: float) -> Unstored:
        """Store the recent data that a query needs, wait at most `seconds` for this, and return what is left."""
        waits = {signal: 0.0 if self._follows_soon(signal, need) else seconds for signal in need.signals}
        results = await asyncio.gather(*(self._catch_up(signal, need, wait, None) for signal, wait in waits.items()))
        for (signal, wait), result in zip(waits.items(), results, strict=True):
            if wait and result.was_found:
                self._read_until[signal] = self._clock() + _READ_SECONDS
        return Unstored.total(results)

    async def store_for_job(self, signals: Collection[str], tenant: str | None) -> None:
        """Store the data of a tenant, or of all, apart from that of the last seconds."""
        need = Need(signals, tenant)
        await asyncio.gather(*(self._catch_up(signal, need, _JOB_WAIT_SECONDS, _JOB_MIN_AGE) for signal in signals))

    def _follows_soon(self, signal: str, need: Need) -> bool:
        """Return whether a client that polls gets some data soon without causing an insert for each request."""
        flow = self._flows.get((signal, need.tenant))
        is_steady = flow is not None and flow.is_steady
        return need.is_live and (is_steady or (self._is_eager and not need.trace_ids))

"""Tracking of the signals that are being read. The collector inserts the others less often, to save CPU time.

The inserts of a segment cost about 70 ms of CPU before they store the first span.
Their parts have to be merged too. So a query first waits for the data of its signals that is not stored yet.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import NamedTuple

from spanhouse_runtime.units import SECOND_NS

_CATCH_UP_SECONDS = 2.0
_LONG_CATCH_UP_SECONDS = 10.0
# After the start, data is stored without a reader, so pages and jobs do not wait.
_EAGER_SECONDS = 60.0
# Between two inserts for a background job, or for a page that nobody operates, which loads data every three seconds.
_PAGE_SECONDS = 5.0
# The built-in rules store spans every 15 seconds. A page waits a little longer, so that it causes no further insert.
_PAGE_SECONDS_OF_STEADY_SPANS = 16.0
# A signal is steady after this time without a longer gap. SDKs send spans every five seconds.
_STEADY_SECONDS, _MAX_GAP_SECONDS = 30.0, 10.0
_PRESENT_SECONDS = 15  # a range that ends earlier gets only late data


class Need(NamedTuple):
    """The data that can change the answer of a query. until: in unix nanoseconds.

    range_end: the end of the range that the query asks about. Unlike with `until`, later data may matter too.
    newest: the signals whose data is needed however new it is. That of the others must be as old as `segment_age`.
    """

    trace_ids: Collection[bytes] = ()
    tenant: str | None = None
    until: int | None = None
    range_end: int | None = None
    newest: Collection[str] = ()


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

    catch_up: function that stores the recent data of some signals, and waits at most some seconds for this. It does
    so only if that data is needed, and returns whether it is.
    idle_segment_age: seconds for which data is collected before an insert while nothing reads it, or None if other
    processes answer queries too.
    """

    def __init__(
        self,
        catch_up: Callable[[Collection[str], float, Need], Awaitable[bool]],
        idle_segment_age: float | None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._catch_up = catch_up
        self._idle_segment_age = idle_segment_age
        self._clock = clock
        self._open_pages = 0
        self._eager_until = clock() + _EAGER_SECONDS
        self._next_job_reads: dict[str, float] = {}
        self._job_waits: dict[str, asyncio.Event] = {}
        self._flows: dict[tuple[str, str | None], _Flow] = {}  # by signal and tenant; None stands for all tenants

    @property
    def _is_eager(self) -> bool:
        return self._idle_segment_age is None or self._clock() < self._eager_until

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
        for key in ((signal, tenant), (signal, None)):
            flow = self._flows.get(key)
            self._flows[key] = _Flow(flow.first if flow and flow.continues_at(now) else now, now)

    def steady_signals(self, tenant: str | None = None) -> set[str]:
        """Return the signals of a tenant, or of all, whose newest data continues a flow, most of which is stored."""
        return {signal for (signal, owner), flow in self._flows.items() if owner == tenant and flow.is_steady}

    @contextmanager
    def track_page(self) -> Iterator[None]:
        """Count an open page within this context."""
        self._open_pages += 1
        try:
            yield
        finally:
            self._open_pages -= 1

    @asynccontextmanager
    async def track_query(self, signals: Collection[str], need: Need, *, is_live: bool = False) -> AsyncIterator[bool]:
        """Store the recent data that a query needs, and wait some seconds for it. Yield False if it needs none."""
        if signals and need.trace_ids:
            # Without the insert, the answer would be that there is no such trace. Other traces do not wait at all.
            yield await self._catch_up(signals, _LONG_CATCH_UP_SECONDS, need)
        elif not signals or self._idle_segment_age is None or (is_live and self._is_eager):
            yield True
        else:
            yield await self._catch_up(signals, _CATCH_UP_SECONDS, need if is_live else self._refine(need, signals))

    def _refine(self, need: Need, signals: Collection[str]) -> Need:
        """Ask less of steady flows if a query reads the present. Otherwise each such query would cause an insert.

        It then needs neither their newest data, nor that of the time by which a rollup widens its range. At 12:00:50:

            range ends   rollup ends   a steady flow is stored if the WAL has
            11:58:10     11:59:00      a span before 11:59:00
            12:00:10     12:01:00      a span before 12:00:10
            12:00:50     12:01:00      a span before 12:01:00, and data that is as old as `segment_age`
        """
        end = need.range_end if need.until is None else need.until
        if _is_past(end):
            return need._replace(newest=signals)
        unsteady = set(signals) - self.steady_signals(need.tenant)
        if need.until is not None and _is_past(need.range_end) and not unsteady:
            return need._replace(until=need.range_end, newest=signals)
        return need._replace(newest=unsteady)

    async def store_recent_data(self, signals: Collection[str]) -> None:
        """Store the signals that no job has asked for in the last five seconds, and wait up to ten seconds for them."""
        now = self._clock()
        due = [signal for signal in signals if now >= self._next_job_reads.get(signal, now)]
        self._next_job_reads |= dict.fromkeys(due, now + _PAGE_SECONDS)
        # Another job may have asked for the other signals so recently that they are not stored yet.
        other_waits = [wait for signal, wait in self._job_waits.items() if signal in signals and signal not in due]
        if due and not self._is_eager:
            has_ended = asyncio.Event()
            self._job_waits |= dict.fromkeys(due, has_ended)
            try:
                await self._catch_up(due, _LONG_CATCH_UP_SECONDS, Need())
            finally:
                has_ended.set()
        for other_wait in other_waits:
            await other_wait.wait()


def _is_past(end: int | None) -> bool:
    return end is not None and end < time.time_ns() - _PRESENT_SECONDS * SECOND_NS

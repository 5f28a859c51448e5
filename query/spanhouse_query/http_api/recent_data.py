"""The wait of a request for data that the collector of its process has acknowledged, but not stored yet.

An insert takes longer than most queries, so a request waits only for data that can change its answer. At 12:00:30, let
the oldest span in the WAL have started at 12:00:20:

    request                  first waits for     then waits for               result
    search until now         all spans           -                            an insert
    search until 12:00:00    spans before that   spans of the found traces    usually none
    services until 12:00:10  spans before that   spans before 12:01:00        an insert, because rollups have minutes

The reader learns what is still missing afterwards, and the response reports it.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable
from dataclasses import dataclass

from spanhouse_runtime.unstored_data import Need, Unstored

type StoreForQuery = Callable[[Need, float], Awaitable[Unstored]]
"""Stores the data that a query needs, and waits at most some seconds for this."""

_NOTHING = Need(signals=())


@dataclass(slots=True)
class RecentData:
    """store_for_query: None if there is nothing to wait for, or nothing more. seconds: the limit of a wait."""

    store_for_query: StoreForQuery | None = None
    need: Need = _NOTHING
    seconds: float = 0.0
    report: Callable[[Unstored], None] = lambda _: None

    async def store(self, *, until: int | None = None, trace_ids: Iterable[str] = ()) -> bool:
        """Wait for the data before a time, or of some traces, or else for all. Return whether this stored any."""
        if self.store_for_query is None or not self.need.signals:
            return False
        need = self.need._replace(until=until, trace_ids=set(map(bytes.fromhex, trace_ids)))
        unstored = await self.store_for_query(need, self.seconds)
        self.report(unstored)
        if unstored.is_overdue or (until is None and not need.trace_ids):
            self.store_for_query = None
        return unstored.was_found and unstored.since is None

    async def read_traces[Result](
        self, search: Callable[[], Awaitable[Result]], list_ids: Callable[[Result], Collection[str]]
    ) -> Result:
        """Run a search, and repeat it if the traces that it finds had further spans to store."""
        result = await search()
        trace_ids = list_ids(result)
        return await search() if trace_ids and await self.store(trace_ids=trace_ids) else result

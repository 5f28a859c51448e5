"""The wait of a request for data that the collector of its process has acknowledged, but not stored yet.

An insert takes longer than most queries, so a request waits only for data that can change its answer. At 12:00:30, let
the oldest span in the WAL have started at 12:00:20:

    request                  first waits for     then waits for               result
    search until now         all spans           -                            an insert
    search until 12:00:00    spans before that   spans of the found traces    usually none
    services until 12:00:10  spans before that   spans before 12:01:00        an insert, because rollups have minutes

Under a steady flow, the collector leaves out the second wait of the last request (`QueryActivity`).
"""

from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Protocol


class TrackQuery(Protocol):
    """Stores recent data when it is entered, and yields False if the query needs none of it."""

    def __call__(
        self,
        signals: Collection[str],
        trace_ids: Collection[bytes],
        *,
        tenant: str,
        until: int | None,
        range_end: int | None,
        is_live: bool,
    ) -> AbstractAsyncContextManager[bool]: ...


@dataclass(slots=True)
class RecentData:
    """track_query: None if there is nothing to wait for, or nothing more."""

    track_query: TrackQuery | None = None
    tenant: str = ""
    signals: Collection[str] = ()
    is_live: bool = False
    range_end: int | None = None

    async def store(self, *, until: int | None = None, trace_ids: Iterable[str] = ()) -> bool:
        """Wait for the data before a time, or of some traces, or else for all. Return whether there was any."""
        if self.track_query is None:
            return False
        ids = set(map(bytes.fromhex, trace_ids))
        async with self.track_query(
            self.signals, ids, tenant=self.tenant, until=until, range_end=self.range_end, is_live=self.is_live
        ) as found:
            # All waiting data is stored at once. Under a steady flow, each further wait would find more.
            if found or (until is None and not ids):
                self.track_query = None
            return found

    async def read_traces[Result](
        self, search: Callable[[], Awaitable[Result]], list_ids: Callable[[Result], Collection[str]]
    ) -> Result:
        """Run a search, and repeat it if the traces that it finds had further spans to store."""
        result = await search()
        trace_ids = list_ids(result)
        return await search() if trace_ids and await self.store(trace_ids=trace_ids) else result

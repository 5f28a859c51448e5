"""How collectors tell the leader that the reports of agents wait in their WALs."""

from collections.abc import Callable

from spanhouse_runtime.periodic import Job
from spanhouse_storage import Store
from spanhouse_storage.leases.keepers import LEASE_LIMITS
from spanhouse_storage.leases.lease import Lease

MAX_BACKLOG_SECONDS = 20.0
BACKLOG_LEASE = "backlog"
"""The lease that one of the collectors with a backlog renews. So a new epoch means that there is a backlog."""

_INTERVAL_SECONDS = 5.0


class BacklogAnnouncer:
    """Announces the backlog of a collector. backlog: function that returns for how many seconds its data has waited."""

    def __init__(self, store: Store, backlog: Callable[[], float]) -> None:
        self._lease = Lease(store.open_pool(1, LEASE_LIMITS), BACKLOG_LEASE)
        self._backlog = backlog

    async def run(self) -> None:
        await Job("announce the backlog of metrics", self.announce).repeat(_INTERVAL_SECONDS)

    async def announce(self) -> None:
        if self._backlog() <= MAX_BACKLOG_SECONDS:
            await self._lease.release()
        else:
            await self._lease.read()
            await self._lease.acquire()

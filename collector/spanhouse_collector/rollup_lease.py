"""The lease with which the collectors of a store elect the one that computes rollups."""

import logging
import time

import anyio
from prometheus_client import Gauge
from spanhouse_storage import Store
from spanhouse_storage.leases.keepers import LEASE_LIMITS, LeaseKeeper
from spanhouse_storage.leases.lease import HOLD_SECONDS

from spanhouse_collector.background_job import BackgroundJob

logger = logging.getLogger(__name__)

_INTERVAL = 1.5
_RENEWAL_SECONDS = 4.0
_RELEASE_SECONDS = 2.0
_CLEAN_UP_SECONDS = 86_400.0


class RollupLease(BackgroundJob):
    """Takes the lease `rollup` when it is available, and renews it. The embedded engine needs none.

    Two leaders at a time only waste work: they compute the same rows, and only one can begin a correction.
    """

    def __init__(self, store: Store, leading: Gauge) -> None:
        super().__init__("renew the lease of rollups", _INTERVAL, store, LEASE_LIMITS)
        # Rollups only use the clock of ClickHouse.
        self._lease = LeaseKeeper(store.open_pool(1, LEASE_LIMITS), "rollup", checks_clock=False)
        self._next_clean_up = 0.0
        leading.set_function(lambda: self.is_leading)

    @property
    def is_leading(self) -> bool:
        return self._store.is_embedded or self._lease.is_leading

    @property
    def has_leader(self) -> bool:
        return self._store.is_embedded or bool(self._lease.leader)

    def is_due(self) -> bool:
        return not self._store.is_embedded and self._lease.seconds_left <= HOLD_SECONDS - _RENEWAL_SECONDS

    async def step(self) -> None:
        if not self.is_due():
            return
        if await self._lease.keep():
            logger.info("this collector computes the rollups")
        elif self.is_leading and time.monotonic() >= self._next_clean_up:
            self._next_clean_up = time.monotonic() + _CLEAN_UP_SECONDS
            await self._lease.delete_old_epochs(self._store.queries)

    async def release(self) -> None:
        """Let another collector lead at once. Call this after `run` has ended."""
        with anyio.move_on_after(_RELEASE_SECONDS):
            await self._lease.step_down()

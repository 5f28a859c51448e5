"""The leases that a move holds: one against a second move, and that of rollups, so that they wait for the history."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress

import anyio

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.errors import StoreError
from spanhouse_storage.leases import HOLD_SECONDS, Lease
from spanhouse_storage.store import Store

_RENEWAL_SECONDS = 3.0
_POLL_SECONDS = 0.5


class Leadership:
    """A context manager that holds the leases while `renew` is called every few seconds. Raises StoreError."""

    def __init__(self, store: Store, report: Callable[[str], None]) -> None:
        pool = store.open_pool(1, QueryLimits(seconds=30, threads=1))
        self._move = Lease(pool, "promote", checks_clock=False)
        self._rollup = Lease(pool, "rollup", checks_clock=False)
        self._report = report
        self._rollups_end = 0.0

    def __enter__(self) -> Leadership:
        anyio.run(self._acquire)
        self.renew()
        return self

    def __exit__(self, *_: object) -> None:
        with suppress(StoreError):
            anyio.run(self._rollup.release)
            anyio.run(self._move.release)

    def renew(self) -> None:
        if min(self._move.seconds_left, self._rollup.seconds_left) < HOLD_SECONDS - _RENEWAL_SECONDS:
            anyio.run(self._renew)

    def wait_for_rollups(self) -> None:
        """Block until no collector takes itself for the leader."""
        self.renew()
        while time.monotonic() < self._rollups_end:
            time.sleep(_POLL_SECONDS)
            self.renew()

    async def _acquire(self) -> None:
        await self._move.read()
        epoch = self._move.latest.number
        if self._move.leader:
            self._report("Waiting until an earlier run has ended.")
        while not await self._move.acquire():
            if self._move.latest.number > epoch and not self._move.latest.is_released:
                raise StoreError(f"another `spanhouse promote` is running, as {self._move.latest.holder}")
            await anyio.sleep(_POLL_SECONDS)
            await self._move.read()

    async def _renew(self) -> None:
        if not await self._move.renew() and not self._move.is_held:
            raise StoreError(f"another `spanhouse promote` has taken over, as {self._move.latest.holder}")
        while True:  # a claim of the next epoch takes the lease from a running collector
            await self._rollup.read()
            latest = self._rollup.latest
            if await self._rollup.renew():
                break
        if not latest.is_released and latest.holder != self._rollup.holder:
            self._rollups_end = time.monotonic() + HOLD_SECONDS

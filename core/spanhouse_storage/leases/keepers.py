"""Ways to keep a lease: from a periodic job, during a block, and between blocking steps. All raise StoreError."""

import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import Self

import anyio
from spanhouse_runtime.background import start_task, stop_tasks
from spanhouse_runtime.periodic import Job

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.errors import StoreError
from spanhouse_storage.leases.lease import HOLD_SECONDS, Lease
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.store import Store

LEASE_LIMITS = QueryLimits(seconds=30, threads=1)
POLL_SECONDS = 0.5
DELETION_LEASE = "deletion"
_RENEWAL_SECONDS = 2.0


class LeaseKeeper(Lease):
    """A lease for which a process competes as long as it runs. Call `keep` every few seconds."""

    @property
    def is_leading(self) -> bool:
        return self.seconds_left > 0

    async def keep(self) -> bool:
        """Acquire or renew the lease unless another process has it. Return whether this process has begun to lead."""
        was_leading = self.is_leading
        if not was_leading and not self._is_only_process:
            await self.read()
        return await self.acquire() and not was_leading

    async def step_down(self) -> None:
        """Release the lease. If the store fails, the lease expires instead."""
        with suppress(StoreError):
            await self.release()


@asynccontextmanager
async def renewing(lease: LeaseKeeper) -> AsyncIterator[None]:
    """Keep an acquired lease during a block, and then release it."""
    job = Job(f"renew the lease {lease.name!r}", lease.keep)
    renewal = start_task(job.repeat(_RENEWAL_SECONDS, delay=_RENEWAL_SECONDS), job.task)
    try:
        yield
    finally:
        await stop_tasks(renewal)
        await lease.step_down()


@asynccontextmanager
async def holding(
    pool: QueryPool, name: str, before_wait: Callable[[], None] = lambda: None
) -> AsyncIterator[LeaseKeeper]:
    """Wait until no other process has a lease, and keep it during a block."""
    lease = LeaseKeeper(pool, name, checks_clock=False)
    if not await lease.keep():
        before_wait()
        while not await lease.keep():  # noqa: ASYNC110 - another process
            await anyio.sleep(POLL_SECONDS)
    async with renewing(lease):
        yield lease


class BlockingLeaseKeeper:
    """A lease for work that only one process may do at a time. The context manager releases it."""

    def __init__(self, store: Store, name: str) -> None:
        self._pool = store.open_pool(1, LEASE_LIMITS)
        self.lease = LeaseKeeper(self._pool, name, checks_clock=False)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        anyio.run(self.lease.step_down)
        self._pool.close()

    @property
    def needs_renewal(self) -> bool:
        return self.lease.seconds_left < HOLD_SECONDS - _RENEWAL_SECONDS

    def hold(self, before_wait: Callable[[], None] = lambda: None) -> None:
        """Acquire or renew the lease, and wait while another process has it. Call this before each step."""
        while self.needs_renewal:
            anyio.run(self.lease.read)
            if anyio.run(self.lease.acquire):
                return
            before_wait()
            time.sleep(POLL_SECONDS)

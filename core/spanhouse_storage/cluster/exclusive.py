"""A lease for blocking work that only one process of a cluster may do at a time."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import anyio

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.errors import StoreError
from spanhouse_storage.leases import HOLD_SECONDS, Lease
from spanhouse_storage.store import Store

_POLL_SECONDS = 0.5


@contextmanager
def exclusively(store: Store, name: str) -> Iterator[Callable[[], None]]:
    """Wait for a lease, and provide the function that keeps it, to be called before each step. Raises StoreError."""
    pool = store.open_pool(1, QueryLimits(seconds=30, threads=1))
    lease = Lease(pool, name, checks_clock=False)

    def hold() -> None:
        while lease.seconds_left < HOLD_SECONDS - 2:
            anyio.run(lease.read)
            if anyio.run(lease.acquire):
                return
            time.sleep(_POLL_SECONDS)

    try:
        hold()
        yield hold
    finally:
        with suppress(StoreError):
            anyio.run(lease.release)
        pool.close()

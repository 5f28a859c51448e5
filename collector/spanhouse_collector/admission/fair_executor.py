"""Worker threads that process request bodies, shared fairly between tenants and between small and large bodies.

Decompression, conversion and validation need CPU time, and Python runs one thread at a time.
"""

import asyncio
from collections import defaultdict, deque
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from anyio import to_thread

_SIZE_LIMITS = (1 << 18, 1 << 22)


class FairExecutor:
    """Runs functions on request bodies in worker threads.

    Each function runs for at most one small, one medium and one large body at the same time, so small bodies never wait
    for large ones. Tenants take turns, so no tenant waits until all requests of another tenant are done.
    """

    def __init__(self) -> None:
        self._lanes: defaultdict[tuple[object, int], _Lane] = defaultdict(_Lane)

    async def run[**P, T](
        self, tenant: str, size: int, function: Callable[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call `function` in a worker thread and return its result. size: bytes of the body that it processes."""
        lane = self._lanes[function, sum(size > limit for limit in _SIZE_LIMITS)]
        async with lane.turn(tenant):
            return await to_thread.run_sync(lambda: function(*args, **kwargs))


class _Lane:
    """A lock for which tenants wait in turns. All callers must use the same event loop."""

    def __init__(self) -> None:
        self._is_busy = False
        self._queues: dict[str, deque[asyncio.Future[None]]] = {}

    @asynccontextmanager
    async def turn(self, tenant: str) -> AsyncIterator[None]:
        if self._is_busy:
            await self._wait(tenant)
        self._is_busy = True
        try:
            yield
        finally:
            self._release()

    async def _wait(self, tenant: str) -> None:
        turn = asyncio.get_running_loop().create_future()
        self._queues.setdefault(tenant, deque()).append(turn)
        try:
            await turn
        except asyncio.CancelledError:
            if not turn.cancelled():  # the lock was passed on to this task before the cancellation
                self._release()
            raise

    def _release(self) -> None:
        """Pass the lock on to the tenant that has waited longest. Its other requests go behind those of all tenants."""
        while self._queues:
            tenant = next(iter(self._queues))
            queue = self._queues.pop(tenant)
            turn = queue.popleft()
            if queue:
                self._queues[tenant] = queue
            if not turn.done():
                turn.set_result(None)
                return
        self._is_busy = False

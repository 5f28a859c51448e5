"""Worker threads that process request bodies, shared fairly between tenants and between small and large bodies.

Decompression, conversion and validation need CPU time, and Python runs one thread at a time.
"""

from collections import defaultdict
from collections.abc import Callable

from anyio import to_thread
from spanhouse_runtime.turns import Turns

_SIZE_LIMITS = (1 << 18, 1 << 22)


class FairExecutor:
    """Runs functions on request bodies in worker threads.

    Each function runs for at most one small, one medium and one large body at the same time, so small bodies never wait
    for large ones. Tenants take turns, so no tenant waits until all requests of another tenant are done.
    """

    def __init__(self) -> None:
        self._lanes: defaultdict[tuple[object, int], Turns] = defaultdict(lambda: Turns(1))

    async def run[**P, T](
        self, tenant: str, size: int, function: Callable[P, T], *args: P.args, **kwargs: P.kwargs
    ) -> T:
        """Call `function` in a worker thread and return its result. size: bytes of the body that it processes."""
        lane = self._lanes[function, sum(size > limit for limit in _SIZE_LIMITS)]
        async with lane.take(tenant):
            return await to_thread.run_sync(lambda: function(*args, **kwargs))

"""Cache of query results that later requests can reuse.

With this cache, a service map of an hour takes a third of the CPU time. ClickHouse's own query cache does not help,
because the time range of live queries moves.
"""

import asyncio
import math
import time
from collections import OrderedDict
from collections.abc import AsyncIterator, Awaitable, Callable, Hashable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from typing import Any, cast
from weakref import WeakValueDictionary

import anyio
from spanhouse_runtime.resources import own_resources
from spanhouse_runtime.units import MINUTE_NS
from spanhouse_storage import Store

_MAX_BYTES = own_resources().scale(64 << 20, full_memory=2 << 30)
_BYTES_PER_CHARACTER = 6  # of small values in memory, compared with their text
_MAX_WAIT_SECONDS = 2.0  # while the store hangs, the timeouts of waiting requests must not add up
ENTRY_OVERHEAD = 1024
"""Bytes that an entry takes in addition to its data."""


@dataclass(frozen=True, slots=True)
class _Entry:
    value: Any
    version: Hashable
    expiry: float
    size: int


class QueryCache:
    """Cache of query results with a limited size in bytes. The least recently used entries are removed first.

    Queries use the cache through a TenantCache. A large value should report its size as `nbytes`.
    """

    def __init__(self, max_bytes: int = _MAX_BYTES, clock: Callable[[], float] = time.monotonic) -> None:
        self._max_bytes = max_bytes
        self._clock = clock
        self._bytes = 0
        self._entries: OrderedDict[Hashable, _Entry] = OrderedDict()
        self._locks: WeakValueDictionary[Hashable, asyncio.Lock] = WeakValueDictionary()

    def lock(self, key: Hashable) -> asyncio.Lock:
        return self._locks.setdefault(key, asyncio.Lock())

    def find(self, key: Hashable, version: Hashable = None) -> _Entry | None:
        """Return the entry of a key, unless it has another version or has expired."""
        entry = self._entries.get(key)
        if entry is None or entry.version != version or entry.expiry <= self._clock():
            return None
        self._entries.move_to_end(key)
        return entry

    def put(self, key: Hashable, value: object, version: Hashable = None, lag: float = 0) -> None:
        """Cache a value instead of the key's earlier one, unless it is larger than the whole cache.

        lag: seconds for which a replica may lack the data of a version that another replica has shown. A value that
        was loaded within this time may be incomplete, so it expires at the end. Later values never expire.
        """
        size = _entry_size(key, value)
        if size > self._max_bytes:
            return
        now, old = self._clock(), self._entries.pop(key, None)
        if old is not None:
            self._bytes -= old.size
        complete_from = old.expiry if old is not None and old.version == version else now + lag
        self._entries[key] = _Entry(value, version, complete_from if now < complete_from else math.inf, size)
        self._bytes += size
        while self._bytes > self._max_bytes:
            _, oldest = self._entries.popitem(last=False)
            self._bytes -= oldest.size


@dataclass(frozen=True, slots=True)
class TenantCache:
    """The entries of one tenant in a QueryCache, for one request. Callers must not change cached values.

    A key must contain all arguments of its query. `get` and `put` are for what `read` cannot do: batches, results that
    build on earlier ones, and results that are cached only if they are complete.

    scope: the tenant, and whatever else all its entries depend on. now: in unix nanoseconds. lag: see `QueryCache.put`.
    filter_tables: those that decide which rows of any table are visible.
    """

    shared: QueryCache
    store: Store
    scope: Hashable
    now: int
    lag: float = 0
    filter_tables: Sequence[str] = ()

    async def read[T](
        self, key: Hashable, load: Callable[[], Awaitable[T]], *, tables: Sequence[str] = (), version: Hashable = None
    ) -> T:
        """Return the cached result of `load`, or call it. It is always called if the version is unknown.

        tables: those that `load` reads. The result then lasts at most until the end of the minute, because rows expire
        without a write.
        version: a value that changes with the data. The default is the write count of `tables`, which a server lacks.
        """
        if version is None and tables:
            version = self.store.write_count(*tables, *self.filter_tables)
        if version is None:
            return await load()
        if tables:
            version = version, self.now // MINUTE_NS
        async with self.take_turn((key, version)):
            if entry := self.shared.find((self.scope, key), version):
                return cast(T, entry.value)
            value = await load()
            self.put(key, value, version)
            return value

    @asynccontextmanager
    async def take_turn(self, key: Hashable) -> AsyncIterator[None]:
        """Wait for other requests that find or load the same entry, so that it is loaded once."""
        async with AsyncExitStack() as stack:
            with anyio.move_on_after(_MAX_WAIT_SECONDS):
                await stack.enter_async_context(self.shared.lock((self.scope, key)))
            yield

    def get[T](self, key: Hashable, value_type: type[T], version: Hashable = None) -> T | None:
        """Return the cached value of a key, or None if there is no value of this type and version."""
        entry = self.shared.find((self.scope, key), version)
        return entry.value if entry and isinstance(entry.value, value_type) else None

    def put(self, key: Hashable, value: object, version: Hashable = None) -> None:
        self.shared.put((self.scope, key), value, version, self.lag)


def _entry_size(key: Hashable, value: Any) -> int:
    size: int = value.nbytes if hasattr(value, "nbytes") else _BYTES_PER_CHARACTER * len(repr(value))
    # Keys count too: they may contain long names that clients sent.
    return size + ENTRY_OVERHEAD + 4 * len(repr(key))

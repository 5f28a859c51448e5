"""Cache of query results that later requests can reuse.

With this cache, a service map of an hour takes a third of the CPU time. ClickHouse's own query cache does not help,
because the time range of live queries moves.
"""

from __future__ import annotations

import math
import time
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass
from typing import Generic, Protocol, TypeVar

import numpy as np
from spanhouse_runtime.resources import own_resources

_MAX_BYTES = own_resources().scale(64 << 20, full_memory=2 << 30)
_BYTES_PER_CHARACTER = 6  # of small values in memory, compared with their text
ENTRY_OVERHEAD = 1024
"""Bytes that an entry takes in addition to its data."""


class Sized(Protocol):
    """A value that reports its size in memory."""

    @property
    def nbytes(self) -> int:
        """Size in bytes."""


V = TypeVar("V", bound=Sized)
T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class CachedValue(Generic[T]):
    """An array, or a small value that does not report its size."""

    value: T

    @property
    def nbytes(self) -> int:
        return self.value.nbytes if isinstance(self.value, np.ndarray) else _BYTES_PER_CHARACTER * len(repr(self.value))


@dataclass(frozen=True, slots=True)
class _Entry:
    value: Sized
    version: Hashable
    expiry: float


class QueryCache:
    """Cache of query results with a limited size in bytes. The least recently used entries are removed first.

    The key must contain all arguments of the query. The key or the entry's version must change with the stored data.
    Queries use the cache through a TenantCache.
    """

    def __init__(self, max_bytes: int = _MAX_BYTES, clock: Callable[[], float] = time.monotonic) -> None:
        self._max_bytes = max_bytes
        self._clock = clock
        self._bytes = 0
        self._entries: OrderedDict[Hashable, _Entry] = OrderedDict()

    async def get_or_load(
        self, key: Hashable, value_type: type[V], load: Callable[[], Awaitable[V]], lag: float = 0
    ) -> V:
        """Return the cached value of a key. If there is none, call `load` and cache the result."""
        value = self.get(key, value_type)
        if value is None:
            value = await load()
            self.put(key, value, lag=lag)
        return value

    def get(self, key: Hashable, value_type: type[V], version: Hashable = None) -> V | None:
        """Return the cached value of a key, or None if there is no value of this type and version."""
        entry = self._entries.get(key)
        if entry is None or not isinstance(entry.value, value_type):
            return None
        if entry.version != version or entry.expiry <= self._clock():
            return None
        self._entries.move_to_end(key)
        return entry.value

    def put(self, key: Hashable, value: Sized, version: Hashable = None, lag: float = 0) -> None:
        """Cache a value instead of the key's earlier one, unless it is larger than the whole cache.

        lag: seconds for which a replica may lack the data of a version that another replica has shown. A value that
        was loaded within this time may be incomplete, so it expires at the end. Later values never expire.
        """
        size = _entry_size(key, value)
        if size > self._max_bytes:
            return
        now, old = self._clock(), self._entries.pop(key, None)
        if old is not None:
            self._bytes -= _entry_size(key, old.value)
        complete_from = old.expiry if old is not None and old.version == version else now + lag
        self._entries[key] = _Entry(value, version, complete_from if now < complete_from else math.inf)
        self._bytes += size
        while self._bytes > self._max_bytes:
            oldest_key, oldest = self._entries.popitem(last=False)
            self._bytes -= _entry_size(oldest_key, oldest.value)


@dataclass(frozen=True, slots=True)
class TenantCache:
    """The entries of one tenant in a QueryCache, whose methods it has. It adds the scope to each key, and the lag.

    scope: the tenant, and whatever else all its entries depend on.
    """

    shared: QueryCache
    scope: Hashable
    lag: float = 0

    async def get_or_load(self, key: Hashable, value_type: type[V], load: Callable[[], Awaitable[V]]) -> V:
        return await self.shared.get_or_load((self.scope, key), value_type, load, self.lag)

    async def get_or_read(self, key: Hashable, version: Hashable, read: Callable[[], Awaitable[T]]) -> T:
        """Return a version of a value that fits into a CachedValue. If it is not cached, call `read`."""
        cached: CachedValue[T] | None = self.get(key, CachedValue, version)
        if cached is None:
            cached = CachedValue(await read())
            self.put(key, cached, version)
        return cached.value

    def get(self, key: Hashable, value_type: type[V], version: Hashable = None) -> V | None:
        return self.shared.get((self.scope, key), value_type, version)

    def put(self, key: Hashable, value: Sized, version: Hashable = None) -> None:
        self.shared.put((self.scope, key), value, version, self.lag)


def _entry_size(key: Hashable, value: Sized) -> int:
    # Keys count too: they may contain long names that clients sent.
    return value.nbytes + ENTRY_OVERHEAD + 4 * len(repr(key))

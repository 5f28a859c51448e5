from __future__ import annotations

from dataclasses import dataclass
from types import SimpleNamespace

import anyio
import pytest
from spanhouse_query.store_access import query_cache
from spanhouse_query.store_access.query_cache import ENTRY_OVERHEAD, QueryCache, TenantCache
from spanhouse_runtime.units import SECOND_NS


@dataclass
class Value:
    nbytes: int


def of_tenant(cache, *, writes=None, second=0, lag=0):
    return TenantCache(cache, SimpleNamespace(write_count=lambda *_: writes), "tenant", second * SECOND_NS, lag)


async def loaded_keys(cache, keys, size=100_000):
    """Get each key from the cache and return those that had to be loaded."""
    loaded = []
    for key in keys:

        async def load(key=key):
            loaded.append(key)
            return Value(size)

        assert (await of_tenant(cache).read(key, load, version=1)).nbytes == size
    return loaded


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.mark.anyio
async def test_least_recently_used_entry_is_evicted_first():
    cache = QueryCache(250_000)

    assert await loaded_keys(cache, [1, 2, 1, 3]) == [1, 2, 3]
    assert await loaded_keys(cache, [1, 3]) == []
    assert await loaded_keys(cache, [2]) == [2]


@pytest.mark.anyio
async def test_value_larger_than_cache_is_not_cached():
    assert await loaded_keys(QueryCache(20_000), [1, 1], size=20_000) == [1, 1]


@pytest.mark.anyio
async def test_empty_values_are_evicted_too():
    cache = QueryCache(10 * ENTRY_OVERHEAD)

    assert await loaded_keys(cache, range(100), size=0) == list(range(100))
    assert await loaded_keys(cache, [0, 99], size=0) == [0]


@pytest.mark.anyio
@pytest.mark.parametrize(
    ("arguments", "writes", "expected"),
    [
        ({"tables": ["spans"]}, [0, 0, 1, 1], [0, 59, 60]),
        ({"tables": ["spans"]}, [None] * 4, [0, 30, 59, 60]),
        ({"tables": ["spans"], "version": 0}, [0, 1, None, None], [0, 60]),
        ({"version": 0}, [0, 1, 2, 3], [0]),
        ({}, [0] * 4, [0, 30, 59, 60]),
    ],
    ids=["write counts", "server", "version of tables", "only a version", "unknown version"],
)
async def test_read_loads_when_the_data_may_have_changed(arguments, writes, expected):
    cache, loads = QueryCache(), []
    for second, count in zip([0, 30, 59, 60], writes, strict=True):

        async def load(second=second):
            loads.append(second)

        await of_tenant(cache, writes=count, second=second).read("key", load, **arguments)

    assert loads == expected


def test_size_of_a_plain_value_is_estimated():
    cache = of_tenant(QueryCache(20_000))
    cache.put("short", ["name"])
    cache.put("long", ["name" * 5000])

    assert (cache.get("short", list), cache.get("long", list)) == (["name"], None)


def test_value_of_another_version_is_not_returned():
    cache = of_tenant(QueryCache())
    cache.put("key", Value(1), version=1)

    assert (cache.get("key", Value, 1), cache.get("key", Value, 2)) == (Value(1), None)


def test_value_that_a_lagging_replica_may_have_returned_is_loaded_once_more():
    now = 0
    cache, loads = of_tenant(QueryCache(clock=lambda: now), lag=30), []
    for now, version in [(0, 1), (29, 1), (30, 1), (999, 1), (1000, 2), (2000, 3), (2029, 3), (2030, 3), (9999, 3)]:
        if cache.get("key", Value, version) is None:
            loads.append(now)
            cache.put("key", Value(1), version)

    assert loads == [0, 30, 1000, 2000, 2030]


@pytest.mark.anyio
@pytest.mark.parametrize(("max_wait", "expected_loads"), [(600, 1), (0.01, 3)])
async def test_concurrent_requests_share_a_load_unless_it_hangs(monkeypatch, max_wait, expected_loads):
    monkeypatch.setattr(query_cache, "_MAX_WAIT_SECONDS", max_wait)
    cache, loads, has_answer = of_tenant(QueryCache()), [], anyio.Event()

    async def load():
        loads.append(1)
        await has_answer.wait()

    async with anyio.create_task_group() as tasks:
        for _ in range(3):
            tasks.start_soon(lambda: cache.read("key", load, version=1))
        await anyio.wait_all_tasks_blocked()
        await anyio.sleep(0.01)
        await anyio.wait_all_tasks_blocked()
        has_answer.set()

    assert len(loads) == expected_loads

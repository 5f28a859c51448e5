"""The cache of credentials while the store is slow."""

import asyncio
from types import SimpleNamespace

import pytest
from spanhouse_access.credential_cache import MAX_AGE, CredentialCache
from spanhouse_storage import QueryCancelled, StoreUnavailable

pytestmark = pytest.mark.anyio


class SlowUsers:
    """reads: the names and the future result of each read, which the test completes."""

    def __init__(self):
        self.now, self.reads = 0, []
        self._cache = CredentialCache(self, SimpleNamespace(), lambda: self.now)

    async def get_all(self, names):
        self.reads.append((names, result := asyncio.Future()))
        return [await result] * len(names)

    async def ask(self, *names):
        requests = [asyncio.create_task(self._cache.user(name)) for name in names]
        await settle()
        return requests


async def settle():
    for _ in range(10):
        await asyncio.sleep(0)


async def test_hanging_read_delays_no_other_name():
    users = SlowUsers()
    hanging, other = await users.ask("a", "b")

    assert [names for names, _ in users.reads] == [["a"], ["b"]]
    users.reads[1][1].set_result("active")
    assert await other == "active"
    hanging.cancel()


async def test_waiting_requests_share_an_error():
    users = SlowUsers()
    requests = await users.ask("a", "a", "a")

    users.reads[0][1].set_exception(StoreUnavailable("timeout"))
    await settle()

    assert [type(request.exception()) for request in requests] == [StoreUnavailable] * 3


async def test_slow_read_serves_only_the_requests_that_came_within_the_maximum_age():
    users = SlowUsers()
    early = await users.ask("a", "a", "a")
    users.now += MAX_AGE
    late = await users.ask("a", "a")

    for number, state in enumerate(["active", "deleted"]):
        users.reads[number][1].set_result(state)
        await settle()

    assert [request.result() for request in (*early, *late)] == ["active"] * 3 + ["deleted"] * 2


@pytest.mark.parametrize("client_leaves", [False, True])
async def test_waiting_request_reads_if_the_first_is_cancelled(client_leaves):
    users = SlowUsers()
    first, second = await users.ask("a", "a")

    if client_leaves:
        users.reads[0][1].set_exception(QueryCancelled())
    else:
        first.cancel()
    await asyncio.gather(first, return_exceptions=True)
    await settle()
    users.reads[1][1].set_result("active")

    assert await second == "active"

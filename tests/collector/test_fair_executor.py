import asyncio
import threading

import pytest
from spanhouse_collector.admission.fair_executor import FairExecutor

from tests.collector.conftest import wait_until

pytestmark = pytest.mark.anyio
MIB = 1 << 20


class BlockingWork:
    """Calls that block until they are released, and their names in the order in which they started."""

    def __init__(self):
        self.calls = []
        self._semaphore = threading.Semaphore(0)

    def run(self, name):
        self.calls.append(name)
        self._semaphore.acquire()
        return name

    def release(self, count=1):
        self._semaphore.release(count)

    async def wait_for_calls(self, count):
        await wait_until(lambda: len(self.calls) >= count)


async def test_small_bodies_do_not_wait_for_large_ones():
    executor, work = FairExecutor(), BlockingWork()
    large = asyncio.create_task(executor.run("a", 50 * MIB, work.run, "large"))
    await work.wait_for_calls(1)
    small = asyncio.create_task(executor.run("a", 1000, work.run, "small"))
    await work.wait_for_calls(2)
    work.release(2)
    assert await asyncio.gather(large, small) == ["large", "small"]


async def test_tenants_take_turns():
    executor, work = FairExecutor(), BlockingWork()
    names = ["a1", "a2", "a3", "a4", "b1", "b2"]
    tasks = [asyncio.create_task(executor.run(name[0], MIB, work.run, name)) for name in names]
    for number in range(1, 7):
        await work.wait_for_calls(number)
        assert len(work.calls) == number
        work.release()
    await asyncio.gather(*tasks)
    assert work.calls == ["a1", "b1", "a2", "b2", "a3", "a4"]


async def test_cancelled_task_passes_its_turn_on():
    executor, work = FairExecutor(), BlockingWork()
    first = asyncio.create_task(executor.run("a", MIB, work.run, "first"))
    await work.wait_for_calls(1)
    second = asyncio.create_task(executor.run("b", MIB, work.run, "second"))
    third = asyncio.create_task(executor.run("c", MIB, work.run, "third"))
    await asyncio.sleep(0)
    second.cancel()
    work.release(2)
    assert await asyncio.gather(first, third) == ["first", "third"]
    assert work.calls == ["first", "third"]

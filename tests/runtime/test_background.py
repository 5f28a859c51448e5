import asyncio
import gc
from contextlib import AsyncExitStack

import pytest
from spanhouse_runtime.background import BackgroundTasks, wait_shielded

pytestmark = pytest.mark.anyio


async def clean_up_after(event, steps):
    try:
        await asyncio.Event().wait()
    finally:
        await event.wait()
        steps.append("task ended")


async def test_task_ends_before_the_resource_that_it_uses_closes():
    steps, event = [], asyncio.Event()
    async with AsyncExitStack() as stack:
        stack.callback(steps.append, "store closed")
        BackgroundTasks(stack, lambda: 600).start(clean_up_after(event, steps), "reader")
        await asyncio.sleep(0)
        asyncio.get_running_loop().call_later(0.01, event.set)
    assert steps == ["task ended", "store closed"]


async def test_stuck_task_does_not_block_the_shutdown():
    event = asyncio.Event()
    async with AsyncExitStack() as stack:
        task = BackgroundTasks(stack, lambda: 0.01).start(clean_up_after(event, []), "reader")
        await asyncio.sleep(0)
    assert not task.done()
    event.set()
    await asyncio.wait([task])


async def test_failure_is_logged_at_once_and_a_cancellation_is_not(caplog):
    async def fail():
        raise KeyError("tenant")

    async with AsyncExitStack() as stack:
        tasks = BackgroundTasks(stack, lambda: 600)
        tasks.start(asyncio.Event().wait(), "clock")
        await asyncio.wait([tasks.start(fail(), "reader")])
        assert "KeyError: 'tenant'" in caplog.text
    assert caplog.messages == ["the background task reader has failed"]


async def test_shielded_work_outlasts_its_caller_and_its_error_is_not_logged():
    reports, work = [], asyncio.Future()
    asyncio.get_running_loop().set_exception_handler(lambda _, report: reports.append(report))
    caller = asyncio.create_task(wait_shielded(work))
    await asyncio.sleep(0)
    caller.cancel()
    await asyncio.wait([caller])

    work.set_exception(InterruptedError())  # it would refuse this after a cancellation
    await asyncio.sleep(0)
    del work, caller
    gc.collect()

    assert reports == []

import asyncio
from functools import partial

import anyio
import pytest
from spanhouse_collector import export_activity
from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.export_activity import ExportActivity
from spanhouse_storage import QueryLimits, StoreUnavailable

from tests.collector.conftest import wait_until
from tests.support.clock import Clock

pytestmark = pytest.mark.anyio


class CountingJob(BackgroundJob):
    def __init__(self):
        super().__init__("count", 0.001, None, QueryLimits())
        self.steps = 0
        self.fails = False

    async def step(self):
        self.steps += 1
        if self.fails:
            raise StoreUnavailable("down")


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def exports(clock):
    return ExportActivity(clock)


@pytest.fixture
async def job(exports):
    job = CountingJob()
    task = asyncio.create_task(job.run(partial(exports.wait_if_idle, 120)))
    yield job
    job.stop()
    await task


async def test_job_pauses_without_exports_and_continues_with_the_next(job, exports, clock, monkeypatch):
    monkeypatch.setattr(export_activity, "_MAX_WAIT_SECONDS", 3600)
    await wait_until(lambda: job.steps > 3)
    clock.now += 120
    await anyio.wait_all_tasks_blocked()  # a step may have begun
    steps = job.steps
    await asyncio.sleep(0.1)  # a hundred times the interval
    assert job.steps == steps
    exports.record()
    await wait_until(lambda: job.steps > steps + 3)


async def test_job_also_runs_without_exports(job, clock, monkeypatch):
    monkeypatch.setattr(export_activity, "_MAX_WAIT_SECONDS", 0.01)
    clock.now += 120
    steps = job.steps
    await wait_until(lambda: job.steps > steps + 3)


async def test_failed_step_is_repeated_without_exports(job, clock):
    job.fails = True
    first_steps = job.steps
    await wait_until(lambda: job.steps > first_steps)
    clock.now += 120
    steps = job.steps
    await wait_until(lambda: job.steps > steps + 3)

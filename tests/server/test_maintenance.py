import asyncio
import json
from types import SimpleNamespace

import pytest
from pydantic import BaseModel
from spanhouse_query.http_api.problems import Problem
from spanhouse_server.maintenance.maintenance import Maintenance

pytestmark = pytest.mark.anyio

WITH_EVENTS, WITH_JSON = SimpleNamespace(accept="text/event-stream"), SimpleNamespace(accept="*/*")


class Result(BaseModel):
    files: int


@pytest.fixture
def maintenance():
    return Maintenance(settings=None, store=None)


async def read_events(response):
    return [json.loads(line[5:]) async for line in response.body_iterator if line.startswith(b"data:")]


async def copy_files(report):
    await asyncio.to_thread(report, "Copying.")
    report("Checking.")
    return Result(files=2)


async def test_events_have_the_progress_and_then_the_result(maintenance):
    events = await read_events(await maintenance.run(WITH_EVENTS, "backup", copy_files))

    assert events == [{"progress": "Copying."}, {"progress": "Checking."}, {"result": {"files": 2}}]
    assert json.loads((await maintenance.run(WITH_JSON, "backup", copy_files)).body) == {"files": 2}


async def test_error_names_its_cause(maintenance):
    async def fail(report):
        raise OSError("No space left on device")

    (event,) = await read_events(await maintenance.run(WITH_EVENTS, "backup", fail))

    assert event["error"]["detail"] == "the backup failed: No space left on device"
    with pytest.raises(Problem, match="No space left"):
        await maintenance.run(WITH_JSON, "backup", fail)


async def test_task_outlives_its_request_and_excludes_others_until_the_stop(maintenance):
    started = asyncio.Event()

    async def wait_forever(report):
        started.set()
        await asyncio.Event().wait()

    request = asyncio.create_task(maintenance.run(WITH_JSON, "backup", wait_forever))
    await started.wait()
    request.cancel()
    await asyncio.wait([request])

    with pytest.raises(Problem, match="a backup is still running"):
        await maintenance.run(WITH_JSON, "deletion", copy_files)
    await maintenance.stop()
    assert (await maintenance.run(WITH_JSON, "deletion", copy_files)).status_code == 200

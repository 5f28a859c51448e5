"""The data of a tenant does not wait behind the backlog of another."""

import asyncio

import pytest
from spanhouse_collector.errors import RetryableError
from spanhouse_collector.write_ahead_log import writer
from spanhouse_collector.write_ahead_log.segment import OpenSegment
from spanhouse_storage.ingest.frame import read_segment

from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body
from tests.collector.wal_files import open_log, write
from tests.support.spans import frame

pytestmark = pytest.mark.anyio
SEGMENT_BYTES = 2000


async def send(log, tenant, size=1):
    await write(log, frame(request_body("x" * size), tenant=tenant), tenant=tenant)


async def flood(log, tenant, segments):
    for _ in range(segments):
        await send(log, tenant, 2 * SEGMENT_BYTES)
        await log.seal_if_older(0)


async def export_all(log):
    """Return the tenants of each segment, in the order of their export. A `!` marks those recorded as overtaking."""
    await log.close()
    order = []
    while entry := await log.queue.take():
        segment, is_ahead = entry
        order.append("+".join(frame.tenant for frame in read_segment(segment.path)[1]) + "!" * is_ahead)
        log.replace(segment, [])
    return order


async def test_small_tenants_share_a_segment(tmp_path):
    log = await open_log(tmp_path, segment_bytes=SEGMENT_BYTES)
    for tenant in "abc":
        await send(log, tenant)
    assert await export_all(log) == ["a+b+c"]


@pytest.mark.parametrize(("tenants", "segments"), [("aaaa", ["a+a+a+a"]), ("baaa", ["b+a", "a+a"])])
async def test_segment_has_few_items_only_while_several_tenants_send(tmp_path, monkeypatch, tenants, segments):
    monkeypatch.setattr(writer, "_MAX_SHARED_ITEMS", 2)
    log = await open_log(tmp_path)
    for tenant in tenants:
        await send(log, tenant)
    assert await export_all(log) == segments


async def test_floods_take_turns_with_each_other_and_with_small_tenants(tmp_path):
    log = await open_log(tmp_path, segment_bytes=SEGMENT_BYTES)
    await flood(log, "a", 4)
    await flood(log, "b", 2)
    await send(log, "c")
    await send(log, "d")
    assert await export_all(log) == ["a!", "b!", "c+d!", "a!", "b!", "a", "a"]


async def test_tenants_share_a_segment_again_after_a_backlog(tmp_path):
    log = await open_log(tmp_path, segment_bytes=SEGMENT_BYTES)
    await flood(log, "a", 1)
    segment, _ = await log.queue.take()
    log.replace(segment, [])
    await send(log, "a")
    await send(log, "b")
    assert await export_all(log) == ["a+b"]


async def test_recovered_segments_take_turns_too(tmp_path):
    log = await open_log(tmp_path, segment_bytes=SEGMENT_BYTES)
    await flood(log, "a", 3)
    await send(log, "b")
    await log.close()

    assert await export_all(await open_log(tmp_path, segment_bytes=SEGMENT_BYTES)) == ["a!", "b!", "a", "a"]


async def test_flood_leaves_a_part_of_the_quota_to_others(tmp_path):
    log = await open_log(tmp_path, segment_bytes=SEGMENT_BYTES, log_quota=16_000)
    for size in (5000, 1000, 100, 1):
        with pytest.raises(RetryableError, match="log_quota"):
            await fill(log, size)
    await send(log, "b", 500)
    assert "b!" in await export_all(log)
    assert not log._capacity._unstored


async def fill(log, size):
    while True:
        await send(log, "a", size)


async def test_wait_lasts_until_the_open_segment_behind_a_waiting_one_is_stored(tmp_path):
    log = await open_log(tmp_path)
    await send(log, "a")
    await log.seal_if_older(0)
    await send(log, "a")
    async with asyncio.TaskGroup() as tasks:
        wait = tasks.create_task(log.store([batch for batch, _ in log.contents.find("a")], 3600))
        for _ in range(2):
            segment, _ = await log.queue.take()
            assert not wait.done()
            log.replace(segment, [])
    await log.close()


async def test_request_that_cannot_be_written_is_not_waited_for(tmp_path, monkeypatch):
    log = await open_log(tmp_path)
    with monkeypatch.context() as patch:
        fail_calls(patch, OpenSegment, "append")
        with pytest.raises(OSError):  # noqa: PT011 - any error of the disk
            await send(log, "refused")
    await send(log, "accepted")
    assert (len(log.contents.find("refused")), len(log.contents.find("accepted"))) == (0, 1)
    await log.close()

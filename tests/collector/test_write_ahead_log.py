import asyncio
import errno
import os
import threading
from pathlib import Path

import pytest
from spanhouse_collector import CollectorConfig
from spanhouse_collector.admission.retry_after import DrainRate
from spanhouse_collector.errors import RetryableError
from spanhouse_collector.write_ahead_log import LogCapacity
from spanhouse_collector.write_ahead_log.segment import OpenSegment
from spanhouse_collector.write_ahead_log.writer import max_grown_size

from tests.collector.conftest import wait_until
from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body
from tests.collector.wal_files import append, close_and_read, open_files_in, open_log, write
from tests.support.clock import Clock
from tests.support.spans import frame

pytestmark = pytest.mark.anyio


async def test_concurrent_requests_share_a_segment(tmp_path):
    keys = []
    log = await open_log(tmp_path, on_written=keys.extend)
    frames = [frame(request_body(str(index))) for index in range(50)]
    await write(log, *frames)
    assert keys == [data[:16] for data in frames]
    (segment,) = await close_and_read(log)
    assert segment.path.read_bytes() == b"".join(frames)
    assert (segment.items, segment.size) == (50, sum(map(len, frames)))


@pytest.mark.slow
async def test_segment_is_sealed_by_size_and_by_age(tmp_path):
    log = await open_log(tmp_path, segment_age=0.05, segment_bytes=1000)
    await write(log, frame(request_body()))
    old_segment, _ = await log.queue.take()
    await write(log, *[frame(request_body()) for _ in range(30)])
    large_segment, _ = await log.queue.take()
    assert old_segment.size < 1000 <= large_segment.size
    await log.close()


async def test_segment_grows_to_twice_its_size_while_others_wait(tmp_path):
    log = await open_log(tmp_path, segment_bytes=1000)
    data = frame(request_body())
    for _ in range(3000 // len(data) + 3):
        await write(log, data)
    first, second, last = await close_and_read(log)
    assert 1000 <= first.size < 1000 + len(data)
    assert 2000 <= second.size < 2000 + len(data)
    assert last.size < 1000


@pytest.mark.slow
async def test_age_does_not_seal_a_segment_while_others_wait(tmp_path):
    log = await open_log(tmp_path, segment_age=0.05)
    await write(log, frame(request_body()))
    await wait_until(lambda: log.waiting_segments)
    await write(log, frame(request_body()))
    await asyncio.sleep(0.2)  # four times the age
    await write(log, frame(request_body()))
    assert [segment.items for segment in await close_and_read(log)] == [1, 2]


@pytest.mark.parametrize(("is_unread", "quota", "first_items"), [(False, 100, 1), (True, 100, 4), (True, 16, 2)])
async def test_segment_grows_while_no_query_waits_and_the_quota_has_space(tmp_path, is_unread, quota, first_items):
    size = len(frame(request_body()))
    log = await open_log(tmp_path, is_unread=is_unread, segment_bytes=size, log_quota=quota * size)
    for _ in range(5):
        await write(log, frame(request_body()))
    assert (await close_and_read(log))[0].items == first_items


@pytest.mark.parametrize(("segment_mib", "busy_mib"), [(16, 32), (32, 64), (40, 64), (64, 64), (256, 256)])
def test_segments_grow_to_64_mib_at_most(segment_mib, busy_mib):
    assert max_grown_size(segment_mib << 20) == busy_mib << 20


@pytest.mark.slow
@pytest.mark.parametrize(
    "functions",
    [
        ("fsync",),
        ("fsync", "ftruncate"),
        ("writev",),
        ("writev", "close"),
        ("writev", "ftruncate", "close"),
    ],
)
async def test_failed_write_is_reported_and_later_ones_succeed(tmp_path, monkeypatch, functions):
    capacity = LogCapacity(tmp_path, CollectorConfig())
    log = await open_log(tmp_path, capacity=capacity)
    frames = [frame(request_body("first")), frame(request_body("third"))]
    await write(log, frames[0])
    with monkeypatch.context() as patch:
        fail_calls(patch, os, *functions)
        with pytest.raises(OSError, match="No space left"):
            await write(log, frame(request_body("second")))
    await write(log, frames[1])
    segments = await close_and_read(log)
    for segment in segments:
        segment.truncate_to_size()
    assert [segment.path.read_bytes() for segment in segments] == frames
    assert capacity.bytes_in_memory == 0


async def test_writer_continues_after_unexpected_exceptions(tmp_path, monkeypatch):
    log = await open_log(tmp_path)
    with monkeypatch.context() as patch:
        fail_calls(patch, os, "writev", error=MemoryError("too much"))
        with pytest.raises(MemoryError):
            await write(log, frame(request_body()))
    await write(log, frame(request_body()))
    assert [segment.items for segment in await close_and_read(log)] == [1]


async def test_writer_continues_if_an_empty_segment_cannot_be_removed(tmp_path, monkeypatch):
    log = await open_log(tmp_path)
    with monkeypatch.context() as patch:
        fail_calls(patch, os, "writev")
        fail_calls(patch, Path, "unlink")
        with pytest.raises(OSError, match="No space left"):
            await write(log, frame(request_body()))
    await write(log, frame(request_body()))
    assert len(await close_and_read(log)) == 1


def test_segment_that_cannot_be_created_leaves_no_file(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        fail_calls(patch, os, "fsync")
        with pytest.raises(OSError, match="No space left"):
            OpenSegment(tmp_path)
    assert list(tmp_path.iterdir()) == []
    assert open_files_in(tmp_path) == []


async def test_single_frame_is_accepted_beyond_all_limits(tmp_path):
    log = await open_log(tmp_path, pending_bytes=100, log_quota=100)
    await write(log, bytes(1000))
    with pytest.raises(RetryableError, match="log_quota"):
        await write(log, bytes(10))
    await log.close()


async def test_failed_writes_do_not_shorten_the_delay(tmp_path, monkeypatch):
    may_fail = threading.Semaphore(0)
    clock = Clock()

    def writev(*_):
        may_fail.acquire()
        raise OSError(errno.ENOSPC, "No space left on device")

    capacity = LogCapacity(tmp_path, CollectorConfig(pending_bytes=100))
    log = await open_log(tmp_path, capacity=capacity)
    monkeypatch.setattr(capacity, "_write_rate", DrainRate(clock))
    with monkeypatch.context() as patch:
        patch.setattr(os, "writev", writev)
        writes = [append(log, bytes(40))]
        await wait_until(lambda: not log._writers[0]._frames)
        writes.append(append(log, bytes(40)))
        clock.now += 8
        may_fail.release()
        with pytest.raises(OSError, match="No space left"):
            await writes[0]
        with pytest.raises(RetryableError, match="wait for the disk") as error:
            append(log, bytes(80))
        may_fail.release()
        with pytest.raises(OSError, match="No space left"):
            await writes[1]
    assert error.value.retry_after >= 8
    await log.close()


async def test_refused_frame_uses_no_capacity(tmp_path):
    capacity = LogCapacity(tmp_path, CollectorConfig())
    log = await open_log(tmp_path, capacity=capacity)
    await log.close()
    with pytest.raises(RetryableError, match="not ready"):
        await write(log, frame(request_body()))
    assert capacity.bytes_in_memory == 0


async def test_closing_log_refuses_new_frames_and_keeps_accepted_ones(tmp_path):
    log = await open_log(tmp_path)
    write_future = append(log, frame(request_body()))
    close_task = asyncio.create_task(log.close())
    await asyncio.sleep(0)
    with pytest.raises(RetryableError):
        append(log, frame(request_body()))
    await close_task
    await write_future
    assert await log.queue.take() is not None
    assert await log.queue.take() is None

"""Full, read-only and removed disks: acknowledged data is stored, and other segments are not blocked."""

import asyncio
import secrets
import shutil
from contextlib import suppress

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_collector import Collector, CollectorConfig

from tests.collector.conftest import wait_until
from tests.collector.traces import request_body, write_segment
from tests.support.polling import MAX_SECONDS
from tests.support.spans import request, segment, span

pytestmark = pytest.mark.anyio

MIB = 1 << 20


def body_of_size(size):
    return request({"web": [span(attributes={"payload": secrets.token_hex(size // 2)})]}).SerializeToString()


async def post_until_refused(running, size):
    """Return the number of accepted requests, and the error of the next one."""
    for count in range(200):
        response = await running.post(body_of_size(size))
        if response.status_code != 200:
            assert (response.status_code, "retry-after" in response.headers) == (503, True)
            return count, response.content.decode(errors="replace")
    raise AssertionError("all requests were accepted")


async def post_until_accepted(running, size):
    while (await running.post(body_of_size(size))).status_code != 200:
        await asyncio.sleep(0.05)


@pytest.mark.slow
async def test_full_disk_recovers_when_its_data_is_stored(start, data, mount):
    mount(data.path, "size=4m")
    async with start(segment_age=3600, disk_reserve=0) as running:
        count, error = await post_until_refused(running, MIB // 2)
        assert "No space left" in error
        assert count >= 5
        await post_until_accepted(running, MIB // 2)
        await running.collector.stop(MAX_SECONDS)
        assert running.count_new_spans() == count + 1
    assert list((data.log / "traces").iterdir()) == []


@pytest.mark.slow
async def test_disk_that_is_full_at_startup_recovers(start, data, mount):
    mount(data.path, "size=4m")
    write_segment(data, segment([body_of_size(MIB)]), "00000000000000000001-aaaaaaaa")
    write_segment(data, segment([body_of_size(100)]) + b"torn", "00000000000000000002-bbbbbbbb")
    with suppress(OSError), (data.path / "filler").open("wb", buffering=0) as filler:
        while filler.write(bytes(1024)):
            pass
    async with start(disk_reserve=0) as running:
        await running.wait_for_spans(1)
        await post_until_accepted(running, 100)


@pytest.mark.slow
async def test_disk_reserve_leaves_space_for_storing(start, data, mount):
    mount(data.path, "size=6m")
    async with start(segment_age=0.5, disk_reserve=3 * MIB) as running:
        count, error = await post_until_refused(running, MIB // 2)
        assert "disk_reserve is 3145728" in error
        assert shutil.disk_usage(data.path).free >= 3 * MIB
        await post_until_accepted(running, MIB // 2)
        await running.wait_for_spans(count + 1)


async def test_startup_fails_on_a_read_only_disk(data, store, mount):
    mount(data.path, "size=1m,ro")
    collector = Collector(CollectorConfig(otlp_grpc="127.0.0.1:0"), store, data, CollectorRegistry())
    with pytest.raises(OSError, match="Read-only file system"):
        await collector.start()


@pytest.mark.slow
async def test_requests_are_refused_while_the_log_directory_is_missing(start, data):
    async with start(segment_age=3600, disk_reserve=0) as running:
        assert (await running.post(request_body())).status_code == 200
        log = data.log / "traces"
        shutil.rmtree(log)
        for error in (b"removed while it was written", b"No such file"):
            response = await running.post(request_body())
            assert (response.status_code, error in response.content) == (503, True)
        log.mkdir()
        await post_until_accepted(running, 100)
        await running.collector.stop(MAX_SECONDS)
        assert running.count_new_spans() == 1


@pytest.mark.slow
async def test_removed_segment_is_replaced_by_a_new_one(start, data):
    async with start(segment_age=3600, disk_reserve=0) as running:
        assert (await running.post(request_body())).status_code == 200
        (open_segment,) = (data.log / "traces").iterdir()
        open_segment.unlink()
        response = await running.post(request_body())
        assert (response.status_code, b"removed while it was written" in response.content) == (503, True)
        assert (await running.post(request_body())).status_code == 200
        await running.collector.stop(MAX_SECONDS)
        assert running.count_new_spans() == 1


@pytest.mark.slow
@pytest.mark.parametrize("replacement", ["directory", "nothing"])
async def test_segment_that_becomes_unreadable_does_not_block_others(start, data, caplog, replacement):
    async with start(segment_age=3) as running:
        assert (await running.post(request_body())).status_code == 200
        (path,) = (data.log / "traces").iterdir()
        path.unlink()
        if replacement == "directory":
            path.mkdir()
        await wait_until(lambda: "1 spans are not stored" in caplog.text)
        await running.post(request_body())
        await running.wait_for_spans(1)
        await running.wait_for_empty_log()
        assert running.status["log"] == {"segments": 0, "bytes": 0, "trouble": None}


@pytest.mark.slow
async def test_segment_that_is_unreadable_at_startup_is_left_for_the_next_one(start, data, caplog):
    token = "00000000000000000003-cccccccc"
    write_segment(data, segment([request_body(), request_body()]), "00000000000000000004-dddddddd")
    unreadable_path = data.log / "traces" / f"{token}.frames"
    unreadable_path.mkdir()
    async with start() as running:
        await running.wait_for_spans(2)
    assert f"{token}.frames: cannot read it" in caplog.text
    unreadable_path.rmdir()
    write_segment(data, segment([request_body()]), token)
    async with start() as running:
        await running.wait_for_spans(1)

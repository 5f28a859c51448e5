"""Repeated requests are stored once: while the first is written, afterwards, and after a restart."""

import asyncio
import os
import threading

import pytest
from spanhouse_collector.admission.recent_requests import KEY_SIZE, RecentRequestsFile, request_key
from spanhouse_storage.ingest.frame import hash_body

from tests.collector.conftest import wait_until
from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body, write_segment
from tests.support.polling import MAX_SECONDS
from tests.support.spans import segment


def keys(start, end):
    return [index.to_bytes(KEY_SIZE, "big") for index in range(start, end)]


def read_file(directory):
    file = RecentRequestsFile(directory, 10)
    content = file.open()
    file.close()
    return content


def test_key_depends_on_tenant_and_body():
    digest = hash_body(b"body")
    assert len({request_key("a", digest), request_key("b", digest), request_key("a", hash_body(b"other"))}) == 3


def test_file_keeps_the_order_of_keys(tmp_path):
    file = RecentRequestsFile(tmp_path, 10)
    assert file.open() == []
    file.append(keys(0, 3))
    file.append(keys(3, 5))
    assert read_file(tmp_path) == keys(0, 5)


def test_file_is_bounded_and_keeps_the_latest_keys(tmp_path):
    file = RecentRequestsFile(tmp_path, 10)
    file.open()
    for index in range(35):
        file.append(keys(index, index + 1))
    assert read_file(tmp_path) == keys(20, 35)


def test_truncated_key_is_overwritten(tmp_path):
    file = RecentRequestsFile(tmp_path, 10)
    file.open()
    file.append(keys(0, 2))
    file.close()
    with (tmp_path / "recent").open("ab") as recent:
        recent.write(b"cut")
    file.open()
    file.append(keys(2, 4))
    assert read_file(tmp_path) == keys(0, 4)


def test_full_disk_loses_only_keys(tmp_path, monkeypatch, caplog):
    file = RecentRequestsFile(tmp_path, 10)
    file.open()
    with monkeypatch.context() as patch:
        fail_calls(patch, os, "pwrite")
        file.append(keys(0, 1))
        file.append(keys(1, 2))
    file.append(keys(2, 3))
    assert read_file(tmp_path) == keys(2, 3)
    assert caplog.text.count("cannot write") == 1


@pytest.mark.slow
@pytest.mark.anyio
async def test_request_stored_before_a_restart_is_not_stored_again(start):
    body = request_body()
    async with start() as running:
        await running.export(body)
        await running.wait_for_empty_log()
    async with start() as running:
        await running.export(body)
        assert (await running.post(body)).status_code == 200
        await running.export(request_body("other"))
        await running.wait_for_empty_log()
        assert running.count_new_spans() == 1


@pytest.mark.slow
@pytest.mark.anyio
async def test_request_in_the_log_at_a_restart_is_not_stored_again(start, data):
    body = request_body()
    write_segment(data, segment([body]))
    async with start() as running:
        await running.export(body)
        await running.export(request_body("other"))
        await running.wait_for_empty_log()
        assert running.count_new_spans() == 2
    assert request_key("default", hash_body(body)) in read_file(data.log / "traces.state")  # for the next restart


@pytest.mark.slow
@pytest.mark.anyio
@pytest.mark.parametrize("fails", [False, True])
async def test_concurrent_duplicate_waits_for_the_first_request(start, monkeypatch, fails):
    body = request_body()
    original_fsync, may_sync = os.fsync, threading.Event()

    def fsync(descriptor):
        may_sync.wait(MAX_SECONDS)
        if fails:
            raise OSError(28, "No space left on device")
        original_fsync(descriptor)

    async with start() as running:
        with monkeypatch.context() as patch:
            patch.setattr(os, "fsync", fsync)
            requests = [asyncio.create_task(running.post(body)) for _ in range(2)]
            await wait_until(lambda: running.collector._receiver.limiter.reserved_bytes == 2 * len(body))
            may_sync.set()
            status_codes = [(await response).status_code for response in requests]
        assert status_codes == ([503, 503] if fails else [200, 200])
        assert (await running.post(body)).status_code == 200
        await running.wait_for_empty_log()
        assert running.count_new_spans() == 1

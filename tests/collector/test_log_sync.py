"""The option `log_sync` determines when the log is fsynced."""

import os
import time

import pytest

from tests.collector.conftest import wait_until
from tests.collector.fault_injection import fail_calls
from tests.collector.traces import request_body
from tests.collector.wal_files import close_and_read, open_log, write
from tests.support.spans import frame

pytestmark = pytest.mark.anyio


@pytest.fixture
def syncs(monkeypatch, tmp_path):
    """Return a list that gets the path of a segment for each fsync."""
    original_fsync, paths = os.fsync, []

    def fsync(descriptor):
        original_fsync(descriptor)
        status = os.fstat(descriptor)
        paths.extend(path for path in tmp_path.rglob("*.frames") if os.path.samestat(path.stat(), status))

    monkeypatch.setattr(os, "fsync", fsync)
    return paths


async def test_always_syncs_before_each_acknowledgement(tmp_path, syncs):
    log = await open_log(tmp_path)
    for number in range(1, 4):
        await write(log, frame(request_body()))
        assert len(syncs) == number
    await log.close()


async def test_interval_syncs_several_requests_after_their_acknowledgement(tmp_path, syncs):
    log = await open_log(tmp_path, log_sync="interval", log_sync_interval=0.3)
    start = time.monotonic()
    for _ in range(5):
        await write(log, frame(request_body()))
    if time.monotonic() - start < 0.3:
        assert syncs == []
    await wait_until(lambda: syncs)
    assert len(syncs) < 5
    await log.close()


async def test_interval_syncs_a_segment_before_it_is_sealed(tmp_path, syncs):
    log = await open_log(tmp_path, log_sync="interval", log_sync_interval=3600)
    await write(log, frame(request_body()))
    assert syncs == []
    (segment,) = await close_and_read(log)
    assert syncs == [segment.path]


async def test_never_does_not_sync(tmp_path, syncs):
    log = await open_log(tmp_path, log_sync="never")
    data = frame(request_body())
    await write(log, data)
    (segment,) = await close_and_read(log)
    assert (syncs, segment.path.read_bytes()) == ([], data)


async def test_failed_sync_is_logged_and_loses_no_data(tmp_path, monkeypatch, caplog):
    log = await open_log(tmp_path, log_sync="interval", log_sync_interval=0.01)
    await write(log, frame(request_body()))
    with monkeypatch.context() as patch:
        fail_calls(patch, os, "fsync")
        await write(log, frame(request_body()))
        await wait_until(lambda: "a power failure would lose" in caplog.text)
    await write(log, frame(request_body()))
    (segment,) = await close_and_read(log)
    assert segment.items == 3

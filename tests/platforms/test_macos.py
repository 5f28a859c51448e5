"""The paths for macOS, with simulated system calls."""

import errno
import fcntl
import os
import resource
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from spanhouse_agent.files import replace_file
from spanhouse_instrumentation.export import spool_file
from spanhouse_runtime import durable_files
from spanhouse_server.process_tuning import raise_file_limit

from tests.collector.traces import request_body
from tests.collector.wal_files import open_log, write
from tests.support.spans import frame


@pytest.fixture
def flushed_inodes(monkeypatch):
    """Return a list that gets the inode of each file for which the cache of the drive is flushed."""
    inodes = []

    def control(descriptor, command):
        assert command == fcntl.F_FULLFSYNC
        inodes.append(os.fstat(descriptor).st_ino)

    for module in (durable_files, spool_file):
        monkeypatch.setattr(module, "sys", SimpleNamespace(platform="darwin"))
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control)
    return inodes


@pytest.mark.anyio
async def test_drive_is_flushed_before_a_request_is_acknowledged(tmp_path, flushed_inodes):
    log = await open_log(tmp_path)
    await write(log, frame(request_body()))
    (segment,) = tmp_path.rglob("*.frames")
    assert {segment.stat().st_ino, segment.parent.stat().st_ino} <= set(flushed_inodes)
    await log.close()


def test_agent_flushes_the_drive(tmp_path, flushed_inodes):
    replace_file(tmp_path / "id", "a")
    assert flushed_inodes == [(tmp_path / "id").stat().st_ino]


@pytest.mark.usefixtures("flushed_inodes")
def test_failed_flush_is_an_error_unless_the_file_system_cannot_flush(tmp_path, monkeypatch):
    monkeypatch.setattr(fcntl, "fcntl", Mock(side_effect=[OSError(errno.ENOTSUP, ""), OSError(errno.EIO, "broken")]))
    durable_files.sync_directory(tmp_path)
    with pytest.raises(OSError, match="broken"):
        durable_files.sync_directory(tmp_path)


@pytest.mark.parametrize(("before", "after"), [(256, 10_240), (20_000, 20_000)])
def test_file_limit_is_raised_if_the_reported_maximum_is_refused(monkeypatch, before, after):
    unlimited = 2**63 - 1
    monkeypatch.setattr(resource, "getrlimit", lambda _: (before, unlimited))
    monkeypatch.setattr(resource, "setrlimit", Mock(side_effect=[ValueError, None]))
    raise_file_limit()
    resource.setrlimit.assert_called_with(resource.RLIMIT_NOFILE, (after, unlimited))

import errno
import fcntl
import os
import stat
import subprocess
import sys

import pytest
from spanhouse_storage import DataDirectory, DataDirectoryBusy, StoreError

LOCK = (
    "import sys, pathlib; from spanhouse_storage import DataDirectory; DataDirectory(pathlib.Path(sys.argv[1])).lock()"
)


def lock_in_other_process(path):
    return subprocess.run([sys.executable, "-c", LOCK, str(path)], capture_output=True, text=True, check=False)


@pytest.mark.slow
def test_second_process_gets_the_id_of_the_owner(tmp_path):
    data = DataDirectory(tmp_path / "data")
    data.lock()
    try:
        assert f"process {os.getpid()}" in lock_in_other_process(tmp_path / "data").stderr
    finally:
        data.unlock()


@pytest.mark.slow
def test_unlocked_directory_can_be_locked_again(tmp_path):
    first = DataDirectory(tmp_path)
    first.lock()
    with pytest.raises(DataDirectoryBusy):
        DataDirectory(tmp_path).lock()
    first.unlock()
    assert lock_in_other_process(tmp_path).returncode == 0


def test_error_names_a_path_that_is_not_a_directory(tmp_path):
    (tmp_path / "file").write_text("")
    with pytest.raises(StoreError, match=r"cannot use the data directory .*file"):
        DataDirectory(tmp_path / "file").lock()


def test_file_system_without_locks_is_reported(tmp_path, monkeypatch):
    def flock(descriptor, operation):
        raise OSError(errno.ENOLCK, os.strerror(errno.ENOLCK))

    monkeypatch.setattr(fcntl, "flock", flock)
    with pytest.raises(StoreError, match=r"cannot lock the data directory .*: No locks available; .*flock"):
        DataDirectory(tmp_path).lock()


def test_new_directory_is_private(tmp_path):
    data = DataDirectory(tmp_path / "parent" / "data")
    data.lock()
    data.unlock()
    assert stat.S_IMODE(data.path.stat().st_mode) == 0o700

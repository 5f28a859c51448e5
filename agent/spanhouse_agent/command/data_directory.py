"""The agent's data directory: its lock, and the agent's id."""

from __future__ import annotations

import os
import re
import sys
import uuid
from contextlib import suppress
from pathlib import Path

from spanhouse_agent.command.options import CannotStart
from spanhouse_agent.files import replace_file

_ID = re.compile(r"[\w.-]{1,128}", re.ASCII)
_LOCKED_BYTE = 1024  # after the content, because Windows denies access to locked bytes


def lock_directory(directory: Path) -> None:
    """Create the directory, and lock it until this process ends. The lock file has its id until an orderly stop."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    descriptor = os.open(directory / "lock", os.O_CREAT | os.O_RDWR, 0o600)
    try:
        _lock(descriptor)
    except (BlockingIOError, PermissionError):
        os.close(descriptor)
        raise CannotStart(f"another agent uses {directory}; stop it, or set another data_dir") from None
    with suppress(OSError):  # an agent also runs on a full disk
        os.ftruncate(descriptor, os.write(descriptor, b"%d\n" % os.getpid()))


def record_orderly_stop(directory: Path) -> None:
    with suppress(OSError):
        os.truncate(directory / "lock", 0)


def has_crashed(directory: Path) -> bool:
    """Return whether the last agent in a directory that is not locked has ended without an orderly stop."""
    try:
        return (directory / "lock").stat().st_size > 0
    except FileNotFoundError:
        return False


def is_locked(directory: Path) -> bool:
    """Return whether an agent in another process uses the directory, without getting in the way of one that starts."""
    try:
        file = (directory / "lock").open("rb")
    except FileNotFoundError:
        return False
    with file:
        try:
            _lock(file.fileno(), is_test=True)
        except (BlockingIOError, PermissionError):
            return True
    return False


def _lock(descriptor: int, *, is_test: bool = False) -> None:
    """Lock a file, or only test whether that is possible. Raises BlockingIOError or PermissionError if it is not."""
    if sys.platform == "win32":
        import msvcrt

        os.lseek(descriptor, _LOCKED_BYTE, os.SEEK_SET)
        msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        if is_test:
            msvcrt.locking(descriptor, msvcrt.LK_UNLCK, 1)
        os.lseek(descriptor, 0, os.SEEK_SET)
    else:
        os.lockf(descriptor, os.F_TEST if is_test else os.F_TLOCK, 0)


def read_id(directory: Path) -> str:
    """Return the id of the agent, which its first start creates."""
    path = directory / "id"
    if not path.exists():
        replace_file(path, f"{uuid.uuid4()}\n")
    if not _ID.fullmatch(agent_id := path.read_text("utf-8", errors="replace").strip()):
        raise CannotStart(f"{path} does not contain an id; delete the file, and the agent gets a new id")
    return agent_id

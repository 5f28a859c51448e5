"""File operations whose results survive a power failure."""

import errno
import fcntl
import os
import sys
from collections.abc import Iterable
from pathlib import Path

TEMPORARY_SUFFIX = ".tmp"


def write_durably(path: Path, parts: Iterable[bytes | memoryview]) -> None:
    """Write a file atomically and sync it to disk. After an OSError, the incomplete file is removed."""
    temporary = path.with_name(path.name + TEMPORARY_SUFFIX)
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.writelines(parts)
            file.flush()
            sync_file(descriptor)
        temporary.replace(path)
    except OSError:
        temporary.unlink(missing_ok=True)
        raise
    sync_directory(path.parent)


def sync_file(descriptor: int) -> None:
    """Make what was written to a file survive a power failure. Raises OSError."""
    os.fsync(descriptor)
    if sys.platform == "darwin":  # where fsync leaves the data in the cache of the drive
        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        except OSError as error:
            # Some file systems, such as those on a network, offer no more than fsync.
            if error.errno not in (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL):
                raise


def sync_directory(directory: Path) -> None:
    """Make created, renamed and removed files in a directory survive a power failure. Raises OSError."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        sync_file(descriptor)
    finally:
        os.close(descriptor)

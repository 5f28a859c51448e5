"""Files that store export requests on disk. The name of a file contains all metadata of its request."""

from __future__ import annotations

import os
import re
import stat
import sys
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

_NAME = re.compile(r"(\d{19})-([0-9a-f]{12})-(\d+)-(\d+)-[0-9a-f]{8}\.gz(?:\.(\d+)|(\.unfinished))?")


@dataclass(frozen=True, slots=True)
class SpoolFile:
    """A file on disk that contains a compressed export request. Times are seconds since 1970."""

    directory: Path
    name: str
    created_at: float
    destination_key: str  # identifies the endpoint, see `Destination.key`
    spans: int
    size: int
    claimed_at: int = 0  # 0 while no process has reserved the file

    @property
    def path(self) -> Path:
        return self.directory / self.name

    @property
    def unclaimed_name(self) -> str:
        return self.name.partition(".gz")[0] + ".gz"

    def claim(self, now: float) -> SpoolFile | None:
        """Rename the file to reserve it for this process; return None if another process was faster."""
        claimed_file = replace(self, name=f"{self.unclaimed_name}.{int(now)}", claimed_at=int(now))
        try:
            self.path.rename(claimed_file.path)
        except OSError:
            return None
        return claimed_file

    def release(self) -> None:
        """Make the file available to other processes again."""
        with suppress(OSError):
            self.path.rename(self.directory / self.unclaimed_name)

    def remove(self) -> bool:
        """Delete the file from disk; return whether it still existed."""
        try:
            self.path.unlink()
        except OSError:
            return False
        return True


def write_file(
    directory: Path,
    compressed_body: bytes,
    *,
    destination_key: str,
    spans: int,
    now: float,
    is_durable: bool = False,
    prefix: str = "",
) -> None:
    """Write an export request to a new file, which gets its final name when complete. An OSError leaves no file."""
    size = len(compressed_body)
    path = directory / f"{prefix}{int(now * 1e9):019}-{destination_key}-{spans}-{size}-{os.urandom(4).hex()}.gz"
    temporary_path = path.with_suffix(".gz.unfinished")
    try:
        with os.fdopen(os.open(temporary_path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o600), "wb") as file:
            file.write(compressed_body)
            if is_durable:
                file.flush()
                sync_file(file.fileno())
        temporary_path.rename(path)
    except OSError:
        with suppress(OSError):
            temporary_path.unlink()
        raise


def sync_file(descriptor: int) -> None:
    """Make what was written to a file survive a power failure."""
    os.fsync(descriptor)
    if sys.platform == "darwin":  # where fsync leaves the data in the cache of the drive
        import fcntl

        with suppress(OSError):  # not every file system can do this
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)


def list_files(directory: Path, *, abandoned_before: float, prefix: str = "") -> Iterator[SpoolFile]:
    """Yield the files with complete export requests whose names have this prefix, the oldest first.

    Incomplete files from before `abandoned_before` are deleted, because the process that wrote them was killed.
    """
    for name in sorted(os.listdir(directory)):  # noqa: PTH208 - creating a Path for each file costs more than the rest
        if not (match := name.startswith(prefix) and _NAME.fullmatch(name, len(prefix))):
            continue
        created_ns, destination_key, spans, size, claimed_at, is_temporary = match.groups()
        if not is_temporary:
            created_at = int(created_ns) / 1e9
            yield SpoolFile(directory, name, created_at, destination_key, int(spans), int(size), int(claimed_at or 0))
        elif int(created_ns) < abandoned_before * 1e9:
            with suppress(OSError):
                (directory / name).unlink()


def prepare_directory(directory: Path) -> None:
    """Create a private directory; raise PermissionError if other users can change files in an existing one."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    if not hasattr(os, "getuid"):
        return
    trusted_users = (0, os.getuid())
    status = directory.stat()
    if status.st_uid not in trusted_users or directory.lstat().st_uid not in trusted_users:
        raise PermissionError("it belongs to another user")
    if status.st_mode & (stat.S_IWGRP | stat.S_IWOTH):
        raise PermissionError("other users can write to it; name a new directory inside it, which will be private")

"""Files of the write-ahead log ("segments"): the open one that requests are appended to, and complete ones."""

import errno
import os
import re
import secrets
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from spanhouse_runtime.durable_files import sync_directory, sync_file
from spanhouse_storage.ingest.frame import SEGMENT_SUFFIX

_PERMANENT_READ_ERRORS = {
    errno.EACCES,
    errno.EPERM,
    errno.EIO,
    errno.EISDIR,
    errno.ENOTDIR,
    errno.ELOOP,
    errno.ESTALE,
    errno.ENOENT,
}
_BUFFERS_PER_WRITE = min(os.sysconf("SC_IOV_MAX"), 1024)
SHARDS_MARK = re.compile(r"-s([0-9a-f]+)of([0-9]+)")


class SegmentShards(NamedTuple):
    """The number of shards over which a segment is spread, and those that still lack it, counted from 0."""

    total: int
    missing: frozenset[int]

    @property
    def mark(self) -> str:
        """The part of a file name, with a bit for each missing shard. `-s2of3` lacks the second of three."""
        return f"-s{sum(1 << shard for shard in self.missing):x}of{self.total}"


@dataclass(frozen=True, slots=True)
class Segment:
    """A complete file of the write-ahead log.

    Its content never changes, so ClickHouse can recognize by its name that the file was inserted before. is_rewritten:
    whether it replaces a file that ClickHouse refused, with the same requests in other bytes. was_quarantined: whether
    it comes from quarantine; its age then does not show how far behind the collector is.
    """

    path: Path
    size: int
    items: int
    is_rewritten: bool = False
    was_quarantined: bool = False

    @property
    def token(self) -> str:
        """The name by which ClickHouse recognizes that this WAL file was inserted before."""
        return SHARDS_MARK.sub("", self.path.stem)

    @property
    def shards(self) -> SegmentShards | None:
        """None before the first insert into a cluster. The name records them, so each retry splits the file equally."""
        if (mark := SHARDS_MARK.search(self.path.stem)) is None:
            return None
        bits, total = int(mark[1], 16), int(mark[2])
        return SegmentShards(total, frozenset(shard for shard in range(total) if bits >> shard & 1))

    @property
    def age(self) -> float:
        """Seconds since the file was created, the maximum age of its data. 0 if its name contains no time."""
        creation_time = self.path.stem.partition("-")[0]
        return max(0.0, (time.time_ns() - int(creation_time)) / 1e9) if creation_time.isdecimal() else 0.0

    def truncate_to_size(self) -> None:
        """Cut off incomplete data that a failed write has left at the end of the WAL file. Raises OSError."""
        if self.path.stat().st_size != self.size:
            os.truncate(self.path, self.size)


def create_token() -> str:
    """Return a unique name for a new segment. Names sort by creation time."""
    return f"{time.time_ns():020d}-{secrets.token_hex(4)}"


def list_tokens(log: Path, originals: tuple[str, ...] = ("",)) -> set[str]:
    """Return the tokens of the segments of all signals. originals: only these, and the segments that replace them."""
    tokens = {SHARDS_MARK.sub("", path.stem) for path in log.glob(f"*/*{SEGMENT_SUFFIX}")}
    return {token for token in tokens if token.startswith(originals)}


def find_read_error(path: Path) -> OSError | None:
    """Return the error if a file is permanently unreadable. Others, such as too many open files, are ignored."""
    try:
        with path.open("rb") as file:
            while file.read(1 << 20):
                pass
    except OSError as error:
        return error if error.errno in _PERMANENT_READ_ERRORS else None
    return None


class OpenSegment:
    """The file that requests are appended to. The constructor raises OSError."""

    def __init__(self, directory: Path, fsync: Callable[[int], None] = sync_file) -> None:
        self.path = directory / f"{create_token()}{SEGMENT_SUFFIX}"
        self.size = 0
        self.items = 0
        self.creation_time = time.monotonic()
        self._fsync = fsync
        self._file = os.open(self.path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_APPEND, 0o600)
        try:
            sync_directory(directory)
        except OSError:
            self.seal()
            raise

    def append(self, buffers: Sequence[bytes], items: int, *, sync: bool = True) -> None:
        """Append data to the WAL file. sync: whether to wait until the data is safe on disk.

        After an error `size` is unchanged, and nothing may be appended any more. Incomplete data of a failed write is
        removed either here or before the file is exported.
        """
        try:
            size = sum(
                _write_all(self._file, buffers[start : start + _BUFFERS_PER_WRITE])
                for start in range(0, len(buffers), _BUFFERS_PER_WRITE)
            )
            if sync:
                self._fsync(self._file)
            if not os.fstat(self._file).st_nlink:
                raise FileNotFoundError(errno.ENOENT, "the WAL was removed while it was written", str(self.path))
        except BaseException:
            with suppress(OSError):
                os.ftruncate(self._file, self.size)
                sync_file(self._file)
            raise
        self.size += size
        self.items += items

    def sync(self) -> None:
        self._fsync(self._file)

    def seal(self) -> Segment | None:
        """Close the file, and return it as a complete segment, or remove it and return None if it is empty.

        Errors are ignored, because all data was written before.
        """
        with suppress(OSError):
            os.close(self._file)
            if not self.size:
                self.path.unlink(missing_ok=True)
        return Segment(self.path, self.size, self.items) if self.size else None


def _write_all(file: int, buffers: Sequence[bytes]) -> int:
    """Write all buffers to a file, even if the system writes only a part at once, and return the number of bytes."""
    size = sum(map(len, buffers))
    written_size = os.writev(file, buffers)
    if written_size < size:
        remainder = memoryview(b"".join(buffers))[written_size:]
        while remainder:
            remainder = remainder[os.write(file, remainder) :]
    return size

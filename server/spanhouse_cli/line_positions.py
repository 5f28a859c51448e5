"""The saved positions from which `send-logs --follow` continues after a restart."""

import fcntl
import hashlib
import json
import os
import zlib
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from spanhouse_runtime.durable_files import write_durably

from spanhouse_cli.errors import CommandError

_HEAD_BYTES = 4096
_TAIL_BYTES = 256
_DISTINCTIVE_BYTES = 1024
_MAX_EARLIER_FILES = 32
_KEY_DIGITS = 15


@dataclass
class Position:
    """How far a file was read, and what the server has not confirmed of that."""

    inode: int = 0
    modified_at: int = 0
    offset: int = 0
    last_bytes: bytes = b""  # before the offset; with the checksum, they identify the content
    head_checksum: int | None = None  # None if it is unknown
    partial_line: bytes = b""
    held_lines: list[bytes] = field(default_factory=list)
    # After a crash, the same lines are sent with the same time, by which the server recognizes a repeated request.
    batch: list[bytes] = field(default_factory=list)
    batch_time: int = 0
    earlier_files: list[Position] = field(default_factory=list)  # with this name; without an inode if they are gone

    @property
    def is_distinctive(self) -> bool:
        """Whether so much was read that another file is unlikely to begin with all of it."""
        return self.offset >= _DISTINCTIVE_BYTES

    @property
    def is_obsolete(self) -> bool:
        """Whether all was sent, and all files that had the name are gone."""
        has_file = any(position.inode for position in [self, *self.earlier_files])
        return not (has_file or self.partial_line or self.held_lines or self.batch)

    def matches(self, descriptor: int) -> bool:
        """Return whether a file begins with what was read."""
        has_head = self.head_checksum in (None, self._read_checksum(descriptor))
        return has_head and self._read_last_bytes(descriptor) == self.last_bytes

    def identifies(self, descriptor: int) -> bool:
        """Return whether a file of any name is the one that was read, or a copy of one that is gone."""
        status = os.fstat(descriptor)
        is_candidate = self.inode == status.st_ino or (not self.inode and self.is_distinctive)
        return is_candidate and self.offset > 0 and not self.may_be_repeated(status) and self.matches(descriptor)

    def may_be_repeated(self, status: os.stat_result) -> bool:
        """Return whether a job may have written the same few lines to a new file, which can get the same inode."""
        return not self.is_distinctive and status.st_size == self.offset and status.st_mtime_ns != self.modified_at

    def move_to(self, offset: int, descriptor: int) -> None:
        self.offset = offset
        self.last_bytes = self._read_last_bytes(descriptor)
        self.head_checksum = self._read_checksum(descriptor)
        self.modified_at = os.fstat(descriptor).st_mtime_ns

    def advance(self, data: bytes, descriptor: int) -> None:
        """Move behind data without reading it again, because the file may have been truncated since."""
        if self.offset < _HEAD_BYTES:
            self.head_checksum = zlib.crc32(data[: _HEAD_BYTES - self.offset], self.head_checksum or 0)
        self.offset += len(data)
        self.last_bytes = (self.last_bytes + data)[-_TAIL_BYTES:]
        status = os.fstat(descriptor)
        if status.st_size >= self.offset:
            self.modified_at = status.st_mtime_ns

    def leave_file(self, *, is_gone: bool) -> None:
        """Remember how far the file was read, and end its last line."""
        if self.offset:
            inode = 0 if is_gone else self.inode
            end = replace(self, inode=inode, partial_line=b"", held_lines=[], batch=[], earlier_files=[])
            self.earlier_files = [*self.earlier_files, end][-_MAX_EARLIER_FILES:]
        if self.partial_line:
            self.partial_line += b"\n"
        self.inode = self.offset = self.head_checksum = 0
        self.last_bytes = b""

    def _read_last_bytes(self, descriptor: int) -> bytes:
        size = min(self.offset, _TAIL_BYTES)
        return os.pread(descriptor, size, self.offset - size)

    def _read_checksum(self, descriptor: int) -> int:
        return zlib.crc32(os.pread(descriptor, min(self.offset, _HEAD_BYTES), 0))


class PositionStore:
    """A directory with the positions of files, which stay locked until the process ends. Methods raise OSError."""

    def __init__(self, directory: Path, paths: Sequence[Path]) -> None:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._directory = directory
        self._lock_file = os.open(directory / "lock", os.O_WRONLY | os.O_CREAT, 0o600)
        try:
            for path in paths:
                self._claim(path)
        except OSError:
            os.close(self._lock_file)
            raise
        self._unused: dict[str, Position] = {}  # of the names that this command does not follow
        for file in directory.glob("[0-9a-f]" * _KEY_DIGITS):
            with suppress(OSError, ValueError, TypeError):
                self._unused[file.name] = _read_position(file)

    def load(self, path: Path) -> Position | None:
        self._claim(path)
        file = self._directory / _hash(path)
        self._unused.pop(file.name, None)
        try:
            return _read_position(file)
        except FileNotFoundError:
            return None
        except (ValueError, TypeError) as error:
            raise CommandError(f"the position of {path} is damaged; delete {file} to start again") from error

    def save(self, path: Path, position: Position) -> None:
        text = json.dumps(position, default=_encode)
        write_durably(self._directory / _hash(path), [text.encode()])

    def remove(self, path: Path) -> None:
        with suppress(OSError):
            (self._directory / _hash(path)).unlink()

    def list_earlier_files(self) -> list[Position]:
        """Return how far the rotated files of names that are no longer followed were read."""
        return [earlier for position in self._unused.values() for earlier in position.earlier_files]

    def take_unused(self, path: Path, descriptor: int) -> Position | None:
        """Move the position that a file has under a name that no command follows to its new name, and return it."""
        for key, position in list(self._unused.items()):
            if position.identifies(descriptor) and self._try_lock(key):
                del self._unused[key]
                (self._directory / key).replace(self._directory / _hash(path))
                return self.load(path)
        return None

    def _claim(self, path: Path) -> None:
        if not self._try_lock(_hash(path)):
            raise OSError(f"another command follows {path}")

    def _try_lock(self, key: str) -> bool:
        with suppress(BlockingIOError, PermissionError):
            # Each file locks another byte, so commands with different files can share the directory.
            fcntl.lockf(self._lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, int(key, 16))
            return True
        return False


def default_directory(*destination: object) -> Path:
    """Return a directory for each destination, because one has not received what was sent to another."""
    state_home = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local/state")
    return state_home / "spanhouse-send-logs" / _hash(*destination)


def _read_position(file: Path) -> Position:
    position = json.loads(file.read_bytes(), object_hook=_decode)
    if not isinstance(position, Position):
        raise TypeError(f"{file} has no position")
    return position


def _encode(value: bytes | Position) -> object:
    return {"bytes": value.decode("latin-1")} if isinstance(value, bytes) else vars(value)


def _decode(members: dict[str, Any]) -> object:
    return members["bytes"].encode("latin-1") if "bytes" in members else Position(**members)


def _hash(*values: object) -> str:
    return hashlib.sha256(os.fsencode("\0".join(map(str, values)))).hexdigest()[:_KEY_DIGITS]

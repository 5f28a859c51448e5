"""Reading of complete lines from pipes, and from files that grow, are rotated or are truncated."""

from __future__ import annotations

import codecs
import os
import select
import stat
import time
from contextlib import suppress
from pathlib import Path

import click

from spanhouse_cli.errors import CommandError
from spanhouse_cli.line_positions import Position

CHUNK_BYTES = 1 << 20
FLUSH_SECONDS = 0.2
_MAX_LINE_BYTES = 1 << 20  # the server stores even less
_COMPARED_BYTES = 256


class LineSource:
    """Reads an open file or pipe to its end, and holds back a line until it is complete. path: None for stdin."""

    def __init__(self, descriptor: int, path: Path | None = None) -> None:
        self.path = path
        self.has_ended = False
        self._descriptor = descriptor
        self.position = Position()
        with suppress(OSError):  # a pipe has no position
            _skip_hole(descriptor, os.lseek(descriptor, 0, os.SEEK_CUR))

    @property
    def is_finite(self) -> bool:
        """Whether no program adds to what can be read now."""
        if self.has_ended or stat.S_ISREG(os.fstat(self._descriptor).st_mode):
            return True
        poll = select.poll()
        poll.register(self._descriptor, select.POLLHUP)
        return bool(poll.poll(0))

    def read(self) -> list[bytes]:
        """Return the lines that arrive within `FLUSH_SECONDS`, up to about `CHUNK_BYTES`. Raises OSError."""
        deadline, data = time.monotonic() + FLUSH_SECONDS, bytearray()
        while len(data) < CHUNK_BYTES and (seconds := deadline - time.monotonic()) > 0:
            if not select.select([self._descriptor], [], [], seconds)[0]:
                break
            if not (chunk := os.read(self._descriptor, CHUNK_BYTES - len(data))):
                self.has_ended = True
                return self._split(bytes(data)) + self.flush()
            data += chunk
        return self._split(bytes(data))

    def flush(self) -> list[bytes]:
        """Return the last line, if it has no line break."""
        line, self.position.partial_line = self.position.partial_line, b""
        return [line] if line else []

    def _split(self, data: bytes) -> list[bytes]:
        text = (self.position.partial_line + data).lstrip(b"\0")  # the rest of a hole
        pieces = [line[:_MAX_LINE_BYTES] for line in text.split(b"\n")]
        self.position.partial_line = pieces.pop()
        return pieces


class FollowedFile(LineSource):
    """Reads what is appended to the file with a name, like `tail -F`. The file need not exist yet."""

    path: Path

    def __init__(self, path: Path, *, skips_existing: bool, position: Position | None = None) -> None:
        super().__init__(-1, path)
        if position:
            self.position = position
            if position.inode and not self._reopen():
                click.echo(f"{path} was replaced or truncated; lines added before that may be missing.", err=True)
        elif self._open() and skips_existing:
            check_encoding(os.pread(self._descriptor, _COMPARED_BYTES, 0), path)
            self._move_to(_find_end_of_lines(self._descriptor))

    @property
    def is_finite(self) -> bool:
        return False

    def read(self) -> list[bytes]:
        if self._descriptor < 0 and not self._open():
            return []
        # The size does not show a truncation if the file has grown again since.
        if self._read_last_bytes(self._descriptor) != self.position.last_bytes and not self._reopen():
            return self._restart()
        if not self.position.offset:
            self._move_to(_skip_hole(self._descriptor, 0))
        self.position.modified_at = os.fstat(self._descriptor).st_mtime_ns
        is_replaced = self._is_replaced()  # before the read, which then has all that was written to the old file
        data = os.pread(self._descriptor, CHUNK_BYTES, self.position.offset)
        if is_replaced and not data:
            os.close(self._descriptor)
            self._descriptor = -1
            return self._restart()
        self.position.offset += len(data)
        self.position.last_bytes = (self.position.last_bytes + data)[-_COMPARED_BYTES:]
        return self._split(data)

    def _move_to(self, offset: int) -> None:
        self.position.offset = offset
        self.position.last_bytes = self._read_last_bytes(self._descriptor)

    def _open(self) -> bool:
        with suppress(FileNotFoundError):
            self._descriptor = os.open(self.path, os.O_RDONLY)
            self.position.inode = os.fstat(self._descriptor).st_ino
        return self._descriptor >= 0

    def _reopen(self) -> bool:
        """Continue in the file that has what was read last, and return whether there is one."""
        for path in self._find_candidates():
            with suppress(OSError), path.open("rb") as file:
                if self._read_last_bytes(file.fileno()) != self.position.last_bytes:
                    continue
                if self._descriptor >= 0:
                    os.close(self._descriptor)
                self._descriptor = os.dup(file.fileno())
                self.position.inode = os.fstat(self._descriptor).st_ino
                if path != self.path.resolve():
                    click.echo(f"{self.path} was rotated. Sending the rest of {path} first.", err=True)
                    click.echo("If it was rotated more than once, the files in between are not sent.", err=True)
                return True
        return False

    def _find_candidates(self) -> list[Path]:
        """Return the file that was read, which a rotation may have renamed, and then what may be copies of it."""
        target = self.path.resolve()
        originals, copies = [], []
        for path in sorted({target, *target.parent.glob("*")}):
            with suppress(OSError):
                status = path.lstat()
                is_related = path.name.startswith(target.name)
                if not stat.S_ISREG(status.st_mode):
                    continue
                # The inode of a deleted file is used again, so it needs the content or the name as further evidence.
                if status.st_ino == self.position.inode and (self.position.offset or is_related):
                    originals.append(path)
                elif self.position.offset and is_related and status.st_mtime_ns >= self.position.modified_at:
                    copies.append(path)
        return originals + copies

    def _restart(self) -> list[bytes]:
        self.position.offset, self.position.last_bytes = 0, b""
        return self.flush() + self.read()

    def _read_last_bytes(self, descriptor: int) -> bytes:
        size = min(self.position.offset, _COMPARED_BYTES)
        return os.pread(descriptor, size, self.position.offset - size)

    def _is_replaced(self) -> bool:
        """Return whether another file has the name. While that is empty, the writer may still use the old one."""
        try:
            status = self.path.stat()
        except FileNotFoundError:
            return False
        return status.st_size > 0 and not os.path.samestat(status, os.fstat(self._descriptor))


def check_encoding(start: bytes, path: Path | None) -> None:
    """Raise CommandError if an input with this start is UTF-16."""
    if start.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise CommandError(f"{path or 'the input'} is UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`")


def _find_end_of_lines(descriptor: int) -> int:
    """Return the offset after the last complete line. A writer with a buffer usually stops within a line."""
    start = max(0, os.fstat(descriptor).st_size - _MAX_LINE_BYTES)
    tail = os.pread(descriptor, _MAX_LINE_BYTES, start)
    return start + tail.rfind(b"\n") + 1


def _skip_hole(descriptor: int, offset: int) -> int:
    """Move to the next data, and return its offset. A writer that ignores a truncation leaves a hole of zeros."""
    with suppress(OSError):  # no data follows
        return os.lseek(descriptor, offset, os.SEEK_DATA)
    return offset

"""Reading of a file that grows, and that may be rotated, truncated or replaced.

A position belongs to a name, and identifies the content that was read. If that content appears under another name,
the reader of that name waits until the first has left the file, and continues from there.
"""

import os
import re
import stat
import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import IO

import click

from spanhouse_cli.line_positions import Position, PositionStore
from spanhouse_cli.line_sources import (
    CHUNK_BYTES,
    MAX_LINE_BYTES,
    SIGNATURE_BYTES,
    LineSource,
    check_encoding,
    decompress,
    skip_hole,
)

_COPY_SECONDS = 5.0  # between the end of a copy and the truncation of its original
_DELETED_SECONDS = 300.0  # without a write, after which the writer of a deleted file is assumed to have closed it


class FollowedFile(LineSource):
    """Reads what is appended to the file with a name, like `tail -F`. The file need not exist yet.

    peers: all files that the command follows.
    """

    path: Path

    def __init__(
        self,
        path: Path,
        *,
        skips_existing: bool,
        store: PositionStore | None = None,
        peers: Collection[FollowedFile] = (),
    ) -> None:
        super().__init__(-1, path)
        self._store = store
        self._peers = peers
        self._skipped: os.stat_result | None = None
        if store and (position := store.load(path)):
            self.position = position
        elif skips_existing:
            with suppress(OSError):
                self._skipped = path.stat()

    @property
    def is_finite(self) -> bool:
        return False

    @property
    def is_open(self) -> bool:
        return self._descriptor >= 0

    def open(self) -> bool:
        """Find the file and the offset at which to read, and return whether to do so now. Raises OSError."""
        # The size does not show a truncation if the file has grown again since.
        if self.position.inode and not self._is_intact() and not self._reopen():
            if not self.is_open:
                click.echo(f"{self.path} was replaced or truncated; lines added before that may be missing.", err=True)
            self._leave(is_gone=True)
        if not self.is_open:
            try:
                self._descriptor = os.open(self.path, os.O_RDONLY | os.O_NONBLOCK)
            except FileNotFoundError:
                return False
            self.position.inode = os.fstat(self._descriptor).st_ino
        try:
            return self.position.offset > 0 or self._find_start()
        except OSError:
            self._leave(is_gone=False)  # so that a replacement is found
            raise

    def release_if_deleted(self) -> None:
        """Close a deleted file that was read to its end, which frees its space."""
        if self.is_open:
            status = os.fstat(self._descriptor)
            is_quiet = time.time() - status.st_ctime >= _DELETED_SECONDS
            if is_quiet and not status.st_nlink and self.position.offset in (0, status.st_size):
                self._leave(is_gone=True)

    def read(self) -> list[bytes]:
        # These come before the read, which then has all that was written to the old file.
        is_deleted = self.is_open and os.fstat(self._descriptor).st_nlink == 0
        is_replaced = self.is_open and self._is_replaced()
        inode = self.position.inode
        if self.open() and (data := os.pread(self._descriptor, CHUNK_BYTES, self.position.offset)):
            self.position.advance(data, self._descriptor)
            return self._split(data)
        if self.is_open and inode == self.position.inode:
            if is_deleted and self.position.offset and self._reopen():
                is_replaced = False  # a copy continues the file
            if is_replaced:
                self._leave(is_gone=is_deleted)
                return self.read()
        return self._split(b"")

    def _find_start(self) -> bool:
        """Move behind what was sent of a new file, under any name. Return false if that is not known yet."""
        status = os.fstat(self._descriptor)
        if not status.st_size or self._is_read_by_peer(self._descriptor) or self._may_be_new_copy(status):
            return False
        check_encoding(os.pread(self._descriptor, SIGNATURE_BYTES, 0))
        positions = [position for peer in self._peers if peer is not self for position in peer.position.earlier_files]
        positions += [position for position in self.position.earlier_files if position.is_distinctive]
        if self._store:
            positions += self._store.list_earlier_files()
            if unused := self._store.take_unused(self.path, self._descriptor):
                positions.append(unused)
                self.position.earlier_files = unused.earlier_files + self.position.earlier_files
                self.position.partial_line += b"\n".join([*unused.batch, *unused.held_lines, unused.partial_line])
        if offsets := [position.offset for position in positions if position.identifies(self._descriptor)]:
            offset = max(offsets)
        elif self._skipped and os.path.samestat(self._skipped, status):
            offset = _find_end_of_lines(self._descriptor, self._skipped.st_size)
        else:
            offset = skip_hole(self._descriptor, 0)
        self._skipped = None
        self.position.move_to(offset, self._descriptor)
        return True

    def _is_read_by_peer(self, descriptor: int) -> bool:
        status = os.fstat(descriptor)
        for peer in self._peers:
            if peer is not self and peer.position.offset and peer.position.inode == status.st_ino:
                is_same_file = not peer.is_open or os.path.samestat(os.fstat(peer._descriptor), status)
                if is_same_file and peer.position.matches(descriptor):
                    return True
        return False

    def _may_be_new_copy(self, status: os.stat_result) -> bool:
        """Return whether a peer may soon continue in this file, because its own is being copied and truncated."""
        end = Position()
        end.move_to(status.st_size, self._descriptor)
        is_recent = abs(time.time() - status.st_ctime) < _COPY_SECONDS
        for peer in self._peers:
            if peer.position.offset and _is_rotated_name(self.path, peer.path):
                if not peer._is_intact():
                    if peer.position.matches(self._descriptor):
                        return True
                elif is_recent and end.matches(peer._descriptor):
                    return True
        return False

    def _is_intact(self) -> bool:
        return self.is_open and self.position.matches(self._descriptor)

    def _reopen(self) -> bool:
        """Continue in the file that has what was read last, and return whether there is one."""
        target = Path(os.path.realpath(self.path))
        for path in self._find_candidates(target):
            with self._open_candidate(path, target) as file:
                if not self.position.matches(file.fileno()):
                    continue
                inode = os.fstat(file.fileno()).st_ino
                if inode != self.position.inode and self._is_read_by_peer(file.fileno()):
                    continue
                self._close()
                self._descriptor = os.dup(file.fileno())
            self.position.inode = inode
            self.position.move_to(self.position.offset, self._descriptor)
            if path != target:
                click.echo(f"{self.path} was rotated. Sending the rest of {path} first.", err=True)
                click.echo("If it was rotated more than once, the files in between need a pattern.", err=True)
            return True
        return False

    def _open_candidate(self, path: Path, target: Path) -> IO[bytes]:
        """Open a file, or its content if a rotation has compressed it. That has no more than a file that is open."""
        if path != target and not self._is_intact() and (content := decompress(path)):
            return content
        return path.open("rb")

    def _find_candidates(self, target: Path) -> list[Path]:
        """Return the file that was read, which a rotation may have renamed, and then what may be copies of it."""
        originals, copies = [], []
        for path in dict.fromkeys([target, *sorted(target.parent.glob("*"))]):
            # The position must outlast a time in which the target is unreadable, so that error is raised.
            if path != target and not os.access(path, os.R_OK):
                continue
            with suppress(FileNotFoundError):
                status = path.lstat()
                if not stat.S_ISREG(status.st_mode):
                    continue
                if path == target and self.is_open and self.position.may_be_repeated(status):
                    continue
                is_related = path == target or _is_rotated_name(path, target)
                is_newer = path == target or status.st_mtime_ns >= self.position.modified_at
                # The inode of a deleted file is used again, so it needs the content or the name as further evidence.
                if status.st_ino == self.position.inode and (self.position.offset or is_related):
                    originals.append(path)
                elif self.position.offset and is_related and is_newer:
                    copies.append(path)
        return originals + copies

    def _leave(self, *, is_gone: bool) -> None:
        self._close()
        self.position.leave_file(is_gone=is_gone)

    def _close(self) -> None:
        if self.is_open:
            os.close(self._descriptor)
            self._descriptor = -1

    def _is_replaced(self) -> bool:
        """Return whether another file has the name. While that is empty, the writer may still use the old one."""
        try:
            status = self.path.stat()
        except FileNotFoundError:
            return False
        return status.st_size > 0 and not os.path.samestat(status, os.fstat(self._descriptor))


def _is_rotated_name(path: Path, original: Path) -> bool:
    """Return whether a name is like `app.log.1` or `app-2026-01-31.log`, for the original `app.log`."""
    if path.name == original.name or not path.name.startswith(original.stem):
        return False
    addition = path.name.removeprefix(original.stem)
    return path.name.startswith(original.name) or bool(re.match(r"[._-](?:\d|old|bak)", addition))


def _find_end_of_lines(descriptor: int, size: int) -> int:
    """Return the offset after the last complete line. A writer with a buffer usually stops within a line."""
    start = max(0, size - MAX_LINE_BYTES)
    tail = os.pread(descriptor, size - start, start)
    return start + tail.rfind(b"\n" if b"\n" in tail else b"\r") + 1

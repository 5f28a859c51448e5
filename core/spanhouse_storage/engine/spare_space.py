"""Disk space for signing in and for changes of users and tokens, which must work while the disk is full."""

import logging
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import anyio
from anyio import to_thread
from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.config import MIB
from spanhouse_storage.errors import DiskFull, is_disk_full

logger = logging.getLogger(__name__)

SPARE_BYTES = 16 * MIB
# ClickHouse needs 1 MiB of free space for any insert, although a few rows take less than a tenth of it.
_STEP = 2 * MIB
_CHUNK = 64 << 10
_CHECK_SECONDS = 5


class SpareSpace:
    """A file that occupies space on the disk of the embedded engine, and gives it up for single writes.

    Only a small part is free, and only during the write, because whatever has filled the disk would take it.
    is_in_use: whether that is the case now. Nothing else may then be written.
    """

    def __init__(self, engine: Path) -> None:
        self._path = engine / "spare"
        self._file_lock = threading.Lock()
        self._writes_changed = threading.Condition()
        self._writes = 0
        self.is_in_use = False

    async def maintain(self) -> None:
        """Create the file, and restore its size whenever the disk has enough space, until the task is cancelled."""
        while True:
            if self._size() < SPARE_BYTES:
                await to_thread.run_sync(self._restore)
            await anyio.sleep(_CHECK_SECONDS)

    @contextmanager
    def ordinary_write(self) -> Iterator[None]:
        """Keep the spare space occupied during the block. Raises DiskFull if it is in use."""
        with self._writes_changed:
            if self.is_in_use:
                raise DiskFull
            self._writes += 1
        try:
            yield
        finally:
            with self._writes_changed:
                self._writes -= 1
                self._writes_changed.notify_all()

    def essential_write(self, client: Client, write: Callable[[], None]) -> None:
        """Run a statement of a client, and repeat it with spare space if the disk is full. Raises ClickHouseError."""
        with suppress(DiskFull), self.ordinary_write():
            if _try_write(write):
                return
        with self._file_lock, self._exclusive_use(client):
            while self._release():
                if _try_write(write):
                    return
            write()

    def free_bytes(self) -> int:
        disk = os.statvfs(self._path.parent)
        return disk.f_bavail * disk.f_frsize

    def release_if_full(self) -> None:
        """Free the space that the engine needs to start, or to drop a part."""
        with suppress(OSError):
            while self.free_bytes() < _STEP and self._release():
                pass

    @contextmanager
    def _exclusive_use(self, client: Client) -> Iterator[None]:
        """Stop all other writes during the block, and then occupy the space that it has released.

        A merge that loses its space while it runs can leave a damaged part.
        """
        size = self._size()
        with self._writes_changed:
            self.is_in_use = True
            self._writes_changed.wait_for(lambda: not self._writes)
        try:
            client.command("SYSTEM STOP MERGES")
            yield
        finally:
            self._grow(size, 0)
            self.is_in_use = False
            client.command("SYSTEM START MERGES")
            logger.warning("the disk is full; %d KiB of spare space are left for signing in", self._size() >> 10)

    def _restore(self) -> None:
        with self._file_lock:
            self._grow(SPARE_BYTES, SPARE_BYTES)

    def _release(self) -> bool:
        if size := self._size():
            with suppress(OSError):
                os.truncate(self._path, max(0, size - _STEP))
        return self._size() < size

    def _grow(self, target: int, margin: int) -> None:
        """Enlarge the file up to `target` bytes, as long as `margin` bytes of the disk stay free."""
        with suppress(OSError), self._path.open("ab", buffering=0) as file:
            size = file.tell()
            missing = min(target - size, self.free_bytes() - margin)
            if missing > 0 and hasattr(os, "posix_fallocate"):
                with suppress(OSError):
                    os.posix_fallocate(file.fileno(), size, missing)
            # Random bytes, because a file system may compress the file.
            while (rest := size + missing - self._size()) > 0:
                file.write(os.urandom(min(rest, _CHUNK)))

    def _size(self) -> int:
        try:
            return self._path.stat().st_size
        except OSError:
            return 0


def _try_write(write: Callable[[], None]) -> bool:
    """Return False if a write fails because the disk is full."""
    try:
        write()
    except ClickHouseError as error:
        if is_disk_full(error):
            return False
        raise
    return True

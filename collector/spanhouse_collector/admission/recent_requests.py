"""Detection of repeated requests, which are acknowledged again but not stored a second time.

Exporters send the same bytes again if they get no response in time ("OTLP/HTTP Connection" in the OTLP specification).

Two requests with equal log records are not always a retry, because a program can log the same line twice in a
millisecond. So a request never counts as repeated if one of its records has no time. Neither does it if its first and
last record have the same time, that time is in whole seconds or milliseconds, and they have no more precise observed
time. A real retry of such a request is stored twice.
"""

import asyncio
import logging
import os
import threading
from collections import OrderedDict
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import xxhash
from spanhouse_runtime.durable_files import sync_directory, sync_file

logger = logging.getLogger(__name__)

MAX_REQUESTS = 100_000
KEY_SIZE = 16


def request_key(tenant: str, digest: bytes) -> bytes:
    return xxhash.xxh3_128_digest(digest + tenant.encode())


class RecentRequests:
    """The keys of the latest requests, in memory, with the future of the write if it is not finished."""

    def __init__(self, max_requests: int = MAX_REQUESTS) -> None:
        self._max_requests = max_requests
        self._requests: OrderedDict[bytes, asyncio.Future[None] | None] = OrderedDict()

    def __contains__(self, key: bytes) -> bool:
        return key in self._requests

    def pending_write(self, key: bytes) -> asyncio.Future[None] | None:
        """Return the future of a request that is being written to disk, otherwise None."""
        return self._requests.get(key)

    def add(self, key: bytes, write: asyncio.Future[None] | None = None) -> None:
        """Remember the key of a request, unless `write` fails. None means that the request is already on disk."""
        self._requests[key] = write
        if write is not None:
            write.add_done_callback(lambda future: self._finish_write(key, future))
        while len(self._requests) > self._max_requests:
            self._requests.popitem(last=False)

    def _finish_write(self, key: bytes, write: asyncio.Future[None]) -> None:
        if write.cancelled() or write.exception() is not None:
            self._requests.pop(key, None)
        elif key in self._requests:
            self._requests[key] = None


class RecentRequestsFile:
    """The keys of the latest requests on disk, so that repeated requests are recognized after a restart.

    There are two files: the current one, and the previous one, which was full. Keys that are not synced yet can be lost
    in a power failure, so their requests must still be in the write-ahead log. Corrupt keys do no harm, because no
    request matches them.
    """

    def __init__(self, directory: Path, max_requests: int = MAX_REQUESTS) -> None:
        self._path = directory / "recent"
        self._previous_path = directory / "recent.old"
        self._max_requests = max_requests
        self._count = 0
        self._file: int | None = None
        self._has_new_file = True
        self._has_warned = False
        self._lock = threading.Lock()

    def open(self) -> list[bytes]:
        """Open the current file, and return the keys of both files, oldest first. Raises OSError."""
        self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        keys = _read_keys(self._path)
        self._file, self._count = self._open_file(), len(keys)
        return _read_keys(self._previous_path) + keys

    def append(self, keys: Sequence[bytes]) -> None:
        """Add the keys of stored requests. Errors are only logged, because the requests are safe on disk."""
        with self._lock:  # each lane of the WAL has a thread
            try:
                self._write(keys)
            except OSError as error:
                self._warn(error)

    def sync(self) -> None:
        """Make the keys survive a power failure, without blocking `append`. Errors are only logged."""
        try:
            _sync_keys(self._path)
            with self._lock:
                has_new_file, self._has_new_file = self._has_new_file, False
            if has_new_file:
                _sync_keys(self._previous_path)
                sync_directory(self._path.parent)
        except OSError as error:
            self._warn(error)

    def close(self) -> None:
        if self._file is not None:
            os.close(self._file)
            self._file = None

    def _write(self, keys: Sequence[bytes]) -> None:
        if self._count >= self._max_requests:
            self.close()
            self._path.replace(self._previous_path)
            self._count, self._has_new_file = 0, True
        if self._file is None:
            self._file = self._open_file()
        os.pwrite(self._file, b"".join(keys), self._count * KEY_SIZE)
        self._count += len(keys)

    def _open_file(self) -> int:
        return os.open(self._path, os.O_WRONLY | os.O_CREAT, 0o600)

    def _warn(self, error: OSError) -> None:
        if not self._has_warned:
            logger.warning("cannot write %s, a restart may store repeated requests twice: %s", self._path, error)
        self._has_warned = True


def _sync_keys(path: Path) -> None:
    with suppress(FileNotFoundError), path.open("rb") as file:
        sync_file(file.fileno())


def _read_keys(path: Path) -> list[bytes]:
    data = path.read_bytes() if path.exists() else b""
    return [data[start : start + KEY_SIZE] for start in range(0, len(data) - KEY_SIZE + 1, KEY_SIZE)]

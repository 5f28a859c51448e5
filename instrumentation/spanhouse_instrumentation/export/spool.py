"""Storage on disk for export requests while no endpoint is available.

Several processes share one directory without a lock. A process claims a file by renaming it, which succeeds
for one process only. A claim expires, because its process may have been killed; another process may then send
the same bytes again.
"""

from __future__ import annotations

import gzip
import time
import zlib
from collections.abc import Callable
from pathlib import Path

from spanhouse_instrumentation.errors import warn_once
from spanhouse_instrumentation.export.counts import ExportCounts
from spanhouse_instrumentation.export.spool_file import SpoolFile, list_files, prepare_directory, write_file

_SCAN_INTERVAL = 5.0
_FREE_SHARE = 1 / 16  # space to free in a full directory, so that not every new body has to scan it


class Spool:
    """A directory on disk that stores export requests for one endpoint.

    No method raises OSError: problems with the disk are logged once. max_size: bytes in the directory, which several
    endpoints can share. max_age: seconds until a file is deleted. claim_duration: seconds for which a process reserves
    a file that it sends. clock: returns seconds since 1970. items: what the requests contain, for log messages.
    is_durable: whether to wait until a file is on the disk, so that it survives a power failure.
    expiry_delay: seconds for which this process keeps a file that it finds too old, because the clock may be ahead.
    prefix: of the names of the files. Spools with different prefixes do not see, count or delete each other's files.
    """

    def __init__(
        self,
        directory: Path,
        destination_key: str,
        *,
        max_size: float,
        max_age: float,
        claim_duration: float,
        counts: ExportCounts,
        clock: Callable[[], float] = time.time,
        items: str = "spans",
        is_durable: bool = False,
        expiry_delay: float = 0.0,
        prefix: str = "",
    ) -> None:
        self._directory = directory
        self._destination_key = destination_key
        self._max_size = max_size
        self._max_age = max_age
        self._claim_duration = claim_duration
        self._counts = counts
        self._clock = clock
        self._items = items
        self._is_durable = is_durable
        self._expiry_delay = expiry_delay
        self._prefix = prefix
        self._expired_since: dict[float, float] = {}  # monotonic times, by the creation time of a file
        self._size = 0
        self._last_scan = 0.0

    def store(self, compressed_body: bytes, spans: int) -> bool:
        """Write a compressed export request to disk; return whether that was possible."""
        try:
            prepare_directory(self._directory)
            if not self._make_room(len(compressed_body)):
                return False
            write_file(
                self._directory,
                compressed_body,
                destination_key=self._destination_key,
                spans=spans,
                now=self._clock(),
                is_durable=self._is_durable,
                prefix=self._prefix,
            )
        except OSError as error:
            self._log(error)
            return False
        self._size += len(compressed_body)
        self._counts.add("spooled", spans)
        return True

    def list_unclaimed(self) -> list[SpoolFile]:
        """Return the stored files for this endpoint that no process is sending, the oldest first."""
        if not self._directory.is_dir():
            return []
        try:
            prepare_directory(self._directory)
            return [
                file
                for file in self._scan()
                if file.destination_key == self._destination_key and not self._is_claimed(file)
            ]
        except OSError as error:
            self._log(error)
            return []

    def claim(self, file: SpoolFile) -> tuple[SpoolFile, bytes] | None:
        """Reserve and read a stored file, which the caller has to remove or release; return None if that fails."""
        if (claimed_file := file.claim(self._clock())) is None:
            return None
        try:
            compressed_body = claimed_file.path.read_bytes()
        except OSError as error:  # such as too many open files
            self._log(error)
            claimed_file.release()
            return None
        if _is_complete(compressed_body):
            return claimed_file, compressed_body
        if claimed_file.remove():
            self._counts.add("spool_damaged", file.spans)
        return None

    def _is_claimed(self, file: SpoolFile) -> bool:
        return abs(self._clock() - file.claimed_at) < self._claim_duration  # the clock may have been set back

    def _make_room(self, size: int) -> bool:
        """Return whether `size` more bytes fit into the directory, after deleting the oldest files if necessary."""
        is_size_known = 0 <= self._clock() - self._last_scan < _SCAN_INTERVAL
        if is_size_known and self._size + size <= self._max_size:
            return True
        if size > self._max_size:
            return False
        files = self._scan()
        if self._size + size > self._max_size:
            self._drop_oldest(files, self._max_size * (1 - _FREE_SHARE) - size)
        return self._size + size <= self._max_size

    def _drop_oldest(self, files: list[SpoolFile], target_size: float) -> None:
        for file in files:
            if self._size <= target_size:
                return
            if not self._is_claimed(file) and file.remove():
                self._size -= file.size
                self._counts.add("spool_full", file.spans)

    def _scan(self) -> list[SpoolFile]:
        """Delete expired files, measure the size of the directory, and return the remaining files."""
        now = self._clock()
        files, expired_since, uptime = [], {}, time.monotonic()
        for file in list_files(self._directory, abandoned_before=now - self._claim_duration, prefix=self._prefix):
            if is_expired := now - file.created_at > self._max_age:
                since = expired_since[file.created_at] = self._expired_since.get(file.created_at, uptime)
                is_expired = uptime - since >= self._expiry_delay
            if not is_expired or self._is_claimed(file):
                files.append(file)
            elif file.remove():
                self._counts.add("spool_age", file.spans)
        self._size = sum(file.size for file in files)
        self._last_scan, self._expired_since = now, expired_since
        return files

    def _log(self, error: OSError) -> None:
        warn_once(f"cannot store {self._items} in {self._directory} while no endpoint is available", error)


def _is_complete(compressed_body: bytes) -> bool:
    """Return whether a stored export request can be decompressed. A power failure leaves incomplete files."""
    try:
        gzip.decompress(compressed_body)
    except (gzip.BadGzipFile, EOFError, zlib.error):
        return False
    return bool(compressed_body)

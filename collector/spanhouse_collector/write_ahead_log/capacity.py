"""Limits on data that the collector has accepted but not exported to ClickHouse yet, in memory and on disk."""

import asyncio
import os
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from spanhouse_runtime.turns import has_room
from spanhouse_storage.engine.spare_space import SpareSpace

from spanhouse_collector.admission.retry_after import DrainRate, Outage, retry_delay
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import RetryableError, RetryCause

_MIN_FREE_BYTES = 1 << 20  # ClickHouse stores nothing with less


class LogCapacity:
    """Tracks the total size of the write-ahead logs, and refuses requests beyond the configured limits.

    Errors tell senders how long to wait, estimated from the speed of the disk and of the export. All callers must use
    the same event loop.
    """

    def __init__(self, directory: Path, config: CollectorConfig, spare_space: SpareSpace | None = None) -> None:
        self._spare_space = spare_space
        self._directory = directory
        self._config = config
        self._write_rate = DrainRate()
        self._export_rate = DrainRate()
        self._outage = Outage()
        self._in_memory: Counter[str] = Counter()
        self._unstored: Counter[str] = Counter()  # in memory or on disk
        self.bytes_in_memory = 0
        self.bytes_on_disk = 0

    @property
    def free_bytes(self) -> int:
        """Free space on the disk of the write-ahead logs, in bytes. Raises OSError."""
        disk = os.statvfs(self._directory)
        return disk.f_bavail * disk.f_frsize

    @property
    def shortage(self) -> str | None:
        """A message if the disk has too little space to store anything."""
        with suppress(OSError):
            if (free := self.free_bytes) < _MIN_FREE_BYTES:
                return f"the disk is full: {free} bytes are free in {self._directory.parent}"
        return None

    def record_outage(self) -> float:
        """Record that the WAL cannot be written. Return how long senders should wait, about as long as the outage."""
        return retry_delay(self._outage.record_failure())

    def check(self, tenant: str, size: int, share: float = 1.0) -> None:
        """Raise RetryableError if a request of `size` bytes exceeds the limits on memory and disk space.

        If no other data waits, a request of any size fits into the memory limit and the WAL's quota.
        share: the part of the limits from which on this request is refused. With a half, `disk_reserve` counts twice.
        """
        if self.bytes_in_memory and not has_room(self._in_memory, tenant, size, self._config.pending_bytes, share):
            delay = retry_delay(self._write_rate.seconds_for(self.bytes_in_memory))
            raise RetryableError("too many requests wait for the disk", delay, RetryCause.MEMORY)
        used, quota = self.bytes_on_disk + self.bytes_in_memory, int(self._config.log_quota * share)
        if used and not has_room(self._unstored, tenant, size, self._config.log_quota, share):
            raise RetryableError(
                f"{self.bytes_on_disk} bytes wait to be stored and log_quota is {self._config.log_quota}"
                f"{f', of which this signal may use {quota}' if share < 1 else ''}: "
                "the store is down or too slow",
                retry_delay(self._export_rate.seconds_for(max(size, used + size - quota))),
                RetryCause.LOG_QUOTA,
            )
        if self._spare_space and self._spare_space.is_in_use:
            raise RetryableError("the disk is full", self.record_outage(), RetryCause.DISK_RESERVE)
        if self._config.disk_reserve:
            self._check_disk_reserve(size, share)

    def add_write(self, tenant: str, size: int, write: asyncio.Future[None]) -> None:
        """Count a request that is being written, as memory first, and as disk space once the write succeeds."""
        if not self.bytes_in_memory:
            self._write_rate.start()
        self.bytes_in_memory += size
        self._in_memory[tenant] += size
        self._unstored[tenant] += size
        write.add_done_callback(lambda future: self._finish_write(tenant, size, future))

    def add_segment(self, tenant_bytes: Mapping[str, int]) -> None:
        """Count the bytes of a WAL file that an earlier process has written, or that comes back from quarantine."""
        self.bytes_on_disk += sum(tenant_bytes.values())
        self._unstored.update(tenant_bytes)

    def replace_segment(self, size: int, replacement_size: int, stored_bytes: Counter[str]) -> None:
        """Update the disk space after a segment was replaced by others, or exported (0 bytes).

        stored_bytes: what has left the WAL, by tenant.
        """
        self._unstored -= stored_bytes
        self.bytes_on_disk += replacement_size - size
        self._export_rate.record(size - replacement_size)

    def _check_disk_reserve(self, size: int, share: float) -> None:
        """Check that enough disk space stays free to store the accepted data. Raises RetryableError."""
        try:
            free = self.free_bytes
        except OSError as error:
            message = f"cannot write to the WAL: {error.strerror}"
            raise RetryableError(message, self.record_outage(), RetryCause.WRITE) from error
        reserve = int(self._config.disk_reserve / share)
        missing = reserve + size - free
        if missing > 0:
            # Exports free as much as the WALs have. If that is too little, the delay grows with the outage.
            is_enough = missing <= self.bytes_on_disk
            raise RetryableError(
                f"the disk has {free} bytes free, and disk_reserve is {self._config.disk_reserve}"
                f"{f'; this signal leaves {reserve} free' if share < 1 else ''}",
                retry_delay(self._export_rate.seconds_for(missing)) if is_enough else self.record_outage(),
                RetryCause.DISK_RESERVE,
            )

    def _finish_write(self, tenant: str, size: int, write: asyncio.Future[None]) -> None:
        self.bytes_in_memory -= size
        self._in_memory -= {tenant: size}
        if not write.cancelled() and write.exception() is None:
            self._write_rate.record(size)
            if not self.bytes_on_disk:
                self._export_rate.start()
            self.bytes_on_disk += size
            self._outage.end()
        else:
            self._unstored -= {tenant: size}

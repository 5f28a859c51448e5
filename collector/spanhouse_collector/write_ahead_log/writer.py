"""The thread that writes accepted requests to disk, all waiting ones together, so that they share an fsync."""

import asyncio
import logging
import math
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from spanhouse_runtime.durable_files import sync_file

from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.internal_telemetry.metrics import SignalMetrics
from spanhouse_collector.write_ahead_log.segment import OpenSegment, Segment

logger = logging.getLogger(__name__)

# An insert costs as much as 20,000 spans before it stores the first, so segments grow while others wait for export. The
# limit is there because ClickHouse needs memory in proportion to their size.
_GROWTH = 2
_UNREAD_GROWTH = 4  # no query waits for the insert, and larger parts also cost less to merge
_MAX_GROWN_BYTES = 64 << 20
# An insert cannot be interrupted, and its time depends on its items. So many take about half a second.
_MAX_SHARED_ITEMS = 200_000
_QUEUE_CHECK_SECONDS = 0.05
_AGE_CHECK_SECONDS = 1.0  # `segment_age` can fall without notice


def max_grown_size(segment_bytes: int, growth: int = _GROWTH) -> int:
    """Return the size at which a segment that may grow is closed. segment_bytes: size at other times."""
    return max(segment_bytes, min(growth * segment_bytes, _MAX_GROWN_BYTES))


@dataclass(frozen=True, slots=True)
class PendingFrame:
    """A request that waits to be written to the WAL. key: hash to recognize repetitions.

    on_success: is called on the event loop before `write` is done, and before the segment is reported as closed.
    """

    header: bytes
    body: bytes
    items: int
    key: bytes
    write: asyncio.Future[None]
    on_success: Callable[[], None]


class SegmentWriter:
    """Writes requests to the current WAL file ("segment") in a thread of its own.

    A segment is closed at `segment_bytes` or after `segment_age()` seconds. While the exporter is busy with others
    (`is_exporter_busy`) it grows beyond that, because it would only wait, and larger inserts cost less. It also grows
    while no query waits for data (`is_unread`). While several tenants send (`is_shared`), its items are limited too,
    because all others wait for its insert.

    on_written: function that gets the keys of requests once they are on disk, in the writer's thread, before their
    futures are done. on_sealed: function that gets closed segments, on the event loop. error: why the last write
    failed, None after a success. pause: seconds between the end of the last segment and the start of the current one.
    """

    def __init__(
        self,
        directory: Path,
        config: CollectorConfig,
        *,
        segment_age: Callable[[], float],
        is_exporter_busy: Callable[[], bool],
        is_unread: Callable[[], bool],
        is_shared: Callable[[], bool],
        on_sealed: Callable[[Segment], None],
        on_written: Callable[[Sequence[bytes]], None],
        metrics: SignalMetrics,
    ) -> None:
        self._directory = directory
        self._segment_bytes = config.segment_bytes
        # The quota must have space for the next segments while one is inserted.
        self._unread_bytes = min(max_grown_size(config.segment_bytes, _UNREAD_GROWTH), config.log_quota // 8)
        self._segment_age = segment_age
        self._is_exporter_busy = is_exporter_busy
        self._is_unread = is_unread
        self._is_shared = is_shared
        self._on_sealed = on_sealed
        self._on_written = on_written
        self._metrics = metrics
        # 0 is before each acknowledgement, None is never.
        self._sync_interval = {"always": 0.0, "never": None}.get(config.log_sync, config.log_sync_interval)
        self._next_sync: float | None = None
        self.error: str | None = None
        self.pause = 0.0
        self._sealed_at = time.monotonic()
        self._loop = asyncio.get_running_loop()
        self._condition = threading.Condition()
        self._frames: list[PendingFrame] = []
        self._seal_checks: list[asyncio.Future[None]] = []
        self._due_if_created_by = -math.inf
        self._is_closing = False
        self._segment: OpenSegment | None = None
        self._thread = threading.Thread(target=self._run, name="segment-writer")

    def start(self) -> None:
        self._thread.start()

    def append(self, frame: PendingFrame) -> None:
        """Queue a request. Its future `write` is done once it is on disk, or gets the error of the write."""
        with self._condition:
            self._frames.append(frame)
            self._condition.notify()

    def seal_if_older(self, age: float) -> asyncio.Future[None]:
        """Make the current segment due if it has this age in seconds. The future is done after this check."""
        check: asyncio.Future[None] = self._loop.create_future()
        with self._condition:
            self._due_if_created_by = max(self._due_if_created_by, time.monotonic() - age)
            self._seal_checks.append(check)
            self._condition.notify()
        return check

    def close(self) -> None:
        """Write all waiting requests, and wait until the thread has ended. Nothing may be appended any more."""
        with self._condition:
            self._is_closing = True
            self._condition.notify()
        self._thread.join()

    def _run(self) -> None:
        while frames := self._wait_for_frames():
            self._loop.call_soon_threadsafe(_finish_writes, frames, self._write(frames))
            self._run_due_work()
        self._seal()
        self._run_due_work()

    def _wait_for_frames(self) -> list[PendingFrame]:
        """Return all waiting requests, or none when the writer closes. Meanwhile, sync and close segments in time."""
        while True:
            with self._condition:
                if not self._frames and not self._seal_checks and not self._is_closing:
                    self._condition.wait(self._seconds_until_due())
                if self._frames or self._is_closing:
                    frames, self._frames = self._frames, []
                    return frames
            # Without the lock, because the event loop needs it to append.
            self._run_due_work()

    def _run_due_work(self) -> None:
        """Sync the current WAL file to disk, and close it, if it is time for that."""
        with self._condition:
            checks, self._seal_checks = self._seal_checks, []
        if self._next_sync is not None and time.monotonic() >= self._next_sync:
            self._sync()
        if self._segment is not None and self._is_seal_due(self._segment):
            self._seal()
        if checks:
            self._loop.call_soon_threadsafe(_finish_checks, checks)

    def _write(self, frames: list[PendingFrame]) -> Exception | None:
        """Write requests, and return the error if that fails. The thread continues after every error."""
        try:
            if self._segment is None:
                self._segment = OpenSegment(self._directory, self._fsync)
                self.pause = self._segment.creation_time - self._sealed_at
            buffers = [part for frame in frames for part in (frame.header, frame.body)]
            with self._metrics.shared.write_seconds.time():
                self._segment.append(buffers, sum(frame.items for frame in frames), sync=self._sync_interval == 0.0)
        except Exception as error:
            self._metrics.shared.write_failures.inc()
            self._seal()
            self._update_error(error)
            return error
        if self._sync_interval and self._next_sync is None:
            self._next_sync = time.monotonic() + self._sync_interval
        self._update_error(None)
        self._metrics.shared.group_requests.observe(len(frames))
        self._on_written([frame.key for frame in frames])
        return None

    def _seconds_until_due(self) -> float | None:
        """Return the seconds until the current WAL file may have to be synced or closed, None if there is none."""
        if self._segment is None:
            return None
        now = time.monotonic()
        due = self._due_time(self._segment)
        if due <= now:  # still open, because the exporter is busy
            due = now + _QUEUE_CHECK_SECONDS
        return max(0.0, min(due, self._next_sync or due, now + _AGE_CHECK_SECONDS) - now)

    def _due_time(self, segment: OpenSegment) -> float:
        is_requested = segment.creation_time <= self._due_if_created_by
        return segment.creation_time + (0.0 if is_requested else self._segment_age())

    def _is_seal_due(self, segment: OpenSegment) -> bool:
        if segment.items >= _MAX_SHARED_ITEMS and self._is_shared():
            return True
        if self._is_exporter_busy():
            return segment.size >= max_grown_size(self._segment_bytes)
        is_old = time.monotonic() >= self._due_time(segment)
        may_grow = self._is_unread() and segment.size < self._unread_bytes
        return is_old or (segment.size >= self._segment_bytes and not may_grow)

    def _sync(self) -> None:
        """Sync acknowledged requests to disk. Used if the option `log_sync` is "interval"."""
        self._next_sync = None
        if self._segment is not None:
            try:
                self._segment.sync()
            except OSError as error:
                self._metrics.shared.sync_failures.inc()
                logger.error("cannot sync the WAL, a power failure would lose acknowledged data: %s", error)

    def _fsync(self, file: int) -> None:
        with self._metrics.shared.fsync_seconds.time():
            sync_file(file)

    def _update_error(self, error: Exception | None) -> None:
        """Remember whether the last write succeeded. Only the first of several failures and the recovery are logged."""
        if error is not None and self.error is None:
            logger.error("cannot write to %s, rejecting requests until it recovers: %s", self._directory, error)
        if error is None and self.error is not None:
            logger.info("writing to %s works again", self._directory)
        self.error = None if error is None else str(error) or type(error).__name__

    def _seal(self) -> None:
        if self._segment is None:
            return
        if self._next_sync is not None:
            self._sync()
        segment = self._segment.seal()
        self._segment, self._sealed_at = None, time.monotonic()
        if segment is not None:
            self._metrics.segment_bytes.observe(segment.size)
            self._metrics.sealed_age.observe(segment.age)
            self._loop.call_soon_threadsafe(self._on_sealed, segment)


def _finish_writes(frames: list[PendingFrame], error: Exception | None) -> None:
    for frame in frames:
        if error is None:
            frame.on_success()
        if frame.write.done():
            continue
        if error is None:
            frame.write.set_result(None)
        else:
            frame.write.set_exception(error)


def _finish_checks(checks: list[asyncio.Future[None]]) -> None:
    for check in checks:
        if not check.done():
            check.set_result(None)

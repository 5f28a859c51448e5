"""The write-ahead log of one signal, which keeps accepted requests on disk until they are in ClickHouse."""

import asyncio
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from anyio import to_thread
from spanhouse_storage.ingest.frame import Frame

from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import RetryableError, RetryCause
from spanhouse_collector.export_activity import ExportActivity
from spanhouse_collector.internal_telemetry.metrics import SignalMetrics
from spanhouse_collector.quarantine import Quarantine
from spanhouse_collector.write_ahead_log.capacity import LogCapacity
from spanhouse_collector.write_ahead_log.contents import Contents
from spanhouse_collector.write_ahead_log.queue import Priority, SegmentQueue
from spanhouse_collector.write_ahead_log.recovery import RecoveredSegment, recover_segments
from spanhouse_collector.write_ahead_log.segment import Segment
from spanhouse_collector.write_ahead_log.writer import PendingFrame, SegmentWriter

logger = logging.getLogger(__name__)

# If the export lags further behind, a wait would only delay each query and each round of rules.
_BACKLOG_SECONDS = 45.0


class WriteAheadLog:
    """The WAL files ("segments") of one signal: the open one, and complete ones that wait for export.

    on_written: function that gets the keys of requests once they are on disk. segment_age: function that returns the
    seconds after which the open segment is closed. queue: the segments to export. All callers must use the same event
    loop.
    """

    def __init__(
        self,
        directory: Path,
        quarantine: Quarantine,
        config: CollectorConfig,
        on_written: Callable[[Sequence[bytes]], None],
        *,
        capacity: LogCapacity,
        segment_age: Callable[[], float],
        metrics: SignalMetrics,
    ) -> None:
        self.directory = directory
        self._quarantine = quarantine
        self._config = config
        self._on_written = on_written
        self._metrics = metrics
        self._capacity = capacity
        self._segment_age = segment_age
        self._writer: SegmentWriter | None = None
        self.queue = SegmentQueue()
        self.exports = ExportActivity()
        self.contents = Contents()
        self._sealed_segments: set[Segment] = set()
        self._segment_replaced = asyncio.Event()

    async def open(self, on_frame: Callable[[Frame], None], first_token: str | None = None) -> None:
        """Recover the WAL files of an earlier process, and start to write new ones. Raises OSError.

        on_frame: function that is called for each recovered request, in a thread. first_token: name of the WAL file to
        export before all others.
        """
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._quarantine.open()
        recovered_segments = await to_thread.run_sync(
            lambda: list(recover_segments(self.directory, self._quarantine, on_frame))
        )
        _log_recovery(recovered_segments)
        for recovered_segment in recovered_segments:
            if recovered_segment.frames:
                self._capacity.add_segment(recovered_segment.segment.size)
                is_first = recovered_segment.segment.token == first_token
                self._put(recovered_segment.segment, Priority.FIRST if is_first else Priority.NORMAL)
        self._writer = SegmentWriter(
            self.directory,
            self._config,
            segment_age=self._segment_age,
            is_exporter_busy=lambda: self.queue.has_next,
            on_sealed=self._put_sealed,
            on_written=self._on_written,
            metrics=self._metrics,
        )
        self._writer.start()

    def append(self, header: bytes, body: bytes, items: int, key: bytes, share: float = 1.0) -> asyncio.Future[None]:
        """Queue a request. Return a future that is done once it is on disk. Raises RetryableError without capacity."""
        if self._writer is None:
            delay = self._capacity.record_outage()
            raise RetryableError("the collector is not ready to write", delay, RetryCause.STARTING)
        frame = PendingFrame(header, body, items, key, asyncio.get_running_loop().create_future())
        self._capacity.check(frame.size, share)
        self._capacity.add_write(frame.size, frame.write)
        self._writer.append(frame)
        return frame.write

    @property
    def error(self) -> str | None:
        """The reason why the last write to the WAL failed, None after a success."""
        return self._writer.error if self._writer is not None else None

    @property
    def pause(self) -> float:
        """Seconds in which no request arrived before the open segment."""
        writer = self._writer  # also read by the writer's thread
        return writer.pause if writer is not None else 0.0

    @property
    def waiting_segments(self) -> int:
        """Number of complete WAL files that are not exported to ClickHouse yet."""
        return len(self._sealed_segments)

    @property
    def sealed_segments(self) -> frozenset[Segment]:
        return frozenset(self._sealed_segments)

    @property
    def oldest_age(self) -> float:
        """Age in seconds of the oldest segment that waits for export, without those from quarantine, or 0."""
        # A copy, because metrics are read in other threads.
        segments = tuple(self._sealed_segments)
        return max((segment.age for segment in segments if not segment.was_quarantined), default=0.0)

    async def seal_if_older(self, age: float) -> None:
        if self._writer is not None:
            await self._writer.seal_if_older(age)

    async def catch_up(self, age: float, seconds: float) -> None:
        """Wait at most `seconds` until the data is exported that has been in the WAL for at least `age` seconds."""
        if self._writer is None:
            return
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._writer.seal_if_older(age)
                if self.oldest_age > age + _BACKLOG_SECONDS:
                    return
                tokens = tuple(segment.token for segment in self._sealed_segments if segment.age >= age)
                # Tokens of replacements start with the one of the original.
                while any(segment.token.startswith(tokens) for segment in self._sealed_segments):
                    self._segment_replaced.clear()
                    await self._segment_replaced.wait()

    def replace(self, segment: Segment, replacements: Sequence[Segment]) -> None:
        """Remove a WAL file from the list of waiting ones, and queue its replacements for export.

        replacements: empty if the file was exported, the file itself if it has to be retried, or new files with its
        content. A file that was just rewritten or assigned to shards is exported next. All others come after the files
        that have not failed.
        """
        self._capacity.replace_segment(segment.size, sum(replacement.size for replacement in replacements))
        self._sealed_segments.discard(segment)
        self.contents.forget(segment.token)
        self._segment_replaced.set()
        self.exports.record()
        for replacement in replacements:
            is_new_version = replacement.is_rewritten and replacement.token != segment.token
            is_assigned = replacement.shards is not None and segment.shards is None
            self._put(replacement, Priority.FIRST if is_new_version or is_assigned else Priority.FAILED)

    def retry(self, segment: Segment) -> None:
        """Queue a WAL file again that was taken from the queue, after all files that have not failed."""
        self.queue.put(segment, Priority.FAILED)

    def add_quarantined(self, segment: Segment) -> None:
        """Queue a WAL file from quarantine for export, after all files that have not failed."""
        self._capacity.add_segment(segment.size)
        self._put(segment, Priority.FAILED)

    async def close(self) -> None:
        """Write all accepted requests to disk. After the last segment, `queue.take` returns None."""
        writer, self._writer = self._writer, None
        if writer is not None:
            await to_thread.run_sync(writer.close)
        self.queue.close()

    def _put_sealed(self, segment: Segment) -> None:
        self.contents.seal(segment.token)
        self._put(segment)

    def _put(self, segment: Segment, priority: Priority = Priority.NORMAL) -> None:
        self._sealed_segments.add(segment)
        self.queue.put(segment, priority)


def _log_recovery(recovered_segments: Sequence[RecoveredSegment]) -> None:
    for recovered_segment in recovered_segments:
        for damage in recovered_segment.damage:
            logger.warning(
                "segment %s: recovered %d requests, moved %d damaged bytes to quarantine: %s",
                recovered_segment.segment.path.name,
                recovered_segment.frames,
                damage.end - damage.start,
                damage.reason,
            )
    if requests := sum(recovered_segment.frames for recovered_segment in recovered_segments):
        logger.info("recovered the WAL of the previous run requests=%d segments=%d", requests, len(recovered_segments))

"""The write-ahead log of one signal, which keeps accepted requests on disk until they are in ClickHouse."""

import asyncio
import logging
import math
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from anyio import to_thread
from spanhouse_runtime.tenant import OWN_TENANT
from spanhouse_storage.ingest.frame import Frame

from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import RetryableError, RetryCause
from spanhouse_collector.export_activity import ExportActivity
from spanhouse_collector.internal_telemetry.metrics import SignalMetrics
from spanhouse_collector.quarantine import Quarantine
from spanhouse_collector.write_ahead_log.capacity import LogCapacity
from spanhouse_collector.write_ahead_log.contents import Batch, Content, Contents
from spanhouse_collector.write_ahead_log.queue import Priority, SegmentQueue
from spanhouse_collector.write_ahead_log.recovery import RecoveredSegment, recover_segments
from spanhouse_collector.write_ahead_log.segment import Segment
from spanhouse_collector.write_ahead_log.writer import PendingFrame, SegmentWriter

logger = logging.getLogger(__name__)

_SHARED_SECONDS = 60.0  # after a request of another tenant


class WriteAheadLog:
    """The WAL files ("segments") of one signal: an open one for each lane, and complete ones that wait for export.

    on_written: function that gets the keys of requests once they are on disk. segment_age: function that returns the
    seconds after which the open segment is closed. is_unread: see `SegmentWriter`. queue: the segments to export. All
    callers must use the same event loop.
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
        is_unread: Callable[[], bool],
        metrics: SignalMetrics,
    ) -> None:
        self.directory = directory
        self._quarantine = quarantine
        self._config = config
        self._on_written = on_written
        self._metrics = metrics
        self._capacity = capacity
        self._segment_age = segment_age
        self._is_unread = is_unread
        self._writers: dict[int, SegmentWriter] = {}  # by lane; empty unless the WAL is open
        self._last_writer: SegmentWriter | None = None
        self._last_tenant: str | None = None
        self._shared_until = -math.inf
        self.queue = SegmentQueue()
        self.exports = ExportActivity()
        self.contents = Contents(config.segment_bytes)
        self._sealed_segments: set[Segment] = set()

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
                is_first = recovered_segment.segment.token == first_token
                priority = Priority.FIRST if is_first else Priority.NORMAL
                self._add_file(recovered_segment.segment, recovered_segment.contents, priority)
        self._start_writer(0)

    def append(
        self, header: bytes, body: bytes, items: int, key: bytes, tenant: str, content: Content, share: float = 1.0
    ) -> asyncio.Future[None]:
        """Queue a request. Return a future that is done once it is on disk. Raises RetryableError without capacity."""
        if not self._writers:
            delay = self._capacity.record_outage()
            raise RetryableError("the collector is not ready to write", delay, RetryCause.STARTING)
        self._capacity.check(tenant, content.size, share)
        lane = self.contents.choose_lane(tenant)
        writer = self._writers.get(lane) or self._start_writer(lane)
        write = asyncio.get_running_loop().create_future()
        self._capacity.add_write(tenant, content.size, write)
        writer.append(PendingFrame(header, body, items, key, write, partial(self.contents.add, lane, tenant, content)))
        self._last_writer = writer
        if tenant not in (self._last_tenant, OWN_TENANT):
            if self._last_tenant is not None:
                self._shared_until = time.monotonic() + _SHARED_SECONDS
            self._last_tenant = tenant
        return write

    @property
    def error(self) -> str | None:
        """The reason why the last write to the WAL failed, None after a success."""
        return self._last_writer.error if self._last_writer is not None else None

    @property
    def pause(self) -> float:
        """Seconds in which no request arrived before the open segment of the last request."""
        writer = self._last_writer  # also read by the threads of the writers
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
        await asyncio.gather(*(writer.seal_if_older(age) for writer in self._writers.values()))

    async def store(self, batches: Sequence[Batch], seconds: float) -> None:
        """Seal the open ones of some segments, and wait at most `seconds` until all are exported."""
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                for batch in batches:
                    if batch.sealed_at is None and batch.lane in self._writers:
                        await self._writers[batch.lane].seal_if_older(0.0)
                for batch in batches:
                    await batch.is_stored.wait()

    def replace(self, segment: Segment, replacements: Sequence[Segment]) -> None:
        """Remove a WAL file from the list of waiting ones, and queue its replacements for export.

        replacements: empty if the file was exported, the file itself if it has to be retried, or new files with its
        content. A file that was just rewritten or assigned to shards is exported next. All others come after the files
        that have not failed.
        """
        stored_bytes = self.contents.replace(segment, replacements)
        replacement_size = sum(replacement.size for replacement in replacements)
        self._capacity.replace_segment(segment.size, replacement_size, stored_bytes)
        self._sealed_segments.discard(segment)
        self.exports.record()
        for replacement in replacements:
            is_new_version = replacement.is_rewritten and replacement.token != segment.token
            is_assigned = replacement.shards is not None and segment.shards is None
            self._put(replacement, Priority.FIRST if is_new_version or is_assigned else Priority.FAILED)

    def retry(self, segment: Segment) -> None:
        """Queue a WAL file again that was taken from the queue, after all files that have not failed."""
        self.queue.put(segment, Priority.FAILED)

    def add_quarantined(self, segment: Segment, contents: Mapping[str, Content]) -> None:
        """Queue a WAL file from quarantine for export, after all files that have not failed."""
        self._add_file(segment, contents, Priority.FAILED)

    async def close(self) -> None:
        """Write all accepted requests to disk. After the last segment, `queue.take` returns None."""
        writers, self._writers = self._writers, {}
        for writer in writers.values():
            await to_thread.run_sync(writer.close)
        self.queue.close()

    def _start_writer(self, lane: int) -> SegmentWriter:
        writer = SegmentWriter(
            self.directory,
            self._config,
            segment_age=self._segment_age,
            is_exporter_busy=partial(self.queue.has_next, lane),
            is_unread=self._is_unread,
            is_shared=lambda: time.monotonic() < self._shared_until,
            on_sealed=partial(self._put_sealed, lane),
            on_written=self._on_written,
            metrics=self._metrics,
        )
        writer.start()
        self._writers[lane] = writer
        return writer

    def _add_file(self, segment: Segment, contents: Mapping[str, Content], priority: Priority) -> None:
        self._capacity.add_segment({tenant: content.size for tenant, content in contents.items()})
        self._put(segment, priority, self.contents.add_file(segment, contents))

    def _put_sealed(self, lane: int, segment: Segment) -> None:
        self.contents.seal(lane, segment)
        self._put(segment, Priority.NORMAL, lane)

    def _put(self, segment: Segment, priority: Priority, lane: int = 0) -> None:
        self._sealed_segments.add(segment)
        self.queue.put(segment, priority, lane)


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

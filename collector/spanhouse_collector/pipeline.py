"""The path of one signal through the collector, from an accepted request to ClickHouse."""

import asyncio
import time
from collections import deque

from anyio import CapacityLimiter, to_thread
from spanhouse_runtime.background import start_task, wait_shielded
from spanhouse_runtime.units import SECOND_NS
from spanhouse_runtime.unstored_data import Need, Unstored
from spanhouse_storage import DataDirectory, Store
from spanhouse_storage.ingest.frame import encode_header, hash_body

from spanhouse_collector.admission.recent_requests import MAX_REQUESTS, RecentRequests, RecentRequestsFile, request_key
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import RetryableError, RetryCause
from spanhouse_collector.exporter.deduplication_window import DeduplicationWindow
from spanhouse_collector.exporter.exporter import Exporter
from spanhouse_collector.exporter.quarantine_retries import QuarantineRetries
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics, SignalMetrics
from spanhouse_collector.quarantine import Quarantine
from spanhouse_collector.query_activity import QueryActivity
from spanhouse_collector.signals import LOGS, OtlpSignal, ValidationResult
from spanhouse_collector.write_ahead_log import LogCapacity, WriteAheadLog
from spanhouse_collector.write_ahead_log.contents import Batch, Content
from spanhouse_collector.write_ahead_log.search import may_contain

Write = asyncio.Future[None]

# While a shard lacks this many segments, new ones stay open longer. Each costs a fixed time when the shard returns.
_BACKLOG_SEGMENTS, _BACKLOG_SEGMENT_AGE = 10, 5.0
# Data that has been queued for so long is behind a backlog, and a wait would only delay each query and each rule.
_BACKLOG_SECONDS = 15.0


class Pipeline:
    """Writes requests of one signal to the write-ahead log, and exports them to ClickHouse.

    Repeated requests are recognized and not written again. The WAL is in the directory `log/SIGNAL`, and state that a
    restart needs in `log/SIGNAL.state`. All pipelines share `capacity`, `insert_limiter` and `query_activity`.
    """

    def __init__(
        self,
        signal: OtlpSignal,
        store: Store,
        data: DataDirectory,
        config: CollectorConfig,
        *,
        capacity: LogCapacity,
        metrics: CollectorMetrics,
        insert_limiter: CapacityLimiter,
        query_activity: QueryActivity,
    ) -> None:
        self.signal = signal
        self.metrics = SignalMetrics(metrics, signal)
        self._capacity = capacity
        self._query_activity = query_activity
        state_directory = data.log / f"{signal.name}.state"
        quarantine = Quarantine(data.quarantine / signal.name, metrics.count_quarantined)
        self._configured_age: float = getattr(config, signal.segment_age_field)

        def segment_age() -> float:
            has_backlog = store.layout.is_cluster and self.wal.waiting_segments >= _BACKLOG_SEGMENTS
            age = query_activity.segment_age(signal.name, self._configured_age, self.wal.pause)
            return max(age, _BACKLOG_SEGMENT_AGE) if has_backlog else age

        self._recent_requests = RecentRequests(2 * MAX_REQUESTS)
        self._recent_requests_file = RecentRequestsFile(state_directory)
        self.wal: WriteAheadLog = WriteAheadLog(
            data.log / signal.name,
            quarantine,
            config,
            self._recent_requests_file.append,
            capacity=capacity,
            segment_age=segment_age,
            is_unread=lambda: query_activity.is_unread(signal.name),
            metrics=self.metrics,
        )
        # Spans and points that are stored twice count once, so their keys need not survive a power failure.
        sync_keys = self._recent_requests_file.sync if signal is LOGS else None
        self._window = DeduplicationWindow(state_directory, sync_keys)
        self._exporter = Exporter(
            signal, self.wal, store, quarantine, self.metrics, insert_limiter=insert_limiter, window=self._window
        )
        self._recovered_tokens: tuple[str, ...] = ()
        self.retries = QuarantineRetries(quarantine, self.wal)
        self.metrics.waiting_segments.set_function(lambda: self.wal.waiting_segments)
        self.metrics.oldest_segment_age.set_function(lambda: self.wal.oldest_age)
        self.metrics.load_failing.set_function(lambda: self._exporter.error is not None)

    @property
    def error(self) -> str | None:
        """The reason why the WAL cannot be written or the last export failed, None if both work."""
        return self.wal.error or self._exporter.error

    @property
    def has_begun_segments(self) -> bool:
        """Whether the store may have a part of a segment in the WAL. No insert may be running.

        A power failure can erase the record of an attempt, so all segments of an earlier process count.
        """
        return any(
            self._window.has_record(segment) or segment.token.startswith(self._recovered_tokens)
            for segment in self.wal.sealed_segments
        )

    async def open(self) -> None:
        """Recover what an earlier process left in the WAL, and start to write new data. Raises OSError."""
        recent_keys = self._recent_requests_file.open()
        self._window.open()
        # Both are limited separately, so that a long backlog does not displace newer requests that are stored already.
        log_keys: deque[bytes] = deque(maxlen=MAX_REQUESTS)
        await self.wal.open(
            lambda frame: log_keys.append(request_key(frame.tenant, frame.digest)), self._window.overtaking_token
        )
        self._recovered_tokens = tuple(segment.token for segment in self.wal.sealed_segments)
        for key in (*recent_keys[-MAX_REQUESTS:], *log_keys):
            self._recent_requests.add(key)
        known_keys = set(recent_keys)
        if lost_keys := [key for key in log_keys if key not in known_keys]:
            self._recent_requests_file.append(lost_keys)

    def run(self) -> asyncio.Task[None]:
        """Start the export task, which ends when the WAL is closed and empty, or after `stop_export`."""
        return start_task(self._exporter.run(), f"exporter of {self.signal.name}")

    def append(
        self, tenant: str, body: bytes, received_at: int, result: ValidationResult, *, is_retry: bool = False
    ) -> tuple[bool, Write | None]:
        """Queue a request for the WAL, unless it is a repetition. Raises RetryableError.

        Return whether it is one, and the write to wait for, which is None if the request is on disk already.
        """
        digest = hash_body(body)
        key = request_key(tenant, digest)
        if key in self._recent_requests and (is_retry or not self.signal.may_recur(body)):
            return True, self._recent_requests.pending_write(key)
        header = encode_header(tenant, received_at, body, digest=digest, items=result.items, rejected=result.rejected)
        trace_ids = None if result.trace_ids is None else bytearray(result.trace_ids)
        content = Content(len(header) + len(body), received_at, result.earliest, trace_ids)
        write = self.wal.append(header, body, result.items - result.rejected, key, tenant, content, self.signal.share)
        self._recent_requests.add(key, write)
        self._query_activity.record_arrival(self.signal.name, tenant)
        return False, write

    async def wait_for(self, write: Write) -> None:
        """Wait until a request is on disk. A cancellation does not affect the write. Raises RetryableError."""
        try:
            await wait_shielded(write)
        except OSError as error:
            message = f"cannot write the request: {error.strerror}"
            raise RetryableError(message, self._capacity.record_outage(), RetryCause.WRITE) from error

    async def seal(self) -> None:
        """Close the open segment, whatever its age."""
        await self.wal.seal_if_older(0.0)

    async def catch_up(self, need: Need, seconds: float, min_age: float | None = None) -> Unstored:
        """Store the data in the WAL that a reader needs, wait at most `seconds` for this, and return what is left.

        min_age: if given, data is left out that is newer than these seconds, or than `segment_age`.
        """
        parts = await self._find(need)
        if min_age is not None:
            latest_arrival = time.time_ns() - max(min_age, self._configured_age) * SECOND_NS
            parts = [(batch, content) for batch, content in parts if content.arrival <= latest_arrival]
        has_backlog = any(batch.queued_seconds > _BACKLOG_SECONDS for batch, _ in parts)
        if parts and seconds and not has_backlog:
            await self.wal.store([batch for batch, _ in parts], seconds)
        arrivals = [content.arrival for batch, content in parts if not batch.is_stored.is_set()]
        is_overdue = bool(arrivals) and (has_backlog or seconds > 0)
        return Unstored(was_found=bool(parts), since=min(arrivals, default=None), is_overdue=is_overdue)

    async def _find(self, need: Need) -> list[tuple[Batch, Content]]:
        parts = [
            (batch, content)
            for batch, content in self.wal.contents.find(need.tenant)
            if batch.opened_at <= need.asked_at and content.may_have(need.until, need.trace_ids)
        ]
        is_unsure = need.trace_ids and parts and all(content.trace_ids is None for _, content in parts)
        if is_unsure and not await to_thread.run_sync(may_contain, self.wal.directory, need.trace_ids):
            return []
        return parts

    async def close_log(self) -> None:
        """Write all accepted requests to disk, and close the write-ahead log."""
        await self.wal.close()
        self._recent_requests_file.close()

    def stop_export(self) -> None:
        """Stop exporting to ClickHouse after the current insert."""
        self._exporter.stop()

    def close(self) -> None:
        """Close the remaining files. Must be called after the export task has ended."""
        self._window.close()

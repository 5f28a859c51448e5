"""The path of one signal through the collector, from an accepted request to ClickHouse."""

import asyncio
from collections import deque

from anyio import CapacityLimiter, to_thread
from spanhouse_runtime.background import start_task, wait_shielded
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
from spanhouse_collector.query_activity import Need, QueryActivity
from spanhouse_collector.signals import OtlpSignal, ValidationResult
from spanhouse_collector.write_ahead_log import LogCapacity, WriteAheadLog
from spanhouse_collector.write_ahead_log.contents import Content
from spanhouse_collector.write_ahead_log.search import may_contain

Write = asyncio.Future[None]

# While a shard lacks this many segments, new ones stay open longer. Each costs a fixed time when the shard returns.
_BACKLOG_SEGMENTS, _BACKLOG_SEGMENT_AGE = 10, 5.0
_MAX_IGNORED_AGE = 1.0
"""A longer `segment_age` asks for fewer inserts, so a query does not shorten it."""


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
            metrics=self.metrics,
        )
        self._window = DeduplicationWindow(state_directory)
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
        write = self.wal.append(header, body, result.items - result.rejected, key, self.signal.share)
        self.wal.contents.add(write, Content(tenant, result.earliest, result.trace_ids))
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

    async def catch_up(self, seconds: float, need: Need) -> bool:
        """Return whether the WAL has data that a query needs. If so, store it, and wait at most `seconds` for this."""
        if not await self._may_have(need):
            return False
        needs_newest = need.trace_ids or (self.signal.name in need.newest and self._configured_age <= _MAX_IGNORED_AGE)
        await self.wal.catch_up(0.0 if needs_newest else self._configured_age, seconds)
        return True

    async def _may_have(self, need: Need) -> bool:
        contents = self.wal.contents
        is_known = contents.knows(segment.token for segment in self.wal.sealed_segments)
        if not need.trace_ids:
            return not is_known or contents.has_items(need.tenant, need.until)
        if is_known and (has_traces := contents.has_traces(need.tenant, need.trace_ids)) is not None:
            return has_traces
        return await to_thread.run_sync(may_contain, self.wal.directory, need.trace_ids)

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

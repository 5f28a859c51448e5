"""The exporter, which moves data from the write-ahead log to ClickHouse."""

import asyncio
import errno
import logging
import random
import time
from collections.abc import Callable

from anyio import CapacityLimiter, to_thread
from spanhouse_storage import Store, StoreError
from spanhouse_storage.errors import ShardUnavailable
from spanhouse_storage.ingest.frame import read_segment
from spanhouse_storage.ingest.stored_blocks import was_upgraded_within
from spanhouse_storage.lost_parts import insert_and_compare, may_have_lost_parts

from spanhouse_collector.exporter.deduplication_window import MAX_SAFE_SEGMENTS, DeduplicationWindow
from spanhouse_collector.exporter.isolation import FaultIsolation
from spanhouse_collector.exporter.partial_inserts import may_have_forgotten
from spanhouse_collector.exporter.shard_inserts import ShardInserts
from spanhouse_collector.internal_telemetry.metrics import SignalMetrics
from spanhouse_collector.internal_telemetry.slow_spans import trace_if_slow
from spanhouse_collector.quarantine import Quarantine
from spanhouse_collector.signals import TRACES, OtlpSignal
from spanhouse_collector.write_ahead_log import Segment, WriteAheadLog
from spanhouse_collector.write_ahead_log.replacement import rename_for_shards
from spanhouse_collector.write_ahead_log.segment import SegmentShards, find_read_error

logger = logging.getLogger(__name__)

_INITIAL_DELAY = 0.5
_MAX_DELAY = 10.0

type _Replacements = list[Segment] | None
"""The segments to insert instead of one, or None if it is stored."""


class Exporter:
    """Inserts WAL segments one at a time, and retries failures."""

    def __init__(
        self,
        signal: OtlpSignal,
        wal: WriteAheadLog,
        store: Store,
        quarantine: Quarantine,
        metrics: SignalMetrics,
        *,
        insert_limiter: CapacityLimiter,
        window: DeduplicationWindow,
    ) -> None:
        self._signal = signal
        self._wal = wal
        self._store = store
        self._isolation = FaultIsolation(signal, store, quarantine)
        self._metrics = metrics
        self._insert_limiter = insert_limiter
        self._window = window
        self._stopping = asyncio.Event()
        self._delay = _INITIAL_DELAY
        self._error: str | None = None
        self._shards = ShardInserts(signal, store, metrics.load_failures, self._notify_shard_ready)
        self._waiting_for_shards: list[Segment] = []

    @property
    def error(self) -> str | None:
        """Why the last insert failed or a shard does not take data, otherwise None."""
        return self._error or self._shards.error

    async def run(self) -> None:
        """Export until the WAL is closed and empty, or until `stop`. Cancelling does not interrupt an insert."""
        self._loop = asyncio.get_running_loop()
        try:
            while not self._stopping.is_set() and (entry := await self._wal.queue.take()):
                segment, is_ahead = entry
                if self._shards.must_wait(segment):
                    self._waiting_for_shards.append(segment)
                else:
                    await self._export(segment, is_ahead=is_ahead)
        finally:
            self._shards.stop()

    def stop(self) -> None:
        """Make `run` return after the current insert."""
        self._stopping.set()

    def _notify_shard_ready(self) -> None:
        self._loop.call_soon_threadsafe(self._retry_waiting_segments)

    def _retry_waiting_segments(self) -> None:
        segments, self._waiting_for_shards = self._waiting_for_shards, []
        for segment in segments:
            self._wal.retry(segment)

    async def _export(self, segment: Segment, *, is_ahead: bool) -> None:
        """Try to insert a segment until it is stored or replaced. is_ahead: whether older segments still wait."""
        while not self._stopping.is_set():
            try:
                replacements = await to_thread.run_sync(self._insert, segment, is_ahead, limiter=self._insert_limiter)
            except Exception as error:  # any error, because without the exporter the WAL would only grow
                self._record_failure(segment, error)
                await self._pause()
                continue
            self._wal.replace(segment, replacements)
            if segment in replacements and not self._shards.must_wait(segment):
                await self._pause(self._wal.queue.has_fresh)
            return

    def _insert(self, segment: Segment, is_ahead: bool) -> list[Segment]:
        """Insert a segment and delete its file, or return the segments to insert instead. Runs in a thread."""
        start, age = time.perf_counter(), segment.age
        try:
            segment.truncate_to_size()
            if is_ahead and not self._window.record_overtaking(segment):
                return [segment]
            if (replacements := self._route(segment)) is not None:
                return replacements
        except (StoreError, OSError) as error:
            self._window.sync()
            if read_error := find_read_error(segment.path):
                return self._skip_unreadable(segment, read_error)
            if isinstance(error, OSError):
                raise
            return self._isolate(segment, error)
        self._window.remove_stored(segment)
        self._isolation.record_success(segment)
        self._record_success(segment, time.perf_counter() - start, age)
        return []

    def _route(self, segment: Segment) -> _Replacements:
        """Take the insert path that fits the segment and the store."""
        if self._store.layout.is_cluster:
            if segment.shards is None:
                total = len(self._store.shards.current())
                return [rename_for_shards(segment, SegmentShards(total, frozenset(range(total))))]
            return self._attempt(segment, self._insert_into_shards)
        seconds = self._window.seconds_since_attempt(segment)
        was_interrupted = seconds > 0 and may_have_lost_parts(self._store, seconds)
        return self._attempt(segment, self._insert_after_restart if was_interrupted else self._insert_whole)

    def _attempt(self, segment: Segment, insert: Callable[[Segment], _Replacements]) -> _Replacements:
        """Record an attempt and run it, unless ClickHouse could store a part of the segment twice."""
        if self._may_be_forgotten(segment):
            is_quarantined = self._isolation.quarantine_if_stored(segment)
            self._window.discard(segment)
            if is_quarantined:
                self._metrics.count_segment("forgotten")
                return []
            self._window.record_attempt(segment)  # nothing is stored, so this counts as the first
        elif self._may_be_moved(segment) and self._isolation.quarantine_if_moved(segment):
            self._window.discard(segment)
            self._metrics.count_segment("forgotten")
            return []
        attributes: dict[str, str | int] = {"spanhouse.segment": segment.token, "spanhouse.bytes": segment.size}
        with trace_if_slow("load segment", attributes, is_failing=self.error is not None):
            return insert(segment)

    def _may_be_forgotten(self, segment: Segment) -> bool:
        """Record an attempt, and return whether ClickHouse may no longer know the token of an earlier one."""
        stored_since = self._window.record_attempt(segment)
        if self._shards.has_begun(segment) or self._signal.is_idempotent:
            return False
        age, shards = self._window.seconds_since_attempt(segment), segment.shards.missing if segment.shards else None
        try:
            return stored_since >= MAX_SAFE_SEGMENTS or may_have_forgotten(self._signal, self._store, age, shards)
        except ShardUnavailable:
            if shards is None:
                raise
            return False  # the insert into that shard checks it again

    def _may_be_moved(self, segment: Segment) -> bool:
        """Return whether a migration has run since the first attempt to insert a segment of spans."""
        if self._signal is not TRACES or self._shards.has_begun(segment):
            return False
        return was_upgraded_within(self._store.rows, self._window.seconds_since_attempt(segment))

    def _insert_whole(self, segment: Segment) -> None:
        age = self._window.seconds_since_attempt(segment)
        self._store.insert_segment(segment.path, segment.token, self._signal.storage_signal, age=age)

    def _insert_after_restart(self, segment: Segment) -> None:
        """Repeat an insert on a server that has restarted since, and may ignore parts that it has never stored."""
        _, frames, _ = read_segment(segment.path)
        if not frames:
            return self._insert_whole(segment)
        signal, arrived = self._signal.storage_signal, frames[0].received_at
        return insert_and_compare(self._store, segment.path, segment.token, signal, arrived)

    def _insert_into_shards(self, segment: Segment) -> _Replacements:
        """Store a segment on the shards that are ready. If others lack it, return the segment to insert instead."""
        missing = self._shards.insert(segment, self._window.seconds_since_attempt(segment))
        if not missing:
            return None
        if segment.shards and missing != segment.shards.missing:
            segment = rename_for_shards(segment, segment.shards._replace(missing=missing))
            self._shards.confirm(segment)
        if self._shards.has_begun(segment):
            self._window.sync()
        else:  # no shard has a part of it
            self._window.discard(segment)
        return [segment]

    def _record_success(self, segment: Segment, seconds: float, age: float) -> None:
        self._metrics.load_seconds.observe(seconds)
        if not segment.was_quarantined:
            self._metrics.load_age.observe(age)
            self._metrics.ingest_lag.observe(segment.age)
        self._metrics.count_segment("stored")
        self._metrics.stored_items.inc(segment.items)
        if self._error is not None:
            logger.info("segment %s: stored, the export works again", segment.path.name)
        self._error = None
        self._delay = _INITIAL_DELAY

    def _skip_unreadable(self, segment: Segment, error: OSError) -> list[Segment]:
        """Continue without a segment that cannot be read. If the file still exists, the next start tries again."""
        if error.errno == errno.ENOENT:
            self._window.discard(segment)
        items = f"{segment.items} {self._signal.item_name}"
        logger.error("segment %s: cannot read it, %s are not stored: %s", segment.path.name, items, error)
        self._metrics.count_segment("unreadable")
        return []

    def _isolate(self, segment: Segment, error: StoreError) -> list[Segment]:
        try:
            replacements = self._isolation.replace(segment, error)
        except (OSError, ShardUnavailable) as other_error:  # other segments can pass, and free space for the halves
            self._record_failure(segment, other_error)
            return [segment]
        if segment in replacements:
            self._record_failure(segment, error)
        else:
            self._window.discard(segment)
            self._metrics.count_segment("isolated")
        return replacements

    def _record_failure(self, segment: Segment, error: Exception) -> None:
        self._metrics.load_failures.inc()
        if self._error is None:
            traceback = None if isinstance(error, (StoreError, OSError)) else error
            logger.warning("segment %s: cannot store it, retrying: %s", segment.path.name, error, exc_info=traceback)
        self._error = str(error) or type(error).__name__

    async def _pause(self, *events: asyncio.Event) -> None:
        """Wait before the next insert, longer after each failure, until the exporter stops or an event is set."""
        tasks = [asyncio.ensure_future(event.wait()) for event in (self._stopping, *events)]
        try:
            seconds = self._delay * random.uniform(0.5, 1.0)  # noqa: S311 - jitter
            done, _ = await asyncio.wait(tasks, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
        if not done:
            self._delay = min(self._delay * 2, _MAX_DELAY)

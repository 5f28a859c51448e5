"""The job that deletes the oldest spans and logs while the store is larger than `max_data_size`."""

import logging
import time
from collections.abc import Sequence
from datetime import UTC, datetime

from anyio import to_thread
from spanhouse_runtime.units import DAY_S
from spanhouse_storage import QueryLimits, Retention, Store
from spanhouse_storage.config import ColdStorage
from spanhouse_storage.engine.spare_space import SPARE_BYTES
from spanhouse_storage.size_limit.cutoffs import correct_cutoff, load_cutoff, record_cutoff, record_points_cutoff
from spanhouse_storage.size_limit.early_moves import move_partition, select_oldest
from spanhouse_storage.size_limit.oldest_rows import LIMITED_TABLES, POINT_TABLES, day_of, delete_before, find_cutoff
from spanhouse_storage.size_limit.part_settings import limit_parts
from spanhouse_storage.table_watch import TableWatch
from spanhouse_storage.tables import TABLES
from spanhouse_storage.usage import Partition, read_partitions

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.metric_rollup.rollup import MetricRollup

logger = logging.getLogger(__name__)

_INTERVAL = 5.0
_LIMITS = QueryLimits(seconds=1800, threads=1)
# Of the limit: what a deletion frees, and the largest merged part. So a deletion rewrites about as much as it frees.
_STEP_SHARE = 0.1
# Of the limit: what spans and logs may use, however large the other data is.
_MIN_SHARE = 0.2


class SizeLimit(BackgroundJob):
    """Deletes all spans and logs before one time, the cutoff. max_size: local bytes of the active parts of all tables.

    With cold storage, it moves spans and logs there instead, because a cutoff would delete all cold data first.
    readers: jobs that get a turn before each deletion. metric_rollup: set if metric points may be deleted too.
    """

    def __init__(
        self, store: Store, max_size: int, retention: Retention, rollup: EdgeRollup, metrics: CollectorMetrics
    ) -> None:
        super().__init__("apply max_data_size", _INTERVAL, store, _LIMITS)
        self._pool = store.open_pool(1, _LIMITS, reads_telemetry=True)
        self._max_size = max_size
        self._step_bytes = int(max_size * _STEP_SHARE)
        self._retention = retention
        self._rollup = rollup
        self._metrics = metrics
        self.readers: list[BackgroundJob] = []
        self.metric_rollup: MetricRollup | None = None
        self.forget_progress()
        metrics.size_limit_retention.set_function(self._shortened_retention)

    def forget_progress(self) -> None:
        self._prepared_engine = ""
        self._watch = TableWatch(self._store, *TABLES)
        self._problem = ""
        self._metrics.size_limit_excess.set(0)

    def is_due(self) -> bool:
        return self._watch.has_changed()

    async def step(self) -> None:
        store = self._store
        if store.history_since or not store.telemetry_gate.is_open:  # `promote` compares what it copies
            return
        if store.spare_space and store.spare_space.free_bytes() < SPARE_BYTES:
            await self._drop_days()
        await correct_cutoff(store)
        self._watch.begin()
        if self.metric_rollup:
            await self._delete_points(self.metric_rollup)
        partitions, allowance = await self._measure()
        if self._prepared_engine != store.inserter or self._job.is_failing:
            await limit_parts(store, self._step_bytes // len(await to_thread.run_sync(store.shards.current)))
            if unfinished := await load_cutoff(store):
                partitions, allowance = await self._delete(unfinished)
            self._prepared_engine = store.inserter
        if _size(partitions) > allowance:
            if self._retention.cold:
                partitions, allowance = await self._move(partitions, allowance, self._retention.cold)
            elif cutoff := await self._begin(partitions, allowance - self._step_bytes):
                partitions, allowance = await self._delete(cutoff)
        if _size(partitions) <= allowance:
            self._watch.confirm()

    async def _drop_days(self) -> None:
        """Drop the past days beyond the limit on a full disk, where no rollup and no cutoff can be written first."""
        partitions, allowance = await self._measure()
        cutoff = min(await find_cutoff(self._pool, partitions, allowance), int(time.time())) // DAY_S * DAY_S
        if any(day_of(partition) < cutoff for partition in partitions):
            self._store.size_cutoff = max(self._store.size_cutoff, cutoff)
            await self._delete(cutoff)

    async def _delete_points(self, rollup: MetricRollup) -> None:
        """Delete days of metric points that are rolled up, and not newer than the oldest spans and logs."""
        everything = await read_partitions(self._pool, self._store.cold_disks)
        points = [partition for partition in everything if partition.table in POINT_TABLES]
        others = [partition for partition in everything if partition.table in LIMITED_TABLES]
        last_day = time.time() - 2 * DAY_S  # checks, hosts and rules read the points of the last 24 hours
        if _size(others) > self._max_size * _MIN_SHARE:  # otherwise they do not have to yield
            last_day = min(last_day, *map(day_of, others))
        excess = _size(everything) - self._max_size
        for day in sorted(set(map(day_of, points))):
            if excess <= 0 or day > last_day:
                break
            async with rollup.step_lock:  # its next step must know the cutoff
                if not await rollup.has_rolled_up(day + DAY_S):
                    break
                await record_points_cutoff(self._store, day + DAY_S)
            of_day = [partition for partition in points if day_of(partition) == day]
            await delete_before(self._pool, of_day, day + DAY_S, is_embedded=self._store.is_embedded)
            excess -= _size(of_day)
            self._metrics.size_limit_deletions.inc()
            date = datetime.fromtimestamp(day, UTC).date()
            logger.info("deleted the metric points of %s, because the store exceeded max_data_size", date)

    async def _measure(self) -> tuple[list[Partition], int]:
        """Return the partitions of spans and logs, and how many bytes they may have."""
        everything = await read_partitions(self._pool, self._store.cold_disks)
        partitions = [partition for partition in everything if partition.table in LIMITED_TABLES]
        excess = _size(everything) - self._max_size
        self._metrics.size_limit_excess.set(max(0, excess))
        allowance, minimum = _size(partitions) - excess, int(self._max_size * _MIN_SHARE)
        if excess <= 0:
            self._problem = ""
        elif allowance < minimum:
            self._warn("metrics, rollups and other data that the limit keeps use over 80% of it")
        return partitions, max(allowance, minimum)

    async def _begin(self, partitions: Sequence[Partition], size: int) -> int:
        """Record and return the cutoff that leaves `size` bytes, or 0 if nothing can be deleted now."""
        oldest = min((partition.oldest for partition in partitions if partition.oldest), default=0)
        for reader in self.readers:
            async with reader.step_lock:
                await reader.read_oldest_data()
        async with self._rollup.step_lock:  # its next step must know the cutoff
            await self._rollup.attempt()
            needed_since = self._rollup.needs_spans_since
            if needed_since <= oldest:
                self._warn("the remaining spans and logs are too new, or the service map has not processed them")
                return 0
            if cutoff := min(needed_since, await find_cutoff(self._pool, partitions, size)):
                await record_cutoff(self._store, cutoff, is_finished=False)
        return cutoff

    async def _delete(self, cutoff: int) -> tuple[list[Partition], int]:
        partitions, _ = await self._measure()  # earlier, an insert may have reached only some of its tables
        if self._store.spare_space:
            self._store.spare_space.release_if_full()
        await delete_before(self._pool, partitions, cutoff, is_embedded=self._store.is_embedded)
        await record_cutoff(self._store, cutoff, is_finished=True)
        remaining, allowance = await self._measure()
        self._metrics.size_limit_deletions.inc()
        logger.info(
            "deleted the spans and logs before %s, because the store exceeded max_data_size",
            datetime.fromtimestamp(cutoff, UTC).strftime("%Y-%m-%d %H:%M UTC"),
            extra={"bytes_before": _size(partitions), "bytes_after": _size(remaining)},
        )
        return remaining, allowance

    async def _move(
        self, partitions: Sequence[Partition], allowance: int, cold: ColdStorage
    ) -> tuple[list[Partition], int]:
        oldest = select_oldest(partitions, _size(partitions) - allowance + self._step_bytes)
        if self._store.layout.is_cluster:
            self._warn("it cannot move data of a cluster to cold storage; lower cold_after")
        elif _size(oldest) < self._step_bytes:  # each small insert would become objects of its own
            self._warn("the indexes of the spans and logs in cold storage use most of it")
        else:
            for partition in oldest:
                await move_partition(self._pool, partition, cold)
                day = datetime.fromtimestamp(day_of(partition), UTC).date()
                logger.info(
                    "moved %s of %s to cold storage, because the store exceeded max_data_size", partition.table, day
                )
        return await self._measure()

    def _warn(self, problem: str) -> None:
        """Log the first problem since the store was last within the limit."""
        if not self._problem:
            logger.warning("the store stays larger than max_data_size: %s", problem)
        self._problem = problem

    def _shortened_retention(self) -> float:
        seconds = time.time() - self._store.size_cutoff
        return seconds if self._prepared_engine and seconds < self._retention.spans_and_logs else 0


def _size(partitions: Sequence[Partition]) -> int:
    return sum(partition.local_bytes for partition in partitions)

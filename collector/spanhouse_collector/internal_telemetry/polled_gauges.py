"""Gauges that need a query or a disk access. They are updated in the background, so that scrapes do not wait."""

import logging
import math
import time
from collections import Counter
from collections.abc import Awaitable, Callable

import anyio
from anyio import to_thread
from prometheus_client import Gauge
from spanhouse_storage import QueryLimits, Store
from spanhouse_storage.cluster.health import find_shard_error
from spanhouse_storage.cluster.sizes import memory_sql, tables_sql
from spanhouse_storage.table_watch import TableWatch

from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.quarantine.entries import QuarantineDirectory

logger = logging.getLogger(__name__)

_INTERVAL = 10.0
_EMBEDDED_INTERVAL = 60.0  # more polls would take a twentieth of the CPU time of a small installation
_LONG_INTERVAL = 300.0  # for a query that reads a table with long retention
# The process stores its own metrics each minute. That alone changes the gauges too little to read them again.
_FEW_METRIC_INSERTS = 5
_MEMORY_RETRY_SECONDS = 0.25
_TIMEOUT = 5.0
_LIMITS = QueryLimits(seconds=2, threads=1)
# A server takes five seconds to notice that another one hangs.
_CLUSTER_TIMEOUT = 20.0
_CLUSTER_LIMITS = QueryLimits(seconds=10, threads=1)
_INDEPENDENT_OF_SHARDS = ("replicas", "quarantine")
_MAX_TABLES = 100  # the database on a server may have other tables

_LARGEST_TABLES = f"SELECT * FROM ({{tables}}) ORDER BY parts DESC, table LIMIT {_MAX_TABLES}"  # noqa: S608
_TRUNCATED_SPANS = """
SELECT r.tenant AS tenant, sum(r.truncated) AS items FROM red_1d AS r GROUP BY tenant HAVING items > 0 ORDER BY tenant
"""
_REFUSED_POINTS = "SELECT tenant, sum(r.points) AS items FROM metric_refused AS r GROUP BY tenant ORDER BY tenant"
_RECENTLY_REFUSED_POINTS = """
SELECT tenant, metric, sum(r.points) AS items FROM metric_refused AS r WHERE hour > now() - INTERVAL 2 HOUR
GROUP BY tenant, metric ORDER BY items DESC, tenant, metric LIMIT 20
"""
_FULL_METRICS = "SELECT count() AS metrics FROM metric_limits FINAL WHERE is_full"


class PolledGauges(BackgroundJob):
    """Updates gauges in groups. If an update fails or times out, the gauges of its group keep their values."""

    def __init__(
        self,
        store: Store,
        quarantine: QuarantineDirectory,
        metrics: CollectorMetrics,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        super().__init__("update metrics", _INTERVAL, store, _CLUSTER_LIMITS if store.layout.is_cluster else _LIMITS)
        self._quarantine = quarantine
        self._metrics = metrics
        self._clock = clock
        self._is_measuring_quarantine = False
        self._is_shard_down = False
        self._groups = {
            "replicas": (self._update_replicas, _INTERVAL),
            "quarantine": (self._update_quarantine, _INTERVAL),
            "engine_memory": (self._update_memory, _INTERVAL),
            "tables": (self._update_tables, _INTERVAL),
            "series": (self._update_series, _INTERVAL),
            "truncated_spans": (self._update_truncated_spans, _LONG_INTERVAL),
        }
        self._poll_failures = {name: metrics.gauge_poll_failures.labels(name) for name in self._groups}
        self._last_updates: dict[str, float] = {}
        self._failing_groups: set[str] = set()
        self._watch = TableWatch(store, "spans_v2", "logs", "metric_refused", "metric_limits")
        self._inserts = 0
        self._due_at = 0.0
        self._polled_at = -math.inf

    async def _measured_step(self) -> None:
        """Ask the embedded engine after inserts, once more after their merges, and otherwise only rarely."""
        inserts = self._store.write_count("metric_arrivals") or 0
        has_changed = self._watch.has_changed() or inserts - self._inserts > _FEW_METRIC_INSERTS
        may_poll = not self._store.is_embedded or self._clock() >= self._polled_at + _EMBEDDED_INTERVAL - _INTERVAL / 2
        if self._failing_groups or (may_poll and (has_changed or self._clock() >= self._due_at)):
            self._watch.begin()
            self._polled_at = self._clock()
            self._inserts = inserts
            self._due_at = 0.0 if has_changed else self._clock() + _LONG_INTERVAL
            await self.step()
            self._watch.confirm()
        else:
            await self._update_group("quarantine", self._update_quarantine)

    async def step(self) -> None:
        """Update all groups of gauges whose interval is over, one after the other."""
        for name, (update, interval) in self._groups.items():
            if self._is_shard_down and name not in _INDEPENDENT_OF_SHARDS:
                continue  # sums without a shard would look like deleted data
            now = self._clock()
            # Half a round earlier, because rounds are not exactly `_INTERVAL` apart.
            if now - self._last_updates.get(name, -math.inf) >= interval - _INTERVAL / 2:
                self._last_updates[name] = now
                await self._update_group(name, update)

    async def _update_group(self, name: str, update: Callable[[], Awaitable[None]]) -> None:
        try:
            with anyio.fail_after(_CLUSTER_TIMEOUT if self._store.layout.is_cluster else _TIMEOUT):
                await update()
        except Exception as error:  # any error, because the next update may succeed
            self._poll_failures[name].inc()
            if name not in self._failing_groups:
                logger.warning("cannot update the metrics of %s, keeping their last values: %r", name, error)
            self._failing_groups.add(name)
            return
        if name in self._failing_groups:
            logger.info("updating the metrics of %s works again", name)
        self._failing_groups.discard(name)

    async def _update_quarantine(self) -> None:
        # A disk that does not respond blocks one thread, not one more for each update.
        if self._is_measuring_quarantine:
            raise TimeoutError("the disk has not responded since the last update")
        files, size = await to_thread.run_sync(self._measure_quarantine, abandon_on_cancel=True)
        self._metrics.quarantine_files.set(files)
        self._metrics.quarantine_bytes.set(size)

    def _measure_quarantine(self) -> tuple[int, int]:
        self._is_measuring_quarantine = True
        try:
            return self._quarantine.measure()
        finally:
            self._is_measuring_quarantine = False

    async def _update_replicas(self) -> None:
        replicas, metrics = await self._store.queries.replicas(), self._metrics
        self._is_shard_down = find_shard_error(replicas) is not None
        for gauge, values in (
            (metrics.replica_up, [replica.is_up for replica in replicas]),
            (metrics.replica_lag, [replica.lag_seconds for replica in replicas]),
            (metrics.replica_readonly_tables, [replica.readonly_tables for replica in replicas]),
        ):
            gauge.clear()
            for replica, value in zip(replicas, values, strict=True):
                if value is not None:
                    gauge.labels(replica.shard, replica.replica).set(value)

    async def _update_memory(self) -> None:
        # ClickHouse's counter can drift below zero, until its next measurement of the process corrects it.
        while (size := (await self._rows(memory_sql(self._store.layout)))[0]["bytes"]) <= 0:  # noqa: ASYNC110
            await anyio.sleep(_MEMORY_RETRY_SECONDS)
        self._metrics.engine_memory.set(size)

    async def _update_tables(self) -> None:
        rows = await self._rows(_LARGEST_TABLES.format(tables=tables_sql(self._store.layout)))
        for gauge, column in (
            (self._metrics.table_parts, "parts"),
            (self._metrics.table_partition_parts, "partition_parts"),
            (self._metrics.table_rows, "rows"),
            (self._metrics.table_bytes, "bytes"),
        ):
            gauge.clear()
            for row in rows:
                gauge.labels(row["table"]).set(row[column])

    async def _update_series(self) -> None:
        (row,) = await self._rows(_FULL_METRICS)
        self._metrics.full_metrics.set(row["metrics"])
        await self._update_by_tenant(self._metrics.refused_points, _REFUSED_POINTS)
        rows, gauge = await self._rows(_RECENTLY_REFUSED_POINTS), self._metrics.recently_refused_points
        gauge.clear()
        for row in rows:
            gauge.labels(self._metrics.tenants.existing_label(row["tenant"]), row["metric"]).inc(row["items"])

    async def _update_truncated_spans(self) -> None:
        await self._update_by_tenant(self._metrics.truncated_spans, _TRUNCATED_SPANS)

    async def _update_by_tenant(self, gauge: Gauge, sql: str) -> None:
        items = Counter[str]()
        for row in await self._rows(sql):
            items[self._metrics.tenants.existing_label(row["tenant"])] += row["items"]
        gauge.clear()
        for label, count in items.items():
            gauge.labels(label).set(count)

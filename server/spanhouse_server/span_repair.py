"""The job that makes the stored spans independent of the version of ClickHouse, and its metric."""

import asyncio
import logging

from prometheus_client import CollectorRegistry
from spanhouse_runtime.background import BackgroundTasks
from spanhouse_runtime.declared_metric import DeclaredMetrics, gauge
from spanhouse_runtime.periodic import Job
from spanhouse_storage import QueryLimits, Store, StoreError, StoreUnavailable
from spanhouse_storage.span_key import RepairBlocked
from spanhouse_storage.span_repair.examination import examine_server, find_obstacle
from spanhouse_storage.span_repair.exchange import TableExchange
from spanhouse_storage.span_repair.rewriting import rewrite_foreign_parts

logger = logging.getLogger("spanhouse")

_LIMITS = QueryLimits(seconds=600, threads=1)
_START_SECONDS = 20.0  # the indexes may be in a cold storage that is down
_WATCH_SECONDS = 10.0
_RETRY_SECONDS = 15.0
_PROGRESS_SECONDS = 60.0  # an attempt that lasts this long has passed the last obstacle


class SpanRepairMetrics(DeclaredMetrics):
    blocked = gauge(
        "spanhouse_span_repair_blocked",
        "repairs",
        "1 while a collector cannot repair the spans that an earlier version has stored.",
        ("remedy",),
    )


class SpanRepair:
    """Keeps `Store.span_key` up to date in each process, and repairs in a collector. Its tasks end with the repair."""

    def __init__(self, store: Store, registry: CollectorRegistry, tasks: BackgroundTasks, *, collects: bool) -> None:
        self._store = store
        self._tasks = tasks
        self._collects = collects
        self._pool = store.open_pool(2, _LIMITS)
        self._exchange = TableExchange(store)
        self._metrics = SpanRepairMetrics(registry)
        self._is_examined = asyncio.Event()

    async def examine_at_start(self) -> None:
        """Learn whether queries must avoid the index of the spans. A server can change this by an upgrade."""
        if self._store.is_embedded:  # `open_store` has read the state
            self._is_examined.set()
            return
        job = Job("examine the table of spans", self._examine, silent_errors=(StoreUnavailable,))
        first_attempt = self._tasks.start(job.attempt(), "span-key")
        await asyncio.wait([first_attempt], timeout=_START_SECONDS)
        self._tasks.start(self._watch(job), "span-key")

    def start(self) -> None:
        """Repair in the background."""
        self._tasks.start(self._repair(), "span-repair")

    async def _watch(self, job: Job) -> None:
        while self._store.span_key.is_pending or not self._is_examined.is_set():
            await asyncio.sleep(_WATCH_SECONDS)
            await job.attempt()

    async def _examine(self) -> None:
        state = self._store.span_key
        await examine_server(self._pool, state)
        self._is_examined.set()
        if state.is_pending and not self._collects:
            state.obstacle = await find_obstacle(self._pool)

    async def _repair(self) -> None:
        await self._is_examined.wait()
        job, attempts = Job("repair the stored spans", self._attempt), 0
        while self._store.span_key.is_pending:
            await asyncio.sleep(_RETRY_SECONDS if attempts else 0)
            await job.attempt()
            attempts += 1
        if attempts:
            self._set_obstacle(None)
            logger.info("the stored spans no longer depend on the version of ClickHouse")

    async def _attempt(self) -> None:
        progress = asyncio.get_running_loop().call_later(_PROGRESS_SECONDS, self._set_obstacle, None)
        try:
            if self._store.is_embedded:
                await rewrite_foreign_parts(self._store, self._pool)
            else:
                await self._examine()  # the copying needs to know of foreign parts
                await self._exchange.run()
                await self._examine()
        except StoreError as error:
            failure = RepairBlocked(str(error), "see the log of the collector")
            self._set_obstacle(error if isinstance(error, RepairBlocked) else failure)
            raise
        else:
            self._set_obstacle(None)
        finally:
            progress.cancel()

    def _set_obstacle(self, obstacle: RepairBlocked | None) -> None:
        self._store.span_key.obstacle = obstacle
        self._metrics.blocked.clear()
        if obstacle:
            self._metrics.blocked.labels(obstacle.remedy).set(1)

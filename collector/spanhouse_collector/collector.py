"""The collector, which creates all components of telemetry collection, and starts and stops them in order."""

import asyncio
import logging
import math
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Sequence
from contextlib import AbstractContextManager, AsyncExitStack, asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, Any

import grpc
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_access.senders import Senders
from spanhouse_runtime.background import start_task, stop_tasks
from spanhouse_runtime.units import DAY_S
from spanhouse_runtime.unstored_data import Need, Unstored
from spanhouse_storage import DataDirectory, Store
from spanhouse_storage.engine import interface
from spanhouse_storage.tenant import OWN_TENANT
from starlette.applications import Starlette

from spanhouse_collector.admission.api_keys import ApiKeyFile
from spanhouse_collector.admission.authentication import Authenticator
from spanhouse_collector.admission.series_limits import SeriesLimits
from spanhouse_collector.admission.service_claims import ClaimExchange, ServiceClaims
from spanhouse_collector.admission.service_names import ServiceNames
from spanhouse_collector.background_job import BackgroundJob
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.corrections.job import Corrections
from spanhouse_collector.deletion_answers import DeletionAnswers
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.edges.sharing import Presence, TaskWorker
from spanhouse_collector.exporter.quarantine_retries import run_retries
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.internal_telemetry.polled_gauges import PolledGauges
from spanhouse_collector.metric_rollup.rollup import MetricRollup
from spanhouse_collector.operations import operations_app
from spanhouse_collector.pipeline import Pipeline
from spanhouse_collector.privacy.stage import PrivacyStage
from spanhouse_collector.quarantine.entries import QuarantineDirectory
from spanhouse_collector.query_activity import QueryActivity
from spanhouse_collector.receiver import Receiver, Request
from spanhouse_collector.rollup_lease import RollupLease
from spanhouse_collector.signals import METRICS, SIGNALS, TRACES, OtlpSignal
from spanhouse_collector.size_limit import SizeLimit
from spanhouse_collector.transports.grpc_server import GrpcServer
from spanhouse_collector.transports.http_app import otlp_http_app
from spanhouse_collector.write_ahead_log import LogCapacity

if TYPE_CHECKING:
    from spanhouse_collector.privacy.policy import PrivacyPolicy
    from spanhouse_collector.sampling_file import SamplingFile  # loads pydantic models and YAML

logger = logging.getLogger(__name__)

# Until background jobs wait for new data. The minute of the last span is rolled up within 100 seconds, and series are
# counted every 15 seconds.
_SPANS_IDLE_SECONDS = 120.0
_POINTS_IDLE_SECONDS = 20.0
_PAUSE_RETRY_SECONDS = 0.25
# How long the start waits for the namespaces of service names. Afterwards they are loaded in the background.
_CLAIMS_SECONDS = 5.0
# No period of retention is shorter than a day, so newer data has time to reach the rollups.
_OLD_DATA_SECONDS = DAY_S // 2


class Collector:
    """Receives OTLP data, writes it to a write-ahead log on disk, and exports it to ClickHouse.

        transports → receiver → pipeline of the signal → write-ahead log → acknowledgement
                                                                         → exporter → store → rollups

    The caller serves `http_app` on the OTLP/HTTP address, and `operations_app` for operators of a standalone collector.

    credentials: TLS certificates for OTLP/gRPC. keys, senders: API keys and tokens; without both, everybody may send.
    sampling: sampling strategies that Jaeger clients can request. privacy: rules that change or drop received data.
    """

    def __init__(
        self,
        config: CollectorConfig,
        store: Store,
        data: DataDirectory,
        registry: CollectorRegistry,
        *,
        credentials: grpc.ServerCredentials | None = None,
        keys: ApiKeyFile | None = None,
        senders: Senders | None = None,
        sampling: SamplingFile | None = None,
        privacy: PrivacyPolicy | None = None,
    ) -> None:
        self._config = config
        self._store = store
        store.retentions = {
            interface.TRACES: config.rollup.retention.spans,
            interface.LOGS: config.rollup.retention.logs,
        }
        self._metrics = CollectorMetrics(registry)
        self._capacity = LogCapacity(data.log, config, store.spare_space)
        insert_limiter = self._insert_limiter = CapacityLimiter(1)
        self._query_activity = QueryActivity(self._catch_up, config.unread_age)
        self._pipelines = [
            Pipeline(
                signal,
                store,
                data,
                config,
                capacity=self._capacity,
                metrics=self._metrics,
                insert_limiter=insert_limiter,
                query_activity=self._query_activity,
            )
            for signal in SIGNALS.values()
        ]
        exports = {pipeline.signal: pipeline.wal.exports for pipeline in self._pipelines}
        wait_for_spans = partial(exports[TRACES].wait_if_idle, _SPANS_IDLE_SECONDS)
        wait_for_points = partial(exports[METRICS].wait_if_idle, _POINTS_IDLE_SECONDS)
        lease = self._lease = RollupLease(store, self._metrics.rollup_leader)

        async def wait_for_own_spans() -> None:
            if store.is_embedded:  # otherwise, other collectors may store spans
                await wait_for_spans()

        self._deletion_answers = DeletionAnswers(store, data, self.seal)
        presence = Presence(store)
        series_limits = SeriesLimits(store, config.max_series)
        edges = self._edges = EdgeRollup(store, config.rollup, insert_limiter, self._metrics, presence.name)
        metric_rollup = self._metric_rollup = MetricRollup(store, config.rollup, insert_limiter, self._metrics)
        self._background_jobs: dict[BackgroundJob, tuple[Callable[[], Awaitable[None]] | None, RollupLease | None]] = {
            lease: (None, None),
            self._deletion_answers: (None, None),
            edges: (wait_for_own_spans, lease),
            Corrections(store, config.rollup, insert_limiter, self._metrics): (None, lease),
            presence: (None, None),
            TaskWorker(store, config.rollup, self._metrics, presence.name): (None, None),
            metric_rollup: (None, lease),
            series_limits: (wait_for_points, None),
            PolledGauges(store, QuarantineDirectory(data.quarantine), self._metrics): (wait_for_spans, None),
        }
        self._size_limit: SizeLimit | None = None
        if config.max_data_size:
            self._size_limit = SizeLimit(store, config.max_data_size, config.rollup.retention, edges, self._metrics)
            self._size_limit.metric_rollup = metric_rollup if config.delete_points_by_size else None
            # Its step takes the locks of other jobs, so `pause` must take its lock first.
            self._background_jobs = {self._size_limit: (None, lease), **self._background_jobs}
        claims = ServiceClaims() if config.qualify_service_names == "collision" else None
        self._claim_exchange = ClaimExchange(store, claims) if claims else None
        if self._claim_exchange:
            self._background_jobs[self._claim_exchange] = (None, None)
        service_names = None if config.qualify_service_names == "never" else ServiceNames(claims)
        self.authenticator = Authenticator(keys, senders, config.tenant_attribute)
        self._receiver = Receiver(
            self._pipelines,
            self._metrics,
            config,
            self.authenticator,
            service_names,
            privacy=PrivacyStage(privacy, self._metrics),
            earliest_point=metric_rollup.earliest_point,
            series_limits=series_limits,
        )
        self._grpc = GrpcServer(config, self._receiver, credentials)
        self._tasks: list[asyncio.Task[None]] = []
        self._stopping = asyncio.Event()
        self._state = "starting"
        self._connect_gauges()
        self.http_app: Starlette = otlp_http_app(self._receiver, config, sampling)
        self.operations_app: Starlette = operations_app(registry, self.status)

    @property
    def grpc_address(self) -> str:
        """The address of OTLP/gRPC, HOST:PORT or unix:PATH, with the actual port once the collector has started."""
        return self._grpc.addresses[0]

    @property
    def grpc_addresses(self) -> list[str]:
        return self._grpc.addresses

    @property
    def is_leading(self) -> bool:
        """Whether this collector computes the rollups, and enforces `max_data_size`."""
        return self._lease.is_leading

    def add_leader_job(self, job: BackgroundJob) -> None:
        """Run a job while this collector computes the rollups. Call this before `start`."""
        self._background_jobs[job] = (None, self._lease)
        if self._size_limit:
            self._size_limit.readers.append(job)

    async def start(self) -> None:
        """Recover data of an earlier process, and start all components. Raises OSError, such as for a used address."""
        if self._claim_exchange:
            await self._claim_exchange.attempt_within(_CLAIMS_SECONDS)
        try:
            for pipeline in self._pipelines:
                await pipeline.open()
            await self._grpc.start()
        except BaseException:
            for pipeline in self._pipelines:
                await pipeline.close_log()
                pipeline.close()
            raise
        self._tasks = [
            *self._run_pipelines(),
            *(start_task(job.run(*rules), job.task) for job, rules in self._background_jobs.items()),
        ]
        self._state = "ready"

    async def start_export(self) -> None:
        """Store the data of an earlier process, instead of `start`: receive nothing, and compute no rollups."""
        for pipeline in self._pipelines:
            await pipeline.open()
        self._tasks = self._run_pipelines()

    @asynccontextmanager
    async def hold_inserts(self) -> AsyncIterator[None]:
        """Leave the store alone, once no rollup and no insert is running. Requests go to the WAL."""
        async with AsyncExitStack() as stack:
            for job in self._background_jobs:
                await stack.enter_async_context(job.step_lock)
            await stack.enter_async_context(self._insert_limiter)
            yield

    @asynccontextmanager
    async def pause(self) -> AsyncIterator[None]:
        """Leave the store alone, once no rollup is running and no segment is partly stored. Requests go to the WAL."""
        while True:
            async with self.hold_inserts():
                if not any(pipeline.has_begun_segments for pipeline in self._pipelines):
                    yield
                    return
            await asyncio.sleep(_PAUSE_RETRY_SECONDS)

    async def accept_own_telemetry(self, signal: OtlpSignal, body: bytes) -> None:
        """Store an OTLP request with telemetry about this process itself. Raises RequestError."""
        await self._receiver.accept(Request(signal, OWN_TENANT, "self", body))

    async def accept_metrics(self, tenant: str, body: bytes) -> None:
        """Store an OTLP request that was created from the HTTP request of a sender. Raises RequestError."""
        try:
            await self._receiver.accept(Request(METRICS, tenant, "http", body))
        except Exception as error:
            raise self._receiver.handle_error(METRICS, "http", error) from None

    async def store_for_query(self, need: Need, seconds: float) -> Unstored:
        """Store the acknowledged data that a query needs, wait at most `seconds` for this, and return what is left."""
        return await self._query_activity.store_for_query(need, seconds)

    def track_page(self) -> AbstractContextManager[None]:
        """Return a context manager to enter while a page follows live updates, for which exports are delayed less."""
        return self._query_activity.track_page()

    async def store_recent_data(self, signals: Collection[str] = tuple(SIGNALS), tenant: str | None = None) -> None:
        """Store the data of a tenant, or of all, that `unread_age` delays, for a reader that is not a user."""
        await self._query_activity.store_for_job(signals, tenant)

    async def seal(self) -> None:
        """Begin to store the open segments now."""
        await asyncio.gather(*map(Pipeline.seal, self._pipelines))

    async def roll_up_old_data(self) -> bool:
        """Work on the data from before a long pause, and return whether the rollups have it, so that it may expire."""
        if any(pipeline.wal.oldest_age > _OLD_DATA_SECONDS for pipeline in self._pipelines):
            return False
        has_metrics, has_edges = await self._metric_rollup.run_now(), await self._edges.run_now()
        for job in self._background_jobs:
            async with job.step_lock:
                await job.read_oldest_data()
        return has_metrics and has_edges and self._edges.has_rolled_up(int(time.time()) - _OLD_DATA_SECONDS)

    def metrics_backlog(self) -> float:
        """Return for how many seconds the oldest metric points in the WAL have waited for the store."""
        return next(pipeline.wal.oldest_age for pipeline in self._pipelines if pipeline.signal is METRICS)

    def count_inserts(self) -> int:
        """Return a number that changes whenever this collector may have stored data."""
        return sum(pipeline.wal.exports.count for pipeline in self._pipelines)

    async def drain(self) -> None:
        """Report to health checks that the collector is about to stop, while it still accepts requests."""
        self._state = "stopping"
        await self._grpc.drain()

    async def stop(self, seconds: float) -> None:
        """Refuse new requests, write accepted ones to disk, and export what is possible within `seconds`."""
        await self.drain()
        self._receiver.stop(seconds)
        await self._grpc.stop(seconds / 4)
        for job in self._background_jobs:
            job.stop()
        self._stopping.set()
        for pipeline in self._pipelines:
            await pipeline.close_log()
        if self._claim_exchange:
            self._tasks.append(start_task(self._claim_exchange.save(), self._claim_exchange.task))
        await _wait(self._tasks, seconds / 2)
        for pipeline in self._pipelines:
            pipeline.stop_export()
        for task in await _wait(self._tasks, seconds / 4):
            logger.warning("%s: did not end in time, its current query continues", task.get_name())
            await stop_tasks(task)
        for pipeline in self._pipelines:
            pipeline.close()
        await asyncio.gather(self._lease.release(), self._deletion_answers.leave())
        if segments := self._waiting_segments():
            logger.info(
                "the remaining data in the WAL will be stored after the next start", extra={"segments": segments}
            )

    def status(self) -> dict[str, Any]:
        """Return the state and counters of the collector for the HTTP endpoint `/api/v1/status`."""
        last_error = self._receiver.last_error
        return {
            "state": self._state,
            **{pipeline.signal.item_name: self._item_counts(pipeline.signal.item_name) for pipeline in self._pipelines},
            "requests": _by_outcome(self._metrics.requests),
            "last_refusal": None
            if last_error is None
            else {"at": str(last_error.time), "transport": last_error.transport, "message": last_error.message},
            "log": {
                "segments": self._waiting_segments(),
                "bytes": self._capacity.bytes_on_disk,
                "trouble": self._capacity.shortage
                or next((pipeline.error for pipeline in self._pipelines if pipeline.error), None),
            },
            "quarantined": _total(self._metrics.quarantined_requests),
        }

    def _run_pipelines(self) -> list[asyncio.Task[None]]:
        retries = run_retries([pipeline.retries for pipeline in self._pipelines], self._stopping)
        return [*map(Pipeline.run, self._pipelines), start_task(retries, "quarantine retries")]

    async def _catch_up(self, signal: str, need: Need, seconds: float, min_age: float | None) -> Unstored:
        pipeline = next(pipeline for pipeline in self._pipelines if pipeline.signal.name == signal)
        return await pipeline.catch_up(need, seconds, min_age)

    def _connect_gauges(self) -> None:
        """Register functions that supply the current values of gauges whenever metrics are scraped."""
        limiter, metrics = self._receiver.limiter, self._metrics
        metrics.concurrent_requests.set_function(lambda: limiter.requests)
        metrics.max_requests.set(self._config.max_requests)
        metrics.pending_bytes.set_function(lambda: limiter.reserved_bytes)
        metrics.max_pending_bytes.set(self._config.pending_bytes)
        metrics.log_bytes.set_function(lambda: self._capacity.bytes_on_disk)
        metrics.log_quota.set(self._config.log_quota)
        metrics.free_disk_bytes.set_function(self._free_disk_bytes)
        metrics.disk_reserve.set(self._config.disk_reserve)

    def _free_disk_bytes(self) -> float:
        try:
            return self._capacity.free_bytes
        except OSError:
            return math.nan

    def _item_counts(self, item_name: str) -> dict[str, Any]:
        return {
            "accepted": _by_tenant(self._metrics.accepted_items[item_name]),
            "rejected": _by_tenant(self._metrics.rejected_items[item_name]),
            "stored": _total(self._metrics.stored_items[item_name]),
        }

    def _waiting_segments(self) -> int:
        return sum(pipeline.wal.waiting_segments for pipeline in self._pipelines)


async def _wait(tasks: Sequence[asyncio.Task[None]], seconds: float) -> set[asyncio.Task[None]]:
    """Wait up to `seconds` for tasks, and return the tasks that are still running then."""
    return (await asyncio.wait(tasks, timeout=seconds))[1] if tasks else set()


def _samples(metric: Any) -> list[tuple[dict[str, str], int]]:
    return [
        (sample.labels, int(sample.value))
        for family in metric.collect()
        for sample in family.samples
        if sample.name.endswith("_total")
    ]


def _by_tenant(metric: Any) -> dict[str, int]:
    return {labels["tenant"]: value for labels, value in _samples(metric)}


def _by_outcome(requests: Any) -> dict[str, int]:
    """Count requests by outcome, without the requests that this process sent to itself."""
    outcomes: Counter[str] = Counter()
    for labels, value in _samples(requests):
        if labels["transport"] != "self":
            outcomes[labels["outcome"]] += value
    return dict(+outcomes)


def _total(metric: Any) -> int:
    return sum(value for _, value in _samples(metric))

"""The time in which this process is the leader."""

import asyncio

from spanhouse_runtime.background import start_task
from spanhouse_runtime.clock_steps import ClockWatch
from spanhouse_runtime.periodic import Job
from spanhouse_storage.table_watch import TableWatch

from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.files.stored_group import StoredGroup
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.leader.worker import TenantWorker
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.announcement import Announcement
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.runtime import Runtime

_DISCOVERY_SECONDS = 15.0
_CLEAN_UP_SECONDS = 3600.0
_FIRST_CLEAN_UP_SECONDS = 300.0
# Longer than the windows of the built-in rules, which also notice a service that has stopped sending.
_ACTIVE_TIME = 2 * 3_600_000
_ACTIVE_TENANTS = """
SELECT tenant, toUnixTimestamp64Milli(max(last_seen)) AS newest
FROM (SELECT tenant, last_seen FROM resources UNION ALL SELECT tenant, last_seen FROM log_resources)
WHERE last_seen >= fromUnixTimestamp64Milli({since:Int64}) GROUP BY tenant
"""


class Term:
    """Runs a worker for each tenant that has own rules, recent data or unfinished alerts."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._last_arrivals: dict[str, int] = {}
        self._senders = TableWatch(runtime.store, "resources", "log_resources")
        self._watch = ClockWatch(runtime.options.clock)
        self._cancelled: set[asyncio.Task[None]] = set()  # removed workers that have not ended yet
        self._chores: list[asyncio.Task[None]] = []
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self.workers: dict[str, TenantWorker] = {}

    def update_workers(self) -> None:
        """Create workers for new tenants, and stop those that have nothing to do."""
        configs, states = self._runtime.options.configuration.tenants, self._runtime.journal.states
        record_types = (Alert, Announcement, ExternalAlert, Incident, Notification, StoredGroup, StoredSlo)
        tenants = set(self._last_arrivals).union(
            (tenant for tenant, config in configs.items() if config.settings.has_own_work),
            (tenant for tenant, state in states.items() if any(state[type_] for type_ in record_types)),
        )
        for tenant in tenants - self.workers.keys():
            self.workers[tenant] = TenantWorker(self._runtime, tenant)
        for tenant in self.workers.keys() - tenants:
            del self.workers[tenant]
            if task := self._tasks.pop(tenant, None):
                task.cancel()
                self._cancelled.add(task)
                task.add_done_callback(self._cancelled.discard)

    def start_tasks(self) -> None:
        if not self._chores:
            discovery = Job("find tenants for rules", self._discover_tenants)
            clean_up = Job("clean up alerts", self._runtime.journal.clean_up)
            self._chores = [
                start_task(discovery.repeat(_DISCOVERY_SECONDS, delay=_DISCOVERY_SECONDS), discovery.task),
                start_task(clean_up.repeat(_CLEAN_UP_SECONDS, delay=_FIRST_CLEAN_UP_SECONDS), clean_up.task),
            ]
        for tenant, worker in self.workers.items():
            if tenant not in self._tasks or self._tasks[tenant].done():
                self._tasks[tenant] = start_task(worker.run(), "alerting-worker")

    async def step(self) -> None:
        """Do everything that is due, once."""
        await self._discover_tenants()
        self.update_workers()
        for worker in self.workers.values():
            await worker.step()

    async def end(self, seconds: float = 0.0) -> None:
        """Stop all work. Running deliveries get some seconds to store their outcome, so that they are not repeated."""
        tasks = [*self._tasks.values(), *self._chores]
        for task in tasks:
            task.cancel()
        deliveries = [task for worker in self.workers.values() for task in worker.outbox.tasks.values()]
        if deliveries:
            await asyncio.wait(deliveries, timeout=seconds)
        for task in deliveries:
            task.cancel()
        await asyncio.gather(*tasks, *deliveries, *self._cancelled, return_exceptions=True)

    async def _discover_tenants(self) -> None:
        since = self._runtime.options.clock() - _ACTIVE_TIME
        if self._watch.read_setback() or self._senders.has_changed():
            self._senders.begin()
            result = await self._runtime.store.queries.rows(_ACTIVE_TENANTS, {"since": since})
            self._last_arrivals = {row["tenant"]: row["newest"] for row in result.rows}
            self._senders.confirm()
        self._last_arrivals = {tenant: at for tenant, at in self._last_arrivals.items() if at >= since}

"""The work that only one process of a store does: it decides on checks, hosts and regions, and raises alerts.

Agents can seem silent because Spanhouse itself was not ready, so they get two minutes to deliver their waiting data. In
that time, a check with a silent location can raise CheckDown, but it does not raise CheckPartial and does not recover.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING

from anyio import to_thread
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.alert import Labels, Resolution
from spanhouse_alerting.service import Alerting
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage.leases.keepers import LEASE_LIMITS, LeaseKeeper
from spanhouse_storage.leases.lease import Lease

from spanhouse_monitors.agreement.conditions import DOWN_ALERT, PARTIAL_ALERT, UNKNOWN_ALERT
from spanhouse_monitors.backlog import BACKLOG_LEASE, MAX_BACKLOG_SECONDS
from spanhouse_monitors.condition import Condition, Verdict
from spanhouse_monitors.condition_alerts import changed_alerts
from spanhouse_monitors.fleet.conditions import find_silent_regions
from spanhouse_monitors.fleet.lower_tiers import OLD_AGE
from spanhouse_monitors.monitors import Monitors
from spanhouse_monitors.nodes.forecasts import FORECAST_SECONDS, Forecaster
from spanhouse_monitors.partitions import find_partitions

if TYPE_CHECKING:
    from spanhouse_monitors.upstream.upstream import Upstream

_LEASE_SECONDS = 4.0
_CHECKS_SECONDS = 5.0
_NODES_SECONDS = 15.0
_REGIONS_SECONDS = 60.0
_PARTITIONS_SECONDS = 120.0
_UPSTREAM_SECONDS = 5.0
_CLEAN_UP_SECONDS = 3600.0
# After Spanhouse was down or suspended, all agents seem silent until they have delivered what waits on their disks.
_RECOVERY_TIME = 120_000
# A leader is active every few seconds. After a longer pause, its machine was suspended or its clock was set.
_MAX_PAUSE = 30_000
# After a pause, regions are judged last. Two minutes later, every source has renewed its alerts.
_RENEWAL_TIME = OLD_AGE + 120_000


class Leader:
    """Takes the lease `monitors` when it is available, and works while it holds it.

    alerting: None if it is switched off. catch_up: function that waits until the received data of some signals is
    stored, of a tenant or of all. backlog: function that returns for how many seconds this data has waited.
    """

    def __init__(
        self,
        monitors: Monitors,
        alerting: Alerting | None,
        catch_up: Callable[[list[str], str | None], Awaitable[None]] | None = None,
        backlog: Callable[[], float] = lambda: 0.0,
        clock: Callable[[], int] = unix_milliseconds,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._monitors = monitors
        self._alerting = alerting
        self._catch_up = catch_up
        self._backlog = backlog
        self._clock = clock
        pool = monitors.store.open_pool(1, LEASE_LIMITS)
        self._lease = LeaseKeeper(
            pool, "monitors", is_only_process=monitors.is_only_process, clock=clock, monotonic=monotonic
        )
        self._backlog_lease = Lease(pool, BACKLOG_LEASE)
        self._forecaster = Forecaster(monitors.queries)
        self._working_since = self._active_at = clock()
        monitors.nodes.list_alerts = partial(self._list_alerts, "nodes")

    @property
    def is_leading(self) -> bool:
        return self._lease.is_leading

    async def run(self, upstream: Upstream | None = None) -> None:
        """Work until the task is cancelled. upstream: the sender of histograms, if there is an upstream tier."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(Job("renew the lease of monitors", self.take_lease).repeat(_LEASE_SECONDS))
            tasks.create_task(Job("delete old leases of monitors", self._delete_old_epochs).repeat(_CLEAN_UP_SECONDS))
            tasks.create_task(Job("decide on the states of checks", self.report_checks).repeat(_CHECKS_SECONDS))
            tasks.create_task(Job("decide on the states of nodes", self.report_nodes).repeat(_NODES_SECONDS))
            tasks.create_task(Job("look for silent regions", self.report_regions).repeat(_REGIONS_SECONDS))
            tasks.create_task(Job("look for partitions", self.report_partitions).repeat(_PARTITIONS_SECONDS))
            tasks.create_task(Job("forecast the usage of nodes", self.forecast_nodes).repeat(FORECAST_SECONDS))
            tasks.create_task(Job("end alerts without data", self.end_undecided_alerts).repeat(_REGIONS_SECONDS))
            if upstream:
                tasks.create_task(
                    Job("send histograms upstream", lambda: self._send(upstream)).repeat(_UPSTREAM_SECONDS)
                )

    async def step_down(self) -> None:
        """Let another process lead at once. Call this after `run` has ended."""
        await self._lease.step_down()

    async def take_lease(self) -> None:
        """Acquire or renew the lease, if no other process has it."""
        self._notice_pause()
        if await self._lease.keep():
            self._begin_work()
        if self.is_leading and not self._monitors.is_only_process and await self._backlog_lease.read():
            self._working_since = self._clock()

    async def report_checks(self) -> None:
        tenants = self._monitors.agreement.tenants()
        if self.is_leading and self._catch_up:
            await asyncio.gather(*(self._catch_up(["metrics"], tenant) for tenant in tenants))
        await self._for_each_tenant("checks", tenants, self._report_checks_of)

    async def report_nodes(self) -> None:
        self._notice_pause()
        if self._alerting and self.is_leading and not self._is_recovering():
            await self._for_each_tenant("nodes", await self._monitors.registry.tenants(), self._report_nodes_of)

    async def report_regions(self) -> None:
        self._notice_pause()
        # After an outage of this tier, regions have as much time as after a snapshot.
        if self._alerting and self.is_leading and self._clock() >= self._working_since + OLD_AGE:
            tenants = await self._monitors.registry.tenants_with_regions()
            await self._for_each_tenant("regions", tenants, self._report_regions_of)

    async def report_source(
        self,
        source: str,
        tenants: Iterable[str],
        examine: Callable[[RequestContext], Awaitable[tuple[list[Condition], list[Condition]]]],
    ) -> None:
        """Raise the alerts of another package. examine: returns a tenant's conditions, and those that lack data."""

        async def report(tenant: str) -> None:
            with self._monitors.queries(tenant).context(self._clock()) as context:
                conditions, undecided = await examine(context)
            undecided_labels = [condition.labels for condition in undecided]
            verdict = Verdict(conditions, lambda labels: None if labels in undecided_labels else "recovered")
            await self._report(tenant, source, verdict)

        await self._for_each_tenant(source, tenants, report)

    async def report_partitions(self) -> None:
        self._notice_pause()
        if self._alerting and self.is_leading and not self._is_recovering():
            config = self._alerting.config
            tenants = [name for name in self._alerting.configured_tenants if config(name).settings.partition_alerts]
            await self._for_each_tenant("partitions", tenants, partial(self._report_partitions_of, self._alerting))

    async def end_undecided_alerts(self) -> None:
        """End the alerts that their source has not renewed for 15 minutes. A host's silence is always decided."""
        self._notice_pause()
        if self._alerting and self.is_leading and (now := self._clock()) >= self._working_since + _RENEWAL_TIME:
            for tenant, state in list(self._alerting.journal.states.items()):
                watched = (alert for alert in state[ExternalAlert].values() if alert.is_watched)
                if overdue := [alert for alert in watched if alert.ends_at <= now and alert.source != "nodes"]:
                    await self._alerting.write(tenant, [alert.resolved(now, "no data") for alert in overdue])

    async def forecast_nodes(self) -> None:
        if self._alerting and self.is_leading:
            config = self._alerting.config
            candidates = await self._monitors.registry.tenants_with_hosts()
            tenants = [name for name in candidates if config(name).settings.analysis]
            await self._for_each_tenant("forecasts", tenants, lambda name: self._forecaster.update(name, self._clock()))

    def _begin_work(self) -> None:
        self._working_since = self._clock()
        self._monitors.agreement.reset()

    def _notice_pause(self) -> None:
        previous, self._active_at = self._active_at, self._clock()
        if abs(self._active_at - previous) > _MAX_PAUSE:
            self._begin_work()
        elif self._backlog() > MAX_BACKLOG_SECONDS:  # agents also seem silent while their reports wait in the WAL
            self._working_since = self._active_at

    def _is_recovering(self) -> bool:
        return self._clock() < self._working_since + _RECOVERY_TIME

    async def _report_checks_of(self, tenant: str) -> None:
        self._notice_pause()
        now = self._clock()
        is_undecided = partial(self._is_check_undecided, tenant, now)
        conditions = await self._monitors.agreement.step(tenant, now)
        if self._is_recovering():  # a check that is down seems partial until a second location has delivered
            conditions = [c for c in conditions if c.labels["alertname"] != PARTIAL_ALERT or not is_undecided(c.labels)]
            conditions = [condition for condition in conditions if not self._may_await_report(condition)]
        await self._report(tenant, "checks", Verdict(conditions, partial(self._explain_check_end, tenant, now)))

    def _explain_check_end(self, tenant: str, now: int, labels: Labels) -> Resolution | None:
        if self._is_check_undecided(tenant, now, labels):
            return None
        state = self._monitors.agreement.last_state(tenant, labels["check_name"], now)
        if state is None:
            return "check deleted"
        is_about_state = labels["alertname"] in (DOWN_ALERT, PARTIAL_ALERT, UNKNOWN_ALERT)
        return "replaced" if is_about_state and state.state == "down" else "recovered"

    def _may_await_report(self, condition: Condition) -> bool:
        """Return whether a heartbeat went down during an outage, after which its report may still arrive."""
        return condition.labels["check_type"] == "heartbeat" and condition.since <= self._working_since

    def _is_check_undecided(self, tenant: str, now: int, labels: Labels) -> bool:
        """Return whether the alert with some labels may lack its condition only because data is missing."""
        state = self._monitors.agreement.last_state(tenant, labels["check_name"], now)
        if state is None:
            return not self._monitors.catalogue.is_complete
        if labels["check_type"] == "heartbeat":
            return state.state == "down" and self._is_recovering()
        if labels["alertname"] == UNKNOWN_ALERT:
            return state.state == "unknown"
        votes = state.locations.values()
        is_waiting = self._is_recovering() and any(vote.run is None for vote in votes)
        return state.state != "down" and (is_waiting or all(vote.state != "up" for vote in votes))

    async def _report_nodes_of(self, tenant: str) -> None:
        await self._report(tenant, "nodes", await self._monitors.nodes.judge(tenant, self._clock()))

    async def _report_regions_of(self, tenant: str) -> None:
        now = self._clock()
        with self._monitors.queries(tenant).context(now) as context:
            verdict = await find_silent_regions(context.reader, self._list_alerts("regions", tenant), now)
        await self._report(tenant, "regions", verdict)

    async def _report_partitions_of(self, alerting: Alerting, tenant: str) -> None:
        now, verdict = self._clock(), Verdict([], lambda _: "rule deleted")
        if alerting.config(tenant).settings.partition_alerts:
            with self._monitors.queries(tenant).context(now) as context:
                verdict = await find_partitions(context, self._list_alerts("partitions", tenant), now)
        await self._report(tenant, "partitions", verdict)

    async def _report(self, tenant: str, source: str, verdict: Verdict) -> None:
        if self._alerting and self.is_leading:
            stored = dict(self._alerting.state(tenant)[ExternalAlert])
            url, now = self._alerting.config(tenant).evaluation.external_url, self._clock()
            compare = partial(changed_alerts, stored, source, verdict, now, external_url=url)
            # For checks, `explain_end` reads what the event loop changes.
            changes = await to_thread.run_sync(compare) if source == "nodes" else compare()
            if changes and self.is_leading:
                await self._alerting.write(tenant, changes)

    async def _for_each_tenant(
        self, source: str, tenants: Iterable[str], work: Callable[[str], Awaitable[None]]
    ) -> None:
        """Work for some tenants, and for those whose alerts may have to end. An error does not stop the others."""
        errors = []
        for tenant in sorted({*tenants, *self._tenants_with_alerts(source)}):
            try:
                if self.is_leading:
                    await work(tenant)
            except Exception as error:
                errors.append(error)
        if errors:
            raise errors[0]

    def _tenants_with_alerts(self, source: str) -> list[str]:
        tenants = self._alerting.journal.states if self._alerting else {}
        return [tenant for tenant in tenants if self._list_alerts(source, tenant)]

    def _list_alerts(self, source: str, tenant: str) -> list[ExternalAlert]:
        alerts = self._alerting.state(tenant)[ExternalAlert].values() if self._alerting else ()
        return [alert for alert in alerts if alert.source == source and not alert.is_resolved]

    async def _send(self, upstream: Upstream) -> None:
        if self.is_leading:
            if self._catch_up:
                await self._catch_up(["traces", "metrics"], None)
            await upstream.step(self._clock())

    async def _delete_old_epochs(self) -> None:
        if self.is_leading and not self._monitors.is_only_process:
            for lease in (self._lease, self._backlog_lease):
                await lease.delete_old_epochs(self._monitors.store.queries)

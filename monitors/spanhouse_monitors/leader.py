"""The work that only one process of a store does: it decides on checks and nodes, and reports them to alerting."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress

from spanhouse_alerting.alert import Labels
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.service import Alerting
from spanhouse_storage import QueryLimits, StoreError
from spanhouse_storage.leases import Lease, unix_milliseconds

from spanhouse_monitors.condition import Condition
from spanhouse_monitors.condition_alerts import changed_alerts
from spanhouse_monitors.monitors import Monitors
from spanhouse_monitors.repetition import repeat
from spanhouse_monitors.upstream.upstream import Upstream

_LEASE_SECONDS = 4.0
_CHECKS_SECONDS = 5.0
_NODES_SECONDS = 15.0
_UPSTREAM_SECONDS = 5.0
_CLEAN_UP_SECONDS = 3600.0
# After Spanhouse itself was down, all nodes seem silent until their agents have delivered what waits on their disks.
_NODES_DELAY = 120_000


class Leader:
    """Takes the lease `monitors` when it is available, and works while it holds it.

    alerting: None if it is switched off. catch_up: function that waits until the data that this process has received
    is stored.
    """

    def __init__(
        self,
        monitors: Monitors,
        alerting: Alerting | None,
        catch_up: Callable[[], Awaitable[None]] | None = None,
        clock: Callable[[], int] = unix_milliseconds,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._monitors = monitors
        self._alerting = alerting
        self._catch_up = catch_up
        self._clock = clock
        pool = monitors.store.open_pool(1, QueryLimits(seconds=30, threads=1))
        self._lease = Lease(
            pool, "monitors", is_only_process=monitors.is_only_process, clock=clock, monotonic=monotonic
        )
        self._leading_since = clock()

    @property
    def is_leading(self) -> bool:
        return self._lease.seconds_left > 0

    async def run(self, upstream: Upstream | None = None) -> None:
        """Work until the task is cancelled. upstream: the sender of histograms, if there is a next tier."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(repeat("renew the lease of monitors", _LEASE_SECONDS, self.take_lease))
            tasks.create_task(repeat("delete old leases of monitors", _CLEAN_UP_SECONDS, self._delete_old_epochs))
            tasks.create_task(repeat("decide on the states of checks", _CHECKS_SECONDS, self.report_checks))
            tasks.create_task(repeat("decide on the states of nodes", _NODES_SECONDS, self.report_nodes))
            if upstream:
                tasks.create_task(repeat("send histograms upstream", _UPSTREAM_SECONDS, lambda: self._send(upstream)))

    async def step_down(self) -> None:
        """Let another process lead at once. Call this after `run` has ended."""
        with suppress(StoreError):
            await self._lease.release()

    async def take_lease(self) -> None:
        """Acquire or renew the lease, if no other process has it."""
        was_leading = self.is_leading
        if not self._monitors.is_only_process and not was_leading:
            await self._lease.read()
        if await self._lease.acquire() and not was_leading:
            self._leading_since = self._clock()
            self._monitors.agreement.reset()

    async def report_checks(self) -> None:
        tenants = self._monitors.catalogue.tenants()
        if self.is_leading and tenants and self._catch_up:
            await self._catch_up()
        await self._for_each_tenant("checks", tenants, self._report_checks_of)

    async def report_nodes(self) -> None:
        if self._alerting and self.is_leading and self._clock() - self._leading_since >= _NODES_DELAY:
            await self._for_each_tenant("nodes", await self._monitors.registry.tenants(), self._report_nodes_of)

    async def _report_checks_of(self, tenant: str) -> None:
        agreement, now = self._monitors.agreement, self._clock()
        conditions = await agreement.step(tenant, now)
        checks, states = self._monitors.catalogue.of(tenant), await agreement.states(tenant, now)
        unknown = {name for name, state in states.items() if state.state == "unknown"}
        undecided = {name for name, check in checks.items() if name in unknown and not check.paused}
        await self._report(tenant, "checks", conditions, lambda labels: labels.get("check_name") in undecided)

    async def _report_nodes_of(self, tenant: str) -> None:
        conditions = await self._monitors.nodes.conditions(tenant, self._clock())
        await self._report(tenant, "nodes", conditions, lambda _: False)

    async def _report(
        self, tenant: str, source: str, conditions: Iterable[Condition], is_undecided: Callable[[Labels], bool]
    ) -> None:
        if self._alerting and self.is_leading:
            stored = self._alerting.state(tenant)[ExternalAlert]
            url, now = self._alerting.config(tenant).evaluation.external_url, self._clock()
            if changes := changed_alerts(stored, source, conditions, now, external_url=url, is_undecided=is_undecided):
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
        now, states = self._clock(), self._alerting.journal.states if self._alerting else {}
        return [
            tenant
            for tenant, state in states.items()
            if any(alert.source == source and alert.ends_at > now for alert in state[ExternalAlert].values())
        ]

    async def _send(self, upstream: Upstream) -> None:
        if self.is_leading:
            if self._catch_up:
                await self._catch_up()
            await upstream.step(self._clock())

    async def _delete_old_epochs(self) -> None:
        if self.is_leading and not self._monitors.is_only_process:
            await self._lease.delete_old_epochs(self._monitors.store.queries)

"""A leader of monitors for tests."""

from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_monitors.leader import Leader
from spanhouse_monitors.monitors import Monitors
from spanhouse_query import QueryConfig

from tests.monitors.agreement.checked_site import at


class Process:
    """A leader with a clock that tests set. It stands in for alerting too, and keeps the alerts across restarts."""

    def __init__(self, site):
        self.site, self.alerts, self.backlog = site, {}, 0
        self.config, self.configured_tenants = Configuration(None).of, [site.tenant]
        self.journal, self.states = self, {site.tenant: {ExternalAlert: self.alerts}}
        self.state = lambda tenant: self.states.get(tenant, {ExternalAlert: {}})

    async def write(self, tenant, alerts):
        self.state(tenant)[ExternalAlert].update({alert.key: alert for alert in alerts})

    def resolutions(self):
        return {alert.labels["alertname"]: alert.resolution for alert in self.alerts.values() if alert.is_resolved}

    async def start(self, seconds, checks, *, reads_store=True, is_only_process=True):
        site = self.site
        site.now = at(seconds)
        site.file.write_text(f"tenants: {{'{site.tenant}': {{checks: {checks}}}}}")
        monitors = Monitors(
            site.store, QueryConfig(), site.file, is_only_process=is_only_process, clock=lambda: site.now
        )
        if reads_store:
            await monitors.catalogue.refresh()
        self.nodes = monitors.nodes
        self.leader = Leader(monitors, self, backlog=lambda: self.backlog, clock=lambda: site.now, monotonic=lambda: 0)
        await self.leader.take_lease()

    async def run_until(self, seconds):
        while self.site.now < at(seconds):
            self.site.now = min(at(seconds), self.site.now + 20_000)
            await self.leader.take_lease()
        return await self.report()

    async def report(self):
        """Return the names of the alerts that fire."""
        await self.leader.report_nodes()
        await self.leader.report_checks()
        return sorted(alert.labels["alertname"] for alert in self.alerts.values() if not alert.is_resolved)

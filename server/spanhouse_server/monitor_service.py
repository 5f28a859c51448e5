"""Composition of checks and hosts with the collector, alerting and the local agent."""

import asyncio
import socket
from contextlib import AsyncExitStack
from functools import partial
from typing import TYPE_CHECKING

from spanhouse_access.control import AccessControl
from spanhouse_alerting.service import Alerting
from spanhouse_collector import Collector
from spanhouse_monitors.agreement.maintenance import Maintenance
from spanhouse_monitors.backlog import BacklogAnnouncer
from spanhouse_monitors.leader import Leader
from spanhouse_monitors.monitors import Monitors
from spanhouse_monitors.primary import http_api as primary_api
from spanhouse_monitors.primary.connection import CONFIGURATION_PATH
from spanhouse_monitors.primary.connection import PATH as VOTE_PATH
from spanhouse_monitors.weekly_report import http_api as report_api
from spanhouse_monitors.weekly_report.reports import WeeklyReports
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.endpoint import Endpoint, bind
from spanhouse_runtime.background import BackgroundTasks, start_task
from spanhouse_runtime.config_file import InvalidFile
from spanhouse_storage import DataDirectory, Store
from spanhouse_storage.tenant import DEFAULT_TENANT
from starlette.types import ASGIApp

from spanhouse_server.configuration.settings import Settings
from spanhouse_server.errors import ConfigurationError
from spanhouse_server.http.agent_routes import RequiredKeyMiddleware, RoutesMiddleware, checks_handler
from spanhouse_server.http.enrolment import enrol_agent
from spanhouse_server.http.heartbeats import HeartbeatMiddleware
from spanhouse_server.http.server import HttpServers
from spanhouse_server.local_agent import LocalAgent
from spanhouse_server.shutdown import Shutdown

if TYPE_CHECKING:
    from spanhouse_monitors.primary.group import Group
    from spanhouse_monitors.primary.shared_configuration import SharedConfiguration


class MonitorService:
    """The parts of a server process that concern checks and nodes. Whatever it starts adds its cleanup to `stack`."""

    def __init__(
        self,
        settings: Settings,
        store: Store,
        config: QueryConfig,
        group: Group | None,
        shutdown: Shutdown,
        stack: AsyncExitStack,
        *,
        access: AccessControl,
    ) -> None:
        self._access = access
        self._settings = settings
        self._group = group
        self._shutdown = shutdown
        self._stack = stack
        self._tasks = BackgroundTasks(stack, shutdown.task_seconds)
        self.group_configuration: SharedConfiguration | None = None
        if group:
            from spanhouse_monitors.primary import shared_configuration

            self.group_configuration = shared_configuration.SharedConfiguration(group)
        try:
            self._monitors = Monitors(
                store, config, settings.checks_file, is_only_process=settings.embedded, group=self.group_configuration
            )
        except InvalidFile as error:
            raise ConfigurationError(f"invalid checks_file\n\n{error}") from error

    async def start(self) -> None:
        await self._monitors.catalogue.refresh()
        self._tasks.start(self._monitors.follow_checks(), "checks")
        if self._group:
            from spanhouse_monitors.primary.shared_tokens import SharedTokens

            self._tasks.start(SharedTokens(self._access.directory, self._group).run(), "group-tokens")

    async def reread_checks(self) -> None:
        await self._monitors.catalogue.reread()
        if self.group_configuration:
            await self.group_configuration.reread()

    def share_configuration(self, alerting: Alerting) -> None:
        if self.group_configuration:
            from spanhouse_monitors.primary.stored_configuration import StoredConfiguration

            store = StoredConfiguration(self._monitors.store, self._monitors.catalogue, alerting)
            self._tasks.start(self.group_configuration.run(store), "group-configuration")

    def endpoints(self) -> list[Endpoint]:
        primary = self._group.primary_with_epoch if self._group else lambda: None
        return [*self._monitors.endpoints(primary), *bind(primary_api.ENDPOINTS, primary_api.PrimaryApi(self._group))]

    def report_endpoints(self, alerting: Alerting) -> list[Endpoint]:
        return bind(report_api.ENDPOINTS, WeeklyReports(alerting, self._monitors.catalogue))

    def add_routes(self, collector: Collector, *, is_local: bool = False) -> ASGIApp:
        """Return the web application of a collector, with the routes for agents, jobs and other members."""
        get_checks = checks_handler(collector, self._monitors.assignments, self._group, is_local=is_local)
        routes = {("GET", "/checks"): get_checks}
        routes["POST", "/enrol"] = partial(enrol_agent, self._access)
        if self._group and self.group_configuration:
            routes["POST", VOTE_PATH] = self._group.respond
            routes["POST", CONFIGURATION_PATH] = self.group_configuration.respond
        return RoutesMiddleware(HeartbeatMiddleware(collector.http_app, collector, self._monitors.catalogue), routes)

    def announce_backlog(self, collector: Collector) -> None:
        """Tell the leader, which may be another process, when the reports of agents wait in this collector."""
        if not self._settings.embedded:
            self._tasks.start(BacklogAnnouncer(self._monitors.store, collector.metrics_backlog).run(), "backlog")

    def start_leader(self, collector: Collector | None, alerting: Alerting | None) -> Leader:
        self._monitors.agreement.maintenance = Maintenance(alerting)
        if collector is None:
            leader = Leader(self._monitors, alerting)
        else:
            leader = Leader(self._monitors, alerting, collector.store_recent_data, collector.metrics_backlog)
        self._stack.push_async_callback(self._step_down, leader)
        upstream = None
        if self._settings.upstream:
            from spanhouse_server.upstream_setup import create_upstream

            upstream = create_upstream(self._settings, self._monitors, self._group)
        self._tasks.start(leader.run(upstream), "monitors")
        if alerting:
            self._tasks.start(WeeklyReports(alerting, self._monitors.catalogue).run(), "weekly-reports")
        return leader

    def start_local_agent(self, collector: Collector, servers: HttpServers, data: DataDirectory) -> None:
        async def open_port() -> tuple[str, str]:
            # With a port and a key of its own, the agent needs none of the users' keys and certificates.
            listener = socket.create_server(("127.0.0.1", 0))  # its server closes it
            key = collector.authenticator.issue_key(DEFAULT_TENANT)
            await servers.start(RequiredKeyMiddleware(self.add_routes(collector, is_local=True), key), listener)
            return f"http://127.0.0.1:{listener.getsockname()[1]}", key

        agent = LocalAgent(
            self._monitors.catalogue, data.agent, open_port, saves_checks=not self._settings.secrets_key_file
        )
        self._stack.push_async_callback(lambda: agent.stop(self._shutdown.remaining(share=0.3)))
        agent.start()
        self._monitors.trials.has_local_agent = True

    async def _step_down(self, leader: Leader) -> None:
        await asyncio.wait([start_task(leader.step_down(), "step-down")], timeout=self._shutdown.task_seconds())

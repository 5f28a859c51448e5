"""The server process, which starts the store, the collector and the query API, and stops them in reverse order."""

import asyncio
import logging
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass
from functools import partial
from importlib.metadata import version
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from anyio import to_thread
from prometheus_client import CollectorRegistry
from spanhouse_access.control import AccessControl
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.delivery.targets import Targets
from spanhouse_alerting.http_api import endpoints as alerting_api
from spanhouse_alerting.http_api.summary import AlertingSource
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_collector import Collector
from spanhouse_collector.privacy.alerts import censor_alert
from spanhouse_collector.privacy.saved_rules import SavedRules
from spanhouse_collector.signals import METRICS, TRACES
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_monitors.leader import Leader
from spanhouse_query import QueryConfig, QueryMetrics
from spanhouse_query.app import assemble_app
from spanhouse_query.http_api.admission import may_read
from spanhouse_query.http_api.endpoint import Endpoint, bind
from spanhouse_query.http_api.middleware import ResponseHeadersMiddleware
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.internal_telemetry.endpoints import Process
from spanhouse_query.mcp import endpoints as mcp_api
from spanhouse_query.web.path_prefix import PathPrefixMiddleware
from spanhouse_runtime.background import BackgroundTasks, stop_tasks
from spanhouse_runtime.config_file import InvalidFile
from spanhouse_runtime.periodic import OperationalError
from spanhouse_runtime.priority import Priority
from spanhouse_runtime.tenant import OWN_TENANT
from spanhouse_storage import DataDirectory, Store, StoreError, check_schema
from spanhouse_storage.deletion.coordination import follow_deletions
from starlette.applications import Starlette
from starlette.routing import BaseRoute
from starlette.types import ASGIApp

from spanhouse_server import runtime_file, store_setup
from spanhouse_server.access_service import follow_senders, report_missing_users, run_audit_log, write_owner_token
from spanhouse_server.compliance import monitor as compliance_api
from spanhouse_server.component_config import access_config, collector_config, lookback_minutes, retention
from spanhouse_server.configuration.address import Address, Addresses, parse_address
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.damage_monitor import DamageMonitor
from spanhouse_server.default_size_limit import apply_default_size_limit
from spanhouse_server.errors import ConfigurationError, ServerError
from spanhouse_server.exposure import exposure_warnings
from spanhouse_server.garbage_collection import FullCollections
from spanhouse_server.http import heartbeats, test_trace, trace_file
from spanhouse_server.http.foreign_pages import DATA_PATHS, ForeignPageMiddleware, reject_export, reject_query
from spanhouse_server.http.host_names import HostNames
from spanhouse_server.http.middleware import ClientCertificateMiddleware, OperatorsMiddleware, ReadinessMiddleware
from spanhouse_server.http.server import HttpServers, Listeners, require_available
from spanhouse_server.important_traces import ArchiverJob
from spanhouse_server.internal_telemetry.process_metrics import ProcessMetrics
from spanhouse_server.internal_telemetry.self_metrics import SelfMetrics
from spanhouse_server.internal_telemetry.self_tracing import SelfTracing
from spanhouse_server.logging_setup import configure_logging, scrub_log
from spanhouse_server.maintenance import endpoints as maintenance_api
from spanhouse_server.maintenance.maintenance import Maintenance
from spanhouse_server.monitor_service import MonitorService
from spanhouse_server.open_pages import OpenPageMiddleware
from spanhouse_server.privacy import endpoints as privacy_api
from spanhouse_server.privacy.common_key import StoreKey, derive_group_key
from spanhouse_server.privacy.shared_rules import SharedRules
from spanhouse_server.process_tuning import freeze_imports, raise_file_limit, switch_threads_sooner, tune_allocator
from spanhouse_server.promotion import create_move, run_move, settings_at_start
from spanhouse_server.reloaded_files import ReloadedFiles
from spanhouse_server.shutdown import Shutdown, shutdown_on_signals
from spanhouse_server.start_checks import check_start

if TYPE_CHECKING:
    from spanhouse_monitors.primary.group import Group

    from spanhouse_server.membership import Membership

logger = logging.getLogger("spanhouse")

_THREADS_PER_SLOT = 4

VERSION = version("spanhouse")
PROBES = ("/healthz", "/readyz")


@dataclass(frozen=True, slots=True)
class Role:
    """Tasks of a server process: receive OTLP, answer queries. service: its name in its own telemetry."""

    service: str
    collects: bool
    answers: bool


UP = Role("spanhouse", collects=True, answers=True)
COLLECTOR = Role("spanhouse-collector", collects=True, answers=False)
QUERY = Role("spanhouse-query", collects=False, answers=True)


def run(role: Role, settings: Settings) -> None:
    """Run a server until SIGTERM or Ctrl-C. Raises ServerError if the server cannot start or continue."""
    configure_logging(settings.log_level, settings.log_format)
    check_start(settings, uses_data_dir=role.collects)
    tune_allocator()
    freeze_imports()
    FullCollections().install()
    raise_file_limit()
    switch_threads_sooner()
    try:
        asyncio.run(_run(role, settings))
    except StoreError as error:
        raise ServerError(str(error)) from error


async def _run(role: Role, settings: Settings) -> None:
    places = {"store": settings.store, **({"data_dir": str(settings.data_dir)} if role.collects else {})}
    with shutdown_on_signals(settings.shutdown_timeout) as shutdown:
        logger.info("starting %s %s", role.service, VERSION, extra=places)
        async with AsyncExitStack() as stack:
            await Server(role, settings, shutdown, stack).run()
        logger.info("stopped")


class Server:
    """A server process with its store, collector and query API.

    Whatever `run` starts adds its cleanup to `stack`, which runs in reverse order at the end.
    """

    _alerting_files: Configuration | None = None
    _membership: Membership | None = None
    _group: Group | None = None
    _store: Store
    _access: AccessControl
    _monitors: MonitorService
    _leader: Leader
    _collector: Collector | None = None
    _saved_rules: SavedRules | None = None
    _alerting: Alerting | None = None
    _readiness: ReadinessMiddleware

    def __init__(self, role: Role, settings: Settings, shutdown: Shutdown, stack: AsyncExitStack) -> None:
        self._role = role
        self._settings = settings
        self._shutdown = shutdown
        self._stack = stack
        self._tasks = BackgroundTasks(stack, shutdown.task_seconds)
        self._files = ReloadedFiles.load(settings, for_collector=role.collects)
        self._data_directory = DataDirectory(settings.data_dir)
        self._listeners: dict[str, Listeners] = {}
        self._addresses: dict[str, Addresses] = {}
        addresses = (settings.http, *settings.otlp_http, settings.zipkin)
        own_names = [address.host for address in addresses if isinstance(address, Address)]
        public_names = [urlsplit(url).hostname or "" for url in (settings.public_url, settings.public_otlp_url) if url]
        self._host_names = HostNames((*settings.hosts, *own_names, *public_names))
        self._http_servers = HttpServers()
        self._priority = Priority()
        self._registry = CollectorRegistry()
        self._process_metrics = ProcessMetrics(self._registry, service=role.service, version=VERSION)

    async def run(self) -> None:
        """Start the parts, and wait until a shutdown is requested. Each step skips what this process does not need."""
        scrub_log(partial(self._files.privacy.scrub, OWN_TENANT))
        self._listen()
        self._load_alerting_files()
        self._lock_data_directory()
        self._join_group()
        if not await self._open_store():
            return
        self._start_access_control()
        self._stack.push_async_callback(self._http_servers.stop)  # after the parts below, before those above
        await self._start_monitors()
        await self._share_privacy_key()
        await self._follow_saved_rules()
        await self._start_collector()
        await self._start_alerting()
        self._start_elections()
        await self._start_query_api()
        self._start_background_tasks()
        self._drain_at_shutdown()
        self._start_local_agent()
        self._announce()
        await self._wait()
        logger.info("stopping", extra={"reason": self._shutdown.reason})

    def _listen(self) -> None:
        """Open all server addresses, before everything else, so that an address in use is reported at once."""
        settings = self._settings
        for option in ("http", "otlp_http", "zipkin") if self._role.collects else ("http",):
            if value := getattr(settings, option):
                addresses = value if isinstance(value, Addresses) else [value]
                self._listeners[option] = Listeners(option, addresses, self._stack)
                self._addresses[option] = self._listeners[option].addresses
        # The gRPC servers bind their addresses themselves, when they start.
        if self._role.collects:
            for address in settings.otlp_grpc:
                require_available("otlp_grpc", address)
        if self._role.answers and settings.jaeger_grpc:
            require_available("jaeger_grpc", settings.jaeger_grpc)

    def _load_alerting_files(self) -> None:
        settings = self._settings
        if not (self._role.answers and settings.alerting):
            return
        try:
            self._alerting_files = Configuration(settings.alerting_file, settings.public_url or self._url("http"))
        except InvalidFile as error:
            raise ConfigurationError(f"invalid alerting_file\n\n{error}") from error

    def _lock_data_directory(self) -> None:
        if self._role.collects:
            self._data_directory.lock()
            self._stack.callback(self._data_directory.unlock)
            self._data_directory.runtime.unlink(missing_ok=True)  # left behind by a killed process
            self._settings = settings_at_start(self._settings)
            self._settings = apply_default_size_limit(self._settings, self._data_directory)

    def _join_group(self) -> None:
        if not self._settings.members:
            return
        # As the primary, any other process would keep the others from sending notifications, and send none itself.
        if self._role is not UP or not self._settings.alerting:
            raise ConfigurationError("`members` is set, but only `spanhouse up` with `alerting` can be a member")
        from spanhouse_server.membership import Membership

        self._membership = Membership(self._settings, self._files.tls, self._registry, self._shutdown, self._stack)
        self._group = self._membership.group

    async def _open_store(self) -> bool:
        """Connect to the store, and prepare it. Return False if a shutdown is requested meanwhile."""
        if self._settings.embedded:
            self._data_directory.require_database()
        store = await store_setup.connect(self._settings, self._shutdown, create_database=self._role.collects)
        if store is None:
            return False
        self._store = store
        self._stack.push_async_callback(asyncio.to_thread, store.close)
        if self._role.collects:
            await asyncio.to_thread(store.require_collector_settings)
        damage_monitor = DamageMonitor(store, self._registry)
        await damage_monitor.check_at_start()
        self._settings = await store_setup.choose_periods(store, self._settings)
        await store_setup.prepare_cold_storage(store, self._settings, collects=self._role.collects)
        if self._role.collects:
            await asyncio.to_thread(store_setup.prepare_for_inserts, store, self._settings, self._stack)
        else:
            await asyncio.to_thread(check_schema, store)
        await store_setup.prepare_secrets(store, self._settings, self._tasks, collects=self._role.collects)
        await store_setup.follow_size_limit(store, self._settings, self._tasks, collects=self._role.collects)
        store_setup.follow_clock(store, self._settings, self._tasks, self._roll_up_old_data)
        self._tasks.start(damage_monitor.run(), "damage-monitor")
        if store.is_embedded:
            with suppress(OSError):  # a full disk
                self._data_directory.engine_marker.touch(mode=0o600)
        return True

    async def _roll_up_old_data(self) -> bool:
        return self._collector is not None and await self._collector.roll_up_old_data()

    def _start_access_control(self) -> None:
        self._access = AccessControl(self._store, access_config(self._settings), self._registry)
        run_audit_log(self._access, self._shutdown, self._stack)
        if spare_space := self._store.spare_space:
            self._tasks.start(spare_space.maintain(), "spare-space")
        if self._role.collects:
            write_owner_token(self._access, self._data_directory.owner_token)

    async def _start_monitors(self) -> None:
        config = self._query_config()
        self._monitors = MonitorService(
            self._settings, self._store, config, self._group, self._shutdown, self._stack, access=self._access
        )
        await self._monitors.start()

    async def _share_privacy_key(self) -> None:
        policy = self._files.privacy
        if policy.key:
            return
        if self._membership:
            policy.common_key = derive_group_key(self._membership.key)
        else:
            store_key = StoreKey(self._store, policy)
            await store_key.load()
            self._tasks.start(store_key.follow(), "privacy-key")

    async def _follow_saved_rules(self) -> None:
        """Read the privacy rules that admins have saved. Without them, the collector must not start."""
        if self._role.collects:
            self._saved_rules = SavedRules(self._store, self._files.privacy, self._data_directory.privacy_rules)
            try:
                await self._saved_rules.load()
            except OperationalError as error:
                raise ServerError(f"cannot read the saved privacy rules: {error}") from error
        else:  # for received alerts. This process starts in any case, so that admins can correct the rules.
            self._saved_rules = SavedRules(self._store, self._files.privacy, None)
            await self._saved_rules.refresh()
        self._tasks.start(self._saved_rules.follow(), "privacy-rules")
        if self._group:
            self._tasks.start(SharedRules(self._store, self._saved_rules, self._group).run(), "group-privacy-rules")

    async def _start_collector(self) -> None:
        if not self._role.collects:
            return
        settings, tls = self._settings, self._files.tls
        senders = follow_senders(self._access, self._store, self._tasks, are_required=settings.senders_need_credentials)
        collector = Collector(
            collector_config(settings),
            self._store,
            self._data_directory,
            self._registry,
            credentials=tls.grpc_credentials() if tls and isinstance(settings.otlp_grpc.main, Address) else None,
            keys=self._files.keys,
            senders=senders,
            sampling=self._files.sampling,
            privacy=self._files.privacy,
        )
        # It runs also after a failed start. The other half of the time is for HTTP servers, queries and the engine.
        self._stack.push_async_callback(lambda: collector.stop(self._shutdown.remaining(share=0.5)))
        collector.add_leader_job(ArchiverJob(self._store, self._query_config(), self._priority))
        move = create_move(settings, self._store)
        try:
            await collector.start()
        except OSError as error:
            raise ServerError(str(error)) from error
        self._collector = collector
        self._data_directory.restrict()  # what the engine and the collector have created
        run_move(move, collector, self._stack)
        self._addresses["otlp_grpc"] = Addresses(map(parse_address, collector.grpc_addresses))
        for option in ("otlp_http", "zipkin"):
            if option in self._listeners:
                context = tls.http_context(require_certificate=True) if tls else None
                app = ForeignPageMiddleware(
                    self._monitors.add_routes(collector), self._host_names, reject_export, (heartbeats.PATH,)
                )
                await self._listeners[option].serve(self._http_servers, app, context)

    async def _start_alerting(self) -> None:
        if self._alerting_files is None:
            return
        options = AlertingOptions(
            configuration=self._alerting_files,
            query=self._query_config(),
            is_only_process=self._settings.embedded,
            catch_up=self._collector.store_recent_data if self._collector else None,
            priority=self._priority,
            member=self._group,
            censor=partial(censor_alert, self._files.privacy),
            group_configuration=self._monitors.group_configuration,
            receiver_targets=Targets(self._settings.receiver_targets, allows_private=self._settings.access == "open"),
        )
        alerting = self._alerting = Alerting(self._store, options, self._registry)
        self._stack.push_async_callback(lambda: alerting.stop(self._shutdown.remaining(share=0.3)))
        await alerting.start()
        self._monitors.share_configuration(alerting)

    def _start_elections(self) -> None:
        """Take part in the elections of the primary and of the monitors' leader, which needs to know each backlog."""
        if self._membership is not None:
            self._membership.start()
        if self._collector is not None:
            self._monitors.announce_backlog(self._collector)
        if self._role.answers:
            self._leader = self._monitors.start_leader(self._collector, self._alerting)

    def _create_operations(self) -> Operations:
        create = partial(Operations, self._store, self._query_config(), self._access)
        if self._collector:
            return create(store_for_query=self._collector.store_for_query)
        age = self._settings.segment_age
        return create(delays={"traces": age, "logs": age, "metrics": self._settings.metrics_segment_age})

    async def _start_query_api(self) -> None:
        """Start the HTTP server for queries and health checks, and Jaeger's gRPC API if it has an address."""
        app: ASGIApp
        routes: list[BaseRoute] = []
        if self._role.answers:
            operations = self._create_operations()
            # Requests wait for their turn at a slot. Afterwards, they must not queue for threads in order of arrival.
            to_thread.current_default_thread_limiter().total_tokens = _THREADS_PER_SLOT * operations.slots
            metrics = QueryMetrics(self._registry, self._store)
            app = application = self._assemble_app(operations, metrics)
            routes = application.routes
            if self._settings.jaeger_grpc:
                await self._start_jaeger(str(self._settings.jaeger_grpc), operations, metrics)
            if self._collector:
                app = OpenPageMiddleware(app, self._collector.track_page, partial(may_read, self._access))
        else:
            assert self._collector is not None  # noqa: S101 - every role collects or answers
            app = ResponseHeadersMiddleware(OperatorsMiddleware(self._collector.operations_app, self._access, PROBES))
        app = self._readiness = ReadinessMiddleware(app)
        if self._settings.tls_client_ca:
            app = ClientCertificateMiddleware(app, self._access, PROBES)
        app = ForeignPageMiddleware(app, self._host_names, reject_query, DATA_PATHS, self._lacks_login)
        if self._role.answers and (prefix := self._access.config.path_prefix):
            app = PathPrefixMiddleware(app, prefix, routes)  # outermost, because the others check paths
        context = self._files.tls.http_context(require_certificate=False) if self._files.tls else None
        await self._listeners["http"].serve(self._http_servers, app, context)

    def _lacks_login(self, path: str) -> bool:
        return self._settings.access == "open" and path not in PROBES

    def _assemble_app(self, operations: Operations, metrics: QueryMetrics) -> Starlette:
        collector, alerts = self._collector, AlertingSource(self._alerting) if self._alerting else None
        process = Process(self._registry, collector.status if collector else None, alerts)
        count_inserts = collector.count_inserts if collector and self._settings.embedded else None
        endpoints: list[Endpoint] = []
        if self._alerting is not None:
            endpoints += bind(alerting_api.ENDPOINTS, self._alerting)
            endpoints += self._monitors.report_endpoints(self._alerting)
        endpoints += self._monitors.endpoints()
        endpoints += bind(trace_file.ENDPOINTS, trace_file.TraceFiles())
        privacy = privacy_api.PrivacyApi(self._store, self._files.privacy, self._saved_rules)
        endpoints += bind(privacy_api.ENDPOINTS, privacy)
        compliance = compliance_api.ComplianceMonitor(
            self._settings, self._store, self._access.directory, privacy, collects=self._role.collects
        )
        self._tasks.start(compliance.run(self._leader), "compliance")
        endpoints += bind(compliance_api.ENDPOINTS, compliance)
        if self._settings.mcp != "off":
            endpoints += bind(mcp_api.ENDPOINTS, operations)
        if collector is not None:
            endpoints += bind(test_trace.ENDPOINTS, test_trace.ExampleTraces(collector))
        data = self._data_directory if collector else None
        maintenance = Maintenance(self._settings, self._store, data, collector)
        self._stack.push_async_callback(maintenance.stop)
        maintenance.settings_readers.append(self._monitors.reread_checks)
        if self._alerting is not None:
            maintenance.settings_readers.append(self._alerting.journal.reread)
        endpoints += bind(maintenance_api.ENDPOINTS, maintenance)
        return assemble_app(operations, process, endpoints, metrics, self._shutdown.wait_for, count_inserts)

    async def _start_jaeger(self, address: str, operations: Operations, metrics: QueryMetrics) -> None:
        from spanhouse_query.compat.jaeger.grpc_server import JaegerGrpc

        credentials = self._files.tls.grpc_credentials() if self._files.tls else None
        server = JaegerGrpc(address, operations, metrics, credentials)
        self._stack.push_async_callback(server.stop)
        await server.start()
        self._addresses["jaeger_grpc"] = Addresses.parse(server.address)

    def _start_background_tasks(self) -> None:
        """Start to reload changed files, and to export traces and metrics about the server itself."""
        settings, service = self._settings, self._role.service
        self._tasks.start(self._files.watch(), "file-watcher")
        self._tasks.start(self._process_metrics.measure_loop_delay(), "loop-delay")
        if self._role.answers:
            self._tasks.start(follow_deletions(self._store), "deletions")
        accept = self._collector.accept_own_telemetry if self._collector else None
        destination = settings.self_tracing_endpoint or (partial(accept, TRACES) if accept else None)
        if settings.self_tracing and destination:
            tracing = SelfTracing.start(service, VERSION, destination)
            if tracing is not None:
                self._stack.push_async_callback(tracing.stop)
        destination = settings.self_metrics_endpoint or (partial(accept, METRICS) if accept else None)
        if settings.self_metrics and destination:
            interval = settings.self_metrics_interval
            metrics = SelfMetrics.start(self._registry, destination, interval, service=service, version=VERSION)
            if metrics is not None:
                self._stack.push_async_callback(metrics.stop)

    def _drain_at_shutdown(self) -> None:
        if self._collector is not None:
            self._stack.push_async_callback(self._collector.drain)
        self._stack.callback(self._http_servers.drain)

    def _start_local_agent(self) -> None:
        if self._collector is not None and self._role.answers and self._settings.local_agent:
            self._monitors.start_local_agent(self._collector, self._http_servers, self._data_directory)

    def _announce(self) -> None:
        """Log that the server is ready, and write its addresses to a file for other commands."""
        self._stack.callback(self._readiness.turn_off)  # the first step of a shutdown
        all_addresses = {option: str(addresses) for option, addresses in self._addresses.items()}
        for warning in exposure_warnings(self._settings, all_addresses):
            logger.warning("%s", warning)
        logger.info("ready, see %s", self._settings.public_url or self._url("http"), extra=all_addresses)
        if self._role.collects:
            options = {name: getattr(self._settings, name) for name in ("tls_cert", "public_url", "tenant_attribute")}
            texts = {name: str(value) for name, value in options.items() if value}
            main_addresses = {option: str(addresses.main) for option, addresses in self._addresses.items()}
            runtime_file.write(self._data_directory.runtime, main_addresses | texts, VERSION)
        if self._role.answers:
            report_missing_users(self._access, self._tasks)

    async def _wait(self) -> None:
        """Wait until a shutdown is requested. If an HTTP server fails before that, raise its error."""
        tasks = [asyncio.create_task(self._shutdown.wait()), asyncio.create_task(self._http_servers.wait())]
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            await stop_tasks(*tasks)

    def _query_config(self) -> QueryConfig:
        return QueryConfig(
            otlp_http=self._url("otlp_http") if "otlp_http" in self._addresses else "",
            otlp_grpc=str(self._addresses["otlp_grpc"].main) if "otlp_grpc" in self._addresses else "",
            public_otlp_url=self._settings.public_otlp_url or "",
            is_otlp_local=self._settings.otlp_http.main.is_loopback,
            senders_need_credentials=self._settings.senders_need_credentials,
            lookback=lookback_minutes(self._settings),
            retention=retention(self._settings),
            max_data_size=self._settings.max_data_size,
            has_sql_tool=self._settings.mcp == "sql",
            computed_metrics=COMPUTED_METRICS,
        )

    def _url(self, option: str) -> str:
        address = self._addresses[option].main
        if not isinstance(address, Address):
            return str(address)
        return f"{'https' if self._settings.tls_cert else 'http'}://{address.reachable}"

"""Alerting in one process, which follows the stored state and does the work while it is the leader."""

import asyncio
import logging
from collections.abc import Mapping, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext, suppress
from dataclasses import dataclass, replace

from prometheus_client import CollectorRegistry
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.background import start_task, stop_tasks
from spanhouse_runtime.config_file import format_duration_ms
from spanhouse_storage import ShardUnavailable, Store, StoreError
from spanhouse_storage.cluster.health import find_shard_error
from spanhouse_storage.leases.lease import HOLD_SECONDS
from spanhouse_storage.secret_keys import UnreadableSecret

from spanhouse_alerting.analysis import runner
from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.commits.journal import Journal, LeaseLost
from spanhouse_alerting.configuration.stored_receivers import add_destinations
from spanhouse_alerting.configuration.tenants import TenantConfig
from spanhouse_alerting.evaluation.accepted_level import AcceptedLevel
from spanhouse_alerting.evaluation.evaluator import MAX_CATCH_UP
from spanhouse_alerting.evaluation.status import GroupStatus
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.files.stored_group import StoredGroup
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.leader.term import Term
from spanhouse_alerting.metrics import AlertingMetrics
from spanhouse_alerting.notices import MissingPrimary, StoreOutage, create_alert, create_notice, resolve
from spanhouse_alerting.notifier.destinations import Destinations
from spanhouse_alerting.notifier.sending import deliver
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Attempt, Notification
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.report import ReportSchedule
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing import dispatch
from spanhouse_alerting.rules.overrides import RuleOverride
from spanhouse_alerting.runtime import AlertingOptions, Runtime
from spanhouse_alerting.standby.member import Changes, Records
from spanhouse_alerting.standby.shared_changes import SharedChanges
from spanhouse_alerting.standby.shared_records import decode_changes, encode_changes, encode_states, is_shared

logger = logging.getLogger("spanhouse")

RECORD_TYPES: tuple[type[Record], ...] = (
    Acknowledgement,
    Alert,
    ExternalAlert,
    GroupStatus,
    Incident,
    IncidentRequest,
    ReportSchedule,
    RuleOverride,
    AcceptedLevel,
    StoredGroup,
    StoredSlo,
    StoredReceiver,
    *dispatch.RECORD_TYPES,
    *runner.RECORD_TYPES,
)
_FOLLOW_SECONDS = 2.0
_RETRY_SECONDS = 4.0
_SHARD_CHECK_SECONDS = 10.0
_MAX_TEST_SECONDS = 120.0  # a user waits for the result
_RENEW_BELOW = HOLD_SECONDS - 3.0
# The note of the lease has the time in such steps, so that an embedded store rarely needs a commit only for it.
_NOTE_RESOLUTION = 600_000


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertingStatus:
    """The state of alerting in this process.

    leader: the process that evaluates rules. files_differ: whether it has other files than this process.
    """

    leader: str | None
    is_leader: bool
    files_differ: bool
    configuration_error: str | None
    store_error: str | None


class Alerting:
    """Alerting in one process. All methods must be called in the same event loop.

    compute: see `Runtime.compute`. Work that grows with the number of alerts belongs there.
    """

    def __init__(self, store: Store, options: AlertingOptions, registry: CollectorRegistry) -> None:
        self.clock = options.clock
        self.file = options.configuration.path
        self.started_at = self.clock()
        self.journal = Journal(
            store,
            RECORD_TYPES,
            is_only_process=options.is_only_process,
            clock=options.clock,
            monotonic=options.monotonic,
        )
        self.censor = options.censor
        self.receiver_targets = options.receiver_targets
        self.group_configuration = options.group_configuration
        self._configuration = options.configuration
        self._outage = outage = StoreOutage(options)
        self._runtime = Runtime(store, self.journal, options, AlertingMetrics(registry), lambda: bool(outage.error))
        self.compute = self._runtime.compute
        self._shared_changes = SharedChanges(options.member) if options.member else None
        self._missing_primary = MissingPrimary(options, options.member) if options.member else None
        # A separate client, because the queries of users can occupy all of theirs while they wait for a lost shard.
        self._shard_check_pool = store.open_pool(1, store.queries.limits)
        self._shard_error: ShardUnavailable | None = None
        self._term: Term | None = None
        self._task: asyncio.Task[None] | None = None
        self._stopping: asyncio.Task[None] | None = None
        self._awake = asyncio.Event()
        self._logged_warnings: set[str] = set()

    async def start(self) -> None:
        """Load the stored state, and begin to work in the background."""
        with suppress(StoreError):  # the background task tries again, and reports it
            await self.journal.refresh()
        self._task = start_task(self._run(), "alerting")

    async def stop(self, seconds: float = 1.0) -> None:
        """Stop the work, and let another process become the leader at once. Wait for this at most some seconds."""
        # A cancelled statement waits for the store, which may hang. The collector needs the rest of the time.
        self._stopping = start_task(self._stop(max(seconds / 2, seconds - 1)), "alerting-stop")
        await asyncio.wait([self._stopping], timeout=seconds)

    async def step(self) -> None:
        """Do everything that is due, once. This replaces `start` for callers with their own clock."""
        await self._check_shards()
        await self._follow()
        await asyncio.gather(*self._notice_tasks())
        if self._term is not None:
            await self._term.step()

    def state(self, tenant: str) -> TenantState:
        return self.journal.states.get(tenant) or TenantState()

    @property
    def configured_tenants(self) -> list[str]:
        """The tenants that have settings of their own."""
        return list(self._configuration.tenants)

    def config(self, tenant: str) -> TenantConfig:
        return self._runtime.config(tenant)

    def file_config(self, tenant: str) -> TenantConfig:
        """Return the configuration without the receivers from the API."""
        return self._configuration.of(tenant)

    def stored_receivers(self, tenant: str) -> Mapping[str, StoredReceiver]:
        return self._runtime.stored_receivers(tenant)

    def queries(self, tenant: str) -> TenantQueries:
        return self._runtime.queries(tenant)

    def rule_groups(self, tenant: str) -> Mapping[str, RuleGroup]:
        """Return the groups by `SOURCE;NAME`, without paused ones."""
        return self._runtime.rule_groups(tenant)

    def stored_slos(self, tenant: str) -> list[StoredSlo]:
        return self._runtime.stored_slos(tenant)

    def group_statuses(self, tenant: str) -> Mapping[str, GroupStatus]:
        """Return the results of the last evaluations. Only the leader has them all; others have the stored ones."""
        worker = self._term.workers.get(tenant) if self._term else None
        return {**self.state(tenant)[GroupStatus], **(worker.evaluator.statuses if worker else {})}

    def groups_behind(self, tenant: str) -> list[str]:
        """Return the keys of the groups whose evaluation is late. Only the leader knows them."""
        worker = self._term.workers.get(tenant) if self._term else None
        return worker.find_groups_behind() if worker else []

    def failing_requests(self, tenant: str) -> Mapping[str, Attempt]:
        """Return the first failed attempt of the heartbeat and of each of `alertmanagers`, while they fail."""
        worker = self._term.workers.get(tenant) if self._term else None
        return worker.periodic_requests.failures if worker else {}

    def standby_reason(self) -> str | None:
        """Return why this instance sends no notifications now, or None if it does."""
        member = self._runtime.options.member
        if member is None or self._runtime.is_primary:
            return None
        if (primary := member.primary()) in (None, member.name):
            return "it waits for the election of a primary"
        return f"{member.name} is a standby; only the primary, {primary}, sends notifications"

    def status(self) -> AlertingStatus:
        digest = self.journal.note.partition(" ")[2]
        return AlertingStatus(
            leader=self.journal.leader or None,
            is_leader=self._term is not None,
            files_differ=self._term is None and digest not in ("", self._configuration.digest),
            configuration_error=self._configuration.error or None,
            store_error=self._outage.error or self.journal.clock_error or None,
        )

    async def refresh(self) -> None:
        """Read what other processes have stored, without waiting for the background task. Raises StoreError."""
        for tenant in await self.journal.refresh():
            if self._term is not None and tenant in self._term.workers:
                self._term.workers[tenant].wake()

    def editing(self) -> AbstractAsyncContextManager[None]:
        """Return the context for changing a record that the members of a group share."""
        return self.group_configuration.editing() if self.group_configuration else nullcontext()

    async def write(self, tenant: str, records: Sequence[Record]) -> None:
        """Store what a user or another program has sent. Raises StoreError, and what `GroupConfiguration` raises."""
        if self.group_configuration and any(map(is_shared, records)):
            await self.group_configuration.commit(encode_changes(tenant, records))
        else:
            await self._write(tenant, records)

    async def export_configuration(self) -> Records:
        await self.journal.reread()
        return encode_states(self.journal.states)

    async def import_configuration(self, changes: Changes) -> None:
        for tenant, records in decode_changes(changes, self.journal.states, self.clock()).items():
            await self._write(tenant, records)

    async def _write(self, tenant: str, records: Sequence[Record]) -> None:
        await self.journal.write(tenant, records)
        if self._shared_changes:
            self._shared_changes.share(tenant, records)
        if self._term is not None and tenant in self._term.workers:
            self._term.workers[tenant].wake()
        else:
            self._awake.set()

    async def send_test(self, tenant: str, receiver: str) -> Notification:
        """Try once to send a test notification, and return it with the attempts."""
        return await self.send_now(tenant, self._create_test(tenant, receiver))

    async def send_now(self, tenant: str, notice: Notification) -> Notification:
        """Try once to send a notification for which a user waits, and add it to the history."""
        result = await self._deliver_once(notice, self.config(tenant).destinations)
        await self.journal.write(tenant, [result])
        return result

    async def try_receiver(self, tenant: str, record: StoredReceiver) -> Attempt:
        """Send a test notification to a receiver that need not be stored. Nothing is added to the history."""
        destinations = add_destinations(self.file_config(tenant).destinations, tenant, [record], self.receiver_targets)
        return (await self._deliver_once(self._create_test(tenant, record.name), destinations)).attempts[0]

    def _create_test(self, tenant: str, receiver: str) -> Notification:
        now = self.clock()
        alert = create_alert("SpanhouseTest", "This is a test of the receiver. Nothing is wrong.", "info", now)
        return create_notice(tenant, receiver, "test", alert, now)

    async def _deliver_once(self, notice: Notification, destinations: Destinations) -> Notification:
        result, *_ = await deliver(notice, destinations, self.clock, _MAX_TEST_SECONDS)
        if result.outcome == "due":
            result = replace(result, outcome="failed", finished_at=self.clock())
        return result

    async def _stop(self, delivery_seconds: float) -> None:
        if self._task is not None:
            await stop_tasks(self._task)
        notices = asyncio.gather(*self._notice_tasks(), return_exceptions=True)
        asyncio.get_running_loop().call_later(delivery_seconds, notices.cancel)
        if self._term is not None:
            ending = asyncio.create_task(self._term.end(delivery_seconds))
            while (await asyncio.wait([ending], timeout=_FOLLOW_SECONDS))[1]:
                with suppress(StoreError, LeaseLost):
                    await self.journal.commit({})  # renews the lease for slow recipients
            with suppress(StoreError):
                await self.journal.step_down()
        await asyncio.wait([notices])

    def _notice_tasks(self) -> list[asyncio.Task[None]]:
        return [task for outage in (self._outage, self._missing_primary) if outage for task in outage.tasks.values()]

    async def _run(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._keep_following())
            while True:
                await self._check_shards()
                await asyncio.sleep(_SHARD_CHECK_SECONDS)

    async def _check_shards(self) -> None:
        """Notice a shard that is down. No rule can be evaluated then, although commits and the lease work."""
        with suppress(StoreError):  # `_follow` reports other failures
            self._shard_error = find_shard_error(await self._shard_check_pool.replicas())

    async def _keep_following(self) -> None:
        while True:
            self._awake.clear()
            try:
                await self._follow()
            except Exception:  # of any kind: alerting must go on
                logger.exception("alerting failed; trying again")
            if self._term is not None:
                self._term.start_tasks()
            with suppress(TimeoutError):
                async with asyncio.timeout(_RETRY_SECONDS if self._outage.error else _FOLLOW_SECONDS):
                    await self._awake.wait()

    async def _follow(self) -> None:
        """Read what has changed in the files and in the store, and take or keep the lease."""
        is_reloaded = self._configuration.has_changed() and await asyncio.to_thread(self._configuration.reload)
        self._log_new_warnings()
        changed_tenants: set[str] = set()
        try:
            if self._shared_changes:
                for tenant, records in self._shared_changes.exchange(self.journal.states, self.clock()).items():
                    await self.journal.write(tenant, records)
            changed_tenants = await self.journal.refresh()
            await self._lead()
            if self._shard_error:
                raise self._shard_error.with_traceback(None)
        except LeaseLost:
            pass
        except StoreError as error:
            self._outage.record_failure(error)
            if isinstance(error, UnreadableSecret):  # a process that has the key must send the notifications
                with suppress(StoreError):
                    await self.journal.step_down()
        else:
            self._outage.record_success()
        await self._end_lost_term()
        if self._term is not None:
            self._term.update_workers()
            for tenant, worker in self._term.workers.items():
                if is_reloaded or tenant in changed_tenants:
                    worker.wake()
                elif self._runtime.options.member:  # it may have become the primary, or have heard of deliveries
                    worker.outbox.wake()
        self._update_metrics()
        self._outage.send_notices()
        if self._missing_primary:
            self._missing_primary.check()

    def _log_new_warnings(self) -> None:
        configs = self._configuration.tenants.values()
        warnings = {warning for config in configs for warning in (*config.warnings, *config.key_warnings)}
        for warning in sorted(warnings - self._logged_warnings):
            logger.warning("alerting_file: %s", warning)
        self._logged_warnings = warnings

    async def _lead(self) -> None:
        await self._end_lost_term()  # its work may rest on a state that another leader has changed since
        if not await self.journal.try_to_lead():
            return
        now = self.clock()
        if (
            self._term is None
            or self._runtime.options.is_only_process
            or self.journal.lease_seconds_left < _RENEW_BELOW
        ):
            note = f"{now - now % _NOTE_RESOLUTION} {self._configuration.digest}"
            await self.journal.commit(self._report_gap(now), note)
        if self._term is None:
            self._term = Term(self._runtime)
            if not self._runtime.options.is_only_process:
                logger.info("this process now evaluates alert rules")

    async def _end_lost_term(self) -> None:
        if self._term is not None and not self.journal.is_leader:
            logger.warning("the lease of alerting has expired; this process stops evaluating rules")
            term, self._term = self._term, None
            await term.end()

    def _report_gap(self, now: int) -> dict[str, list[Record]]:
        """Return notifications for the `fallback` receivers if there was no leader for more than an hour."""
        last_commit = self.journal.note.partition(" ")[0]
        since = int(last_commit) + _NOTE_RESOLUTION if last_commit.isdigit() else now
        if now - since <= MAX_CATCH_UP:
            return {}
        duration = format_duration_ms((now - since) // 60_000 * 60_000)
        summary = f"Spanhouse evaluated no rules for {duration}. Only the last hour of this time is evaluated now."
        alert = resolve(create_alert("SpanhouseAlertingGap", summary, "warning", since), now)
        fallbacks = self._configuration.fallbacks.items()
        return {tenant: [create_notice(tenant, receiver, "failure", alert, now)] for tenant, receiver in fallbacks}

    def _update_metrics(self) -> None:
        metrics, workers = self._runtime.metrics, self._term.workers.values() if self._term else ()
        metrics.leader.set(self._term is not None)
        metrics.configuration_valid.set(not self._configuration.error)
        metrics.groups_behind.set(sum(len(worker.find_groups_behind()) for worker in workers))

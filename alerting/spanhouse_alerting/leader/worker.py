"""The rounds in which the leader processes one tenant, from its rules to its notifications."""

import asyncio
import logging
import time
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack, nullcontext, suppress
from functools import partial

from anyio import to_thread
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.turns import Rank
from spanhouse_storage import ShardUnavailable
from spanhouse_storage.tenant import OWN_TENANT

from spanhouse_alerting.analysis.runner import run_analyses
from spanhouse_alerting.commits.journal import LeaseLost
from spanhouse_alerting.configuration.tenants import TenantConfig
from spanhouse_alerting.evaluation.evaluator import RuleEvaluator
from spanhouse_alerting.external_alerts import merge_external_alerts
from spanhouse_alerting.future_times import FutureTimes
from spanhouse_alerting.incidents.correlation import GraphUpdate, correlate, next_correlation
from spanhouse_alerting.incidents.incident import CAUSE_WAIT, Incident
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.leader.examiner import Examiner
from spanhouse_alerting.leader.outbox import Outbox
from spanhouse_alerting.leader.periodic_requests import PeriodicRequests
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.dispatch import dispatch, next_dispatch
from spanhouse_alerting.rules.floods import FloodCounter
from spanhouse_alerting.rules.new_exceptions import NewExceptionCounter
from spanhouse_alerting.runtime import Runtime

logger = logging.getLogger("spanhouse.alerts")

_MAX_PAUSE = 5000
_MIN_PAUSE = 100
_LOGGED_AT_ONCE = 200


class TenantWorker:
    """Does all work for one tenant. Tenants have separate tasks, which share `Runtime.query_slots`."""

    def __init__(self, runtime: Runtime, tenant: str) -> None:
        self._runtime = runtime
        self._tenant = tenant
        self._clock = runtime.options.clock
        self._queries = runtime.rule_queries(tenant)
        self._new_exceptions = NewExceptionCounter(self._queries)
        self._floods = FloodCounter(self._queries)
        self._future_times = FutureTimes(tenant, self._clock)
        self._awake = asyncio.Event()
        self._has_advanced = False  # whether a round has succeeded since the last chance for a heartbeat
        self._examiner = Examiner(runtime, tenant, self.wake)
        self.evaluator = RuleEvaluator(self._queries)
        self.outbox = Outbox(runtime, tenant)
        self.periodic_requests = PeriodicRequests(runtime.metrics)

    @property
    def _config(self) -> TenantConfig:
        return self._runtime.config(self._tenant)

    @property
    def _state(self) -> TenantState:
        return self._runtime.journal.states[self._tenant]

    def wake(self) -> None:
        """Start the next round now, because the files or the state have changed."""
        self._awake.set()

    async def run(self) -> None:
        """Work until the task is cancelled."""
        job = partial(Job, log_fields={"tenant": self._tenant}, silent_errors=(LeaseLost,))
        evaluation, seconds = job("evaluate rules", self._advance), _MAX_PAUSE / 1000
        async with AsyncExitStack() as stack, asyncio.TaskGroup() as tasks:
            stack.push_async_callback(self._examiner.stop)
            tasks.create_task(self.outbox.run())
            tasks.create_task(job("analyse", self._analyse).repeat(seconds, delay=seconds))
            tasks.create_task(job("send requests", self._send_requests).repeat(seconds, delay=seconds))
            while True:
                self._awake.clear()
                pause = await self._pause() if await evaluation.attempt() else _MAX_PAUSE
                with suppress(TimeoutError):
                    async with asyncio.timeout(pause / 1000):
                        await self._awake.wait()

    async def step(self) -> None:
        """Do everything that is due, once."""
        await self._analyse()
        await self._advance()
        while await self._examiner.wait():
            await self._advance()
        await self.outbox.skip_needless()
        await self.outbox.start_due()
        await asyncio.gather(*self.outbox.tasks.values())
        await self._send_requests()

    async def _advance(self) -> None:
        """Evaluate the rules that are due, and commit the alerts together with their incidents and notifications."""
        async with self.outbox.lock:
            await self._commit(await self._compute((), self._future_times.correct))
        config, groups = self._config, self._runtime.rule_groups(self._tenant)
        due_at = self.evaluator.next_due(groups, self._state, self._clock())
        is_due = due_at is not None and due_at <= self._clock()
        shard_error = None
        try:
            with self._runtime.options.priority.urgent() if is_due else nullcontext():
                if is_due and (catch_up := self._runtime.options.catch_up):
                    await catch_up(self.evaluator.signals(groups), tenant=self._tenant)
                async with self._runtime.query_slots.take(self._tenant, Rank.RULE):
                    now = self._clock()
                    try:
                        changes = await self.evaluator.evaluate(groups, self._state, now, config.evaluation)
                    except ShardUnavailable as error:  # notifications and alerts of other programs need no shard
                        changes, shard_error = [], error
                    merge = partial(merge_external_alerts, now=now, severities=config.evaluation.severities)
                    changes += await self._compute(changes, merge)
                    changes += await self._correlate(changes, now)
            await self._await_causes(changes, now)
            async with self.outbox.lock:
                if not config.settings.alertmanagers:
                    changes += await self._compute(
                        changes, partial(dispatch, config.router, now=now, tenant=self._tenant)
                    )
                await self._commit(changes)
            self.outbox.wake()
            if shard_error:
                raise shard_error
        except Exception:
            self._runtime.metrics.failed_rounds.inc()
            raise
        self._has_advanced = True

    async def _compute[T](self, changes: Sequence[Record], function: Callable[[TenantState], T]) -> T:
        """Call a function outside the event loop, with a copy of the state that has the uncommitted changes.

        What users store meanwhile starts another round.
        """
        return await self._runtime.compute(
            self._tenant, lambda snapshot: function(snapshot.state.updated(changes) if changes else snapshot.state)
        )

    async def _correlate(self, changes: Sequence[Record], now: int, *, is_overdue: bool = False) -> list[Record]:
        """is_overdue: whether provisional incidents can no longer wait for the call graph."""
        state = await to_thread.run_sync(self._state.copy().updated, changes) if changes else self._state.copy()
        examinations, update = self._examiner.take_results(), self._examiner.graphs.take_update()
        if is_overdue and not (update and update.graph and update.at >= now):
            update = GraphUpdate(now, None)
        records: list[Record] = []
        harm_times = self._examiner.harm.take_times()
        if any(state[record_type] for record_type in (Alert, Incident, IncidentRequest)):
            graph = self._examiner.graphs.graph(now)
            records = await to_thread.run_sync(correlate, state, now, graph, examinations, update, harm_times)
        self._examiner.start_due(await to_thread.run_sync(state.updated, records) if records else state, now)
        return records

    async def _await_causes(self, changes: list[Record], now: int) -> None:
        """Add the causes that arrive in time for the notifications that are due. Nothing waits for a retry."""
        start, config = time.monotonic(), self._config
        while incidents := await self._compute(changes, partial(self._find_waiting_incidents, config, now)):
            deadline = min(map(_cause_deadline, incidents))
            seconds = (deadline - now) / 1000 - (time.monotonic() - start)
            has_result = seconds > 0 and await self._examiner.wait(seconds)
            if not has_result and all(incident.provisional_since is None for incident in incidents):
                return
            changes += await self._correlate(changes, now, is_overdue=not has_result)

    def _find_waiting_incidents(self, config: TenantConfig, now: int, state: TenantState) -> list[Incident]:
        """Return the incidents whose notification is due, and which lack the call graph or their first analysis."""
        waiting = {
            key: incident
            for key, incident in state[Incident].items()
            if incident.awaits_examination and not incident.failures
            if incident.provisional_since is not None or now < _cause_deadline(incident)
        }
        if not waiting or config.settings.alertmanagers:
            return []
        records = dispatch(config.router, state, now, self._tenant)
        notified = {key for record in records if isinstance(record, Notification) for key in record.incidents}
        return [waiting[key] for key in notified & waiting.keys()]

    async def _analyse(self) -> None:
        settings = self._config.settings
        if settings.analysis:
            await self._runtime.options.priority.give_way()
            catch_up = self._runtime.options.catch_up
            changes = await run_analyses(
                self._runtime.queries(self._tenant),  # they can take a minute, for which rules must not wait
                [*settings.analyses, *(stored.slo for stored in self._runtime.stored_slos(self._tenant))],
                state=self._state,
                now=self._clock(),
                catch_up=partial(catch_up, tenant=self._tenant) if catch_up else None,
            )
            await self._commit(changes)
        if settings.builtin_rules and self._tenant != OWN_TENANT:  # which lacks the rule for these exceptions
            async with self._runtime.query_slots.take(self._tenant):
                await self._new_exceptions.update(self._clock())
        security = self._runtime.rule_groups(self._tenant).get("builtin;security")
        if security and any(rule.name == "RequestFlood" for rule in security.rules):
            async with self._runtime.query_slots.take(self._tenant):
                await self._floods.update(self._clock(), self._config.evaluation.query_offset)

    async def _send_requests(self) -> None:
        runtime = self._runtime
        if not runtime.is_primary:
            self.periodic_requests.failures.clear()
            return
        await self.periodic_requests.forward_alerts(self._config, self._state, self._clock())
        still_leads = self._runtime.is_primary and runtime.journal.is_leader  # the requests may have taken seconds
        if self._has_advanced and still_leads and not runtime.is_store_failing():
            self._has_advanced = False
            await self.periodic_requests.send_heartbeat(self._config, self._clock())

    def find_groups_behind(self) -> list[str]:
        """Return the keys of the groups whose evaluation is late by more than an interval."""
        now, statuses = self._clock(), self.evaluator.statuses
        groups = self._runtime.rule_groups(self._tenant).items()
        return [key for key, group in groups if key in statuses and statuses[key].is_behind(group, now)]

    async def _commit(self, changes: Sequence[Record]) -> None:
        if not changes:
            return
        incidents = {change.key: change for change in changes if isinstance(change, Incident)}
        previous = {key: self._state[Incident].get(key) for key in incidents}
        await self._runtime.journal.commit({self._tenant: changes})
        for number, (key, incident) in enumerate(incidents.items(), 1):
            _log_incident(self._tenant, incident, previous[key])
            if number % _LOGGED_AT_ONCE == 0:
                await asyncio.sleep(0)

    async def _pause(self) -> int:
        """Return the time until something is due."""
        config, dispatch_at = self._config, None
        if not config.settings.alertmanagers:
            dispatch_at = await self._compute((), partial(next_dispatch, config.router, now=self._clock()))
        state, now = self._state, self._clock()
        times = (
            self.evaluator.next_due(self._runtime.rule_groups(self._tenant), state, now),
            next_correlation(state, now),
            self._examiner.next_due(state),
            dispatch_at,
        )
        return max(_MIN_PAUSE, min([_MAX_PAUSE, *(at - now for at in times if at is not None)]))


def _cause_deadline(incident: Incident) -> int:
    return incident.revised_at + CAUSE_WAIT


def _log_incident(tenant: str, incident: Incident, previous: Incident | None) -> None:
    """Log when an incident begins or ends, and when its cause changes."""
    if incident.provisional_since is not None:  # most of these become parts of one incident within seconds
        return
    if previous and previous.provisional_since is not None:
        previous = None
    fields = {"incident": incident.id, "severity": incident.severity, "tenant": tenant}
    cause, previous_cause = incident.cause, previous.cause if previous else None
    if incident.ended_at is not None:
        if not incident.merged_into and (previous is None or previous.ended_at is None):
            logger.info("incident ended: %s", incident.title, extra=fields)
    elif previous is None or (cause and cause.node != (previous_cause and previous_cause.node)):
        logger.warning("incident: %s. %s", incident.title, cause.summary if cause else "", extra=fields)

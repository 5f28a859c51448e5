"""The agreed states of all checks, from the results in the store."""

import logging
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import anyio
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MINUTE_MS
from spanhouse_storage import StoreError

from spanhouse_monitors.agreement.conditions import (
    Failures,
    UnknownChecks,
    certificate_conditions,
    heartbeat_conditions,
)
from spanhouse_monitors.agreement.maintenance import Maintenance
from spanhouse_monitors.agreement.minutes import read_checkpoint, record_minutes
from spanhouse_monitors.agreement.results import ResultReader, read_certificates
from spanhouse_monitors.agreement.rules import assigned_until
from spanhouse_monitors.agreement.tally import Tally
from spanhouse_monitors.assignment.capabilities import capabilities_by_location
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import Checkpoint, CheckState
from spanhouse_monitors.condition import Condition
from spanhouse_monitors.heartbeats.jobs import Jobs
from spanhouse_monitors.heartbeats.rules import excuse_silence
from spanhouse_monitors.nodes.registry import Queries, Registry

logger = logging.getLogger("spanhouse")

_RECORDING_DELAY = 20_000
_MAX_BACKLOG = 6 * HOUR_MS
# After an outage, agents need this long to notice that the collector is back and to send what they have spooled.
_SPOOL_DELAY = MINUTE_MS
_CHECK_MINUTES_PER_STEP = 3_000
_CERTIFICATES_MAX_AGE = 30_000
_PAUSED = CheckState("paused", None, {})


@dataclass(slots=True)
class _Tenant:
    """What is in memory about a tenant. checks: those for which `tally` and `results` were created."""

    checks: Mapping[str, Check] = field(default_factory=dict)
    tally: Tally = field(default_factory=lambda: Tally({}))
    results: ResultReader = field(default_factory=ResultReader)
    jobs: Jobs = field(default_factory=Jobs)
    checkpoint: Checkpoint | None = None
    certificates: Mapping[str, int] = field(default_factory=dict)
    certificates_read_at: int = 0
    outdated: set[str] = field(default_factory=set)
    failures: Failures = field(default_factory=Failures)
    unknown: UnknownChecks = field(default_factory=UnknownChecks)
    leading_since: int | None = None
    lock: anyio.Lock = field(default_factory=anyio.Lock)


class Agreement:
    """Evaluates checks. Every process can tell their states; the leader also records them and reports conditions.

    Only the results of the last minutes are in memory. The start of an older state comes from the last recorded minute.
    """

    def __init__(self, catalogue: Catalogue, registry: Registry, queries: Queries) -> None:
        self.catalogue = catalogue
        self.registry = registry
        self.queries = queries
        self.maintenance = Maintenance()
        self._tenants: dict[str, _Tenant] = {}

    def tenants(self) -> set[str]:
        """Return the tenants that have checks, or whose last heartbeat is not forgotten yet."""
        return {*self.catalogue.tenants(), *(name for name, own in self._tenants.items() if own.jobs.has_saved_jobs)}

    async def states(self, tenant: str, now: int) -> Mapping[str, CheckState]:
        """Return the state of each check. Raises StoreError."""
        async with self._evaluate(tenant, now) as (own, _):
            return {
                name: _PAUSED if check.paused else own.tally.describe(name, now, own.checkpoint)
                for name, check in own.checks.items()
            }

    def last_state(self, tenant: str, name: str, now: int) -> CheckState | None:
        """Return the state of a check that is not paused, from the evaluation that has just ended."""
        own = self._tenants.get(tenant)
        return own.tally.describe(name, now, own.checkpoint) if own and name in own.tally.timelines else None

    async def certificates(self, tenant: str, now: int) -> Mapping[str, int]:
        """Return when the certificate of each check expires, as of the last evaluation."""
        own = self._tenants.get(tenant, _Tenant())
        async with own.lock:
            with self.queries(tenant).context(now) as context:
                return await _read_certificates(own, context.reader, now)

    async def step(self, tenant: str, now: int) -> list[Condition]:
        """Record the minutes that are due, and return the conditions that exist. Raises StoreError."""
        async with self._evaluate(tenant, now) as (own, reader):
            tally = own.tally
            if not tally.checks:
                own.failures, own.unknown = Failures(), UnknownChecks()
                await self._save_jobs(own, reader)
                return []
            states = {
                name: tally.describe(name, now, own.checkpoint)
                for name in tally.probes
                if tally.state(name, now, None)[0] != "up"
            }
            unknown = {name: state for name, state in states.items() if state.state == "unknown"}
            outdated = {name for name, state in unknown.items() if state.is_outdated}
            if outdated != own.outdated:  # a first result without its certificate would resolve the warning about it
                own.outdated, own.certificates_read_at = outdated, 0
            failing = {name: state for name, state in states.items() if name not in unknown or name in outdated}
            conditions = await own.failures.conditions(reader, tally.checks, failing, now)
            conditions += await own.unknown.conditions(reader, tally.checks, unknown, now)
            conditions += certificate_conditions(tally.checks, await _read_certificates(own, reader, now), now)
            conditions += await heartbeat_conditions(reader, tally.checks, own.jobs.alerts(tally.heartbeats, now), now)
            try:
                await self._save_jobs(own, reader)
                await self._record(own, reader, now)
            except StoreError as error:
                logger.warning("cannot record the states of the checks of %s: %s; trying again", tenant, error)
            return conditions

    def reset(self) -> None:
        """Forget what only the leader knows."""
        for own in self._tenants.values():
            own.failures, own.unknown, own.leading_since = Failures(), UnknownChecks(), None

    @asynccontextmanager
    async def _evaluate(self, tenant: str, now: int) -> AsyncIterator[tuple[_Tenant, Reader]]:
        """Bring a tenant up to date, and keep it from changing."""
        own = self._tenants.setdefault(tenant, _Tenant())
        if not self.catalogue.of(tenant) and not own.jobs.has_saved_jobs:  # requests may name any tenant
            del self._tenants[tenant]
        async with own.lock:
            with self.queries(tenant).context(now) as context:
                await self._update(own, context.reader, now)
                yield own, context.reader

    async def _update(self, own: _Tenant, reader: Reader, now: int) -> None:
        checks, due = self.catalogue.of(reader.tenant), _last_due_minute(now)
        # A request that has waited for the lock may be a moment behind. Anything more means that the clock was set.
        has_gone_back = now < own.tally.start
        # A tally keeps every location that it has seen, and locations can be the names of short-lived hosts.
        is_new_day = 0 < own.tally.start // DAY_MS < (due - MINUTE_MS) // DAY_MS
        if checks is not own.checks or has_gone_back or is_new_day:
            own.checks, own.tally, own.results, own.certificates_read_at = checks, Tally(checks), ResultReader(), 0
        if has_gone_back:
            own.checkpoint = None
        if not own.tally.checks:
            if own.checks or own.jobs.has_saved_jobs:
                await own.jobs.read(reader, {}, now, now)
            return
        if own.checkpoint is None or own.checkpoint.at < due:
            after = own.checkpoint.at if own.checkpoint else due - DAY_MS
            own.checkpoint = await read_checkpoint(reader, after, now) or own.checkpoint
        start = max(own.tally.start, due - MINUTE_MS)
        await self._count(own.tally, own.results, reader, start, now, now)
        unrecorded = max(own.checkpoint.at, due - _MAX_BACKLOG) if own.checkpoint else start
        own.tally.set_heartbeats(await own.jobs.read(reader, own.tally.checks, min(start, unrecorded), now))

    async def _count(self, tally: Tally, results: ResultReader, reader: Reader, start: int, end: int, now: int) -> None:
        agents = await self.registry.agents(reader.tenant)
        assigned = assigned_until(agents, now)
        tally.capabilities = capabilities_by_location(agents, now)
        new_results = await results.read(reader, tally.probes.values(), start, end)
        for fingerprint, outcomes in new_results.items():
            tally.add(outcomes, fingerprint)
        tally.evaluate(start, end, assigned)

    async def _save_jobs(self, own: _Tenant, reader: Reader) -> None:
        if self.catalogue.is_complete:
            await own.jobs.save(reader, own.tally.heartbeats)

    async def _record(self, own: _Tenant, reader: Reader, now: int) -> None:
        own.leading_since = min(own.leading_since or now, now)
        tally, until = own.tally, _last_due_minute(now)
        after = max(own.checkpoint.at, until - _MAX_BACKLOG) if own.checkpoint else until - MINUTE_MS
        # Without the stored checks, the minute would lose the starts of their states.
        if after >= until or not self.catalogue.is_complete:
            return
        if after < tally.start:
            if now < own.leading_since + _SPOOL_DELAY:
                return
            tally = Tally(own.checks)
            until = min(until, after + max(2, _CHECK_MINUTES_PER_STEP // len(tally.checks)) * MINUTE_MS)
            await self._count(tally, ResultReader(), reader, after, until, now)
            tally.set_heartbeats({name: excuse_silence(votes) for name, votes in own.tally.heartbeats.items()})
        planned = self.maintenance.find_minutes(reader.tenant, tally, after, until, own.checkpoint)
        own.checkpoint = await record_minutes(reader, tally, after, until, own.checkpoint, planned)


def _last_due_minute(now: int) -> int:
    """Return the end of the last minute that is to be recorded."""
    return (now - _RECORDING_DELAY) // MINUTE_MS * MINUTE_MS


async def _read_certificates(own: _Tenant, reader: Reader, now: int) -> Mapping[str, int]:
    if abs(now - own.certificates_read_at) >= _CERTIFICATES_MAX_AGE:
        checks = own.tally.probes.values()
        own.certificates, own.certificates_read_at = await read_certificates(reader, checks, now) if checks else {}, now
    return own.certificates

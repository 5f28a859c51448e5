"""What all tasks of alerting in one process share."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field

from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query.interface.tenant_data import QueryCache, QueryConfig, TenantQueries
from spanhouse_runtime.priority import Priority
from spanhouse_runtime.turns import Rank, Turns
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import QueryPool, Store
from spanhouse_storage.tenant import DEFAULT_TENANT, OWN_TENANT

from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.commits.journal import Journal
from spanhouse_alerting.configuration.stored_receivers import add_receivers
from spanhouse_alerting.configuration.tenants import Configuration, TenantConfig
from spanhouse_alerting.delivery.targets import Targets
from spanhouse_alerting.external_alerts import AlertCensor
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.files.stored_group import SOURCE, StoredGroup
from spanhouse_alerting.metrics import AlertingMetrics
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.rules.overrides import RuleOverride, apply_overrides
from spanhouse_alerting.snapshots import Snapshot, SnapshotThread
from spanhouse_alerting.standby.member import GroupConfiguration, GroupMember

_EVALUATING_TENANTS = 2
# A request is given up when the lease ends, so none begins shortly before that.
_MIN_LEASE_SECONDS = 6.0


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertingOptions:
    """Options of alerting.

    is_only_process: whether the store is embedded. catch_up: function that waits until the data that this process has
    received for a `tenant` is stored, of all signals or of those that it gets. member: set if instances with separate
    stores elect a primary. receiver_targets: the addresses that receivers from the API may call. priority: lets the
    background work of the process wait for the rules.
    """

    configuration: Configuration = field(default_factory=lambda: Configuration(None))
    query: QueryConfig = field(default_factory=lambda: QueryConfig(computed_metrics=COMPUTED_METRICS))
    is_only_process: bool = True
    catch_up: Callable[..., Awaitable[None]] | None = None
    member: GroupMember | None = None
    group_configuration: GroupConfiguration | None = None
    receiver_targets: Targets = field(default_factory=Targets)
    censor: AlertCensor | None = None
    priority: Priority = field(default_factory=Priority)
    clock: Callable[[], int] = unix_milliseconds
    monotonic: Callable[[], float] = time.monotonic


@dataclass(slots=True)
class Runtime:
    """The store and the shared limits.

    query_slots: how many tenants evaluate at a time, so that users' queries do not wait behind all of them.
    graph_slots: how many tenants read their call graph at a time.
    examination_slot, retry_slot: for one search for the cause of an incident, and for one that has failed before.
    """

    store: Store
    journal: Journal
    options: AlertingOptions
    metrics: AlertingMetrics
    is_store_failing: Callable[[], bool]
    cache: QueryCache = field(default_factory=QueryCache)
    query_slots: Turns = field(default_factory=lambda: Turns(_EVALUATING_TENANTS))
    graph_slots: Turns = field(default_factory=lambda: Turns(_EVALUATING_TENANTS))
    examination_slot: asyncio.Lock = field(default_factory=asyncio.Lock)
    retry_slot: asyncio.Lock = field(default_factory=asyncio.Lock)
    _thread: SnapshotThread = field(init=False, default_factory=SnapshotThread)
    _rule_pool: QueryPool | None = field(init=False, default=None)
    _configs: dict[str, tuple[object, TenantConfig]] = field(init=False, default_factory=dict)

    def __post_init__(self) -> None:
        # The memory of the embedded engine is small, so `query_clients` remains its limit.
        if not self.options.is_only_process:
            self._rule_pool = self.store.open_pool(_EVALUATING_TENANTS, self.store.queries.limits, reads_telemetry=True)

    @property
    def is_primary(self) -> bool:
        """Whether no other member can become the primary in the next seconds."""
        return self.options.member is None or self.options.member.seconds_left() >= _MIN_LEASE_SECONDS

    @property
    def sending_seconds(self) -> float:
        """The time in which no other process or member can send notifications. Each renewal extends it."""
        seconds, member = self.journal.lease_seconds_left, self.options.member
        return min(seconds, member.seconds_left()) if member else seconds

    @property
    def may_send(self) -> bool:
        return self.sending_seconds >= _MIN_LEASE_SECONDS

    async def compute[T](self, tenant: str, function: Callable[[Snapshot], T]) -> T:
        """Call a function with a snapshot of a tenant, outside the event loop."""
        state = self.journal.states.get(tenant) or TenantState()
        return await self._thread.run(function, state, self.config(tenant).router, self.options.clock())

    def queries(self, tenant: str) -> TenantQueries:
        return TenantQueries(self.store, tenant, self.options.query, self.cache)

    def rule_queries(self, tenant: str) -> TenantQueries:
        """Return the queries for holders of `query_slots`. On a server, each holder has a database client."""
        return TenantQueries(self.store, tenant, self.options.query, self.cache, self._rule_pool, rank=Rank.RULE)

    def stored_receivers(self, tenant: str) -> dict[str, StoredReceiver]:
        """Return the receivers from the API, in the order of their names."""
        records = self.journal.states[tenant][StoredReceiver] if tenant in self.journal.states else {}
        return {name: records[name] for name in sorted(records) if not records[name].is_deleted}

    def config(self, tenant: str) -> TenantConfig:
        """Return the configuration from the files, with the receivers from the API."""
        config, records = self.options.configuration.of(tenant), self.stored_receivers(tenant)
        default_file = self.options.configuration.of(DEFAULT_TENANT).settings.config_file
        if tenant == OWN_TENANT and config.settings.config_file == default_file:
            records = self.stored_receivers(DEFAULT_TENANT) | records
        if not records:
            self._configs.pop(tenant, None)
            return config
        # A router has caches, so it is kept until the files or the receivers change.
        inputs = config.router, records
        if tenant not in self._configs or self._configs[tenant][0] != inputs:
            combined = add_receivers(config, tenant, list(records.values()), self.options.receiver_targets)
            self._configs[tenant] = inputs, combined
        return self._configs[tenant][1]

    def rule_groups(self, tenant: str) -> Mapping[str, RuleGroup]:
        """Return the groups of the files and of the API by `SOURCE;NAME`, without paused groups and rules."""
        config, state = self.options.configuration.of(tenant), self.journal.states.get(tenant) or TenantState()
        groups = dict(apply_overrides(config.groups, state[RuleOverride].values()))
        if config.settings.analysis:
            groups |= {f"analysis;{stored.group.name}": stored.group for stored in self.stored_slos(tenant)}
        active = (stored for stored in state[StoredGroup].values() if not stored.is_paused)
        return groups | {f"{SOURCE};{stored.name}": stored.group for stored in active}

    def stored_slos(self, tenant: str) -> list[StoredSlo]:
        """Return the objectives of the API by name, except for those whose name the file has taken since."""
        in_file = {slo.name for slo in self.options.configuration.of(tenant).settings.slos}
        slos = self.journal.states[tenant][StoredSlo] if tenant in self.journal.states else {}
        return [slos[name] for name in sorted(slos.keys() - in_file) if not slos[name].is_deleted]

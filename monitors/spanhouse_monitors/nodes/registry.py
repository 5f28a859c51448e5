"""The agents of each tenant, according to their stored reports."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

import anyio
import orjson
from spanhouse_alerting.analysis.host_capacity import AMOUNT_METRICS
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.units import DAY_MS, MINUTE_MS, unix_milliseconds
from spanhouse_storage import Store, StoreError
from spanhouse_storage.semantics.conventions import ENVIRONMENT, first_value
from spanhouse_storage.table_watch import TableWatch

from spanhouse_monitors.nodes.agent import Agent, parse_capabilities
from spanhouse_monitors.nodes.removals import Removals

type Queries = Callable[[str], TenantQueries]

MAX_AGE = 10_000
"""How long results of queries about agents are used, in milliseconds."""
_DEFAULT_INTERVAL = 30_000
# Most reads only add the latest reports. A read of the whole day also finds those that arrived later than the overlap.
_OVERLAP, _COMPLETE_READ_INTERVAL = 5 * MINUTE_MS, 15 * MINUTE_MS

_AGENT_METRIC, _REGION_METRIC = "spanhouse.agent.uptime", "rollup.fleet.report"
_TENANTS = """
SELECT DISTINCT tenant, metric
FROM metric_series
WHERE metric IN {metrics:Array(String)} AND last_seen >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')
"""
_POINTS = """
FROM metric_numbers
WHERE tenant = {tenant:String} AND metric IN ('spanhouse.agent.uptime', 'spanhouse.agent.checks')
    AND ts BETWEEN fromUnixTimestamp64Milli({since:Int64}, 'UTC') AND fromUnixTimestamp64Milli({until:Int64}, 'UTC')
"""
_LAST_POINTS = f"""
SELECT series, toUnixTimestamp64Milli(max(ts)), argMax(bitTest(flags, 0), (ts, flags)) {_POINTS}
GROUP BY series
"""
_SERIES = f"""
SELECT series, metric = 'spanhouse.agent.uptime', resource_id, resource, attributes
FROM
(
    SELECT series, metric, resource_id, attributes
    FROM metric_series
    WHERE tenant = {{tenant:String}} AND metric IN ('spanhouse.agent.uptime', 'spanhouse.agent.checks')
        AND series IN (SELECT series {_POINTS})
    LIMIT 1 BY series
) AS s
INNER JOIN
(
    SELECT id AS resource_id, attributes AS resource
    FROM resources
    WHERE tenant = {{tenant:String}} AND service = 'spanhouse-agent' AND resource['service.instance.id'] != ''
    LIMIT 1 BY id
) AS r USING resource_id
"""


@dataclass(slots=True)
class _Series:
    """A series of an agent's uptime or of its checks, with its last point."""

    id: int
    is_uptime: bool
    resource_id: int
    resource: Mapping[str, Any]
    attributes: Mapping[str, Any]
    at: int = 0
    has_ended: bool = False


@dataclass(slots=True)
class _Listing:
    agents: Sequence[Agent] = ()
    series: dict[int, _Series] = field(default_factory=dict)
    removed: Mapping[str, int] = field(default_factory=dict)
    read_at: int = 0
    completely_read_at: int = 0
    lock: anyio.Lock = field(default_factory=anyio.Lock)


class Registry:
    """Lists agents. An agent is registered by its first report, and removed by a user or a day after its last."""

    def __init__(self, store: Store, queries: Queries, *, clock: Callable[[], int] = unix_milliseconds) -> None:
        self._store = store
        self._queries = queries
        self._clock = clock
        self._listings: defaultdict[str, _Listing] = defaultdict(_Listing)
        self._removals = Removals(store)
        self._tenants: frozenset[str] = frozenset()
        self._tenants_with_regions: frozenset[str] = frozenset()
        self._tenants_with_hosts: frozenset[str] = frozenset()
        self._tenants_lock = anyio.Lock()
        self._tenants_read_at = 0
        self._watch = TableWatch(store, "metric_series")

    async def agents(self, tenant: str) -> Sequence[Agent]:
        """Return the agents in the order of their ids. The result is the same object until it is read again."""
        if tenant not in self._listings:
            self._forget_empty_listings()
        listing = self._listings[tenant]
        age = abs(self._clock() - listing.read_at)
        # Hundreds of agents ask for their checks every second. They need not wait for the read of another.
        if age >= (2 * MAX_AGE if listing.lock.locked() else MAX_AGE):
            async with listing.lock:
                if abs(self._clock() - listing.read_at) >= MAX_AGE:
                    await self._read(tenant, listing)
        return listing.agents

    async def remove(self, tenant: str, agent: Agent) -> None:
        """Leave out an agent until it reports again. Raises Problem and StoreError."""
        listing = self._listings[tenant]
        async with listing.lock:
            agent = replace(agent, last_report=max(agent.last_report, self._clock() - 1))  # all before now
            await self._removals.add(tenant, agent, self._clock())
            listing.removed = {**listing.removed, agent.id: agent.last_report}
            listing.agents = tuple(other for other in listing.agents if other.id != agent.id)

    async def removals(self, tenant: str) -> Mapping[str, int]:
        """Return the time up to which the reports of each removed agent do not count."""
        listing = self._listings[tenant]
        with suppress(StoreError):  # a damaged table of documents must not stop checks and alerts
            listing.removed = await self._removals.read(tenant)
        return listing.removed

    async def tenants(self) -> Collection[str]:
        """Return the tenants that have agents. A new one may be missing for a minute."""
        await self._read_tenants()
        return self._tenants | {tenant for tenant, listing in self._listings.items() if listing.agents}

    async def tenants_with_hosts(self) -> Collection[str]:
        """Return the tenants that have agents, or host metrics of other senders."""
        return {*await self.tenants(), *self._tenants_with_hosts}

    async def tenants_with_regions(self) -> Collection[str]:
        """Return the tenants to which downstream tiers send. This needs no query besides that of `tenants`."""
        await self._read_tenants()
        return self._tenants_with_regions

    async def _read_tenants(self) -> None:
        async with self._tenants_lock:
            now = self._clock()
            may_differ = (
                self._tenants or self._tenants_with_regions or self._tenants_with_hosts or self._watch.has_changed()
            )
            if may_differ and abs(now - self._tenants_read_at) >= MINUTE_MS:
                self._watch.begin()
                parameters = {"since": now - DAY_MS, "metrics": [_AGENT_METRIC, _REGION_METRIC, *AMOUNT_METRICS]}
                rows = (await self._store.queries.rows(_TENANTS, parameters)).rows
                self._tenants = frozenset(row["tenant"] for row in rows if row["metric"] == _AGENT_METRIC)
                self._tenants_with_regions = frozenset(row["tenant"] for row in rows if row["metric"] == _REGION_METRIC)
                self._tenants_with_hosts = frozenset(row["tenant"] for row in rows if row["metric"] in AMOUNT_METRICS)
                self._tenants_read_at = now
                self._watch.confirm()

    def _forget_empty_listings(self) -> None:
        """Limit the memory, because requests may name any tenant."""
        now = self._clock()
        for tenant, listing in list(self._listings.items()):
            if not listing.agents and listing.read_at < now - MINUTE_MS and not listing.lock.locked():
                del self._listings[tenant]

    async def _read(self, tenant: str, listing: _Listing) -> None:
        now = self._clock()
        is_complete = not 0 <= now - listing.completely_read_at < _COMPLETE_READ_INTERVAL
        since = now - DAY_MS if is_complete else min(now, listing.read_at) - _OVERLAP
        # A report from a wrong clock, far in the future, must not keep an agent alive.
        window: dict[str, Any] = {"since": since, "until": now + MINUTE_MS}
        known = listing.series
        with self._queries(tenant).context(now) as context:
            points = list(map(orjson.loads, await context.reader.json_lines(_LAST_POINTS, **window)))
            if any(series not in known for series, _, _ in points):
                lines = await context.reader.json_lines(_SERIES, **window)
                known = known | await anyio.to_thread.run_sync(_parse_series, lines)
        current = {} if is_complete else {key: series for key, series in known.items() if series.at >= now - DAY_MS}
        for key, at, has_ended in points:
            if series := known.get(key):  # a point may be stored a moment before its series
                series.at, series.has_ended, current[key] = at, bool(has_ended), series
        agents = await anyio.to_thread.run_sync(_list_agents, current.values())
        if not all(agent.is_live(now) for agent in agents):
            await self.removals(tenant)
        agents = tuple(agent for agent in agents if agent.last_report > listing.removed.get(agent.id, -1))
        listing.series, listing.agents, listing.read_at = current, agents, now
        if is_complete:
            listing.completely_read_at = now


def _parse_series(lines: Iterable[bytes]) -> dict[int, _Series]:
    return {
        key: _Series(key, bool(is_uptime), resource_id, dict(resource), dict(attributes))
        for key, is_uptime, resource_id, resource, attributes in map(orjson.loads, lines)
    }


def _list_agents(all_series: Iterable[_Series]) -> Sequence[Agent]:
    """Return the agents by id. One whose settings or checks have changed has several series, and the latest decides."""
    by_agent: defaultdict[str, tuple[list[_Series], list[_Series]]] = defaultdict(lambda: ([], []))
    for series in all_series:
        by_agent[series.resource["service.instance.id"]][series.is_uptime].append(series)
    return tuple(
        _build_agent(agent_id, uptimes, checks) for agent_id, (checks, uptimes) in sorted(by_agent.items()) if uptimes
    )


def _parse_coordinates(text: str) -> tuple[float, float] | None:
    try:
        latitude, longitude = map(float, text.split(","))
    except ValueError:
        return None
    return (latitude, longitude) if abs(latitude) <= 90 and abs(longitude) <= 180 else None


def _build_agent(agent_id: str, uptimes: Sequence[_Series], check_series: Sequence[_Series]) -> Agent:
    latest = max(uptimes, key=lambda series: (series.at, series.resource_id))
    last_checks = max(check_series, key=lambda series: (series.at, not series.has_ended, series.id), default=None)
    resource, checks = latest.resource, last_checks.attributes if last_checks else {}
    interval, version = resource.get("spanhouse.agent.interval", ""), resource.get("service.version", "")
    return Agent(
        id=agent_id,
        location=resource.get("spanhouse.agent.location", ""),
        last_report=latest.at,
        host_name=resource.get("host.name", ""),
        region=resource.get("cloud.region", ""),
        zone=resource.get("cloud.availability_zone", ""),
        environment=first_value(resource, ENVIRONMENT),
        coordinates=_parse_coordinates(resource.get("spanhouse.agent.coordinates", "")),
        address=resource.get("spanhouse.agent.address", ""),
        os=resource.get("os.type", ""),
        version=version,
        capabilities=parse_capabilities(resource.get("spanhouse.agent.capabilities", ""), version),
        interval=int(interval) if interval.isdecimal() and len(interval) < 10 else _DEFAULT_INTERVAL,
        collector=checks.get("collector", ""),
        checks_version=checks.get("version", ""),
        has_stopped=any(series.has_ended for series in uptimes if series.at == latest.at),
    )

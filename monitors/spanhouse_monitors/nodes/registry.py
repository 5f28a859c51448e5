"""The agents of each tenant, according to their stored reports."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeAlias

import anyio
import orjson
from spanhouse_alerting.queries import TenantQueries
from spanhouse_storage import Store
from spanhouse_storage.leases import unix_milliseconds

from spanhouse_monitors.nodes.agent import Agent

Queries: TypeAlias = Callable[[str], TenantQueries]

MAX_AGE = 10_000
"""How long results of queries about agents are used, in milliseconds."""
_MINUTE, _DAY = 60_000, 86_400_000
_DEFAULT_INTERVAL = 30_000
# Most reads only add the latest reports. A read of the whole day also finds those that arrived later than the overlap.
_OVERLAP, _COMPLETE_READ_INTERVAL = 5 * _MINUTE, 15 * _MINUTE

_TENANTS = """
SELECT DISTINCT tenant
FROM metric_series
WHERE metric = 'spanhouse.agent.uptime' AND last_seen >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')
"""
# An agent has several resources and series if its settings or its checks have changed. The latest point decides.
_AGENTS = """
WITH metric = 'spanhouse.agent.uptime' AS is_uptime
SELECT
    resource['service.instance.id'] AS id,
    toUnixTimestamp64Milli(maxIf(at, is_uptime)) AS last_report,
    argMaxIf(has_ended, (at, has_ended), is_uptime),
    argMaxIf(resource, (at, resource_id), is_uptime),
    argMaxIf(attributes, (at, NOT has_ended, series), NOT is_uptime)
FROM
(
    SELECT series, max(ts) AS at, argMax(bitTest(flags, 0), (ts, flags)) AS has_ended
    FROM metric_numbers
    WHERE tenant = {tenant:String} AND metric IN ('spanhouse.agent.uptime', 'spanhouse.agent.checks')
        AND ts BETWEEN fromUnixTimestamp64Milli({since:Int64}, 'UTC') AND fromUnixTimestamp64Milli({until:Int64}, 'UTC')
    GROUP BY series
) AS p
INNER JOIN
(
    SELECT series, metric, resource_id, attributes
    FROM metric_series
    WHERE tenant = {tenant:String} AND metric IN ('spanhouse.agent.uptime', 'spanhouse.agent.checks')
    LIMIT 1 BY series
) AS s USING series
INNER JOIN
(
    SELECT id AS resource_id, attributes AS resource
    FROM resources
    WHERE tenant = {tenant:String} AND service = 'spanhouse-agent'
    LIMIT 1 BY id
) AS r USING resource_id
GROUP BY id
HAVING id != '' AND countIf(is_uptime) > 0
"""


@dataclass(slots=True)
class _Listing:
    agents: Sequence[Agent] = ()
    read_at: int = 0
    completely_read_at: int = 0
    lock: anyio.Lock = field(default_factory=anyio.Lock)


class Registry:
    """Lists agents. An agent is registered by its first report, and removed a day after its last."""

    def __init__(self, store: Store, queries: Queries, *, clock: Callable[[], int] = unix_milliseconds) -> None:
        self._store = store
        self._queries = queries
        self._clock = clock
        self._listings: defaultdict[str, _Listing] = defaultdict(_Listing)
        self._tenants: frozenset[str] = frozenset()
        self._tenants_read_at = 0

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

    async def tenants(self) -> Collection[str]:
        """Return the tenants that have agents. A new one may be missing for a minute."""
        now = self._clock()
        if abs(now - self._tenants_read_at) >= _MINUTE:
            result = await self._store.queries.rows(_TENANTS, {"since": now - _DAY})
            self._tenants, self._tenants_read_at = frozenset(row["tenant"] for row in result.rows), now
        return self._tenants | {tenant for tenant, listing in self._listings.items() if listing.agents}

    def _forget_empty_listings(self) -> None:
        """Limit the memory, because requests may name any tenant."""
        now = self._clock()
        for tenant, listing in list(self._listings.items()):
            if not listing.agents and listing.read_at < now - _MINUTE and not listing.lock.locked():
                del self._listings[tenant]

    async def _read(self, tenant: str, listing: _Listing) -> None:
        now = self._clock()
        is_complete = not 0 <= now - listing.completely_read_at < _COMPLETE_READ_INTERVAL
        since = now - _DAY if is_complete else min(now, listing.read_at) - _OVERLAP
        with self._queries(tenant).context(now) as context:
            # A report from a wrong clock, far in the future, must not keep an agent alive.
            lines = await context.reader.json_lines(_AGENTS, since=since, until=now + _MINUTE)
        agents = {} if is_complete else {agent.id: agent for agent in listing.agents if agent.last_report >= now - _DAY}
        for agent_id, last_report, has_stopped, resource, checks in map(orjson.loads, lines):
            agents[agent_id] = _build_agent(agent_id, last_report, bool(has_stopped), dict(resource), dict(checks))
        listing.agents, listing.read_at = tuple(agents[key] for key in sorted(agents)), now
        if is_complete:
            listing.completely_read_at = now


def _build_agent(
    agent_id: str, last_report: int, has_stopped: bool, resource: Mapping[str, Any], checks: Mapping[str, Any]
) -> Agent:
    interval = resource.get("spanhouse.agent.interval", "")
    return Agent(
        id=agent_id,
        location=resource.get("spanhouse.agent.location", ""),
        last_report=last_report,
        host_name=resource.get("host.name", ""),
        region=resource.get("cloud.region", ""),
        zone=resource.get("cloud.availability_zone", ""),
        address=resource.get("spanhouse.agent.address", ""),
        os=resource.get("os.type", ""),
        version=resource.get("service.version", ""),
        interval=int(interval) if interval.isdecimal() and len(interval) < 10 else _DEFAULT_INTERVAL,
        collector=checks.get("collector", ""),
        checks_version=checks.get("version", ""),
        has_stopped=has_stopped,
    )

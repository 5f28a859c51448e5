"""The hosts of each tenant with their health, and the conditions that become alerts."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Generic, TypeVar
from urllib.parse import urlencode

from anyio import to_thread
from spanhouse_alerting.alert import Labels
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.checks.checks_file import Peers
from spanhouse_monitors.condition import Condition
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.forecasts import read_forecasts
from spanhouse_monitors.nodes.health import judge_nodes
from spanhouse_monitors.nodes.isolation import read_isolated
from spanhouse_monitors.nodes.node import Forecast, Node
from spanhouse_monitors.nodes.registry import MAX_AGE, Queries, Registry
from spanhouse_monitors.nodes.signals import WINDOW, read_peer_results, read_usage

T = TypeVar("T")

_DELIVERY_TIME = 60_000


class Nodes:
    """Derives the health of nodes from stored points, so that every process has the same result."""

    def __init__(
        self, registry: Registry, queries: Queries, peers: Callable[[str], Peers | None] = lambda _: None
    ) -> None:
        self.registry = registry
        self._peers = peers
        self._usages = _CachedQuery(queries, read_usage)
        self._peer_results = _CachedQuery(
            queries, lambda reader, now: read_peer_results(reader, now, self.peer_window(reader.tenant))
        )
        self._forecasts = _CachedQuery(queries, read_forecasts)
        self._isolated = _CachedQuery(queries, self._read_isolated, MINUTE_MS)

    def peer_window(self, tenant: str) -> int:
        """Return for how long the result of a watcher counts. It outlasts a missing result."""
        peers = self._peers(tenant)
        return max(WINDOW, 2 * (peers.interval + peers.timeout) + _DELIVERY_TIME) if peers else WINDOW

    async def read(self, tenant: str, now: int) -> Sequence[Node]:
        """Return the nodes in the order of their ids."""
        agents = await self.registry.agents(tenant)
        if not agents:
            return []
        usages, results = await self._usages.get(tenant, now), await self._peer_results.get(tenant, now)
        return await to_thread.run_sync(judge_nodes, agents, usages, results, now)

    async def forecasts(self, tenant: str, now: int) -> Mapping[str, Sequence[Forecast]]:
        """Return the forecasts by the id of the agent, earliest first."""
        return await self._forecasts.get(tenant, now) if await self.registry.agents(tenant) else {}

    async def conditions(self, tenant: str, now: int) -> list[Condition]:
        """Return a condition for each node that is silent or isolated. Rules alert on CPU, memory and disks."""
        agents = await self.registry.agents(tenant)
        conditions = await self._silence_conditions(tenant, agents, now)
        if agents and self._peers(tenant) and (isolated := await self._isolated.get(tenant, now)):
            live = (agent for agent in agents if agent.id in isolated and agent.is_live(now))
            conditions += await to_thread.run_sync(
                lambda: [_describe_isolation(agent, isolated[agent.id]) for agent in live]
            )
        return conditions

    async def _read_isolated(self, reader: Reader, now: int) -> dict[str, int]:
        live = {agent.id for agent in await self.registry.agents(reader.tenant) if agent.is_live(now)}
        return await read_isolated(reader, live, now, self.peer_window(reader.tenant))

    async def _silence_conditions(self, tenant: str, agents: Sequence[Agent], now: int) -> list[Condition]:
        silent = {agent.id for agent in agents if not agent.has_stopped and not agent.is_live(now)}
        if not silent:
            return []
        all_results = await self._peer_results.get(tenant, now)

        def judge() -> list[Condition]:
            results = {pair: last for pair, last in all_results.items() if pair[1] in silent}
            involved = silent | {watcher for watcher, _ in results}
            nodes = judge_nodes([agent for agent in agents if agent.id in involved], {}, results, now)
            return [_describe_silence(node) for node in nodes if node.agent.id in silent]

        return await to_thread.run_sync(judge)


@dataclass(slots=True)
class _Result(Generic[T]):
    read_at: int
    value: T


class _CachedQuery(Generic[T]):
    """Keeps the last result of a query for each tenant."""

    def __init__(self, queries: Queries, read: Callable[[Reader, int], Awaitable[T]], max_age: int = MAX_AGE) -> None:
        self._queries = queries
        self._read = read
        self._max_age = max_age
        self._results: dict[str, _Result[T]] = {}

    async def get(self, tenant: str, now: int) -> T:
        result = self._results.get(tenant)
        if result is None or abs(now - result.read_at) >= self._max_age:
            with self._queries(tenant).context(now) as context:
                result = self._results[tenant] = _Result(now, await self._read(context.reader, now))
        return result.value


def _describe_silence(node: Node) -> Condition:
    agent = node.agent
    if node.status == "down":
        name, severity, state = "NodeDown", "error", "is down"
        description = "Its agent has stopped reporting, and most of its watchers cannot reach it."
    else:
        name, severity, state = "NodeNotReporting", "warning", "is not reporting"
        description = (
            "Its agent has stopped reporting without a shutdown. Check the agent and its connection to the collector."
        )
    annotations = {"summary": f"Node {agent.name} {state}", "description": description}
    return _build_condition(agent, name, severity, annotations, agent.silent_from)


def _describe_isolation(agent: Agent, since: int) -> Condition:
    annotations = {
        "summary": f"Node {agent.name} reaches none of its peers",
        "description": "Its agent reports, but all checks between it and its peers fail. Check its network.",
    }
    return _build_condition(agent, "NodeIsolated", "error", annotations, since)


def _build_condition(agent: Agent, alert_name: str, severity: str, annotations: Labels, since: int) -> Condition:
    labels = {
        "alertname": alert_name,
        "severity": severity,
        "job": AGENT_JOB,
        "instance": agent.id,
        "host": agent.name,
        "location": agent.location,
        "region": agent.region,
        "zone": agent.zone,
    }
    labels = {name: value for name, value in labels.items() if value}
    path = "/network?" + urlencode({"node": agent.id})
    return Condition(labels=labels, annotations=annotations, since=since, path=path)

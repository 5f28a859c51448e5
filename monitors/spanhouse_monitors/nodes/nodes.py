"""The hosts of each tenant with their health, and the conditions that become alerts."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Generic, TypeVar
from urllib.parse import urlencode

from anyio import to_thread
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.tenant_data import Reader

from spanhouse_monitors.checks.checks_file import Peers
from spanhouse_monitors.condition import Condition
from spanhouse_monitors.nodes.health import judge_nodes
from spanhouse_monitors.nodes.node import Node
from spanhouse_monitors.nodes.registry import MAX_AGE, Queries, Registry
from spanhouse_monitors.nodes.signals import WINDOW, read_peer_results, read_usage

T = TypeVar("T")

_DELIVERY_TIME = 60_000


class Nodes:
    """Derives the health of nodes from stored points, so that every process has the same result."""

    def __init__(
        self, registry: Registry, queries: Queries, peers: Callable[[str], Peers | None] = lambda _: None
    ) -> None:
        self._registry = registry
        self._peers = peers
        self._usages = _CachedQuery(queries, read_usage)
        self._peer_results = _CachedQuery(
            queries, lambda reader, now: read_peer_results(reader, now, self.peer_window(reader.tenant))
        )

    def peer_window(self, tenant: str) -> int:
        """Return for how long the result of a watcher counts. It outlasts a missing result."""
        peers = self._peers(tenant)
        return max(WINDOW, 2 * (peers.interval + peers.timeout) + _DELIVERY_TIME) if peers else WINDOW

    async def read(self, tenant: str, now: int) -> Sequence[Node]:
        """Return the nodes in the order of their ids."""
        agents = await self._registry.agents(tenant)
        if not agents:
            return []
        usages, results = await self._usages.get(tenant, now), await self._peer_results.get(tenant, now)
        return await to_thread.run_sync(judge_nodes, agents, usages, results, now)

    async def conditions(self, tenant: str, now: int) -> list[Condition]:
        """Return a condition for each node that is down or not reporting. Rules alert on CPU, memory and disks."""
        agents = await self._registry.agents(tenant)
        silent = {agent.id for agent in agents if not agent.has_stopped and not agent.is_live(now)}
        if not silent:
            return []
        all_results = await self._peer_results.get(tenant, now)

        def judge() -> list[Condition]:
            results = {pair: last for pair, last in all_results.items() if pair[1] in silent}
            involved = silent | {watcher for watcher, _ in results}
            nodes = judge_nodes([agent for agent in agents if agent.id in involved], {}, results, now)
            return [_build_condition(node) for node in nodes if node.agent.id in silent]

        return await to_thread.run_sync(judge)


@dataclass(slots=True)
class _Result(Generic[T]):
    read_at: int
    value: T


class _CachedQuery(Generic[T]):
    """Keeps the last result of a query for each tenant."""

    def __init__(self, queries: Queries, read: Callable[[Reader, int], Awaitable[T]]) -> None:
        self._queries = queries
        self._read = read
        self._results: dict[str, _Result[T]] = {}

    async def get(self, tenant: str, now: int) -> T:
        result = self._results.get(tenant)
        if result is None or abs(now - result.read_at) >= MAX_AGE:
            with self._queries(tenant).context(now) as context:
                result = self._results[tenant] = _Result(now, await self._read(context.reader, now))
        return result.value


def _build_condition(node: Node) -> Condition:
    agent, is_down = node.agent, node.status == "down"
    labels = {
        "alertname": "NodeDown" if is_down else "NodeNotReporting",
        "severity": "error" if is_down else "warning",
        "job": AGENT_JOB,
        "instance": agent.id,
        "host": agent.name,
        "location": agent.location,
        "region": agent.region,
        "zone": agent.zone,
    }
    annotations = {
        "summary": f"Node {agent.name} is {'down' if is_down else 'not reporting'}",
        "description": "Its agent has stopped reporting, and most of its watchers cannot reach it."
        if is_down
        else "Its agent has stopped reporting without a shutdown. Check the agent and its connection to the collector.",
    }
    labels = {name: value for name, value in labels.items() if value}
    path = "/network?" + urlencode({"node": agent.id})
    return Condition(labels=labels, annotations=annotations, since=agent.silent_from, path=path)

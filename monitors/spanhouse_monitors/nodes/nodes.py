"""The hosts of each tenant with their health, and the conditions that become alerts."""

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from urllib.parse import urlencode

from anyio import to_thread
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.alert import Labels, Resolution
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.checks.checks_file import Peers
from spanhouse_monitors.checks.trial import LOCAL_LOCATION
from spanhouse_monitors.condition import Condition, Verdict
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.forecasts import read_forecasts
from spanhouse_monitors.nodes.health import judge_nodes
from spanhouse_monitors.nodes.isolation import read_isolated
from spanhouse_monitors.nodes.node import Forecast, Node, NodeStatus
from spanhouse_monitors.nodes.registry import MAX_AGE, Queries, Registry
from spanhouse_monitors.nodes.signals import WINDOW, read_peer_results, read_usage

_DELIVERY_TIME = 60_000
_DEFAULT_PATIENCE = 90_000  # from the last report of an agent with the default interval to its alert
_SILENCE_ALERTS: Mapping[str, NodeStatus] = {"NodeDown": "down", "NodeNotReporting": "not_reporting"}


class Nodes:
    """Derives the health of nodes from stored points, so that every process has the same result.

    The registry reads only the reports of a day. After that, the alert of a silent host is what remembers it, until
    the host reports or a user removes it. list_alerts: returns the firing alerts of a tenant's nodes.
    """

    def __init__(
        self, registry: Registry, queries: Queries, peers: Callable[[str], Peers | None] = lambda _: None
    ) -> None:
        self.registry = registry
        self.list_alerts: Callable[[str], Sequence[ExternalAlert]] = lambda _: ()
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
        nodes = [_recall_node(alert) for alert in await self._find_unlisted(tenant, agents)]
        if agents:
            usages, results = await self._usages.get(tenant, now), await self._peer_results.get(tenant, now)
            nodes += await to_thread.run_sync(judge_nodes, agents, usages, results, now)
        return sorted(nodes, key=lambda node: node.agent.id)

    async def read_machines(self, tenant: str, now: int) -> list[Node]:
        """Return the nodes without the local agent, if its machine has another one."""
        nodes = await self.read(tenant, now)
        agents = [node.agent for node in nodes if node.status != "stopped"]
        covered = {agent.name for agent in agents if agent.location != LOCAL_LOCATION}
        return [node for node in nodes if node.agent.location != LOCAL_LOCATION or node.agent.name not in covered]

    async def forecasts(self, tenant: str, now: int) -> Mapping[str, Sequence[Forecast]]:
        """Return the forecasts by the id of the agent, earliest first."""
        return await self._forecasts.get(tenant, now) if await self.registry.agents(tenant) else {}

    async def judge(self, tenant: str, now: int) -> Verdict:
        """Return the conditions, and the reasons for which other alerts end."""
        listed = await self.registry.agents(tenant)
        conditions, agents = await self._find_conditions(tenant, listed, now), {agent.id: agent for agent in listed}
        unlisted = await self._find_unlisted(tenant, listed)
        conditions += [Condition.continuing(alert, _link(alert.labels["instance"])) for alert in unlisted]
        has_unknown_agents = any(alert.labels["instance"] not in agents for alert in self.list_alerts(tenant))
        removals = await self.registry.removals(tenant) if has_unknown_agents else {}

        def explain_end(labels: Labels) -> Resolution:
            agent = agents.get(labels["instance"])
            if agent is None:
                return "host removed" if labels["instance"] in removals else "no data"
            if agent.is_live(now):
                return "recovered"
            return "no data" if agent.has_stopped else "replaced"

        return Verdict(conditions, explain_end)

    async def _find_unlisted(self, tenant: str, agents: Iterable[Agent]) -> list[ExternalAlert]:
        """Return the alerts of the silent hosts that have left the registry, but were not removed."""
        listed = {agent.id for agent in agents}
        alerts = (alert for alert in self.list_alerts(tenant) if alert.labels["alertname"] in _SILENCE_ALERTS)
        unlisted = [alert for alert in alerts if alert.labels["instance"] not in listed]
        removals = await self.registry.removals(tenant) if unlisted else {}
        return [alert for alert in unlisted if removals.get(alert.labels["instance"], 0) < alert.starts_at]

    async def _find_conditions(self, tenant: str, agents: Sequence[Agent], now: int) -> list[Condition]:
        """Return a condition for each node that is silent or isolated. Rules alert on CPU, memory and disks."""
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
class _Result[T]:
    read_at: int
    value: T


class _CachedQuery[T]:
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


def _recall_node(alert: ExternalAlert) -> Node:
    labels = alert.labels
    agent = Agent(
        id=labels["instance"],
        location=labels.get("location", ""),
        last_report=alert.starts_at - _DEFAULT_PATIENCE,
        host_name=labels["host"],
        region=labels.get("region", ""),
        zone=labels.get("zone", ""),
    )
    return Node(agent=agent, status=_SILENCE_ALERTS[labels["alertname"]], reasons=["no report for over a day"])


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
    return Condition(labels=labels, annotations=annotations, since=since, path=_link(agent.id))


def _link(agent_id: str) -> str:
    return "/network?" + urlencode({"node": agent_id})

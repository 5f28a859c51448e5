"""Endpoints that list hosts."""

from __future__ import annotations

from collections import Counter

from anyio import to_thread
from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Endpoint, Limit, Parameters, list_meta, not_found
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.answers import NodeAnswer, NodeDetailAnswer, NodesAnswer, UsageAnswer, WatcherAnswer
from spanhouse_monitors.nodes.node import STATUSES, Node, NodeStatus
from spanhouse_monitors.nodes.nodes import Nodes
from spanhouse_monitors.nodes.signals import read_history


class NodesParameters(Parameters):
    region: str | None = Field(None, description="An empty text selects the nodes without a region.")
    zone: str | None = Field(None, description="An empty text selects the nodes without a zone.")
    location: str | None = None
    status: NodeStatus | None = None
    name: str = Field("", description="A part of the host name, in any case, or the id.")
    limit: Limit = 200

    def selects(self, agent: Agent) -> bool:
        return (
            self.region in (None, agent.region)
            and self.zone in (None, agent.zone)
            and self.location in (None, agent.location)
            and (self.name == agent.id or self.name.casefold() in agent.name.casefold())
        )


class NodeParameters(Parameters):
    id: str


async def list_nodes(nodes: Nodes, context: RequestContext, parameters: NodesParameters) -> NodesAnswer:
    all_nodes = await nodes.read(context.reader.tenant, context.reader.now // MILLISECOND_NS)
    selected = [node for node in all_nodes if parameters.selects(node.agent)]
    counts = Counter(node.status for node in selected)
    selected = [node for node in selected if parameters.status in (None, node.status)]
    selected.sort(key=lambda node: (STATUSES.index(node.status), node.agent.name))
    return NodesAnswer(
        nodes=await to_thread.run_sync(lambda: [*map(describe_node, selected[: parameters.limit])]),
        statuses={status: counts[status] for status in STATUSES},
        meta=list_meta(selected, parameters.limit),
    )


async def get_node(nodes: Nodes, context: RequestContext, parameters: NodeParameters) -> NodeDetailAnswer:
    now = context.reader.now // MILLISECOND_NS
    node = next((node for node in await nodes.read(context.reader.tenant, now) if node.agent.id == parameters.id), None)
    if node is None:
        raise not_found(f"no agent with the id {parameters.id!r} has reported in the last day")
    usages = await read_history(context.reader, node.agent.id, now)
    history = [UsageAnswer(at=at, cpu=usage.cpu, memory=usage.memory, disk=usage.disk) for at, usage in usages.items()]
    return NodeDetailAnswer(**dict(describe_node(node)), history=history)


def describe_node(node: Node) -> NodeAnswer:
    agent = node.agent
    return NodeAnswer(
        id=agent.id,
        name=agent.name,
        status=node.status,
        reasons=list(node.reasons),
        location=agent.location,
        region=agent.region,
        zone=agent.zone,
        address=agent.address,
        os=agent.os,
        version=agent.version,
        checks_version=agent.checks_version,
        collector=agent.collector,
        last_report=agent.last_report,
        interval_ns=agent.interval * MILLISECOND_NS,
        cpu=node.cpu,
        memory=node.memory,
        disk=node.disk,
        watchers=[
            WatcherAnswer(
                id=watcher.agent.id,
                name=watcher.agent.name,
                location=watcher.agent.location,
                reachable=watcher.is_reachable,
                at=watcher.at,
            )
            for watcher in node.watchers
        ],
    )


ENDPOINTS = [
    Endpoint("GET /nodes", list_nodes, "Nodes with their health, worst first", Action.READ),
    Endpoint("GET /nodes/{id:path}", get_node, "A node with its watchers and its usage in the last hour", Action.READ),
]

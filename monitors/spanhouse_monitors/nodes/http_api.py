"""Endpoints that list hosts."""

from collections import Counter
from collections.abc import Sequence

from anyio import to_thread
from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Duration, Endpoint, Limit, Parameters, conflict, list_meta, not_found
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS
from starlette.responses import Response

from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.answers import (
    ForecastAnswer,
    NodeAnswer,
    NodeDetailAnswer,
    NodesAnswer,
    UsageAnswer,
    WatcherAnswer,
)
from spanhouse_monitors.nodes.locations import list_locations
from spanhouse_monitors.nodes.node import STATUSES, Forecast, Node, NodeStatus
from spanhouse_monitors.nodes.nodes import Nodes
from spanhouse_monitors.nodes.signals import read_history

# Milliseconds until all collectors refuse a revoked token. Reports of that time must not bring a host back.
_REVOCATION_TIME = 10_000


class NodesParameters(Parameters):
    region: str | None = Field(None, description="An empty text selects the nodes without a region.")
    zone: str | None = Field(None, description="An empty text selects the nodes without a zone.")
    location: str | None = None
    status: NodeStatus | None = None
    name: str = Field("", description="A part of the host name, in any case, or the id.")
    full_within: Duration | None = Field(
        None, examples=["7d"], description="Only nodes whose disk or memory will be full by then, earliest first."
    )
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
    tenant, now = context.reader.tenant, context.reader.now // MILLISECOND_NS
    forecasts = await nodes.forecasts(tenant, now)
    if parameters.full_within is None:
        selected = await nodes.read_machines(tenant, now)
        selected.sort(key=lambda node: (STATUSES.index(node.status), node.agent.name))
    else:
        until = now + parameters.full_within // MILLISECOND_NS
        full_at = {agent_id: first.full_at for agent_id, (first, *_) in forecasts.items() if first.full_at <= until}
        machines = await nodes.read_machines(tenant, now) if full_at else []
        selected = [node for node in machines if node.agent.id in full_at]
        selected.sort(key=lambda node: full_at[node.agent.id])
    selected = [node for node in selected if parameters.selects(node.agent)]
    selected = [node for node in selected if context.reader.shows([node.agent.environment])]
    counts = Counter(node.status for node in selected)
    selected = [node for node in selected if parameters.status in (None, node.status)]
    answers = (describe_node(node, forecasts.get(node.agent.id, ()), now) for node in selected[: parameters.limit])
    return NodesAnswer(
        nodes=await to_thread.run_sync(list, answers),
        statuses={status: counts[status] for status in STATUSES},
        meta=list_meta(selected, parameters.limit),
    )


async def get_node(nodes: Nodes, context: RequestContext, parameters: NodeParameters) -> NodeDetailAnswer:
    now = context.reader.now // MILLISECOND_NS
    node = await find_node(nodes, context.reader.tenant, parameters.id, now)
    forecasts = await nodes.forecasts(context.reader.tenant, now)
    usages = await read_history(context.reader, node.agent.id, now)
    history = [UsageAnswer(at=at, cpu=usage.cpu, memory=usage.memory, disk=usage.disk) for at, usage in usages.items()]
    return NodeDetailAnswer(**dict(describe_node(node, forecasts.get(node.agent.id, ()), now)), history=history)


async def remove_node(nodes: Nodes, context: RequestContext, parameters: NodeParameters) -> Response:
    tenant, now = context.reader.tenant, context.reader.now // MILLISECOND_NS
    if await context.access.enrolments.revoke(tenant, parameters.id):
        # It may never have reported, or still do so.
        agent = Agent(id=parameters.id, location="", last_report=now + _REVOCATION_TIME)
    else:
        agent = (await find_node(nodes, tenant, parameters.id, now)).agent
        if agent.is_live(now):
            raise conflict(f"the agent of {agent.name!r} still reports; stop it first")
    await nodes.registry.remove(tenant, agent)
    return Response(status_code=204)


async def find_node(nodes: Nodes, tenant: str, agent_id: str, now: int) -> Node:
    for node in await nodes.read(tenant, now):
        if node.agent.id == agent_id:
            return node
    raise not_found(f"no agent with the id {agent_id!r} has reported in the last day, or it was removed")


def describe_node(node: Node, forecasts: Sequence[Forecast], now: int) -> NodeAnswer:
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
        capabilities=sorted(agent.capabilities),
        checks_version=agent.checks_version,
        collector=agent.collector,
        last_report=agent.last_report,
        interval_ns=agent.interval * MILLISECOND_NS,
        cpu=node.cpu,
        memory=node.memory,
        disk=node.disk,
        forecasts=[
            ForecastAnswer(
                resource=forecast.resource,
                mountpoint=forecast.mountpoint,
                full_at=forecast.full_at,
                remaining_ns=max(0, forecast.full_at - now) * MILLISECOND_NS,
            )
            for forecast in forecasts
        ],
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
    Endpoint("GET /locations", list_locations, "Locations with coordinates, and the health of nodes", Action.READ),
    Endpoint("GET /nodes", list_nodes, "Nodes with their health, worst first", Action.READ),
    Endpoint(
        "GET /nodes/{id:path}",
        get_node,
        "A node with its watchers and its usage in the last hour",
        Action.READ,
        has_environments=False,
    ),
    Endpoint(
        "DELETE /nodes/{id:path}",
        remove_node,
        "Remove a node that is enrolled or no longer reports, revoke its token, and end its alert",
        Action.REMOVE_HOSTS,
        success_status=204,
        is_query=False,
    ),
]

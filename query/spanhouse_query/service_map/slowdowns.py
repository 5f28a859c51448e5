"""Endpoint for the nodes and edges of the service map that are failing or slower (docs/reference/health.md)."""

from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_calls.edges import EdgeKey

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import WindowParameters
from spanhouse_query.service_map.answer import Connection, NodeType, Place
from spanhouse_query.service_map.edges import MapEdges, align_window
from spanhouse_query.service_map.nodes import read_requests
from spanhouse_query.service_map.samples import MapSamples, measure_map, read_usual_samples
from spanhouse_query.service_map.scope import SidecarParameters
from spanhouse_query.service_map.selection import read_map_edges
from spanhouse_query.services.judgement import SampleSource, read_judgements
from spanhouse_query.store_access.check_spans import AGENT_SERVICE
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import Failure, Judgement, Slowdown


class _Node(BaseModel):
    name: str = Field(description="Name of the node.")
    type: NodeType = Field(description="What the node stands for.")


class _Edge(BaseModel):
    client: str = Field(description="Name of the node that calls.")
    client_type: NodeType = Field(description="Type of the node that calls.")
    server: str = Field(description="Name of the node that is called.")
    server_type: NodeType = Field(description="Type of the node that is called.")
    connection: Connection = Field(description="How the client reaches the server.")


class SlowNode(_Node, Slowdown):
    """A node whose p95 is higher than usual."""


class SlowEdge(_Edge, Slowdown):
    """An edge whose p95 at the caller is higher than usual. For an edge from a queue, this is the time in the queue."""


class FailingNode(_Node, Failure):
    """A node whose requests fail."""


class FailingEdge(_Edge, Failure):
    """An edge whose calls fail."""


class MapSlowdowns(BaseModel):
    """The nodes and edges that are slower than usual, and those that are failing."""

    nodes: list[SlowNode] = Field(description="Nodes that are slower.")
    edges: list[SlowEdge] = Field(description="Edges that are slower.")
    failing_nodes: list[FailingNode] = Field(description="Nodes that are failing.")
    failing_edges: list[FailingEdge] = Field(description="Edges that are failing.")
    meta: Meta


class SlowdownsParameters(SidecarParameters, WindowParameters):
    """Parameters of the map whose nodes and edges are judged."""


async def slowdowns(context: RequestContext, parameters: SlowdownsParameters) -> MapSlowdowns:
    """Compare the range, and its last five minutes on their own, with the day before it."""
    context = await parameters.scope(context)
    window = align_window(parameters.range, context.reader.now, context.settings.retention)
    map_edges = await read_map_edges(context, window, None)
    judgements = await judge_map(context, map_edges)
    nodes = sorted((key, judgement) for key, judgement in judgements.items() if isinstance(key, Place))
    edges = sorted((key, judgement) for key, judgement in judgements.items() if isinstance(key, EdgeKey))
    return MapSlowdowns(
        nodes=[SlowNode(**key._asdict(), **vars(slowdown)) for key, (_, slowdown) in nodes if slowdown],
        edges=[SlowEdge(**key._asdict(), **vars(slowdown)) for key, (_, slowdown) in edges if slowdown],
        failing_nodes=[FailingNode(**key._asdict(), **vars(failure)) for key, (failure, _) in nodes if failure],
        failing_edges=[FailingEdge(**key._asdict(), **vars(failure)) for key, (failure, _) in edges if failure],
        meta=await context.reader.meta(effective=window, without_environment=map_edges.without_environment or None),
    )


async def judge_map(context: RequestContext, map_edges: MapEdges) -> dict[Place | EdgeKey, Judgement]:
    """Judge the nodes and edges of a whole map."""

    async def measure(edges: MapEdges) -> MapSamples:
        requests = await read_requests(context, edges.window, edges.settled)
        return await to_thread.run_sync(
            measure_map, requests[~requests.has_name("server", [AGENT_SERVICE])], edges.table
        )

    async def read(period: TimeRange) -> MapSamples:
        return await measure(await read_map_edges(context, period, None))

    usual = await read_usual_samples(context, map_edges.window)
    source = SampleSource(context, ("map", context.shows_sidecars), read)
    return await read_judgements(source, map_edges.window, await measure(map_edges), usual)

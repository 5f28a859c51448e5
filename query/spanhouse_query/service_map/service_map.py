"""Endpoint for the service map: which service calls which services, databases, queues and external hosts.

The map depends only on the stored spans, not on the order in which they arrived.
"""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from operator import itemgetter
from typing import Any, Literal

import numpy as np
import orjson
from anyio import to_thread
from pydantic import Field, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_calls import EdgeTable
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS, round_up
from starlette.responses import Response

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import LinkParameters, WindowParameters
from spanhouse_query.service_map.answer import Edge, Place, ServiceMap, build_exemplars, build_numbers, label
from spanhouse_query.service_map.drawing import draw_service_map
from spanhouse_query.service_map.edges import MapEdges, align_window
from spanhouse_query.service_map.node_names import check_name
from spanhouse_query.service_map.nodes import ObservedNode, list_nodes, read_services, summarize_requests
from spanhouse_query.service_map.scope import SidecarParameters
from spanhouse_query.service_map.selection import (
    parse_selection,
    read_map_edges,
    read_selected_services,
    with_former_name,
)
from spanhouse_query.service_map.selection_sample import read_in_time
from spanhouse_query.services.rates import compute_rate
from spanhouse_query.store_access.check_spans import AGENT_SERVICE, ChecksParameter
from spanhouse_query.store_access.ownership import explain_unknown_names, read_ownership_of_range
from spanhouse_query.store_access.reader import Sampling, summarize_sampling
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import is_failing

MAX_DEPTH = 20


class ServiceMapParameters(SidecarParameters, WindowParameters, LinkParameters):
    """Parameters of the service map."""

    service: str | None = Field(None, description="Show only the surroundings of this service or peer.")
    team: str | None = Field(None, description="Show only the services of this team, and their surroundings.")
    depth: int = Field(
        1,
        ge=1,
        le=MAX_DEPTH,
        description="With `service` or `team`: maximum number of calls from there to other nodes, in either direction.",
    )
    min_calls: int = Field(0, ge=0, description="Hide edges with fewer calls.")
    group_by: str | None = Field(
        None,
        min_length=1,
        examples=["service.namespace"],
        description="A resource attribute whose values replace the services as nodes: service.namespace, cloud.region, "
        "host.name, service.instance.id, service.version. Calls are matched for each request, as long as spans are "
        "stored.",
    )
    q: str | None = Field(
        None,
        examples=['service = "checkout" and status = error'],
        description="Show only traces with a span in the range that matches this filter, with the calls of all their "
        "services. Calls are matched for each request.",
    )
    format: Literal["json", "dot", "mermaid"] = Field("json", description="JSON, Graphviz DOT or a Mermaid flowchart.")
    checks: ChecksParameter = "false"

    @property
    def reads_until(self) -> int | None:
        return None if self.q or self.group_by is not None else round_up(self.range.end, MINUTE_NS)

    @model_validator(mode="after")
    def _check_center(self) -> ServiceMapParameters:
        if self.service is None and not self.team and "depth" in self.model_fields_set:
            message = "depth is the number of calls around `service`, which is missing"
            raise PydanticCustomError("depth", message, {"parameter": "depth"})
        if self.team and self.group_by is not None:
            message = "team selects services, so it cannot be combined with group_by"
            raise PydanticCustomError("team", message, {"parameter": "team"})
        return self


async def read_service_map(context: RequestContext, parameters: ServiceMapParameters) -> ServiceMap:
    """Return the service map as a model, for other endpoints."""
    return ServiceMap.model_validate(await _read_map_fields(context, parameters))


async def service_map(context: RequestContext, parameters: ServiceMapParameters) -> ServiceMap | Response:
    """Return the service map of a time range, which is extended to whole minutes."""
    if parameters.format != "json":
        return draw_service_map(await read_service_map(context, parameters)).response(parameters.format)
    # A map of 1,000 services would have 12,000 models. Creating and serializing them takes most of the CPU time.
    return Response(orjson.dumps(await _read_map_fields(context, parameters)), media_type="application/json")


async def _read_map_fields(context: RequestContext, parameters: ServiceMapParameters) -> dict[str, Any]:
    """Return the fields of a ServiceMap as values of JSON."""
    context = await parameters.scope(context, parameters.service)
    if parameters.group_by is not None:  # a sidecar is a resource, which can be in another group than its application
        context = replace(context, shows_sidecars=True)
    window = align_window(parameters.range, context.reader.now, context.settings.retention)
    selection = await parse_selection(context, window, group_by=parameters.group_by, q=parameters.q)
    with_checks = parameters.checks == "true" or parameters.service == AGENT_SERVICE or bool(parameters.q)
    read_calls = partial(read_map_edges, context, window, with_checks=with_checks, named_peer=parameters.service)
    if selection:
        read_nodes = partial(read_selected_services, context, with_checks=with_checks)
        map_edges, services = await read_in_time(
            context, selection, lambda traces: run_both(read_calls(traces), read_nodes(traces))
        )
    else:
        map_edges = await read_calls(None)
        services = await read_services(context, window, map_edges.settled)
        services = [node for node in services if with_checks or node.place.name != AGENT_SERVICE]
    if parameters.service is not None:
        map_edges = await with_former_name(context.reader, map_edges, parameters.service)
    nodes = await to_thread.run_sync(
        list_nodes, services, map_edges.table, ObservedNode, parameters.group_by is not None
    )
    center = await _find_center(context, window, [node.place for node in nodes], parameters)
    nodes, calls = await to_thread.run_sync(_select_visible, nodes, map_edges.table.calls, center, parameters)
    if not nodes:
        await explain_unknown_names(context.reader, window.start, team=parameters.team)
    meta = await context.reader.meta(
        **map_edges.meta,
        kept_from=context.spans_missing_before(window.start) if selection else None,
        sampling=_summarize_sampling(calls, nodes),
    )
    return {
        "nodes": await to_thread.run_sync(_build_node_fields, nodes, map_edges, context.reader.now),
        "edges": await to_thread.run_sync(_build_edge_fields, replace(map_edges, table=calls), context.reader.now),
        "meta": meta.model_dump(by_alias=True),
    }


async def _find_center(
    context: RequestContext, window: TimeRange, places: list[Place], parameters: ServiceMapParameters
) -> list[Place] | None:
    """Return the nodes that the parameters `service` and `team` select, or None without them."""
    if parameters.service is None and not parameters.team:
        return None
    if parameters.service is not None:
        await check_name(context.reader, parameters.service, (place.name for place in places))
        places = [place for place in places if place.name == parameters.service]
    if parameters.team:
        owners = await read_ownership_of_range(context.reader, window.start)
        members = {Place(name, "service") for name, owner in owners.items() if owner.team == parameters.team}
        places = [place for place in places if place in members]
    return places


def _select_visible(
    nodes: list[ObservedNode], calls: EdgeTable, center: list[Place] | None, parameters: ServiceMapParameters
) -> tuple[list[ObservedNode], EdgeTable]:
    """Return the nodes and edges that the parameters `min_calls` and `depth` leave."""
    calls = calls[np.round(calls.counts["calls"]) >= parameters.min_calls]
    ends = [(Place(edge.client, edge.client_type), Place(edge.server, edge.server_type)) for edge in calls.edges()]
    connected_places = {place for pair in ends for place in pair}
    visible_nodes = [node for node in nodes if node.place.type == "service" or node.place in connected_places]
    if center is None:
        return visible_nodes, calls
    distances = measure_distances(center, parameters.depth, ends)
    # An edge between two nodes at the full distance would be one call further away.
    inner = {place for place, distance in distances.items() if distance < parameters.depth}
    is_near = np.array([not inner.isdisjoint(pair) for pair in ends], bool)
    return [node for node in visible_nodes if node.place in distances], calls[is_near]


def build_edges(map_edges: MapEdges, now: int) -> list[Edge]:
    """Return the edges for a response, sorted by name, from `read_map_edges`. Rates are for the time until `now`."""
    return [Edge(**fields) for fields in _build_edge_fields(map_edges, now)]


def _build_edge_fields(map_edges: MapEdges, now: int) -> list[dict[str, Any]]:
    table, covered_range = map_edges.table.calls, map_edges.covered_range
    columns = (
        table.edges(),
        *(table.counts[name].tolist() for name in ("stored", "calls", "errors", "unmatched")),
        *((table.exemplars[name].rank.astype(np.int64) * SECOND_NS).tolist() for name in ("first", "last")),
        build_numbers(table),
        build_exemplars(table),
    )
    rows = sorted(zip(*columns, strict=True), key=itemgetter(0))
    return [
        {
            **key._asdict(),
            **numbers,
            **compute_rate(calls, stored_calls, first, last, covered_range, now),
            "error_ratio": errors / calls if calls else 0.0,
            "failing": is_failing(stored_calls, calls, errors),
            "unmatched": round(unmatched),
            "exemplars": exemplars,
        }
        for key, stored_calls, calls, errors, unmatched, first, last, numbers, exemplars in rows
    ]


def _build_node_fields(nodes: Iterable[ObservedNode], map_edges: MapEdges, now: int) -> list[dict[str, Any]]:
    edges = map_edges.table
    counts = zip(edges.edges(), (edges.counts["named"] - edges.counts["found"]).tolist(), strict=True)
    unmatched: defaultdict[tuple[str, str], float] = defaultdict(float)
    for edge, spans in counts:
        unmatched[edge.server, edge.server_type] += spans

    def counted_range(node: ObservedNode) -> TimeRange:
        # The requests of a service do not come from its calls, so they lack no minute.
        return map_edges.window if node.place.type == "service" else map_edges.covered_range

    return [
        {
            **node.place._asdict(),
            **compute_rate(node.requests, node.stored_spans, *node.period, counted_range(node), now),
            "requests": round(node.requests),
            "errors": round(node.errors),
            "failing": is_failing(node.stored_spans, node.requests, node.errors),
            "latency_ns": vars(node.latency_ns),
            "unmatched": round(unmatched[node.place]),
            "label": label(node.place.name),
        }
        for node in nodes
    ]


def measure_distances(start: Iterable[Place], depth: int, ends: Iterable[tuple[Place, Place]]) -> dict[Place, int]:
    """Return the number of calls, in either direction, from `start` to each node that is at most `depth` away."""
    neighbors: dict[Place, set[Place]] = {}
    for client, server in ends:
        neighbors.setdefault(client, set()).add(server)
        neighbors.setdefault(server, set()).add(client)
    distances = dict.fromkeys(start, 0)
    frontier = set(distances)
    for distance in range(1, depth + 1):
        frontier = {neighbor for place in frontier for neighbor in neighbors.get(place, ())} - distances.keys()
        distances.update(dict.fromkeys(frontier, distance))
    return distances


def _summarize_sampling(calls: EdgeTable, nodes: Iterable[ObservedNode]) -> Sampling | None:
    """Return the sampling of calls on the shown part of the map. If no call was sampled, return that of requests."""
    stored_calls, all_calls = (float(calls.counts[name].sum()) for name in ("stored", "calls"))
    return summarize_sampling(round(stored_calls), all_calls) or summarize_requests(
        node for node in nodes if node.place.type == "service"
    )

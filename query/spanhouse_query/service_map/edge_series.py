"""Endpoint for the calls between two nodes of the service map over time."""

from collections import defaultdict
from dataclasses import replace
from typing import Any

import numpy as np
from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import OTHER_PEERS
from spanhouse_calls.qualified_names import may_be_qualified
from spanhouse_calls.rollup_tables import CLIENT
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import DEFAULT_POINTS, Duration, align_to_step
from spanhouse_query.service_map.answer import (
    NO_CALLS,
    Connection,
    EdgeNumbers,
    NodeType,
    build_exemplars,
    build_numbers,
)
from spanhouse_query.service_map.edges import ALL_MEASURES, align_window, assign_nodes, read_edges
from spanhouse_query.service_map.former_names import restore_name
from spanhouse_query.service_map.late_spans import count_late_spans
from spanhouse_query.service_map.node_names import (
    check_name,
    current_name,
    find_stored_names,
    resolve_nodes,
    show_peers,
)
from spanhouse_query.service_map.peer_services import IS_UNANSWERED
from spanhouse_query.service_map.rare_peers import join_rare_peers
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.service_map.scope import SidecarParameters, list_sidecars, read_workloads
from spanhouse_query.store_access.reader import Meta, NodeNames
from spanhouse_query.store_access.tiers import finest_tier
from spanhouse_query.store_access.time_range import TimeRange


class EdgeParameters(SidecarParameters):
    """Parameters of the calls between two nodes."""

    client: str = Field(description="Name of the calling node: a service, a queue, or user.")
    server: str = Field(description="Name of the called node.")
    connection: Connection | None = Field(None, description="Only calls over this kind of connection.")
    step: Duration | None = Field(
        None,
        examples=["1m"],
        description=f"Length of a step, whole minutes; by default a round length for at most {DEFAULT_POINTS} points.",
    )


class EdgePoint(EdgeNumbers):
    """The calls in one step."""

    t: str = Field(description="Start of the step, nanoseconds since 1970.")


class EdgeSeries(EdgeNumbers):
    """Calls over one kind of connection, in total and for each step."""

    connection: Connection = Field(description="How the client reaches the server.")
    client_type: NodeType = Field(description="Type of the node that calls.")
    server_type: NodeType = Field(description="Type of the node that is called.")
    exemplars: list[str] = Field(description="Trace ids, as on the service map.")
    points: list[EdgePoint] = Field(description="One for each step.")


class EdgeAnswer(BaseModel):
    """Calls from one node to another, with a series for each kind of connection in use."""

    client: str = Field(description="Name of the node that calls.")
    server: str = Field(description="Name of the node that is called.")
    series: list[EdgeSeries] = Field(description="One for each kind of connection.")
    step_ns: int = Field(description="Length of a step.")
    meta: Meta


# Rows without a client count the server's spans whose caller is unknown.
ONE_EDGE = f"""({CLIENT} IN {{clients:Array(String)}} OR {may_be_qualified("client")})
    AND (server IN {{servers:Array(String)}} OR {IS_UNANSWERED} OR {may_be_qualified("server")})"""


async def edge(context: RequestContext, parameters: EdgeParameters) -> EdgeAnswer:
    """Return the calls between two nodes over time. The range is extended to whole steps."""
    context = await parameters.scope(context, parameters.client, parameters.server)
    retention, now = context.settings.retention, context.reader.now
    minutes = align_window(parameters.range, now, retention)
    min_step = finest_tier(minutes.start, retention, now).unit
    window, step = align_to_step(minutes, parameters.step, min_step=min_step, require_multiple=True)
    node_names = await context.reader.fetch_node_names()
    server = current_name(parameters.server, node_names)
    workloads = await read_workloads(context, window)
    clients = ("", parameters.client, *list_sidecars(workloads, parameters.client))
    servers = (*find_stored_names(server, node_names), *list_sidecars(workloads, server))
    query = EdgeQuery(
        ALL_MEASURES,
        start="unit_start",
        step=step,
        where=ONE_EDGE,
        parameters=(("clients", clients), ("servers", servers)),
    )
    map_edges = await count_late_spans(context, await read_edges(context, window, query))
    table = await assign_nodes(context, map_edges, node_names.services)
    if server == OTHER_PEERS:
        table = await to_thread.run_sync(join_rare_peers, table, map_edges.live)
    table = resolve_nodes(table, node_names)
    for name in (parameters.client, server):
        table = restore_name(table, name, node_names)
    table = table[table.has_name("client", {parameters.client, ""}) & table.has_name("server", {server})]
    map_edges = replace(map_edges, table=table)

    calls = table[table.has_client]
    if parameters.connection is not None:
        calls = calls[np.array([connection == parameters.connection for *_, connection in calls.edges()], bool)]
    if not len(calls):
        await _check_ends(context, parameters, window, node_names)
    return EdgeAnswer(
        client=parameters.client,
        server=parameters.server,
        series=await to_thread.run_sync(_build_series, calls, map_edges.covered_range, step),
        step_ns=step,
        meta=await context.reader.meta(**map_edges.meta, sampling=replace(map_edges, table=calls).sampling),
    )


async def _check_ends(
    context: RequestContext, parameters: EdgeParameters, window: TimeRange, node_names: NodeNames
) -> None:
    """Raise Problem (404) if client or server is neither on the service map of the time range nor a service."""
    map_edges = await read_edges(context.unfiltered, window, EdgeQuery(("stored",)))
    table = show_peers(map_edges.table[map_edges.table.has_client], node_names)
    workloads = await read_workloads(context, window)
    for name in (parameters.client, parameters.server):
        names = {end for edge in restore_name(table, name, node_names).edges() for end in (edge.client, edge.server)}
        await check_name(context.reader, name, names.union(workloads.values()))


def _build_series(calls: EdgeTable, window: TimeRange, step: int) -> list[EdgeSeries]:
    kind = ("connection", "client_type", "server_type")
    steps = (calls.start.astype(np.int64) - window.start // SECOND_NS) // (step // SECOND_NS)
    points = replace(calls, start=steps).merge("start", *kind)
    numbers: dict[tuple[str, ...], dict[int, dict[str, Any]]] = defaultdict(dict)
    for key, point, values in zip(points.edges(), points.start.tolist(), build_numbers(points), strict=True):
        numbers[key][point] = values
    total = calls.merge(*kind)
    series = [
        EdgeSeries(
            connection=key.connection,
            client_type=key.client_type,
            server_type=key.server_type,
            **values,
            exemplars=exemplars,
            points=[
                EdgePoint(t=str(start), **numbers[key].get(point, NO_CALLS))
                for point, start in enumerate(range(window.start, window.end - step + 1, step))
            ],
        )
        for key, values, exemplars in zip(total.edges(), build_numbers(total), build_exemplars(total), strict=True)
    ]
    return sorted(series, key=lambda series: (series.connection, series.client_type, series.server_type))

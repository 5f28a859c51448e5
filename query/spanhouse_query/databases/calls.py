"""Queries for the calls to databases in the rollups of the service map."""

from dataclasses import replace
from typing import NamedTuple

from spanhouse_calls.spans import DATABASE

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import Problem, not_found
from spanhouse_query.service_map.edges import MapEdges, read_edges
from spanhouse_query.service_map.former_names import restore_name
from spanhouse_query.service_map.node_names import current_name, find_stored_names, show_peers
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.store_access.reader import NodeNames
from spanhouse_query.store_access.time_range import TimeRange

_MEASURES = ("stored", "calls", "errors", "named", "found", "client_ns", "first", "last")
_ALL_DATABASES = EdgeQuery(_MEASURES, where="server_type = 'database'", as_databases=True)


class DatabaseEdges(NamedTuple):
    """Edges to databases with their display names, and the names with addresses under which spans store them."""

    edges: MapEdges
    stored_names: list[str]


async def read_calls(
    context: RequestContext, window: TimeRange, node_names: NodeNames, name: str | None = None, step: int | None = None
) -> DatabaseEdges:
    """Return the edges to all databases or to one.

    step: if set, no row of the edges contains calls of several steps of so many nanoseconds.
    """
    query = _ALL_DATABASES
    if name is not None:
        name = current_name(name, node_names)
        where = f"{query.where} AND server IN {{servers:Array(String)}}"
        query = replace(query, where=where, parameters=(("servers", find_stored_names(name, node_names)),))
    if step is not None:
        query = replace(query, start="unit_start", step=step)
    edges = await read_edges(context, window, query)
    stored = edges.table[edges.table.server_type == DATABASE]
    shown = show_peers(stored, node_names)
    if name is not None:
        shown = restore_name(shown, name, node_names)
        rows = shown.has_name("server", {name})
        stored, shown = stored[rows], shown[rows]
    return DatabaseEdges(replace(edges, table=shown), [stored.names[index] for index in set(stored.server.tolist())])


def no_calls(name: str) -> Problem:
    return not_found(f"no service called a database named {name!r} in this time range")

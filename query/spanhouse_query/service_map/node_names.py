"""Names of the nodes on the service map: which names are services, and how peers are displayed."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from difflib import get_close_matches

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.qualified_names import is_qualified
from spanhouse_calls.spans import DATABASE, EXTERNAL, MESSAGING, SERVICE, USER
from spanhouse_storage.columns import Names

from spanhouse_query.http_api.problems import not_found
from spanhouse_query.service_map.database_addresses import identify_servers
from spanhouse_query.service_map.database_conventions import earlier_name
from spanhouse_query.service_map.equal_names import name_queues, name_services
from spanhouse_query.service_map.peer_services import is_unanswered
from spanhouse_query.store_access.reader import NodeNames, Reader

_MAX_SUGGESTIONS = 5


def resolve_nodes(edges: EdgeTable, node_names: NodeNames) -> EdgeTable:
    """Replace the stored names and types of nodes on the service map by those to display.

    Peers that `assign_peers` has not given to a service are external hosts. A caller that is named by the called
    service becomes a service if it sends spans, otherwise a user. Peers get their display names.
    """
    edges = show_peers(edges, node_names)
    is_service = np.array([name in node_names.services for name in edges.names], bool)
    is_named_user = (edges.client_type == USER) & np.array([name != "user" for name in edges.names], bool)[edges.client]
    return replace(
        edges,
        server_type=np.where(is_unanswered(edges), EXTERNAL, edges.server_type),
        client_type=np.where(is_named_user & is_service[edges.client], SERVICE, edges.client_type),
    )


def show_peers(edges: EdgeTable, node_names: NodeNames) -> EdgeTable:
    """Replace the stored names of peers by their display names. Call `assign_peers` first."""
    is_database = edges.server_type == DATABASE
    stored_names = {edges.names[index] for index in np.unique(edges.server[is_database])}
    names = Names()

    def number(display: dict[str, str]) -> NDArray[np.uint32]:
        return names.numbers(display.get(name, name) for name in edges.names)

    ends = [edges.names[index] for index in np.union1d(edges.client, edges.server)]
    clients = number(qualified_display_names(ends, node_names, are_callers=True))
    servers = number(qualified_display_names(ends, node_names))
    databases = number(display_names(node_names.databases | stored_names))
    server = np.where(is_database, databases[edges.server], servers[edges.server])
    edges = replace(edges, names=list(names), client=clients[edges.client], server=server)
    # A message seems to move between queues if its sender and receiver describe their broker differently.
    is_between_queues = (edges.client_type == MESSAGING) & (edges.server_type == MESSAGING)
    return edges[~is_between_queues | (edges.client != edges.server)]


def qualified_display_names(
    names: Iterable[str], node_names: NodeNames, *, are_callers: bool = False
) -> dict[str, str]:
    """Return the display names for those stored names that have a broker or a namespace."""
    qualified = node_names.qualified.union(filter(is_qualified, names))
    return name_queues(qualified) | name_services(qualified, node_names.services, are_callers=are_callers)


def display_names(stored_names: Iterable[str], *, joins_unnamed: bool = True) -> dict[str, str]:
    """Return the display names of databases. They include the address only if several have the same name.

    A database that clients of both conventions call has its earlier name, because that has fewer details.
    joins_unnamed: whether a client without a namespace calls the only database at its address.
    """
    places = {full_name: _split_address(full_name) for full_name in sorted(stored_names)}
    addresses = defaultdict(set)
    for name, address in places.values():
        addresses[_system(name)].add(address)
    servers = {system: identify_servers(system, of_system) for system, of_system in addresses.items()}
    ids: dict[str, set[str]] = defaultdict(set)
    for name, address in places.values():
        ids[name].add(servers[_system(name)][address].id)
    by_name: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for full_name, (name, address) in places.items():
        database, earlier = servers[_system(name)][address].id, earlier_name(name)
        # A client that reports no address may call any of them.
        has_both = earlier in ids and (not database or not ids[earlier].isdisjoint({database, ""}))
        by_name[earlier if has_both else name][database].append(full_name)
    if joins_unnamed:
        _join_unnamed(by_name)
    display: dict[str, str] = {}
    for name, databases in by_name.items():
        is_ambiguous = sum(map(bool, databases)) > 1
        for database, full_names in databases.items():
            address = servers[_system(name)][places[full_names[0]][1]].name
            display |= dict.fromkeys(full_names, f"{name}@{address}" if database and is_ambiguous else name)
    return display


def _join_unnamed(by_name: dict[str, dict[str, list[str]]]) -> None:
    """Move the stored names without a namespace to the database at their address, if it has only one."""
    names_by_server = defaultdict(list)
    for name, databases in by_name.items():
        for database, full_names in databases.items():
            # A container's local address is stored as an empty one. Without any, the servers may differ.
            if any("@" in full_name for full_name in full_names):
                names_by_server[_system(name), database].append(name)
    for (_, database), names in names_by_server.items():
        named = [name for name in names if ":" in name]
        if len(named) == 1:
            for name in set(names).difference(named):
                by_name[named[0]][database] += by_name[name].pop(database)


def _system(name: str) -> str:
    return earlier_name(name.partition(":")[0])


def find_stored_names(name: str, node_names: NodeNames) -> tuple[str, ...]:
    """Return all stored names that can belong to a display name, also if live minutes add the other convention."""
    plain_names = {name, _split_address(name)[0]}
    plain_names |= {*map(earlier_name, plain_names), *map(_system, plain_names)}
    databases = (stored for stored in node_names.databases if earlier_name(_split_address(stored)[0]) in plain_names)
    return (name, *sorted(databases))


def current_name(name: str, node_names: NodeNames) -> str:
    """Return the display name of a database that is now joined with another one, and any other name as it is."""
    display = display_names(node_names.databases)
    joined = {shown for stored, shown in display.items() if name in (stored, _split_address(stored)[0])}
    is_joined = len(joined) == 1 and name not in display.values() and name not in node_names.services
    return joined.pop() if is_joined else name


def _split_address(stored_name: str) -> tuple[str, str]:
    name, _, address = stored_name.rpartition("@")
    return (name, address) if name else (stored_name, "")


async def check_name(reader: Reader, name: str, present: Iterable[str]) -> None:
    """Raise Problem (404) if neither a node in `present` nor a service with spans has the given name."""
    names = set(present)
    if name in names:
        return
    names |= (await reader.fetch_node_names()).services
    if not names:
        raise not_found(f"nothing is called {name!r}: no service has sent a span yet")
    if name not in names:
        suggestions = closest_names(name, names)
        text = f"nothing is called {name!r}; the closest of {len(names)} names: {', '.join(suggestions)}"
        raise not_found(text, allowed=suggestions)


def closest_names(name: str, names: Iterable[str]) -> list[str]:
    """Return the names most similar to `name`, or the first names in alphabetical order if none is similar."""
    distinct = sorted(set(names))
    return get_close_matches(name, distinct, n=_MAX_SUGGESTIONS, cutoff=0.4) or distinct[:_MAX_SUGGESTIONS]

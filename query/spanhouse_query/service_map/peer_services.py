"""Assignment of calls without a server span to the service behind their address (docs/reference/service-map.md).

The first rule that applies decides:

1. Only one service has answered at the address. If an address moves to another service, the earlier one stops counting
   after two days.
2. The address names exactly one service:

- `stock` names `stock`, or Istio's `stock.shop`. Of several, it names the one in the namespace of the client.
- `stock.shop.svc` and `stock.shop.svc.cluster.local` name `stock.shop`, or `stock` unless its `k8s.namespace.name` is
  another one.
- `stock.shop` and `stock.shop.svc.DOMAIN` name `stock.shop`, or `stock` with `shop` as its `k8s.namespace.name`, or
  else as its `service.namespace`.
- `stock-0.stock` and `stock-0.stock-headless.shop.svc` do the same, for a pod of a stateful set.

With `group_by` and in the topology, these calls go to the group or instance of the service if it has only one, and
otherwise to a node with the name of the service.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_calls import EdgeTable
from spanhouse_calls.addresses import ServiceAddress
from spanhouse_calls.calls import CONNECTIONS
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_calls.spans import SERVICE
from spanhouse_runtime.units import DAY_NS
from spanhouse_storage.columns import Flags, Names
from spanhouse_storage.engine.write_counts import facts_of

from spanhouse_query.service_map.host_names import HostNames, Namespaces
from spanhouse_query.service_map.rpc_services import RPC_SERVICE, read_rpc_servers
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

IS_UNANSWERED = "connection = 'external'"
"""SQL condition for stored edges whose server may become a service."""

# Answers count for so many days before and after a time range.
_MEMORY_DAYS = 7
# ClickHouse limits the size of a parameter. Beyond this, all addresses of the days are read.
_MAX_PARAMETER_SIZE = 30_000

ADDRESSES_SQL = """
SELECT address, client, service, is_messaging,
    argMin(toInt32(day), greatest({first:Int32} - toInt32(day), toInt32(day) - {last:Int32})) AS nearest_day
FROM service_addresses
WHERE tenant = {tenant:String} AND (empty({addresses:Array(String)}) OR address IN {addresses:Array(String)})
    AND day BETWEEN toDate({since:UInt16}) AND toDate({until:UInt16})
GROUP BY address, client, service, is_messaging
"""
# Metrics of a service that is stored as namespace/name keep the plain name, which belongs to another service.
NAMESPACES_SQL = """
SELECT
    service::String AS name,
    groupUniqArray(lower(attributes['k8s.namespace.name'])) AS kubernetes,
    groupUniqArray(lower(attributes['service.namespace'])) AS logical
FROM resources
WHERE tenant = {tenant:String} AND last_seen >= toDate({since:UInt16})
    AND concat(attributes['service.namespace'], '/', service) NOT IN (
        SELECT service FROM resources WHERE tenant = {tenant:String})
GROUP BY name
"""


class Peer(NamedTuple):
    """An address that a client called without an answer."""

    client: str
    address: str


class Callee(NamedTuple):
    service: str
    is_messaging: bool = False


async def assign_peers(
    reader: Reader, edges: EdgeTable, window: TimeRange, services: Collection[str], recent: Iterable[ServiceAddress]
) -> EdgeTable:
    """Give unanswered calls the server and connection of answered ones. The arguments are those of `find_callees`."""
    callees = await find_callees(reader, await to_thread.run_sync(list_peers, edges), window, services, recent)
    return await to_thread.run_sync(replace_peers, edges, callees) if callees else edges


def is_unanswered(edges: EdgeTable) -> Flags:
    return np.asarray(edges.connection == CONNECTIONS.index("external"))


def count_unmatched(edges: EdgeTable) -> EdgeTable:
    """Add the count `unmatched`, the calls without a span of the callee. After `assign_peers`, rows do not show it."""
    is_unmatched = (edges.client_type == SERVICE) & ((edges.server_type != SERVICE) | is_unanswered(edges))
    return replace(edges, counts={**edges.counts, "unmatched": edges.counts["calls"] * is_unmatched})


def list_peers(edges: EdgeTable) -> list[Peer]:
    return _group_peers(edges)[1]


def replace_peers(edges: EdgeTable, callees: Mapping[Peer, Callee]) -> EdgeTable:
    group, peers = _group_peers(edges)
    is_known = np.array([peer in callees for peer in peers], bool)[group]
    rows, group = np.flatnonzero(is_unanswered(edges))[is_known], group[is_known]
    of_group = [callees.get(peer, Callee(peer.address)) for peer in peers]
    connections = [CONNECTIONS.index("messaging" if callee.is_messaging else "rpc") for callee in of_group]
    names = Names()
    indexes = names.numbers(edges.names)
    server, server_type, connection = indexes[edges.server], edges.server_type.copy(), edges.connection.copy()
    server[rows] = names.numbers(callee.service for callee in of_group)[group]
    server_type[rows], connection[rows] = SERVICE, np.array(connections)[group]
    client = indexes[edges.client]
    return replace(
        edges, names=list(names), client=client, server=server, server_type=server_type, connection=connection
    )


async def find_callees(
    reader: Reader,
    peers: Collection[Peer],
    window: TimeRange,
    services: Collection[str],
    recent: Iterable[ServiceAddress] = (),
) -> dict[Peer, Callee]:
    """Return the service behind each peer that has one, from answered calls or else from its name.

    services: names of all services. recent: answers that the rollup may not have stored yet.
    """
    if not peers:
        return {}
    days = range(window.start // DAY_NS, (window.end - 1) // DAY_NS + 1)
    recent = list(recent)
    answers = _select_nearest([*await _read_addresses(reader, {peer.address for peer in peers}, days), *recent], days)
    hosts = await to_thread.run_sync(HostNames, services)
    callees, named = await to_thread.run_sync(_find_by_answers, peers, answers, hosts)
    needs_namespaces = any(candidates != {peer.address} for peer, candidates in named.items())
    namespaces = await _read_namespaces(reader, days) if needs_namespaces else Namespaces()
    for peer in named:
        if service := hosts.find(peer.address, peer.client, namespaces):
            callees[peer] = Callee(service)
    if rpc_peers := [peer for peer in peers if peer not in callees and RPC_SERVICE.fullmatch(peer.address)]:
        callees |= await _find_rpc_servers(reader, rpc_peers, days, recent)
    return callees


async def _find_rpc_servers(
    reader: Reader, peers: Collection[Peer], days: range, recent: Iterable[ServiceAddress]
) -> dict[Peer, Callee]:
    """Return the service that answers each RPC service. Of several, it is the one that has answered the client."""
    memory = range(max(0, days.start - _MEMORY_DAYS), days.stop + _MEMORY_DAYS)
    servers = _select_nearest(await read_rpc_servers(reader, {peer.address for peer in peers}, memory), days)
    answered = set()
    if not all(map(_only_callee, servers.values())):
        answered = {(row.client, row.service) for row in [*await _read_addresses(reader, (), days), *recent]}
    callees = {}
    for peer in peers:
        rows = servers.get(peer.address, [])
        of_client = [row for row in rows if (peer.client, row.service) in answered]
        if callee := _only_callee(of_client or rows):
            callees[peer] = callee
    return callees


def _group_peers(edges: EdgeTable) -> tuple[Integers, list[Peer]]:
    """Return the number of the peer of each unanswered row, and these peers."""
    rows = is_unanswered(edges)
    clients, servers = edges.client[rows], edges.server[rows]
    group, first = group_rows(clients, servers)
    ends = zip(clients[first].tolist(), servers[first].tolist(), strict=True)
    return group, [Peer(edges.names[client], edges.names[server]) for client, server in ends]


def _find_by_answers(
    peers: Iterable[Peer], answers: Mapping[str, list[ServiceAddress]], hosts: HostNames
) -> tuple[dict[Peer, Callee], dict[Peer, set[str]]]:
    """Return the callees that answered calls show, and for other peers the services that their names may mean."""
    by_address = {address: _only_callee(rows) for address, rows in answers.items()}
    callees, named = {}, {}
    for peer in peers:
        if callee := by_address.get(peer.address):
            callees[peer] = callee
        elif candidates := hosts.candidates(peer.address):
            # Clients in different namespaces reach different services under one name.
            callee = _only_callee([row for row in answers.get(peer.address, ()) if row.client == peer.client])
            if callee and callee.service in candidates:
                callees[peer] = callee
            else:
                named[peer] = candidates
    return callees, named


def _only_callee(answers: Collection[ServiceAddress]) -> Callee | None:
    services = {answer.service for answer in answers}
    return Callee(services.pop(), all(answer.is_messaging for answer in answers)) if len(services) == 1 else None


def _select_nearest(answers: Iterable[ServiceAddress], days: range) -> dict[str, list[ServiceAddress]]:
    """Group answers by address. Those of the nearest days replace others, because addresses are reused."""

    def distance(answer: ServiceAddress) -> int:
        return max(0, days[0] - answer.day, answer.day - days[-1])

    by_address: defaultdict[str, list[ServiceAddress]] = defaultdict(list)
    for answer in sorted(answers, key=distance):
        nearest = by_address[answer.address]
        if not nearest or distance(answer) <= distance(nearest[0]) + 1:
            nearest.append(answer)
    return by_address


async def _read_addresses(reader: Reader, addresses: Collection[str], days: range) -> list[ServiceAddress]:
    """Return the answers at some addresses, or at all if none is given."""
    is_short = sum(len(address.encode()) + 4 for address in addresses) <= _MAX_PARAMETER_SIZE
    rows = await reader.cached_rows(
        ["service_addresses"],
        ADDRESSES_SQL,
        addresses=sorted(addresses) if is_short else [],
        first=days[0],
        last=days[-1],
        since=max(0, days[0] - _MEMORY_DAYS),
        until=days[-1] + _MEMORY_DAYS,
    )
    return [
        ServiceAddress(row["address"], row["client"], row["service"], row["nearest_day"], bool(row["is_messaging"]))
        for row in rows
    ]


async def _read_namespaces(reader: Reader, days: range) -> Namespaces:
    rows = await reader.cached_rows([facts_of("resources")], NAMESPACES_SQL, since=max(0, days[0] - _MEMORY_DAYS))
    return Namespaces(*({row["name"]: set(row[key]) - {""} for row in rows} for key in ("kubernetes", "logical")))

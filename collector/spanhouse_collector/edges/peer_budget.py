"""The budget of external peers for each client. Calls to its other peers are stored as calls to one node.

A new peer is compared with the rarest one, by their calls in the last day or two. Failed calls count for little, so
that the retries to dead hosts do not displace other peers. Addresses at which a service has answered always keep their
edge.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from heapq import nlargest
from operator import itemgetter
from typing import Self

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.addresses import ServiceAddress
from spanhouse_calls.calls import WORKLOAD_VIEW
from spanhouse_calls.edges import FAILURE_DISCOUNT, MAX_PEERS, OTHER_PEERS
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_calls.spans import EXTERNAL

from spanhouse_collector.background_job import DatabaseTask

MAX_COUNTED_PEERS = 50_000
"""The budget needs the counts of whole minutes. Until then, only so many peers of a client are counted on their own."""

# A peer takes the place of another one only with this many calls, and twice as many as that has. Otherwise each minute
# would have other names.
_MIN_CALLS = 10
_MAX_CANDIDATES = 5000
# Replaced versions count too, which hardly changes the order. Old rows can have any number of peers.
_FREQUENT_PEERS = f"""
SELECT client::String AS name, server::String AS peer, sum(calls - {FAILURE_DISCOUNT} * errors) AS weight
FROM
(
    SELECT client, server, calls, errors FROM service_edges_1h
    WHERE tenant = {{tenant:String}} AND server_type = 'external'
        AND hour BETWEEN toDateTime({{time:Int64}} - 86400, 'UTC') AND toDateTime({{time:Int64}}, 'UTC')
    UNION ALL
    SELECT client, server, calls, errors FROM service_edges_1m
    WHERE tenant = {{tenant:String}} AND server_type = 'external'
        AND minute BETWEEN toStartOfHour(toDateTime({{time:Int64}} - 600, 'UTC')) AND toDateTime({{time:Int64}}, 'UTC')
)
WHERE client != '' AND server != '{OTHER_PEERS}'
GROUP BY client, server
ORDER BY weight DESC
LIMIT {MAX_PEERS} BY client
"""  # noqa: S608
_FIRST_PEERS: dict[str, str | int] = {"max_rows_to_group_by": 200_000, "group_by_overflow_mode": "any"}
_ADDRESSES = """
SELECT DISTINCT address FROM service_addresses
WHERE tenant = {tenant:String} AND day >= toDate(toDateTime({time:Int64}, 'UTC')) - 7
"""


@dataclass(slots=True)
class _Peers:
    """The calls of a client to the peers that have their own rows, and to some of the others."""

    named: dict[str, float] = field(default_factory=dict)
    candidates: dict[str, float] = field(default_factory=dict)

    def add(self, calls: Mapping[str, float]) -> None:
        for peer, count in calls.items():
            counts = self.named if peer in self.named else self.candidates
            counts[peer] = counts.get(peer, 0) + count
        for peer, count in nlargest(MAX_PEERS, self.candidates.items(), key=itemgetter(1)):
            if len(self.named) >= MAX_PEERS:
                rarest, rarest_count = min(self.named.items(), key=itemgetter(1))
                if count < max(_MIN_CALLS, 2 * rarest_count):
                    break
                del self.named[rarest]
            self.named[peer] = self.candidates.pop(peer)
        if len(self.candidates) > _MAX_CANDIDATES:
            # Among equal counts, the newest peers stay.
            self.candidates = dict(sorted(self.candidates.items(), key=itemgetter(1))[-_MAX_CANDIDATES // 2 :])


class PeerBudget(DatabaseTask):
    """Decides which peers of a tenant's clients have their own rows. A new budget forgets peers after a day."""

    async def load(self, tenant: str, time: int) -> Self:
        """Start with the peers that have rows in the day before a time, in unix seconds."""
        self._clients: defaultdict[str, _Peers] = defaultdict(_Peers)
        parameters, settings = {"tenant": tenant, "time": time}, {**self._settings, **_FIRST_PEERS}
        frequent = await self._store.queries.rows(_FREQUENT_PEERS, parameters, settings=settings, limits=self._limits)
        for row in frequent.rows:
            self._clients[row["name"]].named[row["peer"]] = row["weight"]
        rows = await self._rows(_ADDRESSES, tenant=tenant, time=time)
        self._service_addresses = {row["address"] for row in rows}
        return self

    def apply(self, edges: EdgeTable, addresses: Iterable[ServiceAddress]) -> EdgeTable:
        """Count the calls to external peers, and give those beyond the budget the name OTHER_PEERS."""
        # Calls to a service that is down look like those to an external host.
        self._service_addresses.update(answer.address for answer in addresses)
        rows = np.flatnonzero((edges.server_type == EXTERNAL) & ~edges.has_name("server", [OTHER_PEERS]))
        group, first = group_rows(edges.client[rows], edges.server[rows])
        counts = np.bincount(group, _weigh(edges)[rows], len(first)).tolist()
        ends = [(edges.names[edges.client[row]], edges.names[edges.server[row]]) for row in rows[first]]
        by_client: defaultdict[str, dict[str, float]] = defaultdict(dict)
        for (client, peer), count in zip(ends, counts, strict=True):
            if peer not in self._service_addresses:
                by_client[client][peer] = count
        for client, peers in by_client.items():
            self._clients[client].add(peers)
        is_rare = [peer in by_client[client] and peer not in self._clients[client].named for client, peer in ends]
        return _join_peers(edges, rows[np.array(is_rare, bool)[group]])


def follow_budget(resource_edges: EdgeTable, before: EdgeTable, after: EdgeTable) -> EdgeTable:
    """Join those peers of resources that no service has kept. before, after: the edges of services and their budget."""
    if after is before:
        return resource_edges
    joined = _list_servers(before) - _list_servers(after)
    is_joined = (resource_edges.server_type == EXTERNAL) & resource_edges.has_name("server", joined)
    return _join_peers(resource_edges, np.flatnonzero(is_joined))


def limit_peers(edges: EdgeTable) -> EdgeTable:
    """Join the rarest peers of each client that has more than MAX_COUNTED_PEERS in a minute."""
    rows = np.flatnonzero(edges.server_type == EXTERNAL)
    if len(rows) <= MAX_COUNTED_PEERS:
        return edges
    group, _ = group_rows(edges.start[rows], edges.client[rows])
    order = np.lexsort((-_weigh(edges)[rows], group))
    rank = np.arange(len(order)) - np.searchsorted(group[order], group[order])
    return _join_peers(edges, rows[order[rank >= MAX_COUNTED_PEERS]])


def _weigh(edges: EdgeTable) -> NDArray[np.float64]:
    weights = edges.counts["calls"] - FAILURE_DISCOUNT * edges.counts["errors"]
    return np.where(edges.view == WORKLOAD_VIEW, 0, weights)


def _list_servers(edges: EdgeTable) -> set[str]:
    return {edges.names[index] for index in np.unique(edges.server)}


def _join_peers(edges: EdgeTable, rows: Integers) -> EdgeTable:
    if not len(rows):
        return edges
    names = edges.names if OTHER_PEERS in edges.names else [*edges.names, OTHER_PEERS]
    server = edges.server.copy()
    server[rows] = names.index(OTHER_PEERS)
    return replace(edges, names=names, server=server).merge_minutes()

"""Nodes of the service map that are values of a resource attribute instead of services."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import replace
from typing import Any

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable, MatchedCalls
from spanhouse_calls.addresses import ServiceAddress
from spanhouse_calls.resource_rollups import replace_services
from spanhouse_calls.spans import NONE, SERVICE
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS
from spanhouse_storage.columns import Names

from spanhouse_query.service_map.peer_services import Peer, find_callees, list_peers, replace_peers
from spanhouse_query.store_access.check_spans import AGENT_SERVICE
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

# Instances whose last data arrived within this time have stopped together.
_STOP_MS = 5 * MINUTE_MS


class ResourceGroups:
    """Groups of resources that have the same value of an attribute, and form one node of the service map.

    rows: result of the SQL subquery `Selection.groups`.
    with_checks: whether agents belong to groups. Otherwise they keep their name, by which their calls are removed.
    """

    def __init__(self, rows: list[dict[str, Any]], *, with_checks: bool = True) -> None:
        self._rows = rows
        groups = {row["id"]: row["value"] for row in rows}
        if not with_checks:
            groups |= {row["id"]: AGENT_SERVICE for row in rows if row["service"] == AGENT_SERVICE}
        self._group_names = {str(resource): name for resource, name in groups.items()}
        self.names = list(dict.fromkeys(groups.values()))
        self._ids = np.array(sorted(groups), np.uint64)
        index = {name: number for number, name in enumerate(self.names)}
        self._groups = np.array([index[groups[resource]] for resource in self._ids.tolist()], np.int64)

    def rename(self, part: MatchedCalls) -> MatchedCalls:
        """Replace services in calls by the groups of their resources. Nodes without spans keep their names."""
        calls, offset = part.calls, len(part.names)
        clients, servers = (self._indexes(ids, offset) for ids in (calls.client_resource, calls.server_resource))
        return replace_services(part, clients, servers, self.names)

    def rename_edges(self, edges: EdgeTable, environment: str | None) -> EdgeTable:
        """Replace the ids of resources in stored edges by their groups. environment: if set, only its calls remain."""
        if environment:
            ids = {str(row["id"]) for row in self._rows if row["environment"] == environment}
            decides = edges.has_name("server", {str(row["id"]) for row in self._rows if row["environment"]})
            edges = edges[np.where(decides, edges.has_name("server", ids), edges.has_name("client", ids))]
        names = Names("")
        indexes = names.numbers(edges.names)
        groups = names.numbers(self._group_names.get(name, "") for name in edges.names)
        # A row that only counts spans has a client without a type.
        client = np.where(np.isin(edges.client_type, (SERVICE, NONE)), groups[edges.client], indexes[edges.client])
        server = np.where(edges.server_type == SERVICE, groups[edges.server], indexes[edges.server])
        return replace(edges, names=list(names), client=client, server=server)

    async def assign_peers(
        self,
        reader: Reader,
        edges: EdgeTable,
        window: TimeRange,
        services: Collection[str],
        recent: Iterable[ServiceAddress],
    ) -> EdgeTable:
        """Give unanswered calls to the group of the called service, or to the service if it has several groups."""
        peers = await to_thread.run_sync(list_peers, edges)
        if not peers:
            return edges
        services_of, groups_of = await to_thread.run_sync(self._relate, window)
        by_service = {peer: Peer(services_of.get(peer.client, ""), peer.address) for peer in peers}
        callees = await find_callees(reader, set(by_service.values()), window, services, recent)
        groups = {
            peer: callee._replace(service=groups_of.get(callee.service, callee.service))
            for peer in peers
            if (callee := callees.get(by_service[peer]))
        }
        return await to_thread.run_sync(replace_peers, edges, groups)

    def _relate(self, window: TimeRange) -> tuple[dict[str, str], dict[str, str]]:
        """Return the service of each group that has only one, and the group of each service that has only one."""
        services, resources = defaultdict(set), defaultdict(list)
        for row in self._rows:
            services[row["value"]].add(row["service"])
            resources[row["service"]].append(row)
        groups = {service: _select_running(rows, window) for service, rows in resources.items()}
        return (
            {group: names.pop() for group, names in services.items() if len(names) == 1},
            {service: names.pop() for service, names in groups.items() if len(names) == 1},
        )

    def _indexes(self, resources: NDArray[np.uint64], offset: int) -> NDArray[np.int64]:
        """Return the index of each resource's group plus `offset`, or 0 for unknown resources."""
        if not len(self._ids):
            return np.zeros(len(resources), np.int64)
        at = np.minimum(np.searchsorted(self._ids, resources), len(self._ids) - 1)
        return np.where(self._ids[at] == resources, self._groups[at] + offset, 0)


def _select_running(resources: list[dict[str, Any]], window: TimeRange) -> set[str]:
    """Return the groups of those resources of a service that ran in a time range, or were the last ones before it."""
    started = [row for row in resources if row["first_ms"] < window.end // MILLISECOND_NS] or resources
    since = min(window.start // MILLISECOND_NS, max(row["last_ms"] for row in started) - _STOP_MS)
    return {row["value"] for row in started if row["last_ms"] >= since}

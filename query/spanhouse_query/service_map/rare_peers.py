"""The budget of external peers in an answer. The collector only applies it to the minutes that it rolls up."""

from collections.abc import Collection
from dataclasses import replace

import numpy as np
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import FAILURE_DISCOUNT, MAX_PEERS, OTHER_PEERS
from spanhouse_calls.groups import group_rows
from spanhouse_calls.spans import EXTERNAL
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.columns import Flags

from spanhouse_query.store_access.time_range import TimeRange


def is_other(edges: EdgeTable) -> Flags:
    """Return for each row whether it has the calls to the rare peers of its client."""
    return np.asarray((edges.server_type == EXTERNAL) & edges.has_name("server", [OTHER_PEERS]))


def join_rare_peers(edges: EdgeTable, live: TimeRange | None, named: Collection[str | None] = ()) -> EdgeTable:
    """Give the external peers of each client the name OTHER_PEERS, apart from the MAX_PEERS with the most calls.

    live: the minutes without a rollup. named: peers that keep their names, because the request asks for them.
    """
    other_rows = is_other(edges)
    rows = np.flatnonzero((edges.server_type == EXTERNAL) & ~other_rows)
    if len(rows) <= MAX_PEERS and not other_rows.any():
        return edges
    peer, first = group_rows(edges.client[rows], edges.server[rows])
    clients, servers = edges.client[rows][first], edges.server[rows][first]
    # Only the collector gives a new peer a row if the budget is used up. Otherwise it would lose it a minute later.
    is_stored = edges.start[rows] < live.start // SECOND_NS if live else np.ones(len(rows), bool)
    is_new = np.isin(clients, edges.client[other_rows]) & (np.bincount(peer, is_stored, len(first)) == 0)
    calls = np.bincount(peer, (edges.counts["calls"] - FAILURE_DISCOUNT * edges.counts["errors"])[rows], len(first))
    names = np.array(edges.names, object)[servers]
    order = np.lexsort((np.argsort(np.argsort(names)), -calls, is_new, clients))
    rank = np.empty(len(order), np.int64)
    rank[order] = np.arange(len(order)) - np.searchsorted(clients[order], clients[order])
    is_rare = (is_new | (rank >= MAX_PEERS)) & np.array([name not in named for name in names], bool)
    server = np.where(other_rows, len(edges.names), edges.server)
    server[rows[is_rare[peer]]] = len(edges.names)
    return replace(edges, names=[*edges.names, OTHER_PEERS], server=server)

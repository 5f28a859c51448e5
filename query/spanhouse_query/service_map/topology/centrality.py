"""Centrality of the nodes in an undirected graph, by Brandes' algorithm.

The results are those of networkx, which needs one to two seconds for a thousand nodes. Here, each step of the
breadth-first search handles many start nodes at once.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.service_map.topology.answer import Centrality
from spanhouse_query.store_access import compute_budget

type Integers = NDArray[np.int64]
# Start nodes times the size of the graph. An array of a search has at most so many elements.
_BATCH_STEPS = 1_000_000


def measure_centrality(nodes: int, pairs: Sequence[tuple[int, int]], pivots: Sequence[int] | None) -> list[Centrality]:
    """Return the centrality of each node. Nodes are numbered from 0.

    pivots: the nodes from which the betweenness is estimated; None for exact values and the closeness.
    """
    ends = np.array(pairs, np.int64).reshape(-1, 2)
    degree = np.bincount(ends.ravel(), minlength=nodes)
    neighbors = ends[:, ::-1].ravel()[np.argsort(ends.ravel(), kind="stable")]
    sources = np.arange(nodes) if pivots is None else np.array(pivots, np.int64)
    betweenness, closeness, others = np.zeros(nodes), np.zeros(nodes), max(1, nodes - 1)
    batch_size = max(1, _BATCH_STEPS // (1 + nodes + len(neighbors)))
    for first in range(0, len(sources), batch_size):
        compute_budget.check_deadline()
        batch = sources[first : first + batch_size]
        distance, dependency = _search(batch, degree, neighbors)
        betweenness += dependency.sum(axis=0)
        closeness[batch] = (distance > 0).sum(axis=1) ** 2 / np.maximum(1, distance.clip(0).sum(axis=1)) / others
    # A node is not on the paths that start at it.
    other_sources = len(sources) - np.isin(np.arange(nodes), sources)
    betweenness /= np.maximum(1, other_sources * (nodes - 2))
    return [
        Centrality(degree=count / others, betweenness=share, closeness=nearness if pivots is None else None)
        for count, share, nearness in zip(degree.tolist(), betweenness.tolist(), closeness.tolist(), strict=True)
    ]


def _search(sources: Integers, degree: Integers, neighbors: Integers) -> tuple[Integers, NDArray[np.float64]]:
    """Return two matrices by source and node: the distance or -1, and the shortest paths that lead through the node.

    neighbors: those of the first node, then those of the second, and so on.
    """
    nodes, ends = len(degree), np.cumsum(degree)
    distance = np.full(len(sources) * nodes, -1)
    paths, dependency = np.zeros(len(distance)), np.zeros(len(distance))
    frontier = np.arange(len(sources)) * nodes + sources
    paths[frontier] = 1
    levels: list[tuple[Integers, Integers]] = []
    while len(frontier):
        distance[frontier] = len(levels)
        node = frontier % nodes
        counts = degree[node]
        positions = np.repeat(ends[node] - np.cumsum(counts), counts) + np.arange(counts.sum())
        tail, head = np.repeat(frontier, counts), np.repeat(frontier - node, counts) + neighbors[positions]
        is_new = distance[head] < 0
        tail, head = tail[is_new], head[is_new]
        np.add.at(paths, head, paths[tail])
        levels.append((tail, head))
        frontier = np.unique(head)
    for tail, head in reversed(levels[1:]):
        np.add.at(dependency, tail, paths[tail] / paths[head] * (1 + dependency[head]))
    return distance.reshape(-1, nodes), dependency.reshape(-1, nodes)

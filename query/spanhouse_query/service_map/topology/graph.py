"""Centrality and clusters of service instances, computed from the undirected graph of their calls.

Nodes are neighbors if one called the other. Edges are weighted by the number of calls. Nodes are numbered by name and
random seeds are fixed, so the same calls have the same results.

The functions import networkx themselves: it takes a tenth of a second and 15 MiB, and most processes do not need it.
"""

import random
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.topology.answer import Centrality, Cluster, PlaceAnswer
from spanhouse_query.service_map.topology.centrality import measure_centrality
from spanhouse_query.service_map.topology.links import EdgeCalls
from spanhouse_query.store_access import compute_budget

MAX_STEPS = 4_000_000
"""Steps of Brandes' algorithm (nodes times nodes and pairs) that take a fifth of a second."""
MAX_CLUSTERED = 10_000
"""Nodes and pairs for which Louvain's method takes less than a second."""
_SAMPLED_SHARE = 4
_SEED = 1

type Pairs = Mapping[tuple[Place, Place], int]


@dataclass(frozen=True, slots=True)
class GraphAnalysis:
    """Centrality and clusters of the nodes in a graph of calls.

    pivots: number of nodes from which the betweenness centrality was estimated; None if it is exact.
    uses_modularity: whether clusters are groups with many calls inside, instead of connected components.
    """

    centrality: Mapping[Place, Centrality]
    clusters: Sequence[Cluster]
    pivots: int | None
    uses_modularity: bool


def count_pairs(edges: Iterable[EdgeCalls]) -> dict[tuple[Place, Place], int]:
    """Return the number of calls between each pair of different nodes. Calls of users are left out."""
    pairs: dict[tuple[Place, Place], int] = {}
    for edge in edges:
        first, second = sorted(edge.ends)
        if first != second and "user" not in (first.type, second.type):
            pairs[first, second] = pairs.get((first, second), 0) + edge.calls
    return pairs


def number_components(pairs: Iterable[tuple[Place, Place]]) -> dict[Place, int]:
    """Return for each node the number of its connected component. pairs: nodes that called each other."""
    import networkx

    graph: networkx.Graph[Place] = networkx.Graph()
    graph.add_edges_from(pairs)
    return {place: number for number, group in enumerate(networkx.connected_components(graph)) for place in group}


def analyze_graph(
    places: Iterable[Place], pairs: Pairs, *, max_steps: int = MAX_STEPS, max_clustered: int = MAX_CLUSTERED
) -> GraphAnalysis:
    """Compute centrality and clusters of the nodes in a graph of calls.

    pairs: number of calls between each pair of nodes.
    max_steps: if an exact betweenness centrality needs more steps, it is estimated from some nodes.
    max_clustered: if the graph has more nodes and pairs, its connected components are the clusters.
    """
    import networkx

    nodes = sorted(places)
    numbers = {place: number for number, place in enumerate(nodes)}
    graph: networkx.Graph[int] = networkx.Graph()
    graph.add_nodes_from(range(len(nodes)))
    graph.add_weighted_edges_from(
        (numbers[first], numbers[second], calls) for (first, second), calls in sorted(pairs.items())
    )
    size = len(nodes) + 2 * len(pairs)
    pivots = None if len(nodes) * size <= max_steps else max(1, max_steps // _SAMPLED_SHARE // size)
    uses_modularity = len(nodes) + len(pairs) <= max_clustered
    compute_budget.check_deadline()
    if uses_modularity:
        groups = networkx.community.louvain_communities(graph, seed=_SEED)
    else:
        groups = list(networkx.connected_components(graph))
    compute_budget.check_deadline()
    sources = None if pivots is None else random.Random(_SEED).sample(range(len(nodes)), pivots)  # noqa: S311
    return GraphAnalysis(
        dict(zip(nodes, measure_centrality(len(nodes), list(graph.edges), sources), strict=True)),
        _describe_clusters([[nodes[number] for number in sorted(group)] for group in groups], pairs),
        pivots,
        uses_modularity,
    )


def _describe_clusters(groups: Iterable[Sequence[Place]], pairs: Pairs) -> list[Cluster]:
    by_size = sorted(groups, key=lambda group: (-len(group), group))
    cluster = {place: number for number, group in enumerate(by_size) for place in group}
    inside, across = [0] * len(by_size), [0] * len(by_size)
    for (first, second), calls in pairs.items():
        if cluster[first] == cluster[second]:
            inside[cluster[first]] += calls
        else:
            across[cluster[first]] += calls
            across[cluster[second]] += calls
    return [
        Cluster(
            id=number,
            nodes=[PlaceAnswer(name=place.name, type=place.type) for place in group],
            calls_inside=inside[number],
            calls_across=across[number],
        )
        for number, group in enumerate(by_size)
    ]

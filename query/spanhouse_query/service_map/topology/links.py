"""Links between service instances: which instance called which in two time ranges, and whether calls still succeed."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from spanhouse_calls import EdgeTable

from spanhouse_query.service_map.answer import Connection, Place, round_all


@dataclass(frozen=True, slots=True)
class EdgeCalls:
    """The calls from one node to another in a time range.

    stored_calls: number of calls whose spans are stored.
    calls: number of calls that these represent, because spans can be sampled.
    has_success: whether at least one call succeeded.
    last_minute: start of the last minute with a call, in unix seconds. trace: id of a trace from that minute.
    """

    client: Place
    server: Place
    connection: Connection
    calls: int
    stored_calls: int
    has_success: bool
    last_minute: int
    trace: str

    @property
    def ends(self) -> tuple[Place, Place]:
        return self.client, self.server


def list_calls(edges: EdgeTable) -> list[EdgeCalls]:
    """Convert a table of service map edges to a list. The table must have one row for each edge."""
    edges = edges.calls
    last = edges.exemplars["last"]
    rows = zip(
        edges.edges(),
        *(round_all(edges.counts[name]) for name in ("calls", "stored")),
        # A call stands for at least one, so less than half a call is a rounding error.
        (edges.counts["calls"] - edges.counts["errors"] > 0.5).tolist(),
        last.rank.tolist(),
        last.trace_id.tolist(),
        strict=True,
    )
    return [
        EdgeCalls(
            Place(edge.client, edge.client_type),
            Place(edge.server, edge.server_type),
            edge.connection,
            calls,
            stored_calls,
            has_success,
            last_minute,
            trace_id.hex(),
        )
        for edge, calls, stored_calls, has_success, last_minute, trace_id in rows
    ]


@dataclass(frozen=True, slots=True)
class Link:
    """Calls from a node to another over any connection. works: whether one succeeded in the current time range."""

    client: Place
    server: Place
    works: bool


def find_links(
    current: Sequence[EdgeCalls], previous: Iterable[EdgeCalls], present: Collection[Place], min_calls: int
) -> list[Link]:
    """Return which nodes called which other nodes in the current or the previous time range.

    Users, and nodes that are not in `present`, are left out. A link without a successful call in the current time range
    is included if it had at least `min_calls` calls in one of the time ranges.
    """
    now, before = _count_stored(current), _count_stored(previous)
    working = {edge.ends for edge in current if edge.has_success}
    return [
        Link(*ends, works=ends in working)
        for ends in sorted({*now, *before})
        if ends[0] != ends[1]
        and all(place in present and place.type != "user" for place in ends)
        and (ends in working or max(now[ends], before[ends]) >= min_calls)
    ]


def measure_connectivity(links: Sequence[Link]) -> float:
    """Return the share of links between nodes on which calls succeed. It is 1 if there are no links."""
    return sum(link.works for link in links) / len(links) if links else 1.0


def find_neighbors(links: Iterable[Link]) -> dict[Place, dict[Place, bool]]:
    """Return the neighbors of each node, with True if a call between the two succeeded in either direction."""
    neighbors: dict[Place, dict[Place, bool]] = {}
    for link in links:
        for place, other in ((link.client, link.server), (link.server, link.client)):
            works = neighbors.setdefault(place, {})
            works[other] = works.get(other, False) or link.works
    return neighbors


def _count_stored(edges: Iterable[EdgeCalls]) -> Counter[tuple[Place, Place]]:
    counts: Counter[tuple[Place, Place]] = Counter()
    for edge in edges:
        counts[edge.ends] += edge.stored_calls
    return counts

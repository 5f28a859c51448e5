"""Response models of the topology."""

from typing import Literal

from pydantic import BaseModel, Field

from spanhouse_query.service_map.answer import Connection, Edge, NodeType, Place
from spanhouse_query.services.percentiles import Latency
from spanhouse_query.store_access.reader import Meta, RangeAnswer, Sampling

type HealthStatus = Literal["healthy", "degraded", "unhealthy", "unknown"]
type NodeState = Literal["failing", "silent", "slower", "unknown", "healthy"]
type RegionStatus = Literal["healthy", "degraded", "critical"]


class Location(BaseModel, frozen=True):
    """Location of a peer, from the resource of its latest span."""

    region: str | None = Field(description="Value of the attribute region_by; null if the resource does not have it.")
    zone: str | None = Field(description="cloud.availability_zone.")
    host: str | None = Field(description="host.name.")


class Centrality(BaseModel):
    """Centrality of a node in the graph of calls, from 0 to 1.

    Calls count in both directions. Calls of users, and of a node to itself, are ignored. n is the number of nodes.
    """

    degree: float = Field(description="Number of neighbours divided by n - 1.")
    betweenness: float = Field(
        description="Freeman's betweenness: the mean share of shortest paths between two other nodes that lead through "
        "this node."
    )
    closeness: float | None = Field(
        description="Wasserman and Faust's closeness: r / d * r / (n - 1) for r reachable nodes with a total distance "
        "d. Null if there are too many nodes, see `analysis`."
    )


class NodeCapacity(BaseModel):
    """What a peer and the host of its location reported in the last five minutes of the range; otherwise null."""

    connections: int | None = Field(default=None, description="Number of connections that the peer accepts.")
    host_cpus: int | None = None
    host_memory_bytes: int | None = None


class TopologyEdge(Edge):
    """Calls from one node to another, with the quality of their link."""

    reliability: float = Field(description="Share of the calls that succeeded.")
    bandwidth: float | None = Field(default=None, description="Bytes per second that arrived; null if unknown.")


class TopologyNode(BaseModel):
    """A peer that sends spans (type service), or a node that peers call and that sends none.

    Requests, errors and latency of a peer are those of its SERVER, CONSUMER and root spans, and of other nodes those
    that their callers saw. Peers that sent spans only in the previous window are included.
    """

    name: str
    type: NodeType
    services: list[str] = Field(description="Services whose spans come from this peer.")
    named_by_service: bool = Field(
        description="Whether a resource lacks the attribute group_by, so that the name is that of its service."
    )
    location: Location
    status: HealthStatus
    state: NodeState = Field(description="The main problem, in the words of the list of services.")
    reasons: list[str] = Field(description="Why the node is not healthy.")
    first_seen: str | None = Field(description="Arrival of its first data, nanoseconds since 1970.")
    last_seen: str | None = Field(
        description="Start of its latest span in both windows, or the minute of the latest call to a node without "
        "spans. Nanoseconds since 1970."
    )
    requests: int
    errors: int
    latency_ns: Latency
    reliability: float | None = Field(
        default=None, description="Share of the requests that succeeded; null without any."
    )
    bandwidth: float | None = Field(default=None, description="Bytes per second, sent and received; null if unknown.")
    capacity: NodeCapacity = Field(default_factory=NodeCapacity)
    neighbours: int = Field(description="Number of nodes with a known link to this node; see Network.connectivity.")
    reachable: int = Field(description="Number of neighbours with a successful call in the range.")
    centrality: Centrality | None = Field(
        description="Null for users, and for nodes without calls or spans in the range."
    )
    cluster: int | None = Field(description="Id of its cluster.")

    @property
    def place(self) -> Place:
        return Place(self.name, self.type)


class PlaceAnswer(BaseModel):
    """Name and type of a node."""

    name: str
    type: NodeType


class Cluster(BaseModel):
    """Nodes that exchange more calls with each other than with other nodes."""

    id: int = Field(description="Number of the cluster in this answer, from 0 for the largest.")
    nodes: list[PlaceAnswer]
    calls_inside: int
    calls_across: int = Field(description="Calls to and from nodes of other clusters.")


class LostCalls(BaseModel):
    """Calls of the previous window between parts that no longer exchange calls."""

    client: str
    client_type: NodeType
    server: str
    server_type: NodeType
    connection: Connection
    calls: int
    minute: str = Field(description="The last minute with a call, nanoseconds since 1970.")
    trace: str = Field(description="Id of a trace with a call in that minute.")


class Partition(BaseModel):
    """Peers that exchanged calls in the previous window, directly or through others, and no longer do.

    All of them still send spans.
    """

    parts: list[list[str]] = Field(description="Names of the peers of each part, the largest part first.")
    calls: int = Field(description="Number of calls between the parts in the previous window.")
    last_minute: str = Field(description="The latest minute with such a call, nanoseconds since 1970.")
    lost: list[LostCalls] = Field(description="The edges with the most of these calls, at most 20.")


class Region(BaseModel):
    """Health of the peers in one region."""

    region: str | None = Field(description="Null for peers whose resource does not have the attribute.")
    status: RegionStatus = Field(
        description="healthy: health_ratio at least 0.8 and connectivity at least 0.9. degraded: health_ratio at least "
        "0.5, or connectivity at least 0.7. critical: otherwise."
    )
    total_peers: int
    healthy_peers: int
    health_ratio: float
    connectivity: float = Field(description="Like Network.connectivity, for links within the region.")
    cross_region_health: float | None = Field(
        description="The same for links to and from other regions; null if there are none."
    )
    last_assessed: str = Field(description="The time that the answer describes, nanoseconds since 1970.")


class Network(BaseModel):
    """Health of all peers."""

    total_peers: int
    healthy_peers: int
    degraded_peers: int
    unhealthy_peers: int
    average_latency_ns: int = Field(
        description="Mean of the median latencies of all peers with requests; 0 if there are none."
    )
    connectivity: float = Field(
        description="Share of known links that work; 1 without links. A link leads from one node to another, both of "
        "them present in the range. It works if a call in the range succeeded. It is known if it works, or if it had "
        "min_calls calls in one of the windows."
    )
    last_updated: str = Field(description="The time that the answer describes, nanoseconds since 1970.")


class Analysis(BaseModel):
    """Which results are exact, and what was left out because there are too many nodes."""

    betweenness: Literal["exact", "sampled"] = Field(
        description="sampled: estimated from the shortest paths from `pivots` nodes."
    )
    pivots: int | None
    closeness: Literal["exact", "left out"]
    clusters: Literal["modularity", "components"] = Field(
        description="modularity: Louvain's method, weighted by calls. components: connected components."
    )
    nodes_left_out: int = Field(description="Number of analysed nodes that are not in the answer.")
    edges_left_out: int = Field(description="Number of analysed edges that are not in the answer.")


class Topology(BaseModel):
    """Peers, the calls between them, and their clusters, partitions and regions."""

    nodes: list[TopologyNode]
    edges: list[TopologyEdge]
    clusters: list[Cluster]
    partitions: list[Partition]
    regions: list[Region]
    network: Network
    analysis: Analysis
    previous: RangeAnswer = Field(description="The previous window, as long as the elapsed part of the range.")
    previous_sampling: Sampling | None = Field(description="meta.sampling of the previous window.")
    meta: Meta

"""Response models for the service map, and functions that compute their fields from a table of edges."""

import re
import unicodedata
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray
from pydantic import BaseModel, Field, computed_field
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import LATENCIES, EdgeKey
from spanhouse_calls.edges import Connection as Connection
from spanhouse_calls.edges import NodeType as NodeType
from spanhouse_calls.sketches import Sketches

from spanhouse_query.services.percentiles import SKETCH_ERROR, STANDARD_QUANTILES, Latency, build_latency
from spanhouse_query.services.rates import Rate
from spanhouse_query.store_access.reader import Meta

# Control characters, halves of surrogate pairs and noncharacters are invalid in XML or DOT. Direction overrides and
# isolates would reorder the text around the name.
_UNDRAWABLE = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff\ufffe\uffff\u202a-\u202e\u2066-\u2069]")
_FAILING = "Whether at least 5 % of enough requests failed. `/service-map/slowdowns` also compares with the past."


def label(name: str) -> str:
    """Convert a name to a label of one line that can be drawn, or to "(no name)" if nothing visible is left."""
    line = _UNDRAWABLE.sub("\N{REPLACEMENT CHARACTER}", " ".join(name.split()))
    return line if any(unicodedata.category(character)[0] not in "CZ" for character in line) else "(no name)"


class Place(NamedTuple):
    """Name and type of a node. Both are needed to identify it, because a queue can have the name of a service."""

    name: str
    type: NodeType


class Node(Rate):
    """A service, or something that calls or is called and sends no spans.

    Requests, errors and latency of a service are those of its SERVER, CONSUMER and root spans. For other nodes they
    describe the calls to them, as seen by the callers.
    """

    name: str = Field(description="Name of the node.")
    type: NodeType = Field(description="What the node stands for.")
    requests: int = Field(description="Number of requests.")
    errors: int = Field(description="Number of failed requests.")
    failing: bool = Field(description=_FAILING)
    latency_ns: Latency = Field(description="Durations of the requests.")
    unmatched: int = Field(
        description="SERVER and CONSUMER spans whose parent is not stored: calls from unknown clients."
    )

    @computed_field(  # type: ignore[prop-decorator]
        description="The name for drawings: control characters are replaced, and a blank name is (no name)."
    )
    @property
    def label(self) -> str:
        return label(self.name)

    @property
    def place(self) -> Place:
        return Place(self.name, self.type)


class EdgeNumbers(BaseModel):
    """Numbers of an edge in a period of time."""

    calls: int = Field(description="Number of calls.")
    errors: int = Field(description="Calls whose client or server span has failed, except renewals of streams.")
    retries: int = Field(description="Calls that repeat another call (http.request.resend_count).")
    client_ns: Latency = Field(description="Durations of the caller's spans, without streams.")
    server_ns: Latency = Field(description="Durations of the callee's spans, without streams.")
    gap_ns: Latency = Field(
        description="The caller's duration minus the callee's: network and waiting. For messages, the time in queue, "
        "from the end of sending to the start of receiving."
    )


class Edge(EdgeNumbers, Rate):
    """Calls from one node to another over one kind of connection."""

    client: str = Field(description="Name of the node that calls.")
    client_type: NodeType = Field(description="Type of the node that calls.")
    server: str = Field(description="Name of the node that is called.")
    server_type: NodeType = Field(description="Type of the node that is called.")
    connection: Connection = Field(
        description="messaging: to, from or through a queue. database, external: to a peer that sends no spans. rpc: "
        "to a service. internal: to a service, but neither span is a CLIENT or SERVER span."
    )
    error_ratio: float = Field(description="Errors divided by calls, 0 to 1.")
    failing: bool = Field(description=_FAILING)
    unmatched: int = Field(description="Calls without a span of the callee: those to peers that send no spans.")
    exemplars: list[str] = Field(
        description="Distinct trace ids: of the slowest call, of a typical call (the median of the busiest minute, "
        "hour or day), and of the slowest failed call."
    )

    @property
    def key(self) -> EdgeKey:
        return EdgeKey(self.client, self.client_type, self.server, self.server_type, self.connection)

    @property
    def ends(self) -> tuple[Place, Place]:
        return Place(self.client, self.client_type), Place(self.server, self.server_type)


class ServiceMap(BaseModel):
    """Services, their peers, and the calls between them."""

    nodes: list[Node] = Field(description="Services and their peers, such as databases and queues.")
    edges: list[Edge] = Field(description="The calls between the nodes.")
    meta: Meta


NO_LATENCY = build_latency([], 0, 0, SKETCH_ERROR)
NO_CALLS: Mapping[str, Any] = {
    **dict.fromkeys(("calls", "errors", "retries"), 0),
    **dict.fromkeys(LATENCIES, NO_LATENCY),
}


def build_numbers(edges: EdgeTable) -> list[dict[str, Any]]:
    """Return the fields of EdgeNumbers (calls, errors and latencies) for each edge of the service map."""
    columns: dict[str, Sequence[Any]] = {
        **{name: round_all(edges.counts[name]) for name in ("calls", "errors", "retries")},
        **{name: _build_latency_fields(edges.latencies[name]) for name in LATENCIES},
    }
    return [dict(zip(columns, row, strict=True)) for row in zip(*columns.values(), strict=True)]


def build_latencies(sketches: Sketches) -> list[Latency]:
    return [Latency(**fields) for fields in _build_latency_fields(sketches)]


def _build_latency_fields(sketches: Sketches) -> list[dict[str, Any]]:
    percentiles = np.round(sketches.quantiles(STANDARD_QUANTILES)).astype(np.int64).tolist()
    rows = zip(percentiles, sketches.n.tolist(), sketches.largest.tolist(), strict=True)
    no_latency = NO_LATENCY.model_dump()
    return [
        {"p50": p50, "p90": p90, "p95": p95, "p99": p99, "max": largest, "n": n, "error": SKETCH_ERROR}
        if n
        else no_latency
        for (p50, p90, p95, p99), n, largest in rows
    ]


def build_exemplars(edges: EdgeTable) -> list[list[str]]:
    """Return for each edge the ids of the traces with the slowest, a typical, and the slowest failed call."""
    ids = [
        [trace_id.hex() if any(trace_id) else "" for trace_id in edges.exemplars[name].trace_id.tolist()]
        for name in ("slowest", "typical", "failed")
    ]
    return [list(dict.fromkeys(filter(None, row))) for row in zip(*ids, strict=True)]


def round_all(values: NDArray[np.float64]) -> list[int]:
    """Round numbers of calls to integers. They can have fractions if spans are sampled."""
    integers: list[int] = np.round(values).astype(np.int64).tolist()
    return integers

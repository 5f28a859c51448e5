"""Messages that were sent to each queue and received from it, from the rollups of the service map."""

from collections import defaultdict
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EDGE, LATENCIES
from spanhouse_calls.spans import MESSAGING

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.edges import MapEdges, read_edges
from spanhouse_query.service_map.equal_names import split_queue
from spanhouse_query.service_map.former_names import restore_name
from spanhouse_query.service_map.node_names import show_peers
from spanhouse_query.service_map.peer_calls import Timeline
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.store_access.time_range import TimeRange

type Floats = NDArray[np.float64]

_TOTALS = EdgeQuery(("stored", "calls", "errors", "named", "found", *LATENCIES, "first", "last"))
_STEPS = EdgeQuery(("stored", "calls", "gap_ns"), start="unit_start")
_ALL_QUEUES = "(client_type = 'messaging' OR server_type = 'messaging')"
_ONE_QUEUE = f"{_ALL_QUEUES} AND (startsWith(client, {{queue:String}}) OR startsWith(server, {{queue:String}}))"


@dataclass(frozen=True, slots=True)
class Receipts:
    """The messages that a consumer received in each step, and their wait times in nanoseconds (NaN if unknown)."""

    messages: Floats
    median_wait: Floats
    p95_wait: Floats


@dataclass(frozen=True, slots=True)
class Flow:
    """The messages of a queue in each step.

    sent: messages from services. stored: the spans from which `sent` is estimated.
    forwarded: messages from other queues. They count when they are received, because spans do not show their arrival.
    """

    sent: Floats
    stored: Floats
    forwarded: Floats
    consumers: dict[Place, Receipts] = field(default_factory=dict)

    @classmethod
    def empty(cls, steps: int) -> Flow:
        return cls(np.zeros(steps), np.zeros(steps), np.zeros(steps))


async def read_totals(context: RequestContext, window: TimeRange, queue: str | None) -> MapEdges:
    """Return the edges to and from all queues or one, with one row for each edge."""
    edges = await _read(context, window, _TOTALS, queue)
    return replace(edges, table=edges.table.merge(*EDGE).calls)


async def read_steps(context: RequestContext, timeline: Timeline, queue: str | None) -> EdgeTable:
    """Return the edges to and from all queues or one, with the number of a step as the start of each row."""
    edges = await _read(context, timeline.window, replace(_STEPS, step=timeline.step), queue)
    return timeline.number_steps(edges.table)


async def _read(context: RequestContext, window: TimeRange, query: EdgeQuery, queue: str | None) -> MapEdges:
    if queue is None:
        query = replace(query, where=_ALL_QUEUES)
    else:
        query = replace(query, where=_ONE_QUEUE, parameters=(("queue", split_queue(queue)[0]),))
    edges = await read_edges(context, window, query, only_messages=True)
    node_names = await context.reader.fetch_node_names()
    table = show_peers(edges.table, node_names)
    if queue is not None:
        table = restore_name(table, queue, node_names)
    rows = (table.client_type == MESSAGING) | (table.server_type == MESSAGING)
    if queue is not None:
        rows &= table.has_name("client", {queue}) | table.has_name("server", {queue})
    return replace(edges, table=table[rows])


def count_messages(edges: EdgeTable) -> Floats:
    """Return the messages of each row. A span that receives a batch is one call, with a wait time for each message."""
    return np.maximum(edges.counts["calls"], edges.latencies["gap_ns"].weights())


def build_flows(steps: EdgeTable, count: int) -> defaultdict[str, Flow]:
    """Return the flow of each queue. steps: a result of `read_steps`. count: the number of steps."""
    table = steps.merge("start", *EDGE)
    waits = table.latencies["gap_ns"]
    quantiles = np.where(waits.n[:, np.newaxis] > 0, waits.quantiles([0.5, 0.95]), np.nan)
    columns = table.start.tolist(), table.counts["stored"].tolist(), count_messages(table).tolist(), quantiles.tolist()
    flows: defaultdict[str, Flow] = defaultdict(partial(Flow.empty, count))
    for edge, step, stored, messages, (median, p95) in zip(table.edges(), *columns, strict=True):
        if edge.client_type != "messaging":
            flows[edge.server].sent[step] += messages
            flows[edge.server].stored[step] += stored
            continue
        if edge.server_type == "messaging":
            flows[edge.server].forwarded[step] += messages
        consumers, place = flows[edge.client].consumers, Place(edge.server, edge.server_type)
        if place not in consumers:
            consumers[place] = Receipts(np.zeros(count), np.full(count, np.nan), np.full(count, np.nan))
        receipts = consumers[place]
        receipts.messages[step], receipts.median_wait[step], receipts.p95_wait[step] = messages, median, p95
    return flows

"""Messages that were sent to each queue and received from it, from the rollups of the service map."""

from collections import defaultdict
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EDGE, LATENCIES
from spanhouse_calls.spans import MESSAGING
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS, ceil_div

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

_USUAL_HISTORY = 15 * MINUTE_NS
_ALL_QUEUES = "(client_type = 'messaging' OR server_type = 'messaging')"
_SENT = "server_type = 'messaging'"
_OF_QUEUE = "(startsWith(client, {queue:String}) OR startsWith(server, {queue:String}))"
_TOTALS = EdgeQuery(("stored", "calls", "errors", "named", "found", *LATENCIES, "first", "last"), where=_ALL_QUEUES)
_STEPS = EdgeQuery(("stored", "calls", "gap_ns"), start="unit_start", where=_ALL_QUEUES)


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


async def read_history(context: RequestContext, timeline: Timeline, queue: str | None) -> tuple[Timeline, EdgeTable]:
    """Extend a timeline back to the time when its messages were sent, and return it with the edges of its steps.

    These lead to and from all queues or one, and have the number of a step as their start.
    """
    history, query = _begin_at(timeline, timeline.window.start - _USUAL_HISTORY), replace(_STEPS, step=timeline.step)
    edges = (await _read(context, history.window, query, queue)).table
    receipts = timeline.number_steps(edges[edges.start >= timeline.window.start // SECOND_NS]).merge("start", *EDGE)
    waits = receipts.latencies["gap_ns"]
    sent_at = timeline.window.start + receipts.start * timeline.step - waits.quantiles([0.5])[:, 0]
    if (is_earlier := (waits.n > 0) & (sent_at < history.window.start)).any():
        end, history = history.window.start, _begin_at(timeline, int(sent_at[is_earlier].min()) - timeline.step)
        sent = (await _read(context, TimeRange(history.window.start, end), replace(query, where=_SENT), queue)).table
        queues = {edge.client for edge in receipts[is_earlier].edges()}
        edges = EdgeTable.concatenate([sent[sent.has_name("server", queues)], edges])
    return history, history.number_steps(edges)


def _begin_at(timeline: Timeline, time: int) -> Timeline:
    """Add whole steps before a timeline, so that it includes an earlier time."""
    start, step = timeline.window.start, timeline.step
    earlier_steps = min(ceil_div(start - time, step), start // step)
    return Timeline(TimeRange(start - earlier_steps * step, timeline.window.end), step)


async def _read(context: RequestContext, window: TimeRange, query: EdgeQuery, queue: str | None) -> MapEdges:
    if queue is not None:
        query = replace(query, where=f"{query.where} AND {_OF_QUEUE}", parameters=(("queue", split_queue(queue)[0]),))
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
    """Return the flow of each queue. steps: a result of `read_history`. count: the number of steps."""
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

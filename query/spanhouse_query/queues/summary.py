"""Producers and consumers of each queue in a time range, and the state of the queue at its end."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from spanhouse_calls import EdgeTable
from spanhouse_calls.edges import EDGE
from spanhouse_calls.spans import MESSAGING
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.queues.answer import Backlog, Consumer, Producer, Queue, State
from spanhouse_query.queues.broker import BrokerBacklog, BrokerQueue, broker_name
from spanhouse_query.queues.estimate import MIN_UNRECEIVED, estimate_backlog, find_obstacle
from spanhouse_query.queues.flows import Floats, Flow, build_flows, count_messages
from spanhouse_query.queues.message_filter import build_message_filter
from spanhouse_query.service_map.answer import NO_LATENCY, build_latencies
from spanhouse_query.service_map.edges import MapEdges
from spanhouse_query.service_map.equal_names import split_queue
from spanhouse_query.service_map.peer_calls import Timeline, build_totals
from spanhouse_query.services.percentiles import Latency

RECENT = 5 * MINUTE_NS
_BEHIND = 30 * SECOND_NS
_LARGE_BACKLOG = 100


@dataclass(frozen=True, slots=True)
class Present:
    """The last minutes of a time range, from which the state of queues follows.

    steps: the edges that `read_history` returns with the timeline.
    """

    timeline: Timeline
    steps: EdgeTable
    backlogs: Mapping[BrokerQueue, BrokerBacklog]
    now: int

    @property
    def first_recent(self) -> int:
        """The number of the first step that is within RECENT of the end."""
        return max(0, len(self.timeline.starts) - max(1, RECENT // self.timeline.step))


def build_queues(edges: MapEdges, present: Present, stored_names: Collection[str]) -> list[Queue]:
    """Return the queues that have edges or metrics. edges: a result of `read_totals`."""
    producers, consumers = _build_producers(edges, present.now), _build_consumers(edges, present)
    received = edges.table[edges.table.client_type == MESSAGING].merge("client")
    waits = dict(zip((e.client for e in received.edges()), build_latencies(received.latencies["gap_ns"]), strict=True))
    flows = build_flows(present.steps, len(present.timeline.starts))
    idle_times = _measure_idle_times(edges.table, present)
    names = producers.keys() | consumers.keys()
    with_spans = {broker_name(name, present.backlogs) for name in names}
    names |= {queue.name for queue in present.backlogs if queue not in with_spans}

    def build(name: str) -> Queue:
        broker = present.backlogs.get(broker_name(name, present.backlogs))
        backlog = _build_backlog(name, flows[name], broker, present)
        behind = max((consumer.behind_ns for consumer in consumers[name] if consumer.behind_ns), default=None)
        wait = waits.get(name, NO_LATENCY)
        is_small = backlog.messages is not None and backlog.messages < _LARGE_BACKLOG
        state: State = "ok" if (wait.n and name not in idle_times) or is_small else "unknown"
        if _is_stalled(flows[name], consumers[name], present):
            state = "stalled"
        elif behind:
            state = "behind"
        elif broker and any(_is_growing(messages, present) for messages in broker.groups.values()):
            state = "growing"
        destination, _ = split_queue(name)
        return Queue(
            name=name,
            destination=destination,
            q=build_message_filter(destination, stored_names),
            state=state,
            behind_ns=behind,
            idle_ns=idle_times.get(name),
            wait_ns=wait,
            backlog=backlog,
            producers=sorted(producers[name], key=lambda p: (-p.calls, p.name)),
            consumers=sorted(consumers[name], key=lambda c: (-(c.behind_ns or 0), -c.calls, c.name)),
        )

    return [build(name) for name in names]


def _measure_idle_times(table: EdgeTable, present: Present) -> dict[str, int]:
    """Return the time since the last minute with a message, for the queues that have no recent one."""
    last: defaultdict[str, int] = defaultdict(int)
    for edge, minute in zip(table.edges(), table.exemplars["last"].rank.tolist(), strict=True) if len(table) else ():
        for name, node_type in ((edge.client, edge.client_type), (edge.server, edge.server_type)):
            if node_type == "messaging":
                last[name] = max(last[name], minute * SECOND_NS)
    recent, end = present.timeline.starts[present.first_recent], min(present.now, present.timeline.window.end)
    return {name: end - minute - MINUTE_NS for name, minute in last.items() if minute < recent}


def _build_producers(edges: MapEdges, now: int) -> defaultdict[str, list[Producer]]:
    table = edges.table[edges.table.server_type == MESSAGING]
    columns = build_totals(table, edges.covered_range, now), build_latencies(table.latencies["client_ns"])
    producers = defaultdict(list)
    for edge, totals, latency in zip(table.edges(), *columns, strict=True):
        producers[edge.server].append(Producer(name=edge.client, type=edge.client_type, latency_ns=latency, **totals))
    return producers


def _build_consumers(edges: MapEdges, present: Present) -> defaultdict[str, list[Consumer]]:
    table = edges.table[edges.table.client_type == MESSAGING]
    recent = present.steps[present.steps.start >= present.first_recent].merge(*EDGE)
    recent_waits = dict(zip(recent.edges(), build_latencies(recent.latencies["gap_ns"]), strict=True))
    rows = zip(
        table.edges(),
        build_totals(table, edges.covered_range, present.now),
        (count_messages(table) / table.counts["calls"]).tolist(),
        *(build_latencies(table.latencies[name]) for name in ("server_ns", "gap_ns")),
        table.exemplars["last"].rank.tolist(),
        strict=True,
    )
    consumers = defaultdict(list)
    for edge, totals, batch_size, latency, wait, last_minute in rows:
        messages = {"calls": round(totals["calls"] * batch_size), "rate": totals["rate"] * batch_size}
        consumers[edge.client].append(
            Consumer(
                name=edge.server,
                type=edge.server_type,
                latency_ns=latency,
                wait_ns=wait,
                behind_ns=_measure_delay(recent_waits.get(edge, NO_LATENCY)),
                last_seen=str(last_minute * SECOND_NS),
                **totals | messages,
            )
        )
    return consumers


def _measure_delay(recent_wait: Latency) -> int | None:
    """Return how far a consumer is behind, or None."""
    return recent_wait.p95 if (recent_wait.p95 or 0) >= _BEHIND else None


def _is_stalled(flow: Flow, consumers: Sequence[Consumer], present: Present) -> bool:
    starts = np.array(present.timeline.starts)
    # The time range may be shorter or longer than the present.
    receipts = [int(consumer.last_seen) for consumer in consumers]
    receipts += [start for consumer in flow.consumers.values() for start in starts[consumer.messages > 0].tolist()]
    if not receipts:
        return False
    silent_since = max(receipts) + present.timeline.step
    # A span arrives when it ends, so consumers with long tasks are always silent for a while.
    longest_task = max((consumer.latency_ns.p95 or 0 for consumer in consumers), default=0)
    deadline = min(present.now, present.timeline.window.end) - RECENT - longest_task
    return silent_since <= deadline and bool(flow.stored[starts >= silent_since].sum() >= MIN_UNRECEIVED)


def _is_growing(messages: Floats, present: Present) -> bool:
    # The last step may have no new value yet.
    recent = messages[max(0, present.first_recent - 2) : -1]
    return len(recent) > 1 and bool((np.diff(recent) > 0).all() and messages[-1] >= max(_LARGE_BACKLOG, recent[-1]))


def _build_backlog(name: str, flow: Flow, broker: BrokerBacklog | None, present: Present) -> Backlog:
    if broker:
        return _describe_backlog(broker.largest, broker.metric)
    if obstacle := find_obstacle(name, flow):
        return Backlog(messages=None, metric=None, no_estimate=obstacle)
    return _describe_backlog(estimate_backlog(flow, present.timeline, present.now), None)


def _describe_backlog(messages: Floats, metric: str | None) -> Backlog:
    latest, known = _latest(messages), messages[~np.isnan(messages)].tolist()
    return Backlog(messages=latest, metric=metric, last_known=round(known[-1]) if known and latest is None else None)


def _latest(messages: Floats) -> int | None:
    """Return the value of the last step, or of the one before it, because the last step may have just begun."""
    return next((round(value) for value in messages[:-3:-1].tolist() if not np.isnan(value)), None)

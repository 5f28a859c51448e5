"""A message counts once, however many spans its consumer has for it."""

from __future__ import annotations

from collections import Counter

import anyio
import pytest
from spanhouse_calls import Matching
from spanhouse_calls.parts import TraceShare
from spanhouse_calls.qualified_names import BROKER_MARK

from tests.query.edge_rollup import create_rollup, roll_up, run_step
from tests.query.queues.messages import MINUTE, RANGE, START
from tests.query.service import fresh_tenant
from tests.support.reference_calls import reference
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, PRODUCER, SECOND, group_by_service, request, span

pytestmark = pytest.mark.slow

SIZES = (1, 4)


class Queue:
    """Creates the spans of a queue that has a consumer of the same name. Times are milliseconds since START."""

    def __init__(self, name, size):
        self.name, self.spans = name, []
        attributes = {"messaging.system": "pulsar", "messaging.destination.name": name}
        self.sent = [span("send", kind=PRODUCER, start=START, attributes=attributes) for _ in range(size)]

    def consume(self, links=(), at=1000, lasting=100, operation="process", is_named=True, kind=CONSUMER, **options):
        attributes = {"messaging.system": "pulsar", "messaging.operation.type": operation}
        attributes |= {"messaging.destination.name": self.name} if is_named else {}
        times = {"start": START + at * MILLISECOND, "duration": lasting * MILLISECOND}
        consumer = span("consume", kind=kind, attributes=attributes, **times, **options)
        for link in links:
            consumer.links.add(trace_id=link.trace_id, span_id=link.span_id)
        self.spans.append(consumer)
        return consumer

    def pairs(self):
        return [*(("shop", item) for item in self.sent), *((f"{self.name} consumer", item) for item in self.spans)]


def children(batch=(), links=True, skipped=0, **child):
    def build(queue):
        parent = queue.consume(queue.sent, **dict(batch))
        for message in queue.sent[skipped:]:
            queue.consume([message] if links else [], parent=parent, **{"at": 1010, "lasting": 10} | child)

    return build


def siblings(batch=(), by_parent=False, links_batch=False, **sibling):
    def build(queue):
        ambient = [queue.consume(queue.sent, **dict(batch))][:links_batch]
        for message in queue.sent:
            links, parent = (ambient, message) if by_parent else ([message, *ambient], b"")
            queue.consume(links, parent=parent, **{"at": 1010, "lasting": 10} | sibling)

    return build


def three_levels(queue):
    poll = queue.consume(queue.sent, at=900, operation="receive", kind=CLIENT)
    children({"parent": poll})(queue)


def first_message_as_parent(queue):
    children({"parent": queue.sent[0]})(queue)


def framework(links):
    def build(queue):
        for message in queue.sent:
            queue.consume([message] if links else [], parent=queue.consume(parent=message), lasting=50)

    return build


SHAPES = {
    "children": children(),
    "children without operation": children({"operation": ""}, operation=""),
    "children at the same time": children(at=1000, lasting=100),
    "children without links": children(links=False),
    "children after the batch": children(at=70_000),
    "children of a long batch": children({"lasting": 150_000}),
    "children of a failed batch": children({"error": True}),
    "children for some messages": children(skipped=1),
    "children of a client span": children({"kind": CLIENT}),
    "batch without queue": children({"is_named": False}),
    "children without queue": children(is_named=False),
    "no queue": children({"is_named": False}, is_named=False),
    "receipt and children without queue": children({"operation": "receive"}, is_named=False),
    "receipt and siblings": siblings({"operation": "receive"}, at=2000),
    "children of senders": siblings(by_parent=True),
    "children of senders that link to the batch": siblings(by_parent=True, links_batch=True),
    "siblings that link to the batch": siblings(links_batch=True, at=1000),
    "three levels": three_levels,
    "first message as parent": first_message_as_parent,
    "framework": framework(links=False),
    "framework with links": framework(links=True),
}
# With one message, these cannot be told from a second delivery.
SHAPES_OF_SEVERAL = {"siblings": siblings(), "siblings after the batch": siblings(at=2000)}


def concurrent_messages_of_one_send(queue):
    for at in (1000, 1010):
        queue.consume(queue.sent, at=at)
        queue.consume(parent=queue.sent[0], at=at - 500)


def second_delivery(queue):
    failed = queue.consume(queue.sent, error=True)
    queue.consume([*queue.sent, failed], at=5000)


def job_that_enqueues_without_span(queue):
    queue.consume(parent=queue.consume(parent=queue.sent[0]), at=2000)


SEPARATE_CALLS = {concurrent_messages_of_one_send: 4, second_delivery: 2, job_that_enqueues_without_span: 2}


def build_queue(name, shape, size):
    queue = Queue(name, size)
    shape(queue)
    return queue


QUEUES = [
    *(build_queue(f"{name} {size}", shape, size) for name, shape in SHAPES.items() for size in SIZES),
    *(build_queue(name, shape, 4) for name, shape in SHAPES_OF_SEVERAL.items()),
]
MESSAGES = {queue.name: len(queue.sent) for queue in QUEUES}
CALLS = MESSAGES | {shape.__name__: calls for shape, calls in SEPARATE_CALLS.items()}
SPANS = [
    pair
    for queue in (*QUEUES, *(build_queue(shape.__name__, shape, 1) for shape in SEPARATE_CALLS))
    for pair in queue.pairs()
]


@pytest.fixture(scope="module")
def stored(service):
    """Return a tenant and its calls before the rollup."""
    tenant = fresh_tenant()
    service.feed([request(group_by_service(SPANS))], tenant=tenant)
    live = count_calls(service, tenant)
    roll_up(service)
    return tenant, live


def read_edges(service, tenant):
    edges = service.get("/api/v1/service-map", RANGE, tenant=tenant)["edges"]
    return {edge["client"]: edge for edge in edges if edge["client_type"] == "messaging"}


def count_calls(service, tenant):
    return {name: edge["calls"] for name, edge in read_edges(service, tenant).items()}


def test_message_counts_once_in_live_minutes_and_rollups(service, stored):
    tenant, live = stored

    edges = read_edges(service, tenant)
    queues = service.get("/api/v1/queues", RANGE, tenant=tenant)["queues"]

    assert live == count_calls(service, tenant) == CALLS
    assert {name: edges[name]["gap_ns"]["n"] for name in MESSAGES} == MESSAGES
    assert {queue["name"]: queue["consumers"][0]["calls"] for queue in queues} == CALLS


@pytest.mark.parametrize(("memory", "shards"), [(60_000, 1), (1 << 30, 4)], ids=["ranges of ids", "shards"])
def test_message_counts_once_in_parts_of_a_minute(service, stored, memory, shards):
    tenant, _ = stored

    async def read(sql, parameters):
        return await service.store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    minutes = range(START // SECOND, (START + 5 * MINUTE) // SECOND, 60)
    tables = []
    for share in (TraceShare(shard=shard, shards=shards) for shard in range(shards)):
        tables += anyio.run(Matching(read=read, lookback=15, memory=memory, share=share).edges, minutes).edges

    calls = Counter()
    for table in tables:
        for edge, count in zip(table.edges(), table.counts["calls"], strict=True):
            calls[edge.client.partition(BROKER_MARK)[0]] += count if edge.client_type == "messaging" else 0
    assert len(tables) > 3
    assert +calls == CALLS


def test_reference_counts_each_message_once():
    calls = reference(SPANS).calls

    assert {ends.client: count for ends, count in calls.items() if ends.client_type == "messaging"} == CALLS


def test_later_spans_replace_a_batch_that_is_rolled_up(service, tenant):
    queue, rollup = build_queue("mail", children(links=False, at=70_000), 3), create_rollup(service)
    counts = []
    for spans in ({"shop": queue.sent, "mailer": queue.spans[:1]}, {"mailer": queue.spans[1:]}):
        service.feed([request(spans)], tenant=tenant)
        run_step(service, rollup)
        counts.append(count_calls(service, tenant))

    assert counts == [{"mail": 1}, {"mail": 3}]

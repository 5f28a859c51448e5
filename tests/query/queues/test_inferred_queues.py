"""PRODUCER and CONSUMER spans show a queue, also without the attributes of the semantic conventions."""

from itertools import pairwise

import pytest

from tests.query.edge_rollup import roll_up
from tests.query.queues.messages import END, MINUTE, RANGE, START, backing_up
from tests.query.service import fresh_tenant
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, request, span

AT = START + 10 * MINUTE
BULLMQ = {"bullmq.queue.name": "receipts", "bullmq.queue.operation": "add", "bullmq.job.name": "receipt"}
BROKER = {"messaging.system": "rabbitmq", "server.address": "broker"}
ORDERS = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


def through(*queues):
    nodes = ["web", *queues, "worker"]
    return dict.fromkeys(pairwise(nodes), 1)


# Name and attributes of nested producers, the same of the consumer below the last one, and the calls.
CASES = {
    "bullmq": ([("add receipts.receipt", BULLMQ)], ("process receipts", BULLMQ), through("receipts")),
    "topic": ([("a", {"kafka.topic": "paid"})], ("b", {"kafka.topic": "paid"}), through("paid")),
    "opentracing": ([("a", {"message_bus.destination": "paid"})], ("b", {}), through("paid")),
    "queue first": ([("a", {"topic": "t", "job.queueName": "q"})], ("b", {"queue_name": "q"}), through("q")),
    "no name": ([("a", {"queue": 3, "queue.size": "7", "is_queue": "yes"})], ("b", {}), through("(queue of web)")),
    "generated": ([("a", {"queue": "amq.gen-JzTY20BRgKO"})], ("b", {}), through("(temporary)")),
    "routing key": ([("publish <default>", {"messaging.rabbitmq.routing_key": "mail"})], ("b", {}), through("mail")),
    "span name": ([("send mails", {})], ("process mail", {}), through("mails")),
    "earlier span name": ([("mails publish", {"messaging.system": "nats"})], ("b", {}), through("mails")),
    "placeholder": ([("publish <default>", BROKER)], ("b", {}), through("(queue of web)")),
    "only an address": ([("a", {"server.address": "10.0.0.1"})], ("b", {}), through()),
    "convention first": ([("send x", ORDERS | BULLMQ)], ("process y", ORDERS | BULLMQ), through("orders")),
    "subscription": ([("a", ORDERS)], ("process order", {"messaging.source.name": "sub"}), through("orders")),
    "guess outside": ([("send order", {}), ("a", ORDERS)], ("b", ORDERS), through("orders")),
    "guess inside": ([("a", ORDERS), ("send order", {})], None, {("web", "orders"): 1}),
    "two guesses": ([("send mail", {}), ("a", {})], None, {("web", "mail"): 1}),
    "named receiver": ([("send mails", {"peer.service": "worker"})], ("b", {}), through()),
    "channel": ([("send gossip", {"spanhouse.channel": "gossip"})], ("process gossip", {}), through()),
    "no producer": ([], ("process mails", {}), {("mails", "worker"): 1}),
    "only a source": ([], ("b", {"messaging.source.name": "sub"}), {("sub", "worker"): 1}),
    "nothing": ([], ("b", {}), {}),
}


@pytest.fixture(scope="module")
def stored(service):
    """Store all cases for one tenant, with the name of the case before that of each service."""
    tenant, spans = fresh_tenant(), {"other": [span("send x", kind=CLIENT, start=AT, attributes=BULLMQ)]}
    for case, (producers, consumer, _) in CASES.items():
        parent = b""
        for name, attributes in producers:
            parent = span(name, kind=PRODUCER, start=AT, parent=parent, attributes=attributes)
            spans.setdefault(f"{case}:web", []).append(parent)
        if consumer:
            name, attributes = consumer
            spans[f"{case}:worker"] = [span(name, kind=CONSUMER, start=AT, parent=parent, attributes=attributes)]
    service.feed([request(spans)], tenant=tenant)
    roll_up(service)
    return tenant


@pytest.mark.slow
def test_spans_show_their_queue(service, stored):
    calls = {case: {} for case in CASES}
    for edge in service.get("/api/v1/service-map", RANGE, tenant=stored)["edges"]:
        client, server = edge["client"], edge["server"]
        case, _, _ = (client if client.endswith(":web") else server).partition(":")
        calls[case][client.replace(f"{case}:", ""), server.replace(f"{case}:", "")] = edge["calls"]

    assert calls == {case: expected for case, (_, _, expected) in CASES.items()}


@pytest.mark.slow
def test_filter_of_each_queue_finds_its_traces(service, stored):
    queues = service.get("/api/v1/queues", RANGE, tenant=stored)["queues"]

    for queue in (queue for queue in queues if queue["name"] != "(temporary)"):
        answer = service.get("/api/v1/traces", RANGE | {"q": queue["q"]}, tenant=stored)
        assert answer["traces"], queue["name"]
        assert not answer["meta"].get("hints"), queue["name"]


@pytest.mark.slow
@pytest.mark.parametrize(("attributes", "name"), [(BULLMQ, "receipts"), ({}, "(queue of web)")])
def test_queue_has_wait_time_and_backlog_and_is_explained(service, tenant, attributes, name):
    sent = [span("add", kind=PRODUCER, start=at, attributes=attributes) for at in range(START, END, 6 * SECOND)]
    starts = [item.end_time_unix_nano + backing_up(item.start_time_unix_nano) for item in sent]
    received = [
        span("run", kind=CONSUMER, start=start, parent=item, attributes=attributes)
        for item, start in zip(sent, starts, strict=True)
        if start < END
    ]
    service.feed([request({"web": sent, "worker": received})], tenant=tenant)
    roll_up(service)

    (queue,) = service.get("/api/v1/queues", RANGE, tenant=tenant)["queues"]
    explanation = service.response("/api/v1/explain", {"from": START + 12 * MINUTE, "to": END}, tenant=tenant).text

    assert (queue["name"], queue["state"]) == (name, "behind")
    assert queue["behind_ns"] == pytest.approx(10 * MINUTE, rel=0.1)
    assert queue["backlog"]["messages"] == pytest.approx(len(sent) - len(received), rel=0.15)
    assert f"wait in the queue {name}" in explanation

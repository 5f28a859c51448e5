from __future__ import annotations

from urllib.parse import quote

import pytest

from tests.query.edge_rollup import roll_up
from tests.query.queues.messages import END, MINUTE, RANGE, START, backing_up, process, receive, send
from tests.query.service import fresh_tenant
from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.spans import MILLISECOND, SECOND, group_by_service, request

RABBIT = "shop:mail/eu:mails"


def batches(queue, messages):
    """Create a span for every five messages, which links to them."""
    for first in range(0, len(messages), 5):
        batch = messages[first : first + 5]
        receiver = receive(queue, batch[-1].end_time_unix_nano + MILLISECOND)
        for message in batch:
            receiver.links.add(trace_id=message.trace_id, span_id=message.span_id)
        yield receiver


def sampled(spans):
    for item in spans:
        item.trace_state = "ot=th:c"  # one in four
    return spans


def scenarios():
    """Yield pairs of a service and its spans."""
    names = [
        "calm",
        "late",
        "fan-out",
        "shared",
        "stalled",
        "batches",
        "unread",
        "unlinked",
        "sent-in-batches",
        "sampled",
        "lossy",
        "lagging",
    ]
    sent = {name: send(name) for name in (*names, RABBIT)}
    sent["burst"] = send("burst", every=10 * MILLISECOND, since=START + MINUTE, until=START + MINUTE + SECOND)
    sent["far"] = send("far", since=START - 30 * MINUTE)
    sampled(sent["sampled"])
    yield "shop", [message for messages in sent.values() for message in messages]
    for name in ("calm", "fan-out", RABBIT):
        yield "worker", process(name, sent[name])
    yield "worker", process("late", sent["late"], backing_up)
    yield "audit", process("fan-out", sent["fan-out"], backing_up)
    yield "worker", process("shared", sent["shared"][::2])
    yield "audit", process("shared", sent["shared"][1::2])
    yield "worker", process("stalled", sent["stalled"][:200])
    yield "worker", batches("batches", sent["batches"])
    yield "worker", [receive("unlinked", message.end_time_unix_nano) for message in sent["unlinked"]]
    yield "worker", process("sent-in-batches", sent["sent-in-batches"] * 2)
    yield "worker", sampled(process("sampled", sent["sampled"], backing_up))
    yield "worker", process("lossy", sent["lossy"][::3])
    yield "worker", process("burst", sent["burst"], lambda time: (time - START - MINUTE) * 600)
    yield "worker", process("far", sent["far"], lambda time: time - START + 30 * MINUTE)


def broker_metrics():
    def series(attributes, value):
        return [number(value(minute), attributes, at=START + minute * MINUTE - SECOND) for minute in range(1, 31)]

    lags = [
        *series({"topic": "lagging", "group": "billing"}, lambda minute: 50 * minute),
        *series({"topic": "lagging", "group": "audit"}, lambda _: 7),
        *series({"topic": "__consumer_offsets", "group": "audit"}, lambda _: 7),
    ]
    for collector in ("first", "second"):
        yield metrics_request({collector: [gauge("kafka.consumer_group.lag_sum", *lags)]})
    probe = gauge("probe.kafka.lag", *series({"topic": "checked", "group": "billing"}, lambda _: 900), unit="{message}")
    yield metrics_request({"spanhouse-agent": [probe]})
    states = [*series({"state": "ready"}, lambda _: 40), *series({"state": "unacknowledged"}, lambda _: 90)]
    current = counter("rabbitmq.message.current", *states, unit="{messages}", monotonic=False)
    yield metrics_request({"rabbit": [current]}, resource={"rabbitmq.queue.name": "mails", "rabbitmq.vhost.name": "/"})


@pytest.fixture(scope="module")
def tenant(service):
    tenant = fresh_tenant()
    spans = group_by_service((name, item) for name, items in scenarios() for item in items)
    service.feed([request(spans)], tenant=tenant)
    for metrics in broker_metrics():
        service.store.insert_metrics(tenant, metrics.SerializeToString())
    roll_up(service)
    return tenant


@pytest.fixture(scope="module")
def queues(service, tenant):
    return {queue["name"]: queue for queue in service.get("/api/v1/queues", RANGE, tenant=tenant)["queues"]}


def get_queue(service, tenant, name, **parameters):
    return service.get(f"/api/v1/queues/{quote(name, safe='')}", RANGE | parameters, tenant=tenant)


@pytest.mark.slow
def test_queues_that_are_behind_come_first(queues):
    assert [(name, queue["state"]) for name, queue in queues.items()][:7] == [
        ("stalled", "stalled"),
        ("far", "behind"),
        ("sampled", "behind"),
        ("fan-out", "behind"),
        ("late", "behind"),
        ("lagging", "growing"),
        ("checked", "unknown"),
    ]
    assert {queue["state"] for queue in list(queues.values())[6:]} == {"ok", "unknown"}


def test_queue_that_stopped_while_behind_is_not_ok(service):
    tenant, stop = fresh_tenant(), END - 7 * MINUTE
    sent = send("orders", until=stop)
    received = [own for own in process("orders", sent, backing_up) if own.start_time_unix_nano < stop]
    service.feed([request({"shop": sent, "worker": received})], tenant=tenant)
    roll_up(service)

    queue = get_queue(service, tenant, "orders")["queue"]

    assert (queue["state"], queue["idle_ns"], queue["backlog"]["messages"]) == ("unknown", 7 * MINUTE, None)
    assert queue["backlog"]["last_known"] == pytest.approx(len(sent) - len(received), rel=0.06)


@pytest.mark.slow
@pytest.mark.parametrize(("wait", "since"), [(90, START - 40 * MINUTE), (90, START), (200, START - 40 * MINUTE)])
def test_steady_backlog_is_rate_times_wait(service, wait, since):
    tenant, sent = fresh_tenant(), send("orders", every=SECOND // 2, since=since)
    service.feed([request({"shop": sent, "worker": process("orders", sent, lambda _: wait * SECOND)})], tenant=tenant)
    roll_up(service)

    answer = get_queue(service, tenant, "orders")

    waiting = [answer["queue"]["backlog"]["messages"], *answer["backlog"][0]["messages"][1:]]
    assert waiting == pytest.approx([2 * wait] * 30, rel=0.03)


@pytest.mark.slow
def test_queue_is_stalled_in_a_range_without_its_consumer(service, tenant):
    queue = get_queue(service, tenant, "stalled", **{"from": END - 5 * MINUTE})["queue"]
    assert (queue["state"], queue["consumers"]) == ("stalled", [])


@pytest.mark.slow
def test_longest_range_has_all_messages(service, tenant):
    assert sum(get_queue(service, tenant, "calm", **{"from": 0, "to": "now+1000d"})["sent"]) == 300


@pytest.mark.slow
def test_only_the_slow_consumer_is_behind(queues):
    audit, worker = queues["fan-out"]["consumers"]
    assert (audit["name"], audit["behind_ns"]) == ("audit", pytest.approx(9.8 * MINUTE, rel=0.03))
    assert (worker["behind_ns"], worker["calls"], worker["rate"]) == (None, 300, pytest.approx(1 / 6))
    assert [(producer["name"], producer["calls"]) for producer in queues["fan-out"]["producers"]] == [("shop", 300)]


@pytest.mark.slow
def test_wait_time_and_backlog_grow_beyond_the_lookback(queues):
    assert queues["far"]["behind_ns"] == pytest.approx(29.8 * MINUTE, rel=0.02)
    assert queues["far"]["backlog"]["messages"] == pytest.approx(300, rel=0.03)


@pytest.mark.slow
def test_batch_counts_as_its_messages(queues):
    assert queues["batches"]["consumers"][0]["calls"] == 300


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "waiting"),
    {"late": 100, "fan-out": 100, "sampled": 400, "stalled": 100, "calm": 0, "shared": 0, "lossy": 0}.items(),
)
def test_estimate_is_close_to_the_waiting_messages(queues, name, waiting):
    assert queues[name]["backlog"] == {
        "last_known": None,
        "messages": pytest.approx(waiting, rel=0.06),
        "metric": None,
        "no_estimate": None,
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "reason"),
    {"unread": "no_consumers", "unlinked": "no_wait_times", "sent-in-batches": "more_received"}.items(),
)
def test_no_estimate_without_comparable_counts(service, tenant, queues, name, reason):
    assert queues[name]["backlog"] == {"messages": None, "metric": None, "no_estimate": reason, "last_known": None}
    assert get_queue(service, tenant, name)["backlog"] == []


@pytest.mark.slow
def test_estimate_follows_a_burst_until_it_is_processed(service, tenant):
    (backlog,) = get_queue(service, tenant, "burst")["backlog"]
    assert backlog["messages"][1:11] == pytest.approx(range(90, -1, -10), abs=10)


@pytest.mark.slow
def test_broker_metrics_replace_the_estimate(queues):
    backlogs = {name: queue["backlog"] for name, queue in queues.items() if queue["backlog"]["metric"]}
    assert {name: (backlog["metric"], backlog["messages"]) for name, backlog in backlogs.items()} == {
        "lagging": ("kafka.consumer_group.lag_sum", 1500),
        "checked": ("probe.kafka.lag", 900),
        RABBIT: ("rabbitmq.message.current", 40),
    }


@pytest.mark.slow
def test_one_queue_has_a_backlog_for_each_group(service, tenant):
    backlog = get_queue(service, tenant, "lagging")["backlog"]
    assert {series["group"]: series["messages"][-2:] for series in backlog} == {
        "billing": [1450, 1500],
        "audit": [7, 7],
    }
    assert get_queue(service, tenant, RABBIT)["backlog"] == [{"group": "/", "messages": [40] * 30}]


@pytest.mark.slow
def test_one_queue_has_messages_and_wait_times_for_each_step(service, tenant, queues):
    answer = get_queue(service, tenant, "fan-out")
    audit, worker = answer["consumers"]
    assert answer["queue"] == queues["fan-out"]
    assert answer["times"] == [str(start) for start in range(START, END, MINUTE)]
    assert answer["sent"] == worker["received"] == [10] * 30
    assert audit["wait_p95_ns"][::29] == pytest.approx([100 * MILLISECOND, 9.9 * MINUTE], rel=0.02)
    assert answer["backlog"][0]["messages"][9::10] == pytest.approx([0, 50, 100], abs=6)


@pytest.mark.slow
def test_other_tenants_see_no_queues(service, tenant):
    assert service.get("/api/v1/queues", RANGE)["queues"] == []
    assert service.response("/api/v1/queues/lagging", RANGE).status_code == 404

"""A message has a wait time and is in the backlog, however long it waits."""

import time

import anyio
import pytest
from spanhouse_calls import Matching
from spanhouse_runtime.units import DAY_NS, HOUR_NS

from tests.query.edge_rollup import create_rollup, roll_up, run_step
from tests.query.queues.messages import END, MINUTE, RANGE, START, process, receive, send
from tests.support.distant_calls import linked
from tests.support.spans import PRODUCER, SECOND, request, span

pytestmark = pytest.mark.slow

WAITS = {"short": SECOND, "minutes": 20 * MINUTE, "hours": 13 * HOUR_NS, "days": 3 * DAY_NS}


def message(queue, wait, received, **options):
    attributes = {"messaging.system": "kafka", "messaging.destination.name": queue}
    return span("send", kind=PRODUCER, start=received - wait, duration=0, attributes=attributes, **options)


def longest_waits(service, tenant, time_range=RANGE):
    queues = service.get("/api/v1/queues", time_range, tenant=tenant)["queues"]
    return {queue["name"]: queue["wait_ns"]["max"] for queue in queues if queue["consumers"]}


def feed_on_time(service, tenant, name, spans):
    for item in spans:
        service.feed([request({name: [item]})], tenant=tenant, received_at=item.end_time_unix_nano)


@pytest.mark.usefixtures("real_clock")
@pytest.mark.parametrize("order", ["together", "on time", "consumers first"])
def test_wait_is_measured_for_parents_and_links(service, tenant, order):
    received, rollup = time.time_ns() - 4 * MINUTE, create_rollup(service)
    expected = {f"{kind}-{name}": wait for kind in ("parent", "link") for name, wait in WAITS.items()}
    producers = [message(queue, wait, received) for queue, wait in expected.items()]
    consumers = [
        linked(receive(queue, received), sent) if queue.startswith("link") else receive(queue, received, parent=sent)
        for queue, sent in zip(expected, producers, strict=True)
    ]
    if order == "together":
        service.feed([request({"shop": producers, "worker": consumers})], tenant=tenant)
    elif order == "on time":
        feed_on_time(service, tenant, "shop", producers)
        service.feed([request({"worker": consumers})], tenant=tenant, received_at=received)
    else:
        service.feed([request({"worker": consumers})], tenant=tenant)
        run_step(service, rollup)
        service.feed([request({"shop": producers})], tenant=tenant)
    run_step(service, rollup)

    assert longest_waits(service, tenant, {"from": "now-10m"}) == expected


def test_sender_is_found_in_the_middle_of_a_long_trace(service, tenant):
    sent = message("steps", 3 * HOUR_NS, START, parent=b"running!")
    first = span("plan", trace_id=sent.trace_id, parent=b"running!", start=START - 7 * HOUR_NS)
    feed_on_time(service, tenant, "job", [first, sent, receive("steps", START, parent=sent)])
    roll_up(service)

    assert longest_waits(service, tenant) == {"steps": 3 * HOUR_NS}


def test_queue_without_senders_does_not_hide_those_of_another(service, tenant, monkeypatch):
    monkeypatch.setattr("spanhouse_calls.senders._PROBED_MESSAGES", 2)
    sent = [message("late", (20 + number) * MINUTE, START) for number in range(5)]
    received = [receive("late", START, parent=item) for item in sent]
    received += [receive("foreign", START, parent=b"unknown!") for _ in range(50)]
    feed_on_time(service, tenant, "shop", sent)
    service.feed([request({"worker": received})], tenant=tenant, received_at=START)
    roll_up(service)

    queues = service.get("/api/v1/queues", RANGE, tenant=tenant)["queues"]

    assert {queue["name"]: queue["wait_ns"]["n"] for queue in queues} == {"late": 5, "foreign": 0}


def test_search_for_a_parent_that_never_ends_does_not_read_its_whole_trace(service, tenant):
    statements, received = [], [receive("jobs", START - 2 * DAY_NS, parent=b"running!")]
    received.append(receive("jobs", START, parent=b"running!", trace_id=received[0].trace_id))
    feed_on_time(
        service, tenant, "worker", [*received, message("other", 0, START), message("other", 2 * DAY_NS, START)]
    )

    async def read(sql, parameters):
        statements.append(sql)
        return await service.store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    anyio.run(Matching(read=read, lookback=15, memory=1 << 20).edges, [START // SECOND])

    # The usual search for parents, and one step of three statements.
    assert sum("s.trace_id IN" in sql for sql in statements) == 4


@pytest.mark.parametrize("wait", [40 * MINUTE, 5 * HOUR_NS])
def test_backlog_is_the_rate_times_the_wait(service, tenant, wait):
    sent = send("orders", every=30 * SECOND, since=START - wait)
    service.feed([request({"shop": sent, "worker": process("orders", sent, lambda _: wait)})], tenant=tenant)
    roll_up(service)

    answer = service.get("/api/v1/queues/orders", RANGE, tenant=tenant)

    waiting = pytest.approx(wait / (30 * SECOND), rel=0.02)
    assert (answer["queue"]["state"], answer["queue"]["backlog"]["messages"]) == ("behind", waiting)
    assert answer["backlog"][0]["messages"] == [waiting] * ((END - START) // MINUTE)

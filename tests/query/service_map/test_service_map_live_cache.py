"""Calls of minutes that are not rolled up are matched again only if the result may have changed."""

import pytest
from spanhouse_calls import Matching
from spanhouse_calls.reading import SpanReader

from tests.support.clock import current_time
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER, request, segment, span

pytestmark = pytest.mark.slow

MAP = "/api/v1/service-map"


@pytest.fixture
def matchings(monkeypatch):
    """Return a list that gets the number of spans each time that calls are matched."""
    calls, match = [], Matching.match

    async def record(self, reader, spans, callee_keys):
        calls.append(len(spans))
        return await match(self, reader, spans, callee_keys)

    monkeypatch.setattr(Matching, "match", record)
    return calls


def around(now):
    return {"from": now - 120 * SECOND, "to": now + 300 * SECOND}


def test_calls_are_matched_again_after_any_new_span(service, tenant, matchings, tmp_path):
    def insert(name, new_span):
        path = tmp_path / f"{tenant}-{name}"
        path.write_bytes(segment([request({name: [new_span]}).SerializeToString()], tenant=tenant))
        service.store.insert_segment(path, path.name)

    now = current_time()
    parent = span(kind=INTERNAL, start=now)
    insert("cart", span(kind=SERVER, parent=parent, start=now))
    assert [service.get(MAP, around(now), tenant=tenant)["edges"] for _ in range(2)] == [[], []]
    assert len(matchings) == 1

    insert("web", parent)
    (edge,) = service.get(MAP, around(now), tenant=tenant)["edges"]
    assert (edge["client"], edge["server"]) == ("web", "cart")


@pytest.mark.parametrize("seconds_ahead", [0, 120])
def test_calls_that_wait_now_or_later_are_not_cached(service, tenant, matchings, seconds_ahead):
    now = current_time()
    call = span(kind=CLIENT, start=now + (seconds_ahead + 9) * SECOND, attributes={"server.address": "bank.example"})
    service.feed([request({"web": [call]})], tenant=tenant)
    for _ in range(2):
        service.get(MAP, around(now), tenant=tenant)
    assert len(matchings) == 2


@pytest.mark.parametrize("minutes_later", [-4, 6])
def test_new_called_span_outside_the_range_answers_a_live_call(service, tenant, minutes_later):
    now = current_time()
    call = span(kind=CLIENT, start=now, attributes={"db.system.name": "redis"})
    service.feed([request({"web": [call]})], tenant=tenant)
    assert len(service.get(MAP, around(now), tenant=tenant)["edges"]) == 1

    called = span(kind=SERVER, parent=call, start=now + minutes_later * 61 * SECOND)
    service.feed([request({"cache": [called]})], tenant=tenant)
    assert service.get(MAP, around(now), tenant=tenant)["edges"] == []


def test_minutes_outside_the_range_are_not_read_again_for_live_spans(service, tenant, monkeypatch):
    reads, read = [], SpanReader.callee_keys_nearby
    monkeypatch.setattr(SpanReader, "callee_keys_nearby", lambda *arguments: reads.append(1) or read(*arguments))
    now = current_time()
    for calls in (1, 2):
        service.feed([request({"web": [span(kind=SERVER, start=now)]})], tenant=tenant)
        assert [edge["calls"] for edge in service.get(MAP, around(now), tenant=tenant)["edges"]] == [calls]
    assert len(reads) == 1


@pytest.mark.parametrize("arrivals", [(0, 1, 2), (2, 1, 0), (0, 0, 0)])
def test_only_new_segments_are_read(service, tenant, monkeypatch, arrivals):
    rows, read = [], SpanReader.segment_spans

    async def record(*arguments):
        new = await read(*arguments)
        rows.append(len(new.own_keys))
        return new

    monkeypatch.setattr(SpanReader, "segment_spans", record)
    now = current_time()
    call = span(kind=CLIENT, start=now, attributes={"db.system.name": "redis"})
    steps = [
        ("web", call, [("web", "redis")]),
        ("shop", span(kind=SERVER, start=now), [("user", "shop"), ("web", "redis")]),
        ("cache", span(kind=SERVER, parent=call, start=now), [("user", "shop"), ("web", "cache")]),
    ]
    for (name, new_span, expected), arrival in zip(steps, arrivals, strict=True):
        service.feed([request({name: [new_span]})], tenant=tenant, received_at=now + arrival * SECOND)
        edges = service.get(MAP, around(now), tenant=tenant)["edges"]
        assert [(edge["client"], edge["server"]) for edge in edges] == expected
    assert rows == ([1, 1, 1] if any(arrivals) else [1, 2, 3])


def test_segment_is_read_again_until_it_has_all_announced_spans(service, tenant):
    now, store, values = current_time(), service.store, {"tenant": tenant}
    cart = "spans_v2 WHERE tenant = {tenant:String} AND service = 'cart'"
    service.feed([request({name: [span(kind=SERVER, start=now)] for name in ("web", "cart")})], tenant=tenant)
    store.command(f"CREATE TABLE lagging ENGINE = Memory AS SELECT * FROM {cart}", values)
    store.command(f"DELETE FROM {cart}", values)
    assert len(service.get(MAP, around(now), tenant=tenant)["edges"]) == 1

    store.command("INSERT INTO spans_v2 SELECT * FROM lagging")
    store.command("DROP TABLE lagging")
    assert len(service.get(MAP, around(now), tenant=tenant)["edges"]) == 2


def test_only_new_spans_and_the_other_spans_of_their_calls_are_matched(service, tenant, matchings):
    now = current_time()
    call = span(kind=CLIENT, start=now)
    steps = [
        {
            "shop": [span(kind=SERVER, start=now) for _ in range(50)],
            "cart": [span(kind=SERVER, parent=call, start=now)],
        },
        {"shop": [span(kind=SERVER, start=now)]},
        {"web": [call]},
    ]
    for spans in steps:
        service.feed([request(spans)], tenant=tenant)
        edges = service.get(MAP, around(now), tenant=tenant)["edges"]
    assert [(edge["client"], edge["server"], edge["calls"]) for edge in edges] == [
        ("user", "shop", 51),
        ("web", "cart", 1),
    ]
    assert matchings == [51, 1, 2]


def test_new_parent_without_a_role_in_calls_completes_a_cached_call(service, tenant):
    now, store, values = current_time(), service.store, {"tenant": tenant}
    parent = span(kind=INTERNAL, start=now)
    service.feed([request({"cart": [span(kind=SERVER, parent=parent, start=now)]})], tenant=tenant)
    assert service.get(MAP, around(now), tenant=tenant)["edges"] == []

    web = "spans_v2 WHERE tenant = {tenant:String} AND service = 'web'"
    service.feed([request({"web": [parent], "shop": [span(kind=SERVER, start=now)]})], tenant=tenant)
    store.command(f"CREATE TABLE lagging ENGINE = Memory AS SELECT * FROM {web}", values)
    store.command(f"DELETE FROM {web}", values)
    assert len(service.get(MAP, around(now), tenant=tenant)["edges"]) == 1

    store.command("INSERT INTO spans_v2 SELECT * FROM lagging")
    store.command("DROP TABLE lagging")
    assert len(service.get(MAP, around(now), tenant=tenant)["edges"]) == 2


def test_spans_that_exceed_the_limit_are_not_cached(service, tenant, matchings, monkeypatch):
    monkeypatch.setattr("spanhouse_query.service_map.live_edges._MAX_BYTES", 100)
    now = current_time()
    for _ in range(2):
        service.feed([request({"shop": [span(kind=SERVER, start=now)]})], tenant=tenant)
        service.get(MAP, around(now), tenant=tenant)
    assert matchings == [1, 2]


def test_new_segment_with_a_span_link_completes_a_cached_call(service, tenant):
    now = current_time()
    queue = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    sent, received = (span(kind=kind, start=now, attributes=queue) for kind in (PRODUCER, CONSUMER))
    received.links.add(trace_id=sent.trace_id, span_id=sent.span_id)
    for spans in ({"web": [sent]}, {"worker": [received]}):
        service.feed([request(spans)], tenant=tenant)
        edges = service.get(MAP, around(now), tenant=tenant)["edges"]
    assert {(edge["client"], edge["server"]) for edge in edges} == {("web", "orders"), ("orders", "worker")}

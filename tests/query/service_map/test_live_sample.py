"""The newest minutes are estimated from a sample of traces, whose matched spans are cached."""

import pytest
from spanhouse_calls.reading import SpanReader
from spanhouse_query.service_map import live_edges

from tests.support.clock import current_time
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MAP = "/api/v1/service-map"


@pytest.fixture(autouse=True)
def little_memory(monkeypatch):
    monkeypatch.setattr("spanhouse_calls.matching.Matching.max_spans", 8000)


def send_calls(service, tenant, now, count, arrival=0, **options):
    clients = [span(kind=CLIENT, start=now, **options) for _ in range(count)]
    servers = [span(kind=SERVER, parent=client, start=now) for client in clients]
    service.feed([request({"web": clients, "cart": servers})], tenant=tenant, received_at=now + arrival * SECOND)


def around(now):
    return {"from": now - 120 * SECOND, "to": now + 300 * SECOND}


def test_only_the_sample_of_new_segments_is_read(service, tenant, monkeypatch):
    rows, read = [], SpanReader.segment_spans

    async def record(*arguments):
        new = await read(*arguments)
        rows.append(len(new.own_keys))
        return new

    monkeypatch.setattr(SpanReader, "segment_spans", record)
    now, calls = current_time(), []
    for arrival, count in enumerate((8000, 4000)):
        send_calls(service, tenant, now, count, arrival)
        (edge,) = service.get(MAP, around(now), tenant=tenant)["edges"]
        calls.append(edge["calls"])

    assert calls == pytest.approx([8000, 12_000], rel=0.2)
    assert rows == pytest.approx([16_000 / 8, 8000 / 8], rel=0.3)
    assert sum(rows) / 2 * 8 == calls[-1]


def test_waits_of_messages_are_unknown_instead_of_too_short(service, tenant):
    now, queue = current_time(), {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    producers = [span(kind=PRODUCER, start=now - number % 2 * 600 * SECOND, attributes=queue) for number in range(8000)]
    consumers = [span(kind=CONSUMER, parent=producer, start=now + SECOND, attributes=queue) for producer in producers]
    service.feed([request({"web": producers[1::2]})], tenant=tenant, received_at=now - 600 * SECOND)
    service.feed([request({"web": producers[::2], "mail": consumers})], tenant=tenant, received_at=now)

    answer = service.get(MAP, around(now), tenant=tenant)

    (edge,) = (edge for edge in answer["edges"] if edge["server"] == "mail")
    assert edge["calls"] == pytest.approx(8000, rel=0.2)
    assert (edge["gap_ns"]["p95"], edge["gap_ns"]["n"], answer["meta"]["completeness"]) == (None, 0, 1)


def test_exact_matching_that_takes_too_long_gives_an_estimate(service, tenant, monkeypatch):
    monkeypatch.setattr(live_edges, "_MAX_SPANS", 4000)
    monkeypatch.setattr(live_edges, "_EXACT_SHARE_OF_TIMEOUT", 0)
    now = current_time()
    send_calls(service, tenant, now, 3500)

    answer = service.get(MAP, around(now), tenant=tenant)

    assert answer["meta"]["estimated"]["share"] == 1 / 8
    assert answer["edges"][0]["calls"] == pytest.approx(3500, rel=0.25)


def test_giant_trace_gives_no_estimate(service, tenant):
    now = current_time()
    send_calls(service, tenant, now, 8000, trace_id=b"\1" * 16)
    send_calls(service, tenant, now, 100, arrival=1)

    response = service.response(MAP, around(now), tenant=tenant)

    assert (response.status_code, response.json()["type"].rpartition("/")[2]) == (422, "query-too-large")

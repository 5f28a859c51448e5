import pytest
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS

from tests.support.clock import current_time
from tests.support.spans import CONSUMER, PRODUCER, request, span


@pytest.fixture
def producer(service):
    noon = (current_time() // DAY_NS - 2) * DAY_NS + 12 * HOUR_NS
    return span("send", kind=PRODUCER, start=noon)


def consumer(name, producer, delay):
    result = span(name, kind=CONSUMER, start=producer.start_time_unix_nano + delay)
    result.links.add(trace_id=producer.trace_id, span_id=producer.span_id)
    return result


def search(service, tenant, producer, **parameters):
    path = f"/api/v1/traces/{producer.trace_id.hex()}/linking-spans"
    return service.response(path, {"span": producer.span_id.hex(), **parameters}, tenant=tenant).json()


def names(answer):
    return [item["name"] for item in answer["spans"]]


def test_linking_spans_are_listed_with_the_searched_time(service, tenant, producer):
    delays = {"late": 2 * HOUR_NS, "prompt": MINUTE_NS, "waiting": -MINUTE_NS}
    consumers = [consumer(name, producer, delay) for name, delay in delays.items()]
    unrelated = span(start=producer.start_time_unix_nano)
    unrelated.links.add(trace_id=producer.trace_id, span_id=b"1" * 8)
    unrelated.links.add(trace_id=b"1" * 16, span_id=producer.span_id)
    service.feed([request({"web": [producer], "mail": [*consumers, *consumers, unrelated]})], tenant=tenant)

    answer = search(service, tenant, producer)
    limited = search(service, tenant, producer, limit=1)

    assert (names(answer), answer["meta"]["truncated"]) == (["waiting", "prompt"], False)
    assert answer["meta"]["effective"] == {
        "from": str(producer.start_time_unix_nano - 5 * MINUTE_NS),
        "to": str(producer.end_time_unix_nano + HOUR_NS),
    }
    assert (names(limited), limited["meta"]["truncated"]) == (["waiting"], True)
    assert names(search(service, tenant, producer, within="24h")) == ["waiting", "prompt", "late"]
    assert search(service, tenant, producer, span="ab" * 8)["status"] == 404


@pytest.mark.slow
def test_spans_of_other_times_are_not_read(service, tenant, producer):
    others = [consumer("other", producer, hours * HOUR_NS) for hours in (-3, 3, 24) for _ in range(40_000)]
    service.feed([request({"web": [producer], "mail": [consumer("prompt", producer, 0), *others]})], tenant=tenant)

    answer = search(service, tenant, producer)

    assert names(answer) == ["prompt"]
    assert answer["meta"]["rows_read"] < len(others) / 2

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
    delays = {"late": 30 * HOUR_NS, "prompt": MINUTE_NS, "waiting": -MINUTE_NS, "clock behind": -3 * HOUR_NS}
    consumers = [consumer(name, producer, delay) for name, delay in delays.items()]
    unrelated = span(start=producer.start_time_unix_nano)
    unrelated.links.add(trace_id=producer.trace_id, span_id=b"1" * 8)
    unrelated.links.add(trace_id=b"1" * 16, span_id=producer.span_id)
    service.feed([request({"web": [producer], "mail": [*consumers, *consumers, unrelated]})], tenant=tenant)

    answer = search(service, tenant, producer)
    limited = search(service, tenant, producer, limit=1)
    within_hour = search(service, tenant, producer, within="1h")

    assert (names(answer), answer["meta"]["truncated"]) == (["clock behind", "waiting", "prompt", "late"], False)
    assert (names(limited), limited["meta"]["truncated"]) == (["clock behind"], True)
    assert names(within_hour) == ["clock behind", "waiting", "prompt"]
    assert within_hour["meta"]["effective"] == {
        "from": str(producer.start_time_unix_nano - 5 * MINUTE_NS),
        "to": str(producer.end_time_unix_nano + HOUR_NS),
    }
    assert search(service, tenant, producer, span="ab" * 8)["status"] == 404


@pytest.mark.slow
def test_spans_of_other_times_are_not_read(service, tenant, producer):
    for hours in (-3, 3, 24):
        others = [consumer("other", producer, hours * HOUR_NS) for _ in range(40_000)]
        service.feed([request({"mail": others})], tenant=tenant, received_at=others[0].end_time_unix_nano)
    service.feed([request({"web": [producer], "mail": [consumer("prompt", producer, 0)]})], tenant=tenant)

    answer = search(service, tenant, producer, within="1h")

    assert names(answer) == ["prompt"]
    assert answer["meta"]["rows_read"] < 60_000

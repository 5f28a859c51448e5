"""Minutes that are not rolled up have one call for two spans that are stored far apart."""

import secrets
import time

import pytest

from tests.support.distant_calls import DAY, HOST, HOUR, MINUTE, QUEUE, cases, linked, store_side
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER, request, span

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

MAP = "/api/v1/service-map"


@pytest.fixture(scope="module")
def stored(service):
    """Return tenant and case by the name of the case."""
    named = {name: (secrets.token_hex(6), case) for name, case in cases().items()}
    by_tenant = dict(named.values())
    store_side(service.store, service.folder, by_tenant, "front", is_first=True)
    store_side(service.store, service.folder, by_tenant, "back", is_first=False)
    return named


def edges_in_minute(service, tenant, time_ns, **parameters):
    start = time_ns // MINUTE * MINUTE
    return service.get(MAP, {"from": start, "to": start + MINUTE, **parameters}, tenant=tenant)["edges"]


def ends(edges):
    return [(edge["client"], edge["server"]) for edge in edges]


@pytest.mark.parametrize("name", cases())
def test_call_counts_once_in_the_minute_of_the_called_span(service, stored, name):
    tenant, case = stored[name]
    edges = [
        (edge["client"], edge["server"], minute, edge["calls"])
        for minute in {case.minute_of(item) for item in (*case.front, *case.back)}
        for edge in edges_in_minute(service, tenant, minute * SECOND)
    ]
    assert sorted(edges) == case.expected


@pytest.mark.parametrize("offset", [-2 * DAY, 10 * MINUTE, 5 * HOUR], ids=["days behind", "ahead", "hours ahead"])
def test_cached_minute_gets_its_caller_with_a_wrong_clock(service, tenant, offset):
    now = time.time_ns()
    caller = span(kind=CLIENT, start=now + offset, attributes=HOST)
    service.feed([request({"api": [span(kind=SERVER, parent=caller, start=now)]})], tenant=tenant)
    assert edges_in_minute(service, tenant, now) == []

    service.feed([request({"phone": [caller]})], tenant=tenant)

    assert ends(edges_in_minute(service, tenant, now)) == [("phone", "api")]
    assert ends(edges_in_minute(service, tenant, now, q='service = "api"')) == [("phone", "api")]


def test_time_in_the_queue_is_from_the_start_of_a_job_and_unknown_if_it_would_be_negative(service, tenant):
    end = time.time_ns() - MINUTE
    starts = (end - 3 * HOUR - 4 * MINUTE, end + 20 * MINUTE)
    producers = [span(kind=PRODUCER, start=start, duration=0, attributes=QUEUE) for start in starts]
    job = span(kind=CONSUMER, parent=producers[0], start=end - 3 * HOUR, duration=3 * HOUR)
    other = span(kind=CONSUMER, parent=producers[1], start=end)
    service.feed([request({"web": producers, "etl": [job], "mail": [other]})], tenant=tenant)

    edges = edges_in_minute(service, tenant, end)

    assert {edge["server"]: edge["gap_ns"]["max"] for edge in edges} == {"etl": 4 * MINUTE, "mail": None}


def test_message_that_is_processed_for_hours_is_not_counted_when_it_is_received(service, tenant):
    start = time.time_ns() - 3 * HOUR
    producer = span(kind=PRODUCER, start=start - MINUTE, attributes=QUEUE)
    receive = span(kind=CONSUMER, start=start, attributes=QUEUE | {"messaging.operation.type": "receive"})
    process = span(kind=CONSUMER, start=start, duration=2 * HOUR, attributes=QUEUE)
    spans = {"web": [producer], "etl": [linked(receive, producer), linked(process, producer)]}
    service.feed([request(spans)], tenant=tenant)

    assert edges_in_minute(service, tenant, start) == []
    assert [edge["calls"] for edge in edges_in_minute(service, tenant, start + 2 * HOUR)] == [1]

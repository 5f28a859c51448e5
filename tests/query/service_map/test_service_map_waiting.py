import pytest

from tests.support.clock import current_time, using_clock
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MAP = "/api/v1/service-map"


@pytest.fixture(autouse=True, params=[0.5, 30, 59.999])
def stopped_clock(request, service):
    """Stop the clock at a second of the last minute."""
    now = (current_time() // (60 * SECOND) - 1) * 60 * SECOND + int(request.param * SECOND)
    with using_clock(lambda: now):
        yield


def call_to(host, *, ago=1):
    return span("GET", kind=CLIENT, start=current_time() - int(ago * SECOND), attributes={"server.address": host})


def get_current_map(service, tenant, **parameters):
    around = {"from": current_time() - 120 * SECOND, "to": current_time()}
    return service.get(MAP, {**around, **parameters}, tenant=tenant)


def edges_of(service_map):
    return [(edge["client"], edge["server"], edge["server_type"]) for edge in service_map["edges"]]


def test_call_waits_for_the_spans_of_its_callee(service, tenant):
    caller = call_to("127.0.0.1")
    callee = span("GET", kind=SERVER, parent=caller, start=caller.start_time_unix_nano + MILLISECOND // 2)

    service.feed([request({"web": [caller]})], tenant=tenant)
    before = get_current_map(service, tenant)
    service.feed([request({"cart": [callee]})], tenant=tenant)
    after = get_current_map(service, tenant)

    assert (edges_of(before), before["meta"]["waiting"]) == ([], 1)
    assert [node["name"] for node in before["nodes"]] == ["web"]
    assert (edges_of(after), after["meta"]["waiting"]) == ([("web", "cart", "service")], None)


def test_external_host_appears_after_ten_seconds_and_database_at_once(service, tenant):
    query = span("SELECT", kind=CLIENT, start=current_time() - SECOND, attributes={"db.system.name": "redis"})

    service.feed([request({"web": [call_to("fraud.example", ago=12), call_to("fraud.example"), query]})], tenant=tenant)
    service_map = get_current_map(service, tenant)

    assert edges_of(service_map) == [("web", "fraud.example", "external"), ("web", "redis", "database")]
    assert [edge["calls"] for edge in service_map["edges"]] == [1, 1]
    assert service_map["meta"]["waiting"] == 1


def test_grouped_and_filtered_maps_wait_too(service, tenant):
    service.feed([request({"web": [call_to("127.0.0.1")]})], tenant=tenant)

    by_service = get_current_map(service, tenant, group_by="service.name")
    of_traces = get_current_map(service, tenant, q='service = "web"')

    assert (edges_of(by_service), by_service["meta"]["waiting"]) == ([], 1)
    assert (edges_of(of_traces), of_traces["meta"]["waiting"]) == ([], 1)


def test_call_in_the_last_second_of_the_range_counts(service, tenant):
    end = current_time() // (60 * SECOND) * 60 * SECOND - 60 * SECOND
    call = span("GET", kind=CLIENT, start=end - SECOND // 2, attributes={"server.address": "fraud.example"})

    service.feed([request({"web": [call]})], tenant=tenant)
    service_map = service.get(MAP, {"from": end - 60 * SECOND, "to": end}, tenant=tenant)

    assert edges_of(service_map) == [("web", "fraud.example", "external")]

from __future__ import annotations

import json

import pytest
from spanhouse_query.traces.analysis.selection import compute_p_value

from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SERVER, key_values, request, span

START = NOW - 100 * 10**9


def shop_request(number, query_ms, region="north"):
    """Return the spans of web and cart for a request that spends most of its time in a query."""
    start = START + number * 10**9
    length = (query_ms + 10) * MILLISECOND
    root = span("GET /", kind=SERVER, start=start, duration=length, attributes={"region": region, "n": number})
    call = span("GET", parent=root, kind=CLIENT, start=start + 1, duration=length - 2)
    serve = span("GET /cart", parent=call, kind=SERVER, start=start + 2, duration=length - 4)
    query = span("SELECT", parent=serve, kind=CLIENT, start=start + 3, duration=query_ms * MILLISECOND)
    return [root, call], [serve, query]


@pytest.fixture
def slow(service, tenant):
    """Feed 20 fast traces with the region north and a slow one with south. Return the id of the slow trace."""
    traces = [shop_request(number, 5) for number in range(20)] + [shop_request(20, 500, "south")]
    service.feed([request({"web": web, "cart": cart}) for web, cart in traces], tenant=tenant)
    return str(traces[-1][0][0].trace_id.hex())


@pytest.mark.slow
def test_slow_trace_is_compared_with_recent_ones(service, tenant, slow):
    comparison = service.get("/api/v1/traces/compare", {"trace": slow}, tenant=tenant)

    first = comparison["differences"][0]
    assert (comparison["base_traces"], comparison["duration_ns"], comparison["base_duration_ns"]) == (
        20,
        510 * 10**6,
        15 * 10**6,
    )
    assert first["path"] == ["web: GET /", "web: GET", "cart: GET /cart", "cart: SELECT"]
    assert (first["slower_ns"], first["present"]) == (495 * MILLISECOND, 1.0)


def test_two_traces_are_compared(service, tenant, slow):
    fast = service.get("/api/v1/traces", {"max_duration": "20ms", "limit": 1}, tenant=tenant)["traces"][0]["trace_id"]
    comparison = service.get("/api/v1/traces/compare", {"trace": fast, "base": slow}, tenant=tenant)
    assert (comparison["base_traces"], comparison["differences"][0]["slower_ns"]) == (1, -495 * MILLISECOND)


@pytest.mark.slow
def test_query_dominates_critical_path_of_slow_traces(service, tenant, slow):
    comparison = service.get("/api/v1/select/critical-path", {"min_duration": "100ms"}, tenant=tenant)
    first = comparison["operations"][0]
    assert (comparison["traces"], comparison["services"][0]["service"]) == (1, "cart")
    assert (first["operation"], first["critical_ns"], first["share"]) == ("SELECT", 500 * MILLISECOND, 0.9804)


@pytest.mark.slow
def test_selected_spans_differ_in_region(service, tenant, slow):
    more = [shop_request(number, 500, "south")[0] for number in range(21, 40)]
    service.feed([request({"web": web}) for web in more], tenant=tenant)

    parameters = {"q": "duration > 100ms", "operation": "GET /"}
    comparison = service.get("/api/v1/select/compare", parameters, tenant=tenant)

    assert (
        comparison["selected"],
        comparison["rest"],
        comparison["selected_looked_at"],
        comparison["rest_looked_at"],
    ) == (20, 20, 20, 20)
    north, south, *others = comparison["attributes"]
    assert (south["attribute"], south["value"], south["selected"], south["rest"]) == ("region", "south", 20, 0)
    assert (north["value"], north["selected_share"], north["rest_share"], north["significant"]) == ("north", 0, 1, True)
    assert {difference["attribute"] for difference in others} == {"n"}
    assert not any(difference["significant"] for difference in others)


@pytest.mark.slow
def test_attribute_names_are_valid_in_filters(service, tenant):
    own = {"operation": "slow", "order id": "a", "region": "south"}
    slow = request({"web": [span("slow", duration=2, attributes=own) for _ in range(3)]})
    slow.resource_spans[0].resource.attributes.extend(key_values({"host.name": "b"}))
    service.feed([slow, request({"web": [span("fast", duration=1)]})], tenant=tenant)

    comparison = service.get("/api/v1/select/compare", {"q": "duration > 1ns"}, tenant=tenant)["attributes"]

    names = {"operation", "region", 'resource."host.name"', 'span."operation"', 'span."order id"'}
    assert {difference["attribute"] for difference in comparison if difference["selected"] == 3} == names
    for difference in comparison:
        parameters = {"q": f"{difference['attribute']} = {json.dumps(difference['value'])}"}
        assert (
            service.get("/api/v1/traces", parameters, tenant=tenant)["total"]
            == difference["selected"] + difference["rest"]
        )


@pytest.mark.slow
def test_long_value_is_truncated_between_characters(service, tenant):
    spans = [span(duration=duration, attributes={"title": "x" + "ü" * 300}) for duration in (1, 2)]
    service.feed([request({"web": [*spans, span(duration=1)]})], tenant=tenant)

    comparison = service.get("/api/v1/select/compare", {"q": "duration > 1ns"}, tenant=tenant)

    assert [difference["value"] for difference in comparison["attributes"] if difference["attribute"] == "title"] == [
        "x" + "ü" * 255
    ]


def test_p_value_depends_on_sample_size():
    assert compute_p_value(60, 100, 40, 100) == pytest.approx(0.00468, rel=0.01)
    assert compute_p_value(6, 10, 4, 10) == pytest.approx(0.371, rel=0.01)
    assert compute_p_value(5, 5, 5, 5) == compute_p_value(0, 0, 5, 5) == 1


@pytest.mark.slow
def test_trace_with_deleted_spans_is_not_found(service, tenant, slow):
    service.store.command("DELETE FROM spans_v2 WHERE tenant = {tenant:String}", {"tenant": tenant})

    analysis = service.response(f"/api/v1/traces/{slow}/analysis", tenant=tenant)
    comparison = service.response("/api/v1/traces/compare", {"trace": slow}, tenant=tenant)

    assert (analysis.status_code, comparison.status_code) == (404, 404)

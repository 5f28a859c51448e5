"""The page of a service shows its requests, then its outgoing calls, and then its inner steps."""

import time

import pytest
from playwright.sync_api import expect

from tests.support.polling import eventually
from tests.support.spans import CLIENT, INTERNAL, SECOND, SERVER, request, span
from tests.web_page.page_checks import choose, list_cut_texts, select

pytestmark = pytest.mark.slow


def test_routes_come_first_and_link_to_their_own_traces(server, session):
    for route in ("/cart", "/cart", "/search"):
        root = span("GET", kind=SERVER, attributes={"http.request.method": "GET", "http.route": route})
        call = span("DELETE", kind=CLIENT, parent=root)
        web = [root, call, span("tcp.connect", kind=INTERNAL, parent=root)]
        server.export(request({"web": web, "cart": [span("empty", kind=SERVER, parent=call)]}), "routes")
    eventually(lambda: sum(row["requests"] for row in server.get_json("/api/v1/services", "routes")["services"]) == 6)

    page = session.open("/services/web?tenant=routes&view=operations&sort-operations=Operation")

    names = page.get_by_role("table").locator("tbody bdi")
    expect(names).to_have_text(["GET /cart", "GET /search", "DELETE", "cart", "tcp.connect"])
    expect(page.get_by_role("figure", name="Error rate")).to_contain_text("GET /search")
    page.get_by_role("link", name="GET /cart").click()
    expect(page.get_by_role("table", name="Traces").locator("tbody tr")).to_have_count(2)


def test_job_that_fails_as_a_step_of_a_request_is_listed_twice(server, session):
    root = span("GET /", kind=SERVER)
    jobs = [span("sync", kind=INTERNAL) for _ in range(3)]
    server.export(request({"web": [root, span("sync", kind=INTERNAL, parent=root, error=True), *jobs]}), "mixed")
    eventually(lambda: server.get_json("/api/v1/services", "mixed")["services"])

    page = session.open("/services/web?tenant=mixed&view=operations")

    expect(page.get_by_role("table", name="Operations")).to_contain_text("sync")
    expect(page.get_by_role("table", name="Inner steps")).to_contain_text("25")


def store_routes(server, tenant):
    """Store two routes whose spans are both called GET, and a call with a long name and target."""
    for route in ("/cart", "/search"):
        start = time.time_ns() - 120 * SECOND
        root = span("GET", kind=SERVER, start=start, attributes={"http.request.method": "GET", "http.route": route})
        call = span("shop.ProductCatalogService/ListProducts", kind=CLIENT, parent=root, start=start)
        answer = span("list", kind=SERVER, parent=call, start=start)
        server.export(request({"web": [root, call], "product-catalog-reader": [answer]}), tenant)
    eventually(lambda: sum(row["requests"] for row in server.get_json("/api/v1/services", tenant)["services"]) == 4)


def test_calls_and_their_targets_are_complete_on_a_phone(server, session):
    store_routes(server, "phone")
    session.page.set_viewport_size({"width": 390, "height": 844})

    calls = session.open("/services/web?tenant=phone&view=operations").get_by_role("table", name="Outgoing calls")

    expect(calls).to_contain_text("→ product-catalog-reader")
    assert list_cut_texts(calls.locator("tbody")) == []


def test_call_outside_the_sample_does_not_look_like_one_without_a_target(server, session):
    store_routes(server, "sample")
    answer = {"calls": [], "is_sample": True, "meta": {"total": 0, "truncated": False}}
    session.page.route("**/call-targets?*", lambda route: route.fulfill(json=answer))

    page = session.open("/services/web?tenant=sample&view=operations")

    expect(page.get_by_role("table", name="Outgoing calls")).to_contain_text("target not sampled")
    expect(page.get_by_text("target not sampled")).to_have_count(1)


def test_panel_and_rule_from_a_chart_keep_the_names_of_requests(server, session):
    store_routes(server, "saved")
    page = session.open("/services/web?tenant=saved&view=operations")

    for chart in ("Requests per second", "Error rate", "Latency (p95)"):
        with page.expect_response("**/alerts/preview*") as preview:
            choose(page, f"Menu of {chart}", "Create alert")
        assert preview.value.ok
        assert "sum by (service, request)" in page.get_by_label("Query").input_value()
        page.get_by_role("button", name="Cancel").click()
    choose(page, "Menu of Error rate", "Add to dashboard")
    select(page, "Dashboard", "New dashboard")
    page.get_by_role("button", name="Add", exact=True).click()

    expect(page.get_by_role("figure", name="Error rate of web by operation")).to_contain_text("GET /search")


def test_request_with_errors_is_not_healthy_while_its_service_is_failing(server, session):
    now = time.time_ns()
    earlier = [span("buy", kind=SERVER, start=now - 1200 * SECOND) for _ in range(40)]
    recent = [span("buy", kind=SERVER, start=now - 30 * SECOND, error=number < 2) for number in range(17)]
    server.export(request({"checkout": earlier + recent}), "few")
    eventually(lambda: server.get_json("/api/v1/services", "few")["services"])

    page = session.open("/services/checkout?tenant=few")

    expect(page.get_by_role("region", name="Health")).to_contain_text("11.8% of 17 requests failed")
    expect(page.get_by_role("table", name="Operations")).to_contain_text("some errors 2 of 57 failed in this range")

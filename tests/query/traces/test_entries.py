"""The first server span of each trace in the results of a search."""

import pytest

from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

START = NOW - 600 * SECOND
REQUESTS = [
    ("GET /items/{id}", {"http.response.status_code": 200, "url.path": "/items/7"}, "GET /items/{id}", "HTTP 200"),
    ("HTTP POST", {"http.status_code": 502, "http.route": "/orders"}, "POST /orders", "HTTP 502"),
    ("GET", {"http.status_code": 404, "http.target": "/admin?key=secret"}, "GET /admin", "HTTP 404"),
    ("GET ^(.*)$", {"http.method": "GET", "http.route": "^(.*)$", "url.path": "/blog/"}, "GET /{}", ""),
    ("GET", {}, "GET", ""),
    ("shop.Cart/Add", {"rpc.grpc.status_code": 14}, "shop.Cart/Add", "gRPC 14"),
]


def entries(service, tenant, **parameters):
    answer = service.get("/api/v1/traces", {"entry": "true", **parameters}, tenant=tenant)
    return [trace["entry"] for trace in answer["traces"]]


def test_entry_has_route_and_status_code_of_first_server_span(service, tenant):
    spans = {"shopper": [], "web": [], "cart": []}
    for number, (name, attributes, _, _) in enumerate(REQUESTS):
        start = START - number * 47 * SECOND
        root = span("GET", kind=CLIENT, start=start, duration=30 * SECOND)
        first = span(name, kind=SERVER, parent=root, start=start + 15 * SECOND, attributes=attributes)
        spans["shopper"].append(root)
        spans["web"].append(first)
        spans["cart"].append(span("GET /cart", kind=SERVER, parent=first, start=start + 16 * SECOND))
    service.feed([request(spans)], tenant=tenant)

    assert entries(service, tenant) == [
        {"service": "web", "route": route, "status_code": code, "is_root": False} for _, _, route, code in REQUESTS
    ]
    assert entries(service, tenant, entry="false") == [None] * len(REQUESTS)


@pytest.mark.slow
def test_entry_changes_when_the_root_arrives_even_if_its_clock_is_ahead(service, tenant):
    root = span("GET /", kind=SERVER, start=START + MILLISECOND, duration=20 * 3600 * SECOND)
    child = span("GET /cart", kind=SERVER, parent=root, start=START)
    service.feed([request({"cart": [child], "jobs": [span("clean up", start=START - SECOND)]})], tenant=tenant)
    assert [entry and entry["route"] for entry in entries(service, tenant)] == ["GET /cart", None]

    service.feed([request({"web": [root]})], tenant=tenant)

    assert entries(service, tenant)[0] == {"service": "web", "route": "GET /", "status_code": "", "is_root": True}


@pytest.mark.slow
@pytest.mark.parametrize(("age", "expected"), [(2, {"gap", "unanswered"}), (30, {"gap"}), (90, set())])
def test_recent_trace_that_lacks_a_span_is_arriving(service, tenant, age, expected):
    start = NOW - age * SECOND
    gap, unanswered, whole = (span(name, kind=CLIENT, start=start) for name in ("gap", "unanswered", "whole"))
    orphan = span(kind=SERVER, parent=span(parent=gap), start=start)
    server = span(kind=SERVER, parent=whole, start=start)
    query = span(kind=CLIENT, parent=server, start=start, attributes={"db.system.name": "sqlite"})
    service.feed([request({"app": [gap, unanswered, whole], "web": [orphan, server, query]})], tenant=tenant)

    traces = service.get("/api/v1/traces", {"entry": "true"}, tenant=tenant)["traces"]

    assert {trace["root_operation"] for trace in traces if trace["arriving"]} == expected

"""The names, outcomes and durations of requests, and the sidecars and environments of services."""

import json
import re

import pytest

from tests.support import request_kinds as kinds
from tests.support.clock import NOW
from tests.support.spans import CLIENT, CONSUMER, MILLISECOND, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 5) * MINUTE
RANGE = {"from": START, "to": START + MINUTE}


@pytest.fixture
def get(service, tenant):
    return lambda path, **parameters: service.get(f"/api/v1/{path}", RANGE | parameters, tenant=tenant)


def count(get, **parameters):
    return {row["service"]: (row["requests"], row["errors"]) for row in get("services", **parameters)["services"]}


def query(service, tenant, text, label):
    parameters = {"query": f"sum by ({label}) (increase({text}[10m]))", "time": NOW / SECOND}
    rows = service.get("/prometheus/api/v1/query", parameters, tenant=tenant)["data"]["result"]
    return {row["metric"].get(label, ""): round(float(row["value"][1])) for row in rows}


def test_graphql_operation_names_its_request_and_fails_it(service, tenant, get):
    works = [kinds.graphql(START, True), kinds.graphql(START, False), kinds.graphql(START, False, "Search")]
    service.feed([request({"gateway": work.spans}) for work in works], tenant=tenant)

    rows = get("services/gateway/operations", by="request")["operations"]
    assert {row["operation"]: (row["requests"], row["errors"]) for row in rows} == {
        "query Menu": (2, 1),
        "query Search": (1, 0),
    }
    for selection in ({}, {"q": "duration > 0ns", "spans": "entry"}):
        (point,) = get("latency", service="gateway", total="true", **selection)["series"][0]["points"]
        assert (point["requests"], point["errors"]) == (3, 1)
    assert len(get("traces", q="kind = request and status = error")["traces"]) == 1
    # Tempo's metrics keep the status of the span.
    tempo = 'traces_spanmetrics_calls_total{span_name="POST /graphql"}'
    assert query(service, tenant, tempo, "status_code") == {"STATUS_CODE_UNSET": 3}


@pytest.mark.parametrize(
    ("name", "route", "expected"),
    [
        ("GET", "/orders/{id}", "GET /orders/{id}"),
        ("HTTP GET", "/orders", "GET /orders"),
        ("GET /orders/7", "/orders/{id}", "GET /orders/{id}"),
        ("GET /api/orders", "/orders", "GET /api/orders"),
        ("GET /about", "/*", "GET /about"),
        ("OrderController.show", "/orders", "OrderController.show"),
    ],
)
def test_route_names_a_request_whose_span_lacks_it(service, tenant, get, name, route, expected):
    item = span(name, kind=SERVER, start=START, attributes={"http.request.method": "GET", "http.route": route})
    service.feed([request({"web": [item]})], tenant=tenant)

    assert [row["operation"] for row in get("services/web/operations", by="request")["operations"]] == [expected]


REGEX_ROUTES = {
    r"^((?:[\w\-]+/)*)$": "/{}",
    r"^$": "/",
    r"^translate/(?P<path>[^/]+(/[^/]+){0,6})/(?P<id>\d+)/$": "/translate/{path}/{id}/",
    r"^pages/(?P<slug>[$\-_.+!*(),\w//]+)/$": "/pages/{slug}/",
    r"api/orders/(?P<pk>[^/.)]+)\.(?P<format>[a-z0-9]+)/?$": "/api/orders/{pk}.{format}/",
    r"^/files/\d{4}/(?<name>(a|(b))+)/.*\Z": "/files/{}/{name}/{}",
    r"^shop/<int:id>/": "/shop/<int:id>/",
    r"pages/(\d+)/": "/pages/{}/",
    "/(shop)/cart": "/(shop)/cart",
    "orders/<int:id>/": "orders/<int:id>/",
}


def test_routes_of_django_have_one_form(service, tenant, get):
    routes = {
        "/": "/",
        "basket/": "/basket/",
        "a/<int:id>/<slug>": "/a/{id}/{slug}",
        r"^b/<int:id>/(\d+)$": "/b/{id}/{}",
    }
    spans = [
        span(f"GET {route}", kind=SERVER, start=START, attributes={"http.request.method": "GET", "http.route": route})
        for route in routes
    ]
    service.feed([request({"web": spans}, scope="opentelemetry.instrumentation.django")], tenant=tenant)

    rows = get("services/web/operations", by="request")["operations"]
    assert {row["operation"] for row in rows} == {f"GET {route}" for route in routes.values()}
    assert len(get("traces", q='operation = "GET basket/"')["traces"]) == 1


@pytest.mark.parametrize("scope", ["opentelemetry.instrumentation.jinja2", "@opentelemetry/instrumentation-net"])
def test_templates_and_sockets_are_no_requests_beside_the_calls_of_a_script(service, tenant, get, scope):
    exports = [
        request({"script": [span(start=START)]}, scope=scope),
        request({"script": kinds.query(START, False).spans}),
    ]
    service.feed(exports, tenant=tenant)

    assert count(get) == {"script": (1, 0)}


def test_regular_expression_gives_a_readable_name_and_still_selects_its_request(service, tenant, get):
    def serve(route):
        attributes = {"http.request.method": "GET", "http.route": route}
        return span(f"GET {route}", kind=SERVER, start=START, attributes=attributes)

    service.feed([request({"web": list(map(serve, REGEX_ROUTES))})], tenant=tenant)

    rows = get("services/web/operations", by="request")["operations"]
    assert {row["operation"] for row in rows} == {f"GET {route}" for route in REGEX_ROUTES.values()}
    for route, readable in REGEX_ROUTES.items():
        old, new = json.dumps(f"GET {route}"), json.dumps(f"GET {readable}")
        pattern = json.dumps("GET " + re.escape(route))
        for matcher in (f"span_name={old}", f"request={old}", f"request=~{pattern}", f"request={new}"):
            selector = f"spanhouse_service_requests_total{{{matcher}}}"
            assert query(service, tenant, selector, "service") == {"web": 1}, matcher
        assert [get("traces", q=f"operation = {name}")["total"] for name in (old, new)] == [1, 1]


def test_nested_server_span_gives_its_route_to_the_request(service, tenant, get):
    outer = span("GET", kind=SERVER, start=START, attributes={"http.method": "GET"})
    nested = span("GET /cart", kind=SERVER, parent=outer, start=START, attributes={"http.route": "/cart"})
    service.feed([request({"web": [outer, nested]})], tenant=tenant)

    rows = get("services/web/operations", by="request")["operations"]
    assert [(row["operation"], row["requests"]) for row in rows] == [("GET /cart", 1)]


def test_poll_is_no_request_if_its_child_processes_the_message(service, tenant, get):
    def consume(name, operation="", **options):
        attributes = {"messaging.destination.name": "orders", "messaging.operation": operation} if operation else {}
        return span(name, kind=CONSUMER, start=START, attributes=attributes, **options)

    poll, bare_poll = consume("orders receive", "receive"), consume("recv")
    first, second = (consume("orders process", "process", parent=item, error=True) for item in (poll, bare_poll))
    exports = [
        request({"java": [poll, first], "pull": [consume("orders receive", "receive")]}),
        request(
            {"python": [consume("recv"), bare_poll, second]}, scope="opentelemetry.instrumentation.confluent_kafka"
        ),
    ]
    service.feed(exports, tenant=tenant)

    assert count(get) == {"java": (1, 1), "python": (1, 1), "pull": (1, 0)}


@pytest.mark.parametrize("attributes", [{"http.request.method": "CONNECT"}, {"http.long_running": "true"}])
def test_connection_of_signalr_has_no_latency(service, tenant, get, attributes):
    connection = span(kind=SERVER, start=START, duration=50 * SECOND, attributes=attributes)
    service.feed([request({"web": [connection, span(kind=SERVER, start=START, duration=MILLISECOND)]})], tenant=tenant)

    (row,) = get("services")["services"]
    assert (row["requests"], row["latency_ns"]["max"]) == (2, MILLISECOND)


def test_stream_is_a_request_without_latency(service, tenant, get):
    spans = [*kinds.websocket(START, True).spans, *kinds.http(START, False).spans]
    service.feed([request({"chat": spans, "push": kinds.websocket(START, False).spans})], tenant=tenant)

    for window in (RANGE, {"from": NOW - 3 * 86_400 * SECOND, "to": NOW}):
        answer = get("services", **window)
        rows = {row["service"]: row for row in answer["services"]}
        assert [rows["chat"][key] for key in ("requests", "errors", "apdex")] == [2, 1, 1]
        assert (rows["chat"]["latency_ns"]["max"], rows["push"]["latency_ns"]["p95"]) == (MILLISECOND, None)
        assert answer["meta"]["sampling"] is None
    for selection in ({}, {"group_by": "service,kind"}, {"exact": "true"}):
        series = get("latency", **{"total": "true", "group_by": "service"} | selection)["series"]
        points = {row["group"]["service"]: (row["points"][0]["requests"], row["points"][0]["max"]) for row in series}
        assert points == {"chat": (2, MILLISECOND), "push": (1, None)}
    assert sum(row["n"] for row in get("latency/heatmap", service="chat")["rows"]) == 1
    assert get("services/chat/versions")["versions"][0]["latency_ns"]["max"] == MILLISECOND
    assert query(service, tenant, "spanhouse_service_request_seconds_count", "service") == {"chat": 1, "push": 0}
    operations = {row["operation"]: row["latency_ns"]["max"] for row in get("services/chat/operations")["operations"]}
    assert operations["WS /chat"] == kinds.STREAM_DURATION


@pytest.mark.parametrize(
    ("scope", "requests"),
    [
        ("opentelemetry.instrumentation.jinja2", 1),
        ("@opentelemetry/instrumentation-fs", 1),
        ("io.opentelemetry.hibernate-6.0", 1),
        ("OpenTelemetry::Instrumentation::ActionView", 1),
        ("io.opentelemetry.spring-scheduling-3.1", 2),
        ("opentelemetry.instrumentation.click", 2),
        ("shop.network", 2),
    ],
)
def test_internal_span_without_a_parent_is_a_job_unless_a_library_made_it(service, tenant, get, scope, requests):
    exports = [request({"web": [span(start=START)]}, scope=scope), request({"web": kinds.http(START, False).spans})]
    service.feed(exports, tenant=tenant)

    assert count(get) == {"web": (requests, 0)}
    assert get("analyze", q="kind = request")["total"]["values"] == [requests]
    assert get("analyze", q="kind != request")["total"]["values"] == [2 - requests]
    assert get("analyze", q="kind in (client, request)")["total"]["values"] == [requests]
    assert sum(peer["requests"] for peer in get("topology")["nodes"]) == requests


def test_library_calls_stop_counting_with_the_first_request(service, tenant, get):
    service.feed([request({"web": kinds.query(START, True).spans})], tenant=tenant)
    assert count(get) == {"web": (1, 1)}

    service.feed([request({"web": kinds.http(START, False).spans})], tenant=tenant)
    assert count(get) == {"web": (1, 0)}


def test_requests_in_staging_replace_no_stand_in_of_production(service, tenant, get):
    def stand_ins():
        return {
            "cart.shop": [kinds.proxy_span("cart", SERVER, START, fails=True)],
            "sync": kinds.query(START, True).spans,
        }

    successors = {"cart": kinds.http(START, False).spans, "sync": kinds.http(START, False).spans}
    exports = [request(stand_ins(), environment=name) for name in ("production", "staging")]
    service.feed([*exports, request(successors, environment="staging")], tenant=tenant)

    for environment, expected in (("production", (1, 1)), ("staging", (1, 0)), ("", (2, 1))):
        assert count(get, environment=environment) == {"cart": expected, "sync": expected}
        for q, total in zip(("kind = request", "kind = request and status = error"), expected, strict=True):
            assert get("analyze", q=q, environment=environment)["total"]["values"] == [2 * total]
    assert query(service, tenant, "spanhouse_service_requests_total", "environment") == {"production": 2, "staging": 2}
    assert get("analyze", q="service != cart", group_by="service")["groups"][0]["keys"] == ["sync"]
    assert len(get("analyze", q="service != cart", group_by="service")["groups"]) == 1


def test_span_of_a_sidecar_without_its_workload_does_not_make_it_a_service(service, tenant, get):
    inbound = kinds.proxy_span("cart", SERVER, START)
    check = span("authorize", kind=CLIENT, parent=inbound, start=START, attributes={"component": "proxy"})
    handler = span("GET /cart", kind=SERVER, parent=inbound, start=START)
    service.feed([request({"cart.shop": [inbound, check], "cart": [handler]})], tenant=tenant)

    assert count(get) == {"cart": (1, 0)}


def test_real_name_with_the_placeholder_of_ids_is_found_without_a_warning(service, tenant, get):
    service.feed([request({"web": [span("findById(id)", kind=SERVER, start=START)]})], tenant=tenant)

    assert len(get("traces", operation="findById(id)")["traces"]) == 1
    parameters = {"query": 'spanhouse_service_spans_total{service="web", span_name="GET /"}', "time": NOW / SECOND}
    assert "warnings" not in service.get("/prometheus/api/v1/query", parameters, tenant=tenant)


def test_environment_keeps_the_meaning_of_a_filter_on_traces(service, tenant, get):
    root = span(kind=SERVER, start=START)
    child = span(kind=SERVER, parent=root, start=START, error=True)
    service.feed([request({"web": [root]}, environment="production"), request({"cart": [child]})], tenant=tenant)

    assert len(get("traces", q="{status = error}", environment="production")["traces"]) == 1


@pytest.mark.parametrize("suffix", ["", ".shop"])
@pytest.mark.parametrize("shares_segment", [False, True])
def test_sidecar_belongs_to_its_workload(service, tenant, get, suffix, shares_segment):
    gateway = kinds.proxy_span("edge", CLIENT, START, role="router")
    inbound = kinds.proxy_span("cart", SERVER, START, parent=gateway)
    handler = span("GET /cart", kind=SERVER, parent=inbound, start=START)
    without_application = kinds.proxy_span("price", SERVER, START, fails=True)
    proxies = {"edge.shop": [gateway], f"cart{suffix}": [inbound], f"price{suffix}": [without_application]}
    exports = [request(proxies), request({"cart": [handler]})]
    for segment in [exports] if shares_segment else [[export] for export in exports]:
        service.feed(segment, tenant=tenant)

    assert count(get) == {"edge.shop": (1, 0), "cart": (1, 0), "price": (1, 1)}
    assert count(get, sidecars="true") == {
        "edge.shop": (1, 0),
        "cart": (1, 0),
        f"cart{suffix}": (1, 0),
        f"price{suffix}": (1, 1),
    }
    for name in ("cart", "price", f"cart{suffix}", f"price{suffix}"):
        assert len(get(f"services/{name}/operations")["operations"]) == 1
        assert get("analyze", q=f'service = "{name}" and kind = request')["total"]["values"] == [1]
        assert len(get("traces", service=name)["traces"]) == 1
        for selection in ({}, {"exact": "true"}):
            assert get("latency", service=name, total="true", **selection)["series"][0]["points"][0]["requests"] == 1


def test_environment_selects_rollups_and_spans(service, tenant, get):
    def feed(environment, counts):
        spans = {name: [span(kind=SERVER, start=START) for _ in range(number)] for name, number in counts.items()}
        service.feed([request(spans, environment=environment)], tenant=tenant)

    feed("production", {"web": 1, "pay": 2})
    feed("staging", {"web": 4})
    answer = get("services", environment="production")
    assert (count(get, environment="production"), answer["meta"]["tier"]) == ({"web": (1, 0), "pay": (2, 0)}, "minute")

    feed("production", {"web": 8, "pay": 16})
    feed("staging", {"web": 32})

    assert count(get) == {"web": (45, 0), "pay": (18, 0)}
    assert count(get, environment="production", compare="true") == {"web": (9, 0), "pay": (18, 0)}
    for selection in ({}, {"exact": "true"}):
        assert get("latency", environment="staging", total="true", **selection)["series"][0]["n"] == 36
    requests = "spanhouse_service_requests_total"
    assert query(service, tenant, requests, "environment") == {"production": 27, "staging": 36}


def test_exemplars_of_requests_have_their_environment(service, tenant, get):
    work = kinds.graphql(START, True)
    service.feed([request({"gateway": work.spans}, environment="production")], tenant=tenant)

    selector = 'spanhouse_service_requests_total{environment="production", status_code="STATUS_CODE_ERROR"}'
    parameters = {"query": selector, "start": START / SECOND - 1, "end": NOW / SECOND}
    (series,) = service.get("/prometheus/api/v1/query_exemplars", parameters, tenant=tenant)["data"]

    assert [item["labels"]["span_id"] for item in series["exemplars"]] == [work.spans[0].span_id.hex()]

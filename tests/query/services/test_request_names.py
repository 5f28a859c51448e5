"""The name of a request selects its traces everywhere, and so does the name of its span."""

import json

import pytest
from spanhouse_alerting.files.simple_rule import SimpleRule

from tests.query.service import fresh_tenant
from tests.support import request_kinds as kinds
from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 4) * MINUTE
RANGE = {"from": START, "to": START + 2 * MINUTE}
SECONDS = {"start": RANGE["from"] // SECOND, "end": RANGE["to"] // SECOND}
REQUESTS = 40
REGEX = r"^orders/(?P<id>\d+)/$"
NAMES = ["GET /orders/{id}/", f"GET {REGEX}", "PUT /cart", "PUT", "query Menu", "POST /graphql"]


def serve(name, method, route, start):
    return span(name, kind=SERVER, start=start, attributes={"http.request.method": method, "http.route": route})


@pytest.fixture(scope="module")
def get(service):
    tenant, spans = fresh_tenant(), []
    for start in range(START, START + 2 * MINUTE, 2 * MINUTE // REQUESTS):
        spans += [serve(f"GET {REGEX}", "GET", REGEX, start), serve("PUT", "PUT", "/cart", start)]
        spans += kinds.graphql(start, False).spans
    service.feed([request({"web": spans})], tenant=tenant)
    return lambda path, parameters: service.get(path, parameters, tenant=tenant)


def test_list_of_traces_shows_the_names_of_the_service_page(get):
    operations = get("/api/v1/services/web/operations", RANGE | {"by": "request"})["operations"]
    traces = get("/api/v1/traces", RANGE | {"entry": "true"})["traces"]

    assert {row["operation"] for row in operations} == {trace["entry"]["route"] for trace in traces} == set(NAMES[::2])


@pytest.mark.parametrize("name", NAMES)
def test_name_selects_traces(get, name):
    def count(**parameters):
        return get("/api/v1/traces", RANGE | parameters | {"total": "exact"})["total"]

    text = json.dumps(name)
    filters = [f"operation = {text}", f"operation in ({text}, other)", f"kind = request and operation = {text}"]
    microseconds = {key: seconds * 10**6 for key, seconds in SECONDS.items()}
    jaeger = get("/api/traces", microseconds | {"service": "web", "operation": name, "limit": 100})["data"]
    tempo = get("/tempo/api/search", SECONDS | {"q": f"{{name = {text}}}", "limit": 100})["traces"]

    assert [count(operation=name), *(count(q=q) for q in filters), len(jaeger), len(tempo)] == [REQUESTS] * 6
    assert count(q=f"kind = request and operation != {text}") == 2 * REQUESTS


@pytest.mark.parametrize("name", NAMES)
def test_measurements_count_each_request_once(get, name):
    selection = RANGE | {"service": "web", "operation": name}
    for source in ({}, {"q": "duration > 0ns"}):  # rollups and spans
        (point,) = get("/api/v1/latency", selection | source | {"total": "true"})["series"][0]["points"]
        assert point["requests"] == REQUESTS
    assert get("/api/v1/analyze", selection | {"measure": "count", "group_by": "service"})["groups"][0]["values"] == [
        REQUESTS
    ]


@pytest.mark.parametrize("name", NAMES)
def test_rule_measures_the_requests(get, name):
    rule = SimpleRule(name="Traffic", measure="requests", service="web", operation=name, threshold=1, window="10m")

    (row,) = get("/prometheus/api/v1/query", {"query": rule.values, "time": NOW / SECOND})["data"]["result"]

    assert float(row["value"][1]) * 600 == pytest.approx(REQUESTS, rel=0.1)


@pytest.mark.parametrize("name", NAMES)
def test_explain_finds_the_requests(get, name):
    ranges = {"baseline_from": START, "baseline_to": START + MINUTE, "from": START + MINUTE, "to": START + 2 * MINUTE}

    answer = get("/api/v1/explain", ranges | {"service": "web", "operation": name})

    assert answer["verdict"] == "no_change"


def test_exemplars_have_the_name_of_their_request(get):
    query = 'spanhouse_service_request_seconds{request="PUT /cart"}'

    (series,) = get("/prometheus/api/v1/query_exemplars", SECONDS | {"query": query})["data"]

    assert (series["seriesLabels"]["request"], series["seriesLabels"]["span_name"]) == ("PUT /cart", "PUT")

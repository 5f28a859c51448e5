"""Parameters of the APIs of Tempo, Jaeger and Prometheus are used, or cause a warning."""

import json

import pytest
from spanhouse_query.http_api import streaming

from tests.query.compat.traces import NOW, START, shop_trace
from tests.support.spans import SECOND, request

pytestmark = pytest.mark.slow

TENANT = "compatible-parameters"
RANGE_OF_JAEGER = {"query.startTimeMin": START - SECOND, "query.startTimeMax": NOW}


@pytest.fixture(scope="module")
def get(service):
    trace = shop_trace()
    (failed,) = trace["cart"]
    failed.status.message, failed.trace_state = 'no "cart": {a,[b]}\\', "vendor=1"
    failed.events.add(name="retry", time_unix_nano=START)
    cart = request({"cart": [failed]}, version="2")
    scope = cart.resource_spans[0].scope_spans[0].scope
    scope.name, scope.version = "lib", "1.0"
    service.feed([request({"web": trace["web"]}), cart], tenant=TENANT)
    return lambda path, **parameters: service.get(path, parameters, tenant=TENANT)


@pytest.mark.parametrize(
    "q",
    [
        '{name="GET"}',
        '{name="GET" && span.x = }',
        '{name="GET" && ',
        '{name="GET"} | rate()',
        '{name="GET" && span.ht',
        '{name="GET" && .a = "b && .c = 1',
        '({name="GET"} | rate()) / ({name="other"} | rate()) * 100',
    ],
)
def test_query_selects_tags_and_values(get, q):
    scopes = get("/tempo/api/v2/search/tags", q=q)["scopes"]

    assert scopes[1:] == [{"name": "resource", "tags": ["service.name"]}]
    assert get("/tempo/api/search/tag/kind/values", q=q)["tagValues"] == ["client"]
    assert get("/tempo/api/search/tag/rootName/values", q=q)["tagValues"] == ["GET /"]


@pytest.mark.parametrize(
    ("name", "matching", "other"),
    [("minDuration", "1ms", "1s"), ("maxDuration", "1s", "1ms"), ("tags", "name=cart name=cart", "name=pay")],
)
def test_older_parameters_narrow_traceql(get, name, matching, other):
    assert get("/tempo/api/search", q="{status=error}", **{name: matching})["traces"]
    assert not get("/tempo/api/search", q="{status=error}", **{name: other})["traces"]


def test_max_series_makes_answer_partial(get):
    answer = get("/tempo/api/metrics/query_range", q="{} | rate() by(name)", maxSeries=2)

    assert (len(answer["series"]), answer["status"]) == (2, "PARTIAL")


def test_since_counts_from_now_if_the_end_is_later(get):
    answer = get("/tempo/api/metrics/query", q="{} | count_over_time()", since="2h", end=NOW // SECOND + 86_400)

    assert answer["series"][0]["value"] == 3


def test_jaeger_finds_each_tag_that_it_shows(get):
    (trace,) = get("/api/traces", service="cart")["data"]
    (span,) = (span for span in trace["spans"] if span["logs"])
    tags = [f"{tag['key']}:{tag['value']}" for tag in span["tags"] + span["logs"][0]["fields"] if tag["type"] != "bool"]

    assert len(tags) == 9
    assert get("/api/traces", service="cart", tag=tags)["data"]
    assert not get("/api/traces", service="cart", tag="otel.scope.name:other")["data"]


@pytest.mark.parametrize("min_streamed_bytes", [1, 1 << 20])
def test_jaeger_indents_on_request(service, get, monkeypatch, min_streamed_bytes):
    monkeypatch.setattr(streaming, "_MIN_STREAMED_BYTES", min_streamed_bytes)

    response = service.response("/api/traces", {"service": "cart", "prettyPrint": "true"}, tenant=TENANT)

    assert response.text == json.dumps(get("/api/traces", service="cart"), indent=4)


def test_trace_is_whole_with_hints_on_where_to_look(get):
    (trace,) = get("/tempo/api/search")["traces"]
    path = f"/tempo/api/traces/{trace['traceID']}"

    assert get(path, mode="blocks", blockStart="0" * 32, blockEnd="F" * 32) == get(path)


def test_prometheus_reports_limit_and_timings(get):
    query = 'vector(1) or label_replace(vector(2), "a", "b", "", "")'

    answer = get("/prometheus/api/v1/query", query=query, limit=1, stats="true")

    assert answer["warnings"] == ["PromQL warning: results truncated due to limit"]
    assert answer["data"]["stats"]["timings"]["execTotalTime"] > 0


@pytest.mark.parametrize(
    ("path", "query", "name"),
    [
        ("/tempo/api/metrics/query_range", {"q": "{} | rate()"}, "maxSeries"),
        ("/loki/api/v1/query_range", {"query": '{service_name="shop"}'}, "interval"),
    ],
)
def test_invalid_value_is_refused(service, path, query, name):
    response = service.response(path, query | {name: "all"}, tenant=TENANT)

    assert response.status_code == 400
    assert name in response.text


@pytest.mark.parametrize(
    ("path", "used", "ignored", "named"),
    [
        ("/tempo/api/search", {}, {"service.name": "other", "größe\n": "1"}, "service.name"),
        ("/tempo/api/search", {"tags": "name=cart"}, {"tags": "name=pay name=cart"}, "tags"),
        ("/tempo/api/metrics/query_range", {"q": "{} | rate()"}, {"instant": "true"}, "instant"),
        ("/api/v3/trace-summaries", RANGE_OF_JAEGER, {"query.pagination.pageSize": "1"}, "pageSize"),
    ],
)
def test_parameter_without_an_effect_causes_a_warning(service, get, path, used, ignored, named):
    expected = service.response(path, used, tenant=TENANT)
    response = service.response(path, used | ignored, tenant=TENANT)

    assert (response.status_code, expected.status_code) == (200, 200)
    assert response.json() | {"metrics": None} == expected.json() | {"metrics": None}
    assert named in response.headers["warning"]
    assert "warning" not in expected.headers

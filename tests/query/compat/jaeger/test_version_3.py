"""Version 3 of Jaeger's API over HTTP: traces as OTLP, other answers as in its gRPC service."""

from __future__ import annotations

import base64
from datetime import UTC, datetime

import pytest
from google.protobuf.json_format import ParseDict
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from tests.query.compat.traces import NOW, START, TRACE_ID, shop_trace
from tests.support.spans import MILLISECOND, SECOND, request, span

pytestmark = pytest.mark.slow


def instant(nanoseconds):
    return datetime.fromtimestamp(nanoseconds // SECOND, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


RANGE = {"query.startTimeMin": instant(START - SECOND), "query.startTimeMax": instant(NOW)}


@pytest.fixture(scope="module")
def shop(service):
    traces = [shop_trace(), shop_trace(b"\x05" * 16, start=START + SECOND)]
    service.feed(map(request, traces), tenant="shop")
    return service


def span_names(answer):
    """Return trace id and name of each span in an answer, which has to be valid OTLP."""
    assert list(answer) == ["result"]
    for resource_spans in answer["result"]["resourceSpans"]:
        for one in resource_spans["scopeSpans"][0]["spans"]:
            for name in {"traceId", "spanId", "parentSpanId"} & one.keys():
                one[name] = base64.b64encode(bytes.fromhex(one[name])).decode()
    return sorted(
        (one.trace_id.hex(), one.name)
        for resource_spans in ParseDict(answer["result"], TracesData()).resource_spans
        for scope_spans in resource_spans.scope_spans
        for one in scope_spans.spans
    )


def test_lists_services_operations_and_dependencies(shop):
    server = {"name": "GET /", "spanKind": "server"}
    operations = [{"name": "GET", "spanKind": "client"}, server]

    assert shop.get("/api/v3/services", tenant="shop") == {"services": ["cart", "web"]}
    assert shop.get("/api/v3/operations", {"service": "web"}, tenant="shop") == {"operations": operations}
    parameters = {"service": "web", "span_kind": "server"}
    assert shop.get("/api/v3/operations", parameters, tenant="shop") == {"operations": [server]}
    dependencies = shop.get("/api/v3/dependencies", tenant="shop")["dependencies"]
    assert {"parent": "web", "child": "cart", "callCount": 2} in dependencies


@pytest.mark.slow
@pytest.mark.parametrize(("name", "children"), [("cart", ["cart"]), ("other", [])])
def test_version_1_selects_dependencies_of_a_service(shop, name, children):
    edges = shop.get("/api/dependencies", {"service": name}, tenant="shop")["data"]

    assert [edge["child"] for edge in edges] == children


def test_services_need_a_valid_span(service, tenant):
    invalid = span(trace_id=b"\x12\x34")
    service.feed([request({"ghost": [invalid], "web": [span(), invalid]})], tenant=tenant)

    assert service.get("/api/v3/services", tenant=tenant) == {"services": ["web"]}
    assert service.get("/api/services", tenant=tenant)["data"] == ["web"]


def test_search_works_without_a_service(shop):
    capabilities = shop.get("/api/v3/capabilities", tenant="shop")

    assert capabilities["search"].items() >= {"withoutServiceName": True, "sameSpanConjunction": True}.items()
    assert len(shop.get("/api/v3/trace-summaries", RANGE, tenant="shop")["summaries"]) == 2


def test_trace_is_otlp(shop):
    assert span_names(shop.get(f"/api/v3/traces/{TRACE_ID.hex()}", tenant="shop")) == [
        (TRACE_ID.hex(), "GET"),
        (TRACE_ID.hex(), "GET /"),
        (TRACE_ID.hex(), "GET /cart"),
    ]


@pytest.mark.parametrize(
    ("conditions", "traces"),
    [
        ({"query.serviceName": "web"}, 2),
        ({"query.serviceName": "web", "query.searchDepth": 0}, 2),
        ({"query.service_name": "web", "query.num_traces": 1}, 1),
        ({"query.serviceName": "cart", "query.attributes": '{"http.route":"/cart"}', "query.searchDepth": 1}, 1),
        ({"query.operationName": "GET /cart", "query.durationMin": "40ms"}, 2),
    ],
)
def test_search_answers_whole_traces_as_otlp(shop, conditions, traces):
    names = span_names(shop.get("/api/v3/traces", {**RANGE, **conditions}, tenant="shop"))

    assert len(names) == 3 * traces
    assert len({trace_id for trace_id, _ in names}) == traces


def test_summary_counts_spans_by_service(shop):
    conditions = {**RANGE, "query.service_name": "cart", "query.num_traces": 1}

    assert shop.get("/api/v3/trace-summaries", conditions, tenant="shop")["summaries"] == [
        {
            "traceId": "05" * 16,
            "rootServiceName": "web",
            "rootOperationName": "GET /",
            "minStartTimeUnixNano": str(START + SECOND),
            "maxEndTimeUnixNano": str(START + SECOND + 90 * MILLISECOND),
            "spanCount": 3,
            "errorSpanCount": 1,
            "orphanSpanCount": 0,
            "services": [
                {"name": "cart", "spanCount": 1, "errorSpanCount": 1},
                {"name": "web", "spanCount": 2, "errorSpanCount": 0},
            ],
        }
    ]


def test_search_without_matches_has_no_summaries(shop):
    answer = shop.get("/api/v3/trace-summaries", {**RANGE, "query.serviceName": "x"}, tenant="shop")

    assert answer == {"summaries": []}


def test_summary_counts_spans_without_their_parent(service, tenant):
    service.feed([request({"web": [span(start=START, parent=b"\x01" * 8)]})], tenant=tenant)

    (summary,) = service.get("/api/v3/trace-summaries", RANGE, tenant=tenant)["summaries"]

    assert summary["orphanSpanCount"] == summary["spanCount"] == 1


@pytest.mark.parametrize(
    ("path", "conditions", "status", "message"),
    [
        ("traces/ff", {}, 404, "No traces found"),
        ("traces", {**RANGE, "query.serviceName": "nobody"}, 404, "No traces found"),
        ("traces", {"query.serviceName": "web"}, 400, "query.startTimeMin is required"),
        ("operations", {}, 400, "service is required"),
    ],
)
def test_error_has_the_format_of_jaegers_gateway(shop, path, conditions, status, message):
    response = shop.response(f"/api/v3/{path}", conditions, tenant="shop")

    assert response.status_code == status
    assert response.json() == {"error": {"httpCode": status, "message": message}}

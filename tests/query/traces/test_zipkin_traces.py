"""Traces from Zipkin's reporters give the same answers, however their records are divided into requests."""

from __future__ import annotations

import json

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.zipkin_json import request_from_zipkin
from spanhouse_collector.transports.zipkin_records import RecentSpans

from tests.query.edge_rollup import correct
from tests.query.service import fresh_tenant
from tests.support.clock import NOW

START = (NOW // 10**9 // 60 - 3) * 60 * 10**6
TRACE_ID = "c4" * 16
PATH = f"/api/v1/traces/{TRACE_ID}"


def record(span_id, parent_id, service, name, kind=None, start=None, duration=None, **members):
    ids = {"traceId": TRACE_ID, "id": span_id, "parentId": parent_id}
    times = {} if start is None else {"timestamp": START + start, "duration": duration}
    return {**ids, "localEndpoint": {"serviceName": service}, "name": name, "kind": kind, **times, **members}


ROOT = record("a1", None, "edge", "checkout", "SERVER", 0, 9000, shared=True)
CLIENT = record("b2", "a1", "edge", "post", "CLIENT", 100, 8000)
SERVER = record("b2", "a1", "billing", "charge", "SERVER", 200, 7000, shared=True, tags={"card": "visa"})
QUERY = record(
    "c3",
    "b2",
    "billing",
    "insert",
    "CLIENT",
    300,
    50,
    tags={"sql.query": "x"},
    remoteEndpoint={"serviceName": "billing"},
)
PART = record("b2", "a1", "billing", None, tags={"retries": "2"})
EVENT = {"traceId": TRACE_ID, "id": "a1", "annotations": [{"timestamp": START + 8500, "value": "flushed"}]}
REQUESTS = {
    "together": [[PART, EVENT, QUERY, SERVER, CLIENT, ROOT]],
    "parents first": [[ROOT], [CLIENT], [SERVER], [QUERY], [PART], [EVENT]],
    "part first": [[CLIENT, ROOT, EVENT], [PART], [QUERY, SERVER]],
    "part alone": [[PART], [CLIENT, ROOT, EVENT, QUERY, SERVER]],
    "children first": [[QUERY], [SERVER], [PART], [CLIENT], [ROOT], [EVENT]],
}


def send(service, requests):
    """Store each request in a segment of its own, and return the tenant."""
    tenant, recent = fresh_tenant(), RecentSpans()
    for records in requests:
        body = request_from_zipkin(json.dumps(records).encode(), Repairs(), recent)
        service.feed([ExportTraceServiceRequest.FromString(body)], tenant=tenant)
    return tenant


@pytest.fixture(scope="module")
def tenants(service):
    return {name: send(service, requests) for name, requests in REQUESTS.items()}


def otlp_spans(document):
    return [
        span for resource in document["resourceSpans"] for scope in resource["scopeSpans"] for span in scope["spans"]
    ]


def parent_names(columns):
    names = dict(zip(columns["id"], columns["name"], strict=True))
    return [(name, names.get(parent, parent)) for name, parent in zip(columns["name"], columns["parent"], strict=True)]


@pytest.mark.slow
@pytest.mark.parametrize("order", REQUESTS)
def test_trace_has_each_span_once_with_its_parts(service, tenants, order):
    columns = service.get(PATH, {"view": "columns"}, tenant=tenants[order])
    assert parent_names(columns) == [("checkout", ""), ("post", "checkout"), ("charge", "post"), ("insert", "charge")]

    spans = {span["name"]: span for span in otlp_spans(service.get(PATH, tenant=tenants[order]))}
    assert {attribute["key"] for attribute in spans["charge"]["attributes"]} == {"card", "retries"}
    assert [event["name"] for event in spans["checkout"]["events"]] == ["flushed"]
    for span in spans.values():
        assert otlp_spans(service.get(PATH, {"span": span["spanId"]}, tenant=tenants[order])) == [span]


@pytest.mark.slow
@pytest.mark.parametrize("view", ["columns", "otlp"])
def test_pages_have_the_merged_spans(service, tenants, view):
    names, parameters = [], {"limit": 2, "view": view}
    while True:
        response = service.response(PATH, parameters, tenant=tenants["children first"])
        names += response.json()["name"] if view == "columns" else [s["name"] for s in otlp_spans(response.json())]
        if "Spanhouse-Cursor" not in response.headers:
            break
        parameters["cursor"] = response.headers["Spanhouse-Cursor"]
    assert names == ["checkout", "post", "charge", "insert"]


@pytest.mark.slow
@pytest.mark.parametrize("order", REQUESTS)
def test_parts_neither_stretch_the_trace_nor_count_as_requests(service, tenants, order):
    (trace,) = service.get("/api/v1/traces", tenant=tenants[order])["traces"]
    assert (trace["duration_ns"], trace["root_missing"], trace["services"]) == (9_000_000, False, ["billing", "edge"])

    services = service.get("/api/v1/services", tenant=tenants[order])["services"]
    assert {row["service"]: row["requests"] for row in services} == {"edge": 1, "billing": 1}


@pytest.mark.slow
@pytest.mark.parametrize("order", REQUESTS)
def test_map_has_each_call_once(service, tenants, order):
    edges = service.get("/api/v1/service-map", tenant=tenants[order])["edges"]

    assert sorted((edge["client"], edge["server"], edge["connection"], edge["calls"]) for edge in edges) == [
        ("billing", "billing", "database", 1),
        ("edge", "billing", "rpc", 1),
        ("user", "edge", "rpc", 1),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("order", REQUESTS)
def test_analysis_does_not_depend_on_the_requests(service, tenants, order):
    expected = service.get(f"{PATH}/analysis", tenant=tenants["together"]) | {"meta": None}

    assert service.get(f"{PATH}/analysis", tenant=tenants[order]) | {"meta": None} == expected


@pytest.mark.slow
@pytest.mark.parametrize("position", range(4))
@pytest.mark.parametrize("failed", [ROOT, CLIENT, SERVER], ids=["root", "client", "server"])
def test_error_tag_in_a_request_of_its_own_fails_its_span(service, failed, position):
    part = record(failed["id"], failed["parentId"], failed["localEndpoint"]["serviceName"], None, tags={"error": "x"})
    requests = [[SERVER], [ROOT], [CLIENT]]
    requests.insert(position, [part])
    tenant = send(service, requests)

    correct(service)

    services = service.get("/api/v1/services", tenant=tenant)["services"]
    assert {row["service"]: row["errors"] for row in services} == {"edge": failed is ROOT, "billing": failed is SERVER}
    edges = service.get("/api/v1/service-map", tenant=tenant)["edges"]
    assert {row["server"]: row["errors"] for row in edges} == {"edge": failed is ROOT, "billing": failed is not ROOT}


@pytest.mark.slow
def test_error_tag_of_a_nested_server_fails_the_outer_request(service):
    inner = record("d4", "a1", "edge", "GET /inner", "SERVER", 100, 8000)
    tenant = send(service, [[ROOT, inner], [record("d4", "a1", "edge", None, tags={"error": "x"})]])

    correct(service)

    (row,) = service.get("/api/v1/services", tenant=tenant)["services"]
    assert (row["requests"], row["errors"]) == (1, 1)


@pytest.mark.slow
def test_part_that_arrives_between_its_parent_and_its_span_is_merged(service):
    tenant = send(service, [[ROOT], [record("b2", "a1", "edge", None, tags={"early": "yes"})], [CLIENT]])

    _, client = otlp_spans(service.get(PATH, tenant=tenant))
    assert (client["name"], [attribute["key"] for attribute in client["attributes"]]) == ("post", ["early"])


@pytest.mark.slow
def test_server_that_arrives_before_its_root_client_becomes_its_child(service):
    tenant = send(service, [[QUERY, {**SERVER, "parentId": None}], [{**CLIENT, "parentId": None}]])

    columns = service.get(PATH, {"view": "columns"}, tenant=tenant)
    assert parent_names(columns) == [("post", ""), ("charge", "post"), ("insert", "charge")]

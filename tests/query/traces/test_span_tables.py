"""Traces in the table of spans and in the cache."""

from __future__ import annotations

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from spanhouse_query.internal_telemetry.endpoints import STATUS_SQL

from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

START = NOW - 60 * SECOND


def span_names(service, tenant, trace_id):
    """Return the names of a trace's spans, which must be the same in all formats."""
    otlp = service.get(f"/api/v1/traces/{trace_id.hex()}", tenant=tenant)
    columns = service.get(f"/api/v1/traces/{trace_id.hex()}", {"view": "columns"}, tenant=tenant)
    (jaeger,) = service.get(f"/api/traces/{trace_id.hex()}", tenant=tenant)["data"]
    scopes = [scope for resource in otlp["resourceSpans"] for scope in resource["scopeSpans"]]
    assert [item["name"] for scope in scopes for item in scope["spans"]] == columns["name"]
    assert [item["operationName"] for item in jaeger["spans"]] == columns["name"]
    return columns["name"]


def test_trace_grows_when_spans_arrive(service, tenant):
    root = span("root", kind=SERVER, start=START)
    early, late = (span(name, parent=root, start=START + n * SECOND) for n, name in ((1, "early"), (30, "late")))

    service.feed([request({"web": [root]})], tenant=tenant)
    assert span_names(service, tenant, root.trace_id) == ["root"]
    service.feed([request({"web": [late]})], tenant=tenant)
    assert span_names(service, tenant, root.trace_id) == ["root", "late"]
    service.feed([request({"web": [early]})], tenant=tenant)

    assert span_names(service, tenant, root.trace_id) == ["root", "early", "late"]


def test_first_events_links_and_scope_attributes_of_a_tenant_are_read(service, tenant):
    exports = [request({"web": [span(start=START)]}) for _ in range(4)]
    scopes = [export.resource_spans[0].scope_spans[0] for export in exports]
    scopes[1].spans[0].events.add(name="retry", time_unix_nano=START)
    scopes[2].spans[0].links.add(trace_id=b"\xff" * 16, span_id=b"\xfe" * 8)
    scopes[3].scope.attributes.extend(key_values({"library": "web"}))
    service.feed(exports, tenant=tenant)

    for scope in scopes:
        headers = {"Accept": "application/x-protobuf", "X-Scope-OrgID": tenant}
        response = service.client.get(f"/api/v1/traces/{scope.spans[0].trace_id.hex()}", headers=headers)
        (stored,) = TracesData.FromString(response.content).resource_spans[0].scope_spans
        assert stored.scope.attributes == scope.scope.attributes
        assert (stored.spans[0].events, stored.spans[0].links) == (scope.spans[0].events, scope.spans[0].links)


def test_search_relates_spans_of_different_segments(service, tenant):
    root = span("root", kind=SERVER, start=START)
    child = span("child", parent=root, start=START + SECOND, error=True)
    service.feed([request({"web": [root]})], tenant=tenant)
    service.feed([request({"cart": [child]})], tenant=tenant)

    for q in ('service = "web"', 'service = "cart"', '{service = "web"} > {status = error}'):
        (summary,) = service.get("/api/v1/traces", {"q": q}, tenant=tenant)["traces"]
        assert (summary["spans"], summary["services"]) == (2, ["cart", "web"])


def test_search_combines_cached_and_new_traces(service, tenant):
    first, second = span("first", start=START), span("second", start=START + SECOND)
    service.feed([request({"web": [first]})], tenant=tenant)
    span_names(service, tenant, first.trace_id)
    service.feed([request({"web": [second]})], tenant=tenant)

    traces = service.get("/api/traces", {"service": "web"}, tenant=tenant)["data"]

    assert [[item["operationName"] for item in trace["spans"]] for trace in traces] == [["second"], ["first"]]


def test_tenants_do_not_share_cached_traces(service, tenant):
    own = span("own", start=START)
    service.feed([request({"web": [own]})], tenant=tenant)
    service.feed([request({"web": [span("other", trace_id=own.trace_id, start=START)]})], tenant=f"{tenant}-2")

    assert span_names(service, tenant, own.trace_id) == ["own"]
    assert span_names(service, f"{tenant}-2", own.trace_id) == ["other"]


def test_status_counts_spans_without_reading_them(service, tenant):
    (before,) = service.store.rows(STATUS_SQL)
    for offset in (0, 1):
        spans = [span(trace_id=b"\1" * 16, start=START + 50 * SECOND + offset) for _ in range(500)]
        service.feed([request({"web": spans})], tenant=tenant)

    result = service.client.portal.call(service.store.queries.rows, STATUS_SQL)

    assert (result.rows[0]["spans"], result.rows[0]["newest"]) == (before["spans"] + 1000, START + 50 * SECOND + 1)
    assert result.rows_read < 500


@pytest.mark.parametrize("q", ['service = "web"', "{} > {}", "{} >> {}", "{} ~ {}"])
def test_sorted_search_does_not_read_spans_outside_its_range(service, tenant, q):
    service.feed([request({"web": [span(start=START) for _ in range(100)]})], tenant=tenant)
    year_2020 = {"from": "2020-01-01T00:00:00Z", "to": "2020-01-02T00:00:00Z"}

    answer = service.get("/api/v1/traces", {**year_2020, "q": q, "sort": "duration"}, tenant=tenant)

    assert answer["meta"]["rows_read"] < 100

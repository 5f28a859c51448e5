from __future__ import annotations

import json
import time
from importlib.metadata import version

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from prometheus_client import CollectorRegistry, Counter
from prometheus_client.parser import text_string_to_metric_families
from spanhouse_query import QueryConfig, create_app
from spanhouse_storage.versions import SCHEMA_VERSION
from starlette.testclient import TestClient

from tests.query.service import Service
from tests.support.spans import CLIENT, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

INGEST = {"traces": {"accepted_spans": 3}}

# For tests whose result does not depend on the engine.
on_one_engine = pytest.mark.parametrize("store_config", ["embedded"], indirect=True)


@pytest.fixture
def observed_service(store, tmp_path):
    """Run the service on each engine, as in a process with a collector."""
    registry = CollectorRegistry()
    Counter("spanhouse_ingest_spans_total", "Spans.", registry=registry).inc(3)
    settings = QueryConfig(otlp_http="http://127.0.0.1:14318", otlp_grpc="127.0.0.1:14317")
    app = create_app(store, registry=registry, ingest=lambda: INGEST, settings=settings)
    with TestClient(app) as client:
        yield Service(store, client, tmp_path)


def example_spans():
    """Return the spans of a call from web to cart, a minute ago."""
    start = time.time_ns() - 60 * SECOND
    server = span("GET <b>", kind=SERVER, start=start, duration=SECOND)
    client = span("call", parent=server, kind=CLIENT, start=start, duration=SECOND // 2)
    callee = span("GET", parent=client, kind=SERVER, start=start, duration=SECOND // 4, error=True)
    return {"web": [server, client], "cart & co": [callee]}


def test_endpoints_work_on_each_engine(observed_service):
    spans = example_spans()
    observed_service.feed([request(spans)], tenant="default")
    trace_id = spans["web"][0].trace_id.hex()

    services = observed_service.get("/api/v1/services")["services"]
    entry, edge = observed_service.get("/api/v1/service-map")["edges"]
    (grouped,) = observed_service.get("/api/v1/service-map", {"group_by": "service.name", "min_calls": 1})["edges"][1:]
    (overall,) = observed_service.get("/api/v1/edges/web/cart%20%26%20co")["series"]
    (found,) = observed_service.get("/api/v1/traces", {"q": 'service =~ "&" and status = error'})["traces"]
    (series,) = observed_service.get("/api/v1/latency", {"q": "kind = client"})["series"]
    document = observed_service.get(f"/api/v1/traces/{trace_id}")
    protobuf = observed_service.response(f"/api/v1/traces/{trace_id}", accept="application/x-protobuf")

    assert [item["service"] for item in services] == ["web", "cart & co"]
    assert (entry["client"], entry["server"], entry["client_type"]) == ("user", "web", "user")
    assert (edge["client"], edge["server"], edge["calls"], edge["errors"]) == ("web", "cart & co", 1, 1)
    assert (grouped["calls"], grouped["client_ns"]) == (1, edge["client_ns"])
    assert (overall["calls"], overall["client_ns"]) == (1, edge["client_ns"])
    assert (found["trace_id"], found["spans"]) == (trace_id, 3)
    assert (series["n"], len(document["resourceSpans"])) == (1, 2)
    assert b"cart & co" in protobuf.content
    assert observed_service.get("/readyz") == {"status": "ok"}


def test_status_has_contents_of_store_and_collector(observed_service):
    empty = observed_service.get("/api/v1/status")
    spans = example_spans()
    observed_service.feed([request(spans)], tenant="default")

    full = observed_service.get("/api/v1/status")

    assert (empty["store"]["spans"], empty["store"]["newest_span"]) == (0, None)
    assert (full["store"]["spans"], full["store"]["traces"]) == (3, 1)
    assert (full["version"], full["store"]["schema_version"]) == (version("spanhouse"), SCHEMA_VERSION)
    assert full["store"]["newest_span"] == str(spans["web"][0].start_time_unix_nano)
    assert full["store"]["bytes_on_disk"] > 0
    assert full["ingest"] == INGEST


def test_service_is_not_ready_without_schema(empty_store):
    with TestClient(create_app(empty_store, registry=CollectorRegistry())) as client:
        response = client.get("/readyz")

        assert (response.status_code, response.json()["type"]) == (503, "schema")
        assert "spanhouse migrate" in response.json()["detail"]
        assert client.get("/healthz").status_code == 200


@on_one_engine
def test_requests_are_counted(observed_service):
    observed_service.get("/api/v1/services")
    observed_service.response("/api/v1/services", {"x": "1"})
    observed_service.get("/api/v1/services/a/operations")

    families = text_string_to_metric_families(observed_service.response("/metrics").text)
    samples = {(item.name, *sorted(item.labels.items())): item.value for family in families for item in family.samples}

    counted = "spanhouse_query_requests_total"
    services = ("route", "/api/v1/services")
    assert samples[counted, services, ("status", "200")] == 1
    assert samples[counted, services, ("status", "400")] == 1
    assert samples[counted, ("route", "/api/v1/services/{service}/operations"), ("status", "200")] == 1
    assert samples["spanhouse_query_request_duration_seconds_count", services] == 2
    assert samples[("spanhouse_ingest_spans_total",)] == 3


@on_one_engine
def test_only_large_responses_are_compressed(observed_service):
    large = observed_service.client.get("/openapi.json", headers={"Accept-Encoding": "gzip"})
    small = observed_service.client.get("/healthz", headers={"Accept-Encoding": "gzip"})
    plain = observed_service.client.get("/openapi.json", headers={"Accept-Encoding": "identity"})

    assert large.headers["content-encoding"] == "gzip"
    assert "content-encoding" not in small.headers
    assert "content-encoding" not in plain.headers
    assert large.json() == plain.json()


@pytest.fixture
def exporter(monkeypatch):
    """Record the spans of the service with a separate provider, because a process can set a global one only once."""
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    for module in ("internal_telemetry.tracing", "store_access.reader"):
        monkeypatch.setattr(f"spanhouse_query.{module}.tracer", provider.get_tracer("spanhouse_query"))
    yield exporter
    provider.shutdown()


@on_one_engine
def test_request_continues_trace_of_the_client(observed_service, exporter):
    parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

    observed_service.client.get("/api/v1/services?from=now-5m", headers={"traceparent": parent})
    observed_service.client.get("/healthz", headers={"traceparent": parent})

    spans = exporter.get_finished_spans()
    server = spans[-1]
    assert [item.name for item in spans] == [*["SELECT"] * 4, "GET /api/v1/services"]
    assert server.kind is trace.SpanKind.SERVER
    assert server.parent is not None
    assert f"{server.parent.span_id:016x}" == "b7ad6b7169203331"
    assert server.attributes is not None
    assert (server.attributes["http.route"], server.attributes["http.response.status_code"]) == (
        "/api/v1/services",
        200,
    )
    assert [item.parent.span_id for item in spans[:-1] if item.parent] == [server.context.span_id] * 4


NAMES = ["it's", 'a "b"', "back\\slash", "\\N", "tab\tnew\nline", "é😀", "{x:String}", "%s", "\x00nul\x00"]


def test_service_name_may_have_any_characters(observed_service):
    observed_service.feed([request({name: [span(kind=SERVER)] for name in NAMES})], tenant="default")

    for name in NAMES:
        assert observed_service.get("/api/v1/traces", {"service": name})["total"] == 1
        assert observed_service.get("/api/v1/traces", {"q": f"service in ({json.dumps(name)})"})["total"] == 1
        assert [series["n"] for series in observed_service.get("/api/v1/latency", {"service": name})["series"]] == [1]


def test_ids_with_any_bytes_may_exceed_the_length_of_a_parameter(observed_service):
    start = time.time_ns() - 60 * SECOND
    trace_ids = [bytes([number % 256]) * 13 + (number + 1).to_bytes(3, "little") for number in range(1_200)]
    spans = [span(trace_id=trace_id, start=start - age * 1000) for age, trace_id in enumerate(trace_ids)]
    observed_service.feed([request({"web": spans})], tenant="default")

    complete = observed_service.get("/api/traces", {"service": "web", "limit": 1000})["data"]
    summaries = observed_service.get("/api/v1/traces", {"limit": 1000})["traces"]

    expected = [trace_id.hex() for trace_id in trace_ids[:1000]]
    assert [trace["traceID"] for trace in complete] == [trace["trace_id"] for trace in summaries] == expected

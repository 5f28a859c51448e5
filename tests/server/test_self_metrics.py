import gzip
import logging
import ssl
from contextlib import asynccontextmanager

import pytest
import trustme
from prometheus_client import CollectorRegistry, Counter
from spanhouse_server.internal_telemetry.http_endpoint import ExportError, HttpEndpoint
from spanhouse_server.internal_telemetry.self_metrics import SelfMetrics

from tests.alerting.delivery.recipients import http_recipient
from tests.demo.otlp_sink import otlp_sink
from tests.support.command import FAST_SPAN_EXPORT, running_server
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_port
from tests.support.spans import request, span

PROTOBUF = {"Content-Type": "application/x-protobuf"}


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def shared_sink():
    with otlp_sink() as sink:
        yield sink


@pytest.fixture
def sink(shared_sink):
    """Return an empty endpoint that accepts all metrics."""
    shared_sink.metrics_status = 200
    shared_sink.metrics.clear()
    return shared_sink


@asynccontextmanager
async def exporting(registry, endpoint, interval=0.05):
    self_metrics = SelfMetrics.start(registry, endpoint, interval, service="spanhouse", version="1")
    assert self_metrics is not None
    try:
        yield
    finally:
        await self_metrics.stop()


def value_of(message, name):
    (resource,) = message.resource_metrics
    (scope,) = resource.scope_metrics
    (metric,) = [metric for metric in scope.metrics if metric.name == name]
    return sum(point.as_double for point in (*metric.sum.data_points, *metric.gauge.data_points))


def registry_with_counter(value):
    registry = CollectorRegistry()
    Counter("requests", "Requests.", registry=registry).inc(value)
    return registry


@pytest.mark.slow
def test_running_server_exports_its_metrics(tmp_path, sink):
    body = request({"web": [span(), span()]}).SerializeToString()
    endpoint = f"--self-metrics-endpoint={sink.http_url}"
    with running_server("up", tmp_path / "data", endpoint, "--self-metrics-interval=1s") as server:
        server.post("/v1/traces", body, PROTOBUF)
        eventually(lambda: bool(sink.metrics) and value_of(sink.metrics[-1], "spanhouse_spans_stored_total") == 2)
        assert server.stop() == 0

    (resource,) = sink.metrics[-1].resource_metrics
    attributes = {attribute.key: attribute.value.string_value for attribute in resource.resource.attributes}
    assert attributes["service.name"] == "spanhouse"
    assert set(attributes) == {"service.name", "service.version", "service.instance.id"}
    assert value_of(sink.metrics[-1], "process_resident_memory_bytes") > 1 << 20
    assert value_of(sink.metrics[-1], "spanhouse_build_info") == 1


@pytest.mark.anyio
async def test_metrics_are_exported_at_the_end(sink):
    async with exporting(registry_with_counter(5), sink.http_url, interval=3600):
        assert sink.metrics == []

    assert [value_of(message, "requests_total") for message in sink.metrics] == [5]


@pytest.mark.slow
@pytest.mark.anyio
async def test_requests_have_headers_from_the_environment(sink, monkeypatch):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20key")
    async with exporting(registry_with_counter(1), sink.http_url):
        eventually(lambda: sink.metrics or None)

    headers = {name.lower(): value for name, value in sink.metrics_headers.items()}
    assert headers["authorization"] == "Bearer key"
    assert (headers["content-encoding"], headers["content-type"]) == ("gzip", "application/x-protobuf")


@pytest.mark.slow
@pytest.mark.anyio
@pytest.mark.parametrize("status", [302, 404, 503])
async def test_failing_export_is_logged_once_and_retried(sink, caplog, status):
    caplog.set_level(logging.INFO, logger="spanhouse")
    sink.metrics_status = status
    async with exporting(registry_with_counter(1), sink.http_url):
        eventually(lambda: "cannot export" in caplog.text)
        sink.metrics_status = 200
        eventually(lambda: "again" in caplog.text)

    assert [record.levelname for record in caplog.records] == ["WARNING", "INFO"]
    assert str(status) in caplog.text


@pytest.mark.anyio
async def test_unreachable_endpoint_is_logged_once(caplog):
    endpoint = f"http://127.0.0.1:{free_port()}"
    async with exporting(registry_with_counter(1), endpoint):
        eventually(lambda: "Connection refused" in caplog.text)

    assert f"to {endpoint}/v1/metrics" in caplog.text
    assert len(caplog.records) == 1


@pytest.mark.anyio
async def test_invalid_environment_variable_disables_the_export(sink, monkeypatch, caplog):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", "/nowhere.pem")

    assert SelfMetrics.start(registry_with_counter(1), sink.http_url, 1, service="spanhouse", version="1") is None
    assert "cannot export Spanhouse's own metrics" in caplog.text


@pytest.mark.slow
def test_running_server_exports_its_traces(tmp_path):
    with http_recipient() as endpoint:
        variables = {"SPANHOUSE_SELF_TRACING_ENDPOINT": f"{endpoint.url}/", "OTEL_EXPORTER_OTLP_HEADERS": "x-key=7"}
        with running_server("up", tmp_path / "data", **variables, **FAST_SPAN_EXPORT) as server:
            server.get("/api/v1/services")
            eventually(lambda: any(b"/api/v1/services" in gzip.decompress(sent.body) for sent in endpoint.requests))

    assert {(sent.path, sent.headers["X-Key"]) for sent in endpoint.requests} == {("/v1/traces", "7")}


def test_variables_of_a_signal_select_certificates_and_compression(tmp_path, monkeypatch):
    authority, tls = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(tls)
    authority.configure_trust(tls)
    tls.verify_mode = ssl.CERT_REQUIRED
    client = authority.issue_cert("client.test")
    files = {"CERTIFICATE": authority.cert_pem, "CLIENT_CERTIFICATE": client.cert_chain_pems[0]}
    for name, content in (files | {"CLIENT_KEY": client.private_key_pem}).items():
        content.write_to_path(str(tmp_path / name))
        monkeypatch.setenv(f"OTEL_EXPORTER_OTLP_TRACES_{name}", str(tmp_path / name))
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_COMPRESSION", "none")

    with http_recipient(tls) as endpoint:
        HttpEndpoint(endpoint.url, "TRACES", "test").send(b"spans", MAX_SECONDS)
        with pytest.raises(ExportError, match="CERTIFICATE_VERIFY_FAILED"):
            HttpEndpoint(endpoint.url, "METRICS", "test").send(b"points", MAX_SECONDS)

    assert [(sent.body, sent.headers["Content-Encoding"]) for sent in endpoint.requests] == [(b"spans", None)]


def test_invalid_header_is_not_quoted(sink, monkeypatch):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_HEADERS", "authorization=hunter2%0Aa")
    with pytest.raises(ExportError, match=r"^the request has an invalid header$"):
        HttpEndpoint(sink.http_url, "METRICS", "test").send(b"", MAX_SECONDS)

import asyncio

import grpc
import pytest
from google.rpc.error_details_pb2 import RetryInfo
from google.rpc.status_pb2 import Status
from grpc import aio
from opentelemetry.exporter.otlp.proto.grpc.trace_exporter import OTLPSpanExporter as GrpcExporter
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter as HttpExporter
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor, SpanExportResult
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from spanhouse_collector import Rate
from spanhouse_collector.admission import rate_limiter
from spanhouse_collector.admission.rate_limiter import BURST, RateLimiter
from spanhouse_collector.errors import RateLimitExceeded
from spanhouse_storage.tenant import OWN_TENANT

from tests.support.clock import Clock
from tests.support.spans import request, span


@pytest.fixture
def clock():
    return Clock()


def delay_of(limiter, tenant):
    """Return the delay that a tenant gets, 0 if its requests are accepted."""
    try:
        limiter.check(tenant)
    except RateLimitExceeded as error:
        return error.retry_after
    return 0.0


def test_nothing_is_limited_without_rates(clock):
    limiter = RateLimiter({}, clock)
    limiter.charge("acme", bytes=1 << 40, spans=1 << 40)
    assert delay_of(limiter, "acme") == 0


@pytest.mark.parametrize("rate", [Rate(bytes=1000), Rate(spans=1000), Rate(bytes=1000, spans=1000)])
def test_tenant_gets_its_rate_on_average_and_a_burst(clock, rate):
    limiter = RateLimiter({"*": rate}, clock)
    total = 0
    for _ in range(100):
        while delay_of(limiter, "acme") == 0:
            limiter.charge("acme", bytes=100, spans=100)
            total += 100
        clock.now += 1
    assert total == pytest.approx((100 + BURST) * 1000, rel=0.02)


def test_bytes_and_spans_are_limited_separately(clock):
    limiter = RateLimiter({"*": Rate(bytes=1000, spans=10)}, clock)
    limiter.charge("acme", bytes=1, spans=130)
    assert delay_of(limiter, "acme") >= 3
    clock.now += 3.1
    assert delay_of(limiter, "acme") == 0
    limiter.charge("acme", bytes=20_000)
    assert delay_of(limiter, "acme") >= 10


def test_request_larger_than_the_burst_creates_debt(clock):
    limiter = RateLimiter({"*": Rate(bytes=100)}, clock)
    assert delay_of(limiter, "acme") == 0
    limiter.charge("acme", bytes=3000)
    assert 20 <= delay_of(limiter, "acme") <= 30
    clock.now += 20.1
    assert delay_of(limiter, "acme") == 0


def test_listed_tenants_have_their_own_rate_and_own_telemetry_is_unlimited(clock):
    limiter = RateLimiter({"*": Rate(spans=10), "acme": Rate(spans=1000), "free": Rate()}, clock)
    tenants = ("acme", "free", "other", "another", OWN_TENANT)
    for tenant in tenants:
        limiter.charge(tenant, spans=500)
    is_limited = {tenant: delay_of(limiter, tenant) > 0 for tenant in tenants}
    assert is_limited == {"acme": False, "free": False, "other": True, "another": True, OWN_TENANT: False}


def test_invented_tenants_use_bounded_memory_and_do_not_affect_others(clock, monkeypatch):
    monkeypatch.setattr(rate_limiter, "_MAX_TENANTS", 100)
    limiter = RateLimiter({"*": Rate(spans=10), "acme": Rate(spans=10)}, clock)
    limiter.charge("existing", spans=50)
    for number in range(10_000):
        limiter.charge(f"invented{number}", spans=50)
    assert len(limiter._buckets) <= 101
    assert delay_of(limiter, "invented-later") > 0
    assert (delay_of(limiter, "existing"), delay_of(limiter, "acme")) == (0, 0)
    clock.now += 10_000 * 50
    limiter.charge("late", spans=150)
    assert (delay_of(limiter, "late") > 0, delay_of(limiter, "later")) == (True, 0)


def body_with(spans):
    return request({"web": [span() for _ in range(spans)]}).SerializeToString()


def retry_delay(error):
    """Return the seconds in the RetryInfo of a gRPC error."""
    trailing_metadata = dict(error.trailing_metadata() or ())
    info = RetryInfo()
    Status.FromString(trailing_metadata["grpc-status-details-bin"]).details[0].Unpack(info)
    return float(info.retry_delay.seconds + info.retry_delay.nanos / 1e9)


def create_sdk_span():
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    provider.get_tracer("test").start_span("sent by an SDK").end()
    provider.shutdown()
    (sdk_span,) = exporter.get_finished_spans()
    return sdk_span


def export_span(exporter):
    try:
        return exporter.export([create_sdk_span()])
    finally:
        exporter.shutdown()


@pytest.mark.slow
@pytest.mark.anyio
@pytest.mark.parametrize(
    "headers",
    [
        {"content_encoding": "gzip"},
        {"content_encoding": "zstd"},
        {"content_encoding": "br"},
        {"content_type": "application/json"},
    ],
)
async def test_invalid_bodies_count_towards_the_rate(start, headers):
    async with start(tenant_rates={"acme": Rate(bytes=100)}) as running:
        assert (await running.post(b"broken" * 500, x_scope_orgid="acme", **headers)).status_code in (400, 415)
        assert (await running.post(body_with(spans=1), x_scope_orgid="acme")).status_code == 503


@pytest.mark.slow
@pytest.mark.anyio
async def test_exporters_retry_after_the_delay_of_a_rate_limit(start):
    acme = {"x-scope-orgid": "acme"}
    async with start(tenant_rates={"acme": Rate(spans=20)}) as running:
        assert (await running.post(body_with(spans=260), **acme)).status_code == 200

        response = await running.post(body_with(spans=1), **acme)
        assert response.status_code == 503
        assert response.headers["retry-after"] in ("2", "3", "4", "5")
        assert Status.FromString(response.content).message == "tenant acme sends faster than tenant_rates allows"
        with pytest.raises(aio.AioRpcError) as error:
            await running.export(body_with(spans=1), metadata=(("x-scope-orgid", "acme"),))
        assert error.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
        assert 0.5 < retry_delay(error.value) <= 4.5
        assert (await running.post(body_with(spans=1))).status_code == 200

        exporters = [
            HttpExporter(endpoint=f"http://{running.address}/v1/traces", headers=acme),
            GrpcExporter(endpoint=running.collector.grpc_address, insecure=True, headers=acme),
        ]
        results = await asyncio.gather(*(asyncio.to_thread(export_span, exporter) for exporter in exporters))
        assert results == [SpanExportResult.SUCCESS] * 2
        await running.wait_for_spans(260 + 1 + 2)

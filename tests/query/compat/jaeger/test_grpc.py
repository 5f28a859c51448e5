"""Jaeger's query service over gRPC."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager

import grpc
import pytest
from google.protobuf.duration_pb2 import Duration
from google.protobuf.timestamp_pb2 import Timestamp
from grpc import aio
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from prometheus_client import CollectorRegistry
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from spanhouse_access.roles import Action
from spanhouse_query import QueryConfig, QueryMetrics
from spanhouse_query.compat.jaeger import grpc_methods, grpc_server
from spanhouse_query.compat.jaeger.grpc_methods import METHODS
from spanhouse_query.compat.jaeger.grpc_server import JaegerGrpc
from spanhouse_query.compat.jaeger.messages import SERVICE, message_type
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.unsent_responses import UNSENT
from spanhouse_runtime.turns import Turns
from spanhouse_runtime.unstored_data import Unstored

from tests.query.compat.traces import NOW, START, TRACE_ID, shop_trace
from tests.support.clock import current_time
from tests.support.spans import MILLISECOND, SECOND, request, span

pytestmark = pytest.mark.anyio


@pytest.fixture(scope="module")
def shop(service):
    traces = [shop_trace(), shop_trace(b"\x05" * 16, start=START + SECOND)]
    service.feed(map(request, traces), tenant="shop")
    return service


@asynccontextmanager
async def running_server(service, registry=None, **options):
    registry = registry or CollectorRegistry()
    operations = Operations(
        service.store, QueryConfig(), AccessControl(service.store, AccessConfig()), clock=current_time, **options
    )
    server = JaegerGrpc("127.0.0.1:0", operations, QueryMetrics(registry, service.store))
    await server.start()
    try:
        yield server
    finally:
        await server.stop()


@asynccontextmanager
async def connect(service, registry=None, **options):
    async with running_server(service, registry, **options) as server, aio.insecure_channel(server.address) as channel:
        yield channel


async def call(channel, method, message, answer):
    stub = channel.unary_unary(f"/{SERVICE}/{method}", response_deserializer=message_type(answer).FromString)
    return await stub(message.SerializeToString(), metadata=(("x-scope-orgid", "shop"),))


async def stream(channel, method, message, answer=TracesData, tenant="shop"):
    stub = channel.unary_stream(f"/{SERVICE}/{method}", response_deserializer=answer.FromString)
    return [part async for part in stub(message.SerializeToString(), metadata=(("x-scope-orgid", tenant),))]


def span_names(parts):
    return sorted(
        (one.trace_id.hex(), one.name)
        for part in parts
        for resource_spans in part.resource_spans
        for scope_spans in resource_spans.scope_spans
        for one in scope_spans.spans
    )


def timestamp(nanoseconds):
    return Timestamp(seconds=nanoseconds // SECOND, nanos=nanoseconds % SECOND)


def trace_request(trace_id):
    return message_type("GetTraceRequest")(trace_id=trace_id)


def search_request(**conditions):
    times = {"start_time_min": timestamp(START - SECOND), "start_time_max": timestamp(NOW)}
    return message_type("FindTracesRequest")(query={**times, **conditions})


async def test_request_for_a_trace_waits_only_for_its_spans(shop):
    waits = []

    async def store_for_query(need, _seconds):
        waits.append(list(need.trace_ids))
        return Unstored()

    async with connect(shop, store_for_query=store_for_query) as channel:
        await stream(channel, "GetTrace", message_type("GetTraceRequest")(trace_id="05" * 16))
        await stream(channel, "FindTraces", search_request(service_name="web"))

    assert waits == [[b"\x05" * 16], []]


async def test_lists_services_operations_and_dependencies(shop):
    operations_request = message_type("GetOperationsRequest")(service="web", span_kind="server")
    times = {"start_time": timestamp(START - SECOND), "end_time": timestamp(NOW)}
    dependencies_request = message_type("GetDependenciesRequest")(**times)
    async with connect(shop) as channel:
        services = await call(channel, "GetServices", message_type("GetServicesRequest")(), "GetServicesResponse")
        operations = await call(channel, "GetOperations", operations_request, "GetOperationsResponse")
        dependencies = await call(channel, "GetDependencies", dependencies_request, "DependenciesResponse")

    assert list(services.services) == ["cart", "web"]
    assert [(each.name, each.span_kind) for each in operations.operations] == [("GET /", "server")]
    assert ("web", "cart", 2) in [(each.parent, each.child, each.call_count) for each in dependencies.dependencies]


async def test_answers_traces_by_id_and_by_search(shop):
    names = ["GET", "GET /", "GET /cart"]
    conditions = {
        "service_name": "cart",
        "attributes": {"http.route": "/cart", "error": "true"},
        "duration_min": Duration(nanos=40 * MILLISECOND),
    }
    async with connect(shop) as channel:
        trace = await stream(channel, "GetTrace", trace_request(TRACE_ID.hex()))
        both = await stream(channel, "FindTraces", search_request(**conditions))
        latest = await stream(channel, "FindTraces", search_request(service_name="web", search_depth=1))

    assert span_names(trace) == [(TRACE_ID.hex(), name) for name in names]
    assert span_names(both) == [(trace_id, name) for trace_id in (TRACE_ID.hex(), "05" * 16) for name in names]
    assert span_names(latest) == [("05" * 16, name) for name in names]


async def test_summarizes_traces(shop):
    message = message_type("FindTraceSummariesRequest")(query=search_request(service_name="cart").query)
    async with connect(shop) as channel:
        (answer,) = await stream(
            channel, "FindTraceSummaries", message, answer=message_type("FindTraceSummariesResponse")
        )

    assert [(each.trace_id, each.span_count, each.min_start_time_unix_nano) for each in answer.summaries] == [
        ("05" * 16, 3, START + SECOND),
        (TRACE_ID.hex(), 3, START),
    ]


async def test_search_without_matches_has_an_empty_answer(shop):
    async with connect(shop) as channel:
        assert await stream(channel, "FindTraces", search_request(operation_name="none")) == []


@pytest.mark.slow
async def test_parts_of_a_large_trace_fit_the_default_message_size(service, tenant):
    spans = [span(trace_id=TRACE_ID, start=START + at, attributes={"text": "x" * 4096}) for at in range(1500)]
    service.feed([request({"web": spans})], tenant=tenant)
    async with connect(service) as channel:
        parts = await stream(channel, "GetTrace", trace_request(TRACE_ID.hex()), tenant=tenant)

    assert len(span_names(parts)) == 1500
    assert max(part.ByteSize() for part in parts) < 4 << 20


@pytest.mark.parametrize(
    ("method", "message", "code", "words"),
    [
        ("GetTrace", trace_request("ff"), grpc.StatusCode.NOT_FOUND, "not found"),
        ("GetTrace", trace_request("x"), grpc.StatusCode.INVALID_ARGUMENT, "hexadecimal"),
        ("FindTraces", message_type("FindTracesRequest")(), grpc.StatusCode.INVALID_ARGUMENT, "required"),
        (
            "FindTraces",
            search_request(start_time_min=Timestamp(seconds=1, nanos=-5)),
            grpc.StatusCode.INVALID_ARGUMENT,
            "start_time",
        ),
        ("FindTraces", search_request(search_depth=9999), grpc.StatusCode.INVALID_ARGUMENT, "1500"),
    ],
)
async def test_error_has_a_status_and_an_explanation(shop, method, message, code, words):
    async with connect(shop) as channel:
        with pytest.raises(aio.AioRpcError) as error:
            await stream(channel, method, message)

    assert error.value.code() is code
    assert words in str(error.value.details())


async def test_rejects_malformed_messages(shop):
    async with connect(shop) as channel:
        with pytest.raises(aio.AioRpcError) as error:
            await channel.unary_unary(f"/{SERVICE}/GetServices")(b"junk")

    assert error.value.code() is grpc.StatusCode.INVALID_ARGUMENT
    assert error.value.details() == "the message is no jaeger.api_v3.GetServicesRequest"


@pytest.mark.slow
async def test_counts_calls_by_method_and_status(shop):
    registry = CollectorRegistry()
    async with connect(shop, registry) as channel:
        await stream(channel, "GetTrace", trace_request(TRACE_ID.hex()))
        with pytest.raises(aio.AioRpcError):
            await stream(channel, "GetTrace", trace_request("x"))

    labels = {"route": f"/{SERVICE}/GetTrace"}
    for status in ("200", "400"):
        assert registry.get_sample_value("spanhouse_query_requests_total", {**labels, "status": status}) == 1


async def test_rejects_structured_filters(shop):
    message = search_request(service_name="web")
    message.query.MergeFromString(b"\x52\x04\x0a\x02eq")  # field 10, `filter`: a call of `eq`
    async with connect(shop) as channel:
        with pytest.raises(aio.AioRpcError, match="not supported"):
            await stream(channel, "FindTraces", message)


async def test_reflection_lists_the_methods(service):
    def methods(address):
        with grpc.insecure_channel(address) as channel:
            file = ProtoReflectionDescriptorDatabase(channel).FindFileContainingSymbol(SERVICE)
            return [method.name for method in file.service[0].method]

    async with running_server(service) as server:
        assert await asyncio.to_thread(methods, server.address) == [
            "GetTrace",
            "FindTraces",
            "GetServices",
            "GetOperations",
            "GetDependencies",
            "FindTraceSummaries",
        ]


@pytest.mark.slow
@pytest.mark.parametrize(("is_raw", "links"), [(False, 0), (True, 1)])
async def test_only_raw_traces_have_links_without_ids(service, tenant, is_raw, links):
    consumer = span(trace_id=TRACE_ID, start=START)
    consumer.links.add(trace_id=bytes(16), span_id=bytes(8))
    service.feed([request({"worker": [consumer]})], tenant=tenant)
    messages = {
        "GetTrace": message_type("GetTraceRequest")(trace_id=TRACE_ID.hex(), raw_traces=is_raw),
        "FindTraces": search_request(raw_traces=is_raw),
    }

    async with connect(service) as channel:
        for method, message in messages.items():
            (part,) = await stream(channel, method, message, tenant=tenant)
            assert len(part.resource_spans[0].scope_spans[0].spans[0].links) == links


@pytest.mark.slow
async def test_calls_that_nobody_reads_hold_only_their_share(service, monkeypatch):
    async def endless(context, request):
        while True:
            yield bytes(1 << 20)

    monkeypatch.setitem(METHODS, "FindTraces", (Action.READ, endless))
    monkeypatch.setattr(grpc_server, "_MAX_UNSENT_BYTES", 1)
    options = [("grpc.http2.bdp_probe", 0)]  # otherwise the client reads ahead
    async with running_server(service) as server, aio.insecure_channel(server.address, options) as channel:
        find_traces = channel.unary_stream(f"/{SERVICE}/FindTraces")
        stalled = find_traces(b"")
        await wait_for_unsent(1 << 20)

        assert await find_traces(b"").code() == grpc.StatusCode.UNAVAILABLE
        assert (
            await call(channel, "GetServices", message_type("GetServicesRequest")(), "GetServicesResponse") is not None
        )
        stalled.cancel()
        await wait_for_unsent(0)


async def wait_for_unsent(size):
    async with asyncio.timeout(60):
        while UNSENT.size != size:
            await asyncio.sleep(0.01)


@pytest.mark.slow
async def test_all_parts_of_a_trace_take_the_turns_of_its_tenant(shop, monkeypatch):
    tenants, ask = [], Turns.ask

    def record_tenant(self, *arguments):
        turn = ask(self, *arguments)
        tenants.append(turn.tenant)
        return turn

    monkeypatch.setattr(grpc_methods, "_PART_BYTES", 1)
    async with connect(shop) as channel:
        monkeypatch.setattr(Turns, "ask", record_tenant)
        parts = await stream(channel, "GetTrace", trace_request(TRACE_ID.hex()))

    assert len(parts) > 1
    assert set(tenants) == {"shop"}


async def test_trace_that_may_wait_for_its_insert_tells_how_complete_the_store_is(shop):
    async def store_for_query(_need, _seconds):
        return Unstored(was_found=True, since=123, is_overdue=True)

    async with connect(shop, store_for_query=store_for_query) as channel:
        with pytest.raises(aio.AioRpcError) as error:
            await stream(channel, "GetTrace", trace_request("07" * 16))

    assert error.value.code() == grpc.StatusCode.UNAVAILABLE
    assert error.value.trailing_metadata()["x-spanhouse-complete-until"] == "123"

"""Responses over HTTP and gRPC to real clients."""

import gzip
import json
import time
from pathlib import Path

import grpc
import pytest
from compression import zstd
from google.rpc.status_pb2 import Status
from grpc import aio
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse

from tests.collector.traces import request_body
from tests.support.spans import request, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

BODY = request({"web": [span("one"), span("two")]}).SerializeToString()
PARTLY_VALID_BODY = request({"web": [span("valid"), span("invalid", trace_id=b"short")]}).SerializeToString()
JSON_EXAMPLE = (Path(__file__).parent / "data" / "trace.json").read_bytes()
MIB = 1 << 20


async def test_all_protocols_and_encodings_are_stored(start):
    async with start() as running:
        responses = [
            await running.post(request_body()),
            await running.post(gzip.compress(request_body()), content_encoding="gzip"),
            await running.post(zstd.compress(request_body()), content_encoding="zstd"),
            await running.post(JSON_EXAMPLE, content_type="application/json; charset=utf-8"),
        ]
        assert [(response.status_code, response.content) for response in responses[:3]] == [(200, b"")] * 3
        assert responses[3].json()["partialSuccess"]["errorMessage"].startswith("spans archived: 1")  # from 2018
        assert responses[3].headers["content-type"] == "application/json"
        assert await running.export(request_body()) == b""
        assert await running.export(request_body(), gzip=True) == b""
        await running.wait_for_spans(5)


async def test_empty_request_is_accepted(start):
    async with start() as running:
        assert (await running.post(b"")).status_code == 200
        assert await running.export(b"") == b""


async def test_partial_success_counts_rejected_spans(start):
    async with start() as running:
        for body in (await running.export(PARTLY_VALID_BODY), (await running.post(PARTLY_VALID_BODY)).content):
            partial_success = ExportTraceServiceResponse.FromString(body).partial_success
            assert partial_success.rejected_spans == 1
            assert "trace_id must be 16 bytes" in partial_success.error_message
        document = {"resourceSpans": [{"scopeSpans": [{"spans": [{"traceId": "00", "spanId": "00"}]}]}]}
        response = await running.post(json.dumps(document).encode(), content_type="application/json")
        assert response.json()["partialSuccess"]["rejectedSpans"] == "1"
        await running.wait_for_spans(1)


async def test_partial_success_names_the_retention_option_for_old_spans(start):
    day = 86_400 * 10**9
    body = request({"web": [span(start=time.time_ns() - days * day) for days in (5, 10)]}).SerializeToString()
    async with start() as running:
        partial_success = ExportTraceServiceResponse.FromString(await running.export(body)).partial_success
        assert (partial_success.rejected_spans, "retention_spans" in partial_success.error_message) == (0, True)


async def test_span_with_invalid_text_is_stored(start):
    async with start() as running:
        for send in (running.export, running.post):
            body = request({"web": [span("valid"), span("caf\xe9")]}).SerializeToString()
            await send(body.replace("é".encode(), b"\xe9!"))
        await running.wait_for_spans(4)
        (row,) = running.store.rows("SELECT count() AS n FROM all_spans WHERE name = 'caf\ufffd!'")
        assert row["n"] == 2


async def test_repeated_request_is_acknowledged_and_stored_once_per_tenant(start):
    async with start() as running:
        for _ in range(3):
            assert (await running.post(BODY)).status_code == 200
            await running.export(BODY)
        await running.wait_for_spans(2)
        await running.export(BODY, metadata=(("x-scope-orgid", "other"),))
        await running.wait_for_spans(4)


@pytest.mark.parametrize(
    ("body", "headers", "status", "message"),
    [
        (b"nonsense", {}, 400, "not a protobuf ExportTraceServiceRequest"),
        (BODY[:-1], {}, 400, "not a protobuf ExportTraceServiceRequest"),
        (JSON_EXAMPLE, {}, 400, "send it with content type application/json"),
        (b"{", {"content_type": "application/json"}, 400, "not JSON"),
        (BODY, {"content_encoding": "gzip"}, 400, "not gzip"),
        (gzip.compress(BODY)[:-9], {"content_encoding": "gzip"}, 400, "cut off"),
        (BODY, {"content_type": "text/plain"}, 415, "application/x-protobuf, application/json"),
        (BODY, {"content_encoding": "br"}, 415, "identity, gzip, zstd"),
        (BODY, {"content_encoding": "zstd"}, 400, "not zstd"),
        (BODY, {"x_scope_orgid": "no/slash"}, 400, "X-Scope-OrgID"),
        (bytes(MIB + 1), {}, 413, "larger than 1048576 bytes"),
        (gzip.compress(bytes(30 * MIB)), {"content_encoding": "gzip"}, 413, "after decompression"),
        (zstd.compress(bytes(30 * MIB)), {"content_encoding": "zstd"}, 413, "after decompression"),
    ],
)
async def test_http_error_has_status_and_message(start, body, headers, status, message):
    async with start(max_body=MIB) as running:
        response = await running.post(body, **headers)
        assert response.status_code == status
        if headers.get("content_type", "application/x-protobuf") == "application/x-protobuf":
            assert message in Status.FromString(response.content).message
        else:
            assert message in response.json()["message"]
        assert (await running.post(BODY)).status_code == 200


async def test_max_body_applies_without_content_length(start):
    async def generate():
        for _ in range(64):
            yield bytes(MIB // 8)

    async with start(max_body=MIB) as running:
        headers = {"content-type": "application/x-protobuf"}
        response = await running.http.post("/v1/traces", content=generate(), headers=headers)
        assert response.status_code == 413


@pytest.mark.parametrize(
    ("method", "path", "status"), [("GET", "/v1/traces", 405), ("POST", "/v1/profiles", 404), ("GET", "/", 404)]
)
async def test_error_for_unknown_path_lists_the_endpoints(start, method, path, status):
    async with start() as running:
        response = await running.http.request(method, path)
        assert response.status_code == status
        assert "POST /v1/traces, /v1/metrics, /v1/logs, /api/v2/spans" in response.json()["message"]


@pytest.mark.parametrize(
    ("body", "gzip", "code"),
    [
        (b"nonsense", False, grpc.StatusCode.INVALID_ARGUMENT),
        (bytes(MIB + 1), False, grpc.StatusCode.RESOURCE_EXHAUSTED),
        (bytes(50 * MIB), True, grpc.StatusCode.RESOURCE_EXHAUSTED),
    ],
)
async def test_grpc_error_has_a_status_code(start, body, gzip, code):
    async with start(max_body=MIB) as running:
        with pytest.raises(aio.AioRpcError) as error:
            await running.export(body, gzip=gzip)
        assert error.value.code() is code
        assert await running.export(BODY) == b""


async def test_grpc_refuses_an_invalid_tenant_name(start):
    async with start() as running:
        with pytest.raises(aio.AioRpcError, match="X-Scope-OrgID") as error:
            await running.export(BODY, metadata=(("x-scope-orgid", "a b"),))
        assert error.value.code() is grpc.StatusCode.INVALID_ARGUMENT


async def test_full_log_returns_retryable_errors(start):
    async with start(log_quota=100, segment_age=60) as running:
        assert (await running.post(BODY)).status_code == 200  # a single request is accepted beyond the quota
        response = await running.post(PARTLY_VALID_BODY)
        assert (response.status_code, int(response.headers["retry-after"]) > 0) == (503, True)
        assert "log_quota" in Status.FromString(response.content).message
        with pytest.raises(aio.AioRpcError) as error:
            await running.export(PARTLY_VALID_BODY)
        assert error.value.code() is grpc.StatusCode.UNAVAILABLE
        trailing_metadata = dict(error.value.trailing_metadata() or ())
        details = Status.FromString(trailing_metadata["grpc-status-details-bin"]).details
        assert details[0].type_url == "type.googleapis.com/google.rpc.RetryInfo"

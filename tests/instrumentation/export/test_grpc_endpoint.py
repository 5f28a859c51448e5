import pytest
from grpc import StatusCode
from spanhouse_instrumentation.export.destination import Destination
from spanhouse_instrumentation.export.grpc_endpoint import GrpcEndpoint
from spanhouse_instrumentation.export.request import compress
from spanhouse_instrumentation.export.response import ExportResponse, ExportResult

from tests.instrumentation.export.grpc_collector import GrpcError, running_grpc_collector
from tests.instrumentation.export.otlp import create_batch, partial_success
from tests.support.polling import MAX_SECONDS
from tests.support.ports import free_port

BODY = compress(create_batch(1).body)


@pytest.fixture
def collector():
    with running_grpc_collector() as collector:
        yield collector


@pytest.mark.parametrize("gzip", [True, False])
def test_request_has_body_and_headers(collector, gzip):
    collector.response = partial_success(1, "no trace id")
    endpoint = GrpcEndpoint(Destination(url=collector.url, headers={"x-tenant": "shop"}, gzip=gzip, is_grpc=True))

    response = endpoint.send(BODY)
    endpoint.close()

    assert response == ExportResponse(ExportResult.SUCCESS, rejected_spans=1, reason="no trace id")
    assert (collector.bodies, collector.headers["x-tenant"]) == ([create_batch(1).body], "shop")


@pytest.mark.parametrize(
    ("error", "result"),
    [
        (GrpcError(StatusCode.UNAVAILABLE, "stopping", 7), ExportResult.RETRYABLE_ERROR),
        (GrpcError(StatusCode.RESOURCE_EXHAUSTED, "too many requests"), ExportResult.RETRYABLE_ERROR),
        (
            GrpcError(StatusCode.RESOURCE_EXHAUSTED, "grpc: received message larger than max (9 vs. 4)"),
            ExportResult.TOO_LARGE,
        ),
        (GrpcError(StatusCode.OUT_OF_RANGE, "decoded message length too large"), ExportResult.TOO_LARGE),
        (GrpcError(StatusCode.UNAUTHENTICATED, "no API key"), ExportResult.PERMANENT_ERROR),
        (GrpcError(StatusCode.INVALID_ARGUMENT, "no protobuf"), ExportResult.PERMANENT_ERROR),
    ],
)
def test_status_determines_result(collector, error, result):
    collector.errors = [error]
    endpoint = GrpcEndpoint(Destination(url=collector.url, is_grpc=True))

    responses = [endpoint.send(BODY) for _ in range(2)]
    endpoint.close()

    expected_error = ExportResponse(
        result, f"gRPC {error.code.name}", reason=error.reason, retry_after=error.retry_after
    )
    assert responses == [expected_error, ExportResponse(ExportResult.SUCCESS)]


def test_timeout_is_marked(collector):
    collector.errors = [GrpcError(StatusCode.DEADLINE_EXCEEDED, "too late")]
    endpoint = GrpcEndpoint(Destination(url=collector.url, is_grpc=True))

    response = endpoint.send(BODY)
    endpoint.close()

    assert (response.result, response.timed_out) == (ExportResult.RETRYABLE_ERROR, True)


def test_unavailable_endpoint_is_retryable_and_found_when_it_starts():
    port = free_port()
    endpoint = GrpcEndpoint(Destination(url=f"http://127.0.0.1:{port}", timeout=MAX_SECONDS, is_grpc=True))
    errors = [endpoint.send(BODY) for _ in range(5)]

    with running_grpc_collector(port):
        success = endpoint.send(BODY)
        endpoint.close()

    assert {response.result for response in errors} == {ExportResult.RETRYABLE_ERROR}
    assert "refused" in errors[0].reason
    assert success.result is ExportResult.SUCCESS

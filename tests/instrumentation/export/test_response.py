import time
from email.utils import formatdate

import pytest
from google.rpc.status_pb2 import Status
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse
from spanhouse_instrumentation.export.response import ExportResponse, ExportResult, parse_http_response

from tests.instrumentation.export.otlp import partial_success


@pytest.mark.parametrize(
    ("status", "result"),
    [
        (200, ExportResult.SUCCESS),
        (202, ExportResult.SUCCESS),
        (301, ExportResult.PERMANENT_ERROR),
        (400, ExportResult.PERMANENT_ERROR),
        (401, ExportResult.PERMANENT_ERROR),
        (404, ExportResult.PERMANENT_ERROR),
        (413, ExportResult.TOO_LARGE),
        (408, ExportResult.RETRYABLE_ERROR),
        (429, ExportResult.RETRYABLE_ERROR),
        (500, ExportResult.PERMANENT_ERROR),
        (502, ExportResult.RETRYABLE_ERROR),
        (503, ExportResult.RETRYABLE_ERROR),
        (504, ExportResult.RETRYABLE_ERROR),
    ],
)
def test_status_determines_result(status, result):
    assert parse_http_response(status, b"").result is result


def test_partial_success_has_rejected_spans_and_reason():
    assert parse_http_response(200, partial_success(3, "no trace id")) == ExportResponse(
        ExportResult.SUCCESS, rejected_spans=3, reason="no trace id"
    )


@pytest.mark.parametrize("body", [b"", partial_success(0, ""), b"{}", b"<html>"])
def test_other_successes_are_complete(body):
    assert parse_http_response(200, body) == ExportResponse(ExportResult.SUCCESS)


def test_error_has_reason():
    assert parse_http_response(401, Status(message="no API key").SerializeToString()).reason == "no API key"
    assert parse_http_response(404, b"<html>Not Found</html>").reason == "HTTP 404"


def test_retry_after_is_seconds_or_date():
    in_a_minute = formatdate(time.time() + 60, usegmt=True)

    assert parse_http_response(503, b"", "12").retry_after == 12
    assert 30 < parse_http_response(503, b"", in_a_minute).retry_after <= 60
    assert [parse_http_response(503, b"", value).retry_after for value in ("", "soon", "-3", "Thu, 99 Foo")] == [
        0,
        0,
        0,
        0,
    ]


@pytest.mark.slow
@given(st.integers(-(1 << 63), (1 << 63) - 1), st.text(max_size=200), st.binary(max_size=20))
def test_responses_are_read_as_protobuf_wrote_them(rejected_spans, message, other_body):
    success = ExportTraceServiceResponse(partial_success={"rejected_spans": rejected_spans, "error_message": message})
    failure = Status(code=3, message=message, details=[{"value": other_body}])

    response = parse_http_response(200, success.SerializeToString())

    assert (response.rejected_spans, response.reason) == (max(0, rejected_spans), message)
    assert parse_http_response(400, failure.SerializeToString()).reason == (message or "HTTP 400")
    assert parse_http_response(200, other_body).result is ExportResult.SUCCESS

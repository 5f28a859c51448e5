from __future__ import annotations

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status

from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

START = NOW - 10**9


def test_analysis_names_slow_service_and_first_failure(service, tenant):
    root = span("GET /", kind=SERVER, start=START, duration=100 * MILLISECOND, error=True)
    call = span("GET", parent=root, kind=CLIENT, start=START + 1, duration=90 * MILLISECOND, error=True)
    serve = span("GET /cart", parent=call, kind=SERVER, start=START + 2, duration=88 * MILLISECOND, error=True)
    exception = key_values({"exception.type": "TimeoutError", "exception.message": "no connection"})
    serve.events.append(Span.Event(time_unix_nano=START + 5, name="exception", attributes=exception))
    orphan = span("lost", parent=b"\x07" * 8, trace_id=root.trace_id, start=START)
    service.feed([request({"web": [root, call, orphan], "cart": [serve]})], tenant=tenant)

    analysis = service.get(f"/api/v1/traces/{root.trace_id.hex()}/analysis", tenant=tenant)

    assert analysis["services"][0] == {"service": "cart", "critical_ns": 88 * MILLISECOND, "share": 0.88}
    (failure,) = analysis["failures"]
    assert (failure["origin"]["service"], failure["message"]) == ("cart", "TimeoutError: no connection")
    assert ([item["operation"] for item in failure["path"]], failure["reached_root"]) == (
        ["GET /cart", "GET", "GET /"],
        True,
    )
    assert sum(item["duration_ns"] for item in analysis["critical_path"]) == 100 * MILLISECOND
    assert [item["span_id"] for item in analysis["missing_parents"]] == ["07" * 8]
    assert (analysis["roots"], analysis["spans"], analysis["clock_skew"], analysis["meta"]["truncated"]) == (
        1,
        4,
        [],
        False,
    )


@pytest.mark.parametrize(("status", "reached_root"), [(Status.STATUS_CODE_UNSET, True), (Status.STATUS_CODE_OK, False)])
def test_failure_reaches_the_root_through_a_span_without_a_status(service, tenant, status, reached_root):
    root = span("GET /", kind=SERVER, start=START, error=True)
    handler = span("request handler", parent=root, start=START + 1)
    handler.status.code = status
    call = span("POST", parent=handler, kind=CLIENT, start=START + 2, error=True)
    service.feed([request({"web": [root, handler, call]})], tenant=tenant)

    failure = service.get(f"/api/v1/traces/{root.trace_id.hex()}/analysis", tenant=tenant)["failures"][-1]

    assert (failure["origin"]["operation"], failure["reached_root"]) == ("POST", reached_root)


def test_unknown_trace_is_not_found(service, tenant):
    response = service.response(f"/api/v1/traces/{'ab' * 16}/analysis", tenant=tenant)
    assert (response.status_code, response.json()["type"]) == (404, "not-found")

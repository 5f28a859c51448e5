from __future__ import annotations

import pytest

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import ERROR, logs_request, record, store_logs
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

MINUTE = 60 * SECOND
START = NOW - 180 * MINUTE
SKEW = 40 * SECOND
ROOT = span(kind=SERVER, start=START, duration=SECOND)
CALL = span(parent=ROOT, kind=CLIENT, start=START + 100 * MILLISECOND, duration=100 * MILLISECOND)
CALLEE = span(parent=CALL, kind=SERVER, start=CALL.start_time_unix_nano - SKEW, duration=100 * MILLISECOND)
QUERY = span(parent=CALLEE, start=CALLEE.start_time_unix_nano, duration=50 * MILLISECOND)
LONG = span(start=START, duration=60 * MINUTE)
LATER = ["afterwards", "much later"]
UNSAMPLED = span(trace_id=bytes(8) + b"\x07" * 8)


@pytest.fixture(scope="module")
def shop(service):
    """Store a call to a service whose clock is behind, a long span, and records of a trace without spans."""
    tenant, callee_start = fresh_tenant(), CALLEE.start_time_unix_nano
    service.feed([request({"web": [ROOT, CALL, LONG], "cart": [CALLEE, QUERY]})], tenant=tenant)
    web = [
        record("begin", at=START, span=ROOT),
        record("call", at=CALL.start_time_unix_nano - 1, span=CALL),
        record("afterwards", at=START + 2 * MINUTE, span=ROOT, severity=ERROR),
        record("much later", at=START + 170 * MINUTE, span=ROOT),
        *(record(f"long {minute}", at=START + minute * MINUTE, span=LONG) for minute in (0, 30, 62)),
        *(record(f"unsampled {days}", at=START - days * 1440 * MINUTE, span=UNSAMPLED) for days in (0, 3)),
        record("no trace", at=START),
    ]
    cart = [
        record("query", at=callee_start + 1, span=QUERY),
        record("no span", at=callee_start + 2, trace_id=ROOT.trace_id),
        record("reply", at=callee_start + 3, span=CALLEE),
    ]
    store_logs(service.store, logs_request({"web": web, "cart": cart}), tenant=tenant)
    return tenant


@pytest.mark.slow
@pytest.mark.parametrize(
    ("trace_id", "parameters", "expected"),
    [
        (ROOT.trace_id.hex(), {}, ["query", "no span", "reply", "begin", "call", *LATER]),
        (ROOT.trace_id.hex()[:12], {"q": "severity = error"}, ["afterwards"]),
        (ROOT.trace_id.hex(), {"clocks": "corrected"}, ["begin", "call", "query", "no span", "reply", *LATER]),
        (ROOT.trace_id.hex(), {"span": CALL.span_id.hex(), "clocks": "corrected"}, ["call", "query", "reply"]),
        (ROOT.trace_id.hex(), {"span": QUERY.span_id.hex().upper()}, ["query"]),
        (LONG.trace_id.hex(), {}, ["long 0", "long 30", "long 62"]),
        (UNSAMPLED.trace_id.hex(), {"clocks": "corrected"}, ["unsampled 3", "unsampled 0"]),
        ("07" * 8, {"span": UNSAMPLED.span_id.hex()}, ["unsampled 3", "unsampled 0"]),
    ],
    ids=["all", "filter", "clocks", "subtree", "leaf", "long span", "no spans", "64 bits"],
)
def test_records_of_a_trace_are_in_order(service, shop, trace_id, parameters, expected):
    answer = service.get(f"/api/v1/traces/{trace_id}/logs", parameters, tenant=shop)
    assert [log["body"] for log in answer["logs"]] == expected


def test_records_have_the_correction_of_their_spans(service, shop):
    path = f"/api/v1/traces/{ROOT.trace_id.hex()}"
    (correction,) = service.get(f"{path}/analysis", tenant=shop)["clock_corrections"]
    logs = service.get(f"{path}/logs", {"clocks": "corrected"}, tenant=shop)["logs"]
    assert {(log["service"], log["clock_correction_ns"]) for log in logs} == {("web", 0), ("cart", SKEW)}
    assert correction["offset_ns"] == SKEW


@pytest.mark.slow
@pytest.mark.parametrize("parent", [b"", b"running!"], ids=["clock behind", "root still running"])
def test_records_from_days_before_the_spans_are_found(service, tenant, parent):
    step = span(parent=parent, start=START)
    service.feed([request({"web": [step]})], tenant=tenant)
    records = logs_request({"web": [record("early", at=START - 2880 * MINUTE, span=step)]})
    store_logs(service.store, records, tenant=tenant, received_at=START - 2880 * MINUTE if parent else START)

    answer = service.get(f"/api/v1/traces/{step.trace_id.hex()}/logs", tenant=tenant)

    assert [log["body"] for log in answer["logs"]] == ["early"]


def test_pages_continue(service, shop):
    path = f"/api/v1/traces/{LONG.trace_id.hex()}/logs"
    first = service.get(path, {"limit": 2}, tenant=shop)
    second = service.get(path, {"limit": 2, "cursor": first["cursor"]}, tenant=shop)
    assert [log["body"] for log in first["logs"] + second["logs"]] == ["long 0", "long 30", "long 62"]
    assert second["cursor"] is None


@pytest.mark.parametrize("trace_id", ["0707070707", "0" * 32], ids=["prefix without spans", "id of no trace"])
def test_unknown_trace_is_not_found(service, shop, trace_id):
    assert service.response(f"/api/v1/traces/{trace_id}/logs", tenant=shop).status_code == 404

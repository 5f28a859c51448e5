"""Search for plain text, the matching span, and the columns of the list."""

from __future__ import annotations

import pytest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValue

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, key_values, request, span

START = NOW - 60 * SECOND
RANGE = {"from": START - 60 * SECOND}
ROOT = span("POST /orders/{id}", trace_id=b"\xab" * 16, kind=SERVER, start=START, attributes={"tier": "gold"})
ROOT.attributes.extend(key_values({"guid:x-request-id": "r-1"}))
SAVE = span("save", parent=ROOT, start=START + 1, attributes={"order.id": 4711, "server": "localhost:8080"})
SAVE.attributes.append(
    KeyValue(key="tags", value=AnyValue(array_value=ArrayValue(values=[AnyValue(string_value="gift")])))
)
CHARGE = span("charge", parent=ROOT, start=START + 2, error=True, attributes={"url": "https://bank/pay?to=Müller"})
CHARGE.span_id = bytes.fromhex("4f59ce03582baab2")
CHARGE.events.add(name="exception", attributes=key_values({"exception.message": "Card not found (5 %)"}))
OTHER = span("GET /", trace_id=b"\xcd" * 16, start=START - SECOND, attributes={"order.id": 147110, "hash": "a4711f"})


@pytest.fixture(scope="module")
def tenant(service):
    tenant, spans = fresh_tenant(), request({"shop": [ROOT, SAVE], "payment": [CHARGE], "web": [OTHER]})
    spans.resource_spans[1].resource.attributes.extend(key_values({"host.name": "node-7"}))
    service.feed([spans], tenant=tenant)
    return tenant


@pytest.mark.slow
@pytest.mark.parametrize(
    ("q", "expected"),
    [
        ("4711", [SAVE]),
        ("order 4711", [SAVE]),
        ("order.id:4711", [SAVE]),
        ("guid:x-request-id:r-1", [ROOT]),
        ('guid:x-request-id:"r-1"', [ROOT]),
        ("localhost:8080 gift", [SAVE]),
        ('"card NOT found (5 %)"', [CHARGE]),
        ("not found", [CHARGE]),
        ("https://bank/pay?to=MÜLLER node-7", [CHARGE]),
        ("POST /orders/{id}", [ROOT]),
        ("service:payment status:error", [CHARGE]),
        (ROOT.trace_id.hex(), [ROOT]),
        (CHARGE.span_id.hex(), [CHARGE]),
        ('(4711 or 147110) and service != "x"', [SAVE, OTHER]),
        ("{gold} > {status = error}", [CHARGE]),
        ("gold 4711", []),
        ("service=payment", [CHARGE]),
        ("service.name=payment status=error", [CHARGE]),
        ("service in (payment, web)", [CHARGE, OTHER]),
        ("url=https://bank/pay?to=Müller", [CHARGE]),
        ("'4711'", [SAVE]),
        ("1471*", [OTHER]),
        ("operation:GET*", [OTHER]),
        ("operation:orders*", [ROOT]),
        ("operation:post", [ROOT]),
        ("tags:gi*", [SAVE]),
        ("-service:shop -service:payment", [OTHER]),
        ("not shop -payment", [OTHER]),
        ("@order.id:>5000", [OTHER]),
        ("order.id: 4711", [SAVE]),
        ("{tier:gold} > {service=pay*}", [CHARGE]),
        ('resource."host.name" exists', [CHARGE]),
    ],
)
def test_plain_text_finds_span(service, tenant, q, expected):
    traces = service.get("/api/v1/traces", RANGE | {"q": q, "matching_span": "true"}, tenant=tenant)["traces"]

    assert [trace["matching_span"] for trace in traces] == [item.span_id.hex() for item in expected]


def test_plain_text_finds_nothing_of_other_tenants(service, tenant):
    assert service.get("/api/v1/traces", RANGE | {"q": "node-7"}, tenant=fresh_tenant())["traces"] == []


@pytest.mark.parametrize(
    ("q", "message"),
    [
        ("service cart", "found cart, expected '='"),
        ("order.id in 4711", "expected '('"),
        ('url contains "bank"', "'=~'"),
        ("4711 and", "found the end"),
        ('"4711', "a closing double quote"),
        ("status:failed", "at position 7: found failed, expected 'unset', 'ok' or 'error'"),
        ("duration:1s", "duration > 250ms"),
        ("status error", "found error, expected '='"),
        ("service is cart", "found is, expected '='"),
        ("duration 250ms", "found 250ms"),
        ('servce name = "cart"', "found name"),
        ('service "cart" and timeout', "expected '='"),
        ("service:cart status:failed", "found failed"),
        ("{service cart} > {}", "found cart"),
        ("operation = GET /", "put a value with spaces in quotes"),
        ("status=503", "http.response.status_code"),
        ("status:503", "to search for this as text, put it in double quotes"),
        ("word " * 33, "at most 32 words"),
    ],
)
def test_mistyped_filter_is_rejected(service, tenant, q, message):
    response = service.response("/api/v1/traces", {"q": q}, tenant=tenant)

    assert response.status_code == (422 if "at most" in message else 400)
    assert message in response.json()["detail"]


@pytest.mark.slow
def test_columns_prefer_the_matching_span(service, tenant):
    columns = "operation,order.id,tags,resource.host.name,missing"
    (trace,) = service.get("/api/v1/traces", RANGE | {"q": "status = error", "columns": columns}, tenant=tenant)[
        "traces"
    ]

    assert trace["values"] == ["charge", "4711", "gift", "node-7", None]


def test_columns_can_change_between_pages(service, tenant):
    cursor = service.get("/api/v1/traces", RANGE | {"limit": 1}, tenant=tenant)["cursor"]
    (trace,) = service.get("/api/v1/traces", {"cursor": cursor, "columns": "hash"}, tenant=tenant)["traces"]

    assert trace["values"] == ["a4711f"]


def test_invalid_column_is_rejected(service, tenant):
    assert service.response("/api/v1/traces", {"columns": "a b"}, tenant=tenant).json()["parameter"] == "columns"

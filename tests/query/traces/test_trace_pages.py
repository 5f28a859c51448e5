from __future__ import annotations

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.extent import read_extents
from spanhouse_query.traces.span_ranges import split_spans

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import SECOND, request, span

START = NOW - SECOND
TRACE = b"\x05" * 16
SPANS = [
    span(trace_id=TRACE, span_id=bytes([number + 1]) * 8, start=START + number // 3, attributes={"n": number})
    for number in range(10)
]
PATH = f"/api/v1/traces/{TRACE.hex()}"
IN_ORDER = [item.span_id.hex() for item in SPANS]


@pytest.fixture(scope="module")
def tenant(service):
    """Feed a trace in which a duplicate of one span is in another service, and so is no copy."""
    tenant = fresh_tenant()
    service.feed([request({"web": [*SPANS[::2], SPANS[3]]}), request({"cart": SPANS[1::2]})], tenant=tenant)
    return tenant


def pages(service, tenant, accept="application/json", **parameters):
    """Yield the body of each page."""
    while True:
        response = service.response(PATH, parameters, tenant=tenant, accept=accept)
        assert response.status_code == 200, response.text
        yield response.content
        if (cursor := response.headers.get("Spanhouse-Cursor")) is None:
            return
        parameters["cursor"] = cursor


@pytest.mark.slow
@pytest.mark.parametrize("limit", [1, 3, 4, 10, 11])
def test_pages_have_each_span_once(service, tenant, limit):
    messages = [TracesData.FromString(body) for body in pages(service, tenant, "application/x-protobuf", limit=limit)]
    ids = [
        {
            item.span_id.hex()
            for resource in page.resource_spans
            for scope in resource.scope_spans
            for item in scope.spans
        }
        for page in messages
    ]

    assert ids == [set(IN_ORDER[first : first + limit]) for first in range(0, 10, limit)]


def test_columns_have_pages(service, tenant):
    first = service.response(PATH, {"view": "columns", "limit": 6}, tenant=tenant)
    rest = service.get(PATH, {"view": "columns", "cursor": first.headers["Spanhouse-Cursor"]}, tenant=tenant)

    # The duplicate span is twice on the first page.
    assert first.json()["id"] == sorted([*IN_ORDER[:6], IN_ORDER[3]])
    assert rest["id"] == IN_ORDER[6:]


def test_page_of_large_trace_is_read_in_ranges(service, tenant, monkeypatch):
    monkeypatch.setattr("spanhouse_query.traces.span_ranges.SMALL_TRACE", 2)
    messages = [TracesData.FromString(body) for body in pages(service, tenant, "application/x-protobuf", limit=5)]

    assert [
        sum(len(scope.spans) for resource in page.resource_spans for scope in resource.scope_spans) for page in messages
    ] == [6, 5]


def test_spans_larger_than_a_range_get_one_range_each(service, tenant):
    async def read_ranges():
        reader = Reader(service.store, tenant, NOW)
        extents = await read_extents(reader, [TRACE.hex()])
        return [span_range async for span_range in split_spans(reader, extents[TRACE.hex()], part_bytes=1)]

    *closed_ranges, last_range = service.client.portal.call(read_ranges)

    # The duplicate span adds an empty range.
    ends = [span_range.until.id for span_range in closed_ranges if span_range.since != span_range.until]
    assert ends == IN_ORDER[1:]
    assert last_range.until is None


def test_malformed_cursor_is_rejected(service, tenant):
    response = service.response(PATH, {"cursor": "x"}, tenant=tenant)

    assert (response.status_code, response.json()["parameter"]) == (400, "cursor")

from __future__ import annotations

import base64
import json
from collections import defaultdict

import pytest
from google.protobuf.json_format import ParseDict
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, InstrumentationScope, KeyValue, KeyValueList
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans, Span, Status, TracesData
from spanhouse_query.traces.span_ranges import RANGES_SQL

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

TRACE = bytes.fromhex("00112233445566778899aabbccddee00")

text = st.text(max_size=12) | st.sampled_from(["", '"\\\n\t\x01/', "\x00", "�", "😀", "nan", "true"])
uint32 = st.sampled_from([0, 1, 127, 128, 16383, 16384, 2**32 - 1]) | st.integers(0, 2**32 - 1)
int64 = st.sampled_from([0, -1, 1, 2**53 + 1, 2**63 - 1, -(2**63)]) | st.integers(-(2**63), 2**63 - 1)
double = st.floats() | st.sampled_from([0.0, -0.0, 0.1, 1e308, 5e-324, float("inf"), float("-inf"), 1e22])
simple = (
    st.builds(AnyValue, string_value=text)
    | st.builds(AnyValue, bool_value=st.booleans())
    | st.builds(AnyValue, int_value=int64)
    | st.builds(AnyValue, double_value=double)
    | st.builds(AnyValue, bytes_value=st.binary(max_size=9))
    | st.just(AnyValue())
)
value = st.recursive(
    simple,
    lambda inner: (
        st.builds(AnyValue, array_value=st.builds(ArrayValue, values=st.lists(inner, max_size=3)))
        | st.builds(
            AnyValue,
            kvlist_value=st.builds(
                KeyValueList, values=st.lists(st.builds(KeyValue, key=text, value=inner), max_size=3)
            ),
        )
    ),
    max_leaves=5,
)
attributes = st.lists(st.builds(KeyValue, key=text, value=value), max_size=4)
instant = st.sampled_from([0, 1, NOW, 2**63, 2**64 - 1]) | st.integers(NOW - 10**12, NOW + 10**12)
event = st.builds(Span.Event, time_unix_nano=instant, name=text, attributes=attributes, dropped_attributes_count=uint32)
link = st.builds(
    Span.Link,
    trace_id=st.binary(max_size=17),
    span_id=st.binary(max_size=9),
    trace_state=text,
    attributes=attributes,
    dropped_attributes_count=uint32,
    flags=uint32,
)
status = st.builds(Status, message=text, code=st.sampled_from([0, 1, 2]))


@st.composite
def spans(draw):
    start = draw(instant)
    return Span(
        trace_id=TRACE,
        span_id=draw(st.binary(min_size=8, max_size=8).filter(any)),
        trace_state=draw(text),
        parent_span_id=draw(st.just(b"") | st.binary(min_size=8, max_size=8).filter(any)),
        name=draw(text),
        kind=draw(st.sampled_from(Span.SpanKind.values())),
        start_time_unix_nano=start,
        end_time_unix_nano=min(start + draw(st.integers(0, 10**12)), 2**64 - 1),
        attributes=draw(attributes),
        dropped_attributes_count=draw(uint32),
        events=draw(st.lists(event, max_size=2)),
        dropped_events_count=draw(uint32),
        links=draw(st.lists(link, max_size=2)),
        dropped_links_count=draw(uint32),
        status=draw(status),
        flags=draw(uint32),
    )


scope_spans = st.builds(
    ScopeSpans,
    scope=st.builds(InstrumentationScope, name=text, version=text, attributes=attributes),
    spans=st.lists(spans(), min_size=1, max_size=3),
    schema_url=text,
)
resource_spans = st.builds(
    ResourceSpans,
    resource=st.builds(Resource, attributes=attributes, dropped_attributes_count=uint32),
    scope_spans=st.lists(scope_spans, min_size=1, max_size=2),
    schema_url=text,
)
requests = st.builds(ExportTraceServiceRequest, resource_spans=st.lists(resource_spans, min_size=1, max_size=3))


def normalize(data):
    """Return encoded spans by resource and scope, so that equivalent messages are equal.

    Grouping and order do not matter, and a missing value or status equals an empty one.
    """
    groups = defaultdict(list)
    for group in data.resource_spans:
        resource = ResourceSpans(resource=group.resource, schema_url=group.schema_url)
        for part in group.scope_spans:
            scope = ScopeSpans(scope=part.scope, schema_url=part.schema_url)
            for item in part.spans:
                item.status.SetInParent()
                groups[encode(resource), encode(scope)].append(encode(item))
    return {key: sorted(members) for key, members in groups.items()}


def encode(message):
    fill_values(message)
    return message.SerializeToString(deterministic=True)


def fill_values(message):
    """Set missing values, and replace all bit patterns of NaN by the same."""
    if isinstance(message, KeyValue):
        message.value.SetInParent()
    if (
        isinstance(message, AnyValue)
        and message.HasField("double_value")
        and message.double_value != message.double_value
    ):
        message.double_value = float("nan")
    for field, content in message.ListFields():
        if field.message_type is not None:
            for item in content if field.is_repeated else [content]:
                fill_values(item)


def from_json(document):
    """Parse OTLP/JSON, which is protobuf's JSON with hexadecimal ids (OTLP specification, JSON Protobuf Encoding)."""

    def translate(node):
        if isinstance(node, list):
            return [translate(item) for item in node]
        if not isinstance(node, dict):
            return node
        ids = {"traceId", "spanId", "parentSpanId"}
        return {
            key: base64.b64encode(bytes.fromhex(item)).decode() if key in ids else translate(item)
            for key, item in node.items()
        }

    return ParseDict(translate(document), TracesData())


@pytest.mark.parametrize("form", ["json", "protobuf"])
@settings(max_examples=examples(25), suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large])
@given(batch=requests)
def test_response_equals_sent_spans(service, form, batch):
    items = (item for group in batch.resource_spans for part in group.scope_spans for item in part.spans)
    for number, item in enumerate(items, 1):  # spans with one id can be merged, as parts of a Zipkin span
        item.span_id = bytes([number]) + item.span_id[1:]
    tenant = fresh_tenant()
    service.feed([batch], tenant=tenant, received_at=NOW)
    accept = "application/json" if form == "json" else "application/x-protobuf"

    response = service.response(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant, accept=accept)

    assert (response.status_code, response.headers["content-type"]) == (200, accept)
    response_spans = (
        from_json(json.loads(response.content)) if form == "json" else TracesData.FromString(response.content)
    )
    assert normalize(batch) == normalize(response_spans)


def test_spans_are_sorted_by_start_and_id(service, tenant):
    late = span("late", trace_id=TRACE, span_id=b"\1" * 8, start=NOW + 2)
    twins = [span("twin", trace_id=TRACE, span_id=bytes([number]) * 8, start=NOW + 1) for number in (9, 2, 7)]
    service.feed([request({"web": [late]}), request({"web": twins})], tenant=tenant)

    (group,) = service.get(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant)["resourceSpans"]

    (scope,) = group["scopeSpans"]
    assert [item["spanId"] for item in scope["spans"]] == ["02" * 8, "07" * 8, "09" * 8, "01" * 8]


def test_json_is_the_default(service, tenant):
    service.feed([request({"web": [span(trace_id=TRACE)]})], tenant=tenant)

    for accept in ("*/*", "", "text/html, application/json;q=0.9"):
        response = service.response(f"/api/v1/traces/{TRACE.hex().upper()}", tenant=tenant, accept=accept)
        assert (response.status_code, response.headers["content-type"]) == (200, "application/json")


def test_unknown_media_type_is_rejected(service, tenant):
    response = service.response(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant, accept="text/csv")

    assert response.status_code == 406
    assert response.json()["allowed"] == ["application/json", "application/x-protobuf", "application/protobuf"]


def test_unknown_trace_is_not_found(service, tenant):
    response = service.response(f"/api/v1/traces/{'ab' * 16}", tenant=tenant)

    assert response.status_code == 404
    assert response.headers["content-type"] == "application/problem+json"
    assert response.json()["detail"] == f"there is no trace {'ab' * 16}"


def test_trace_is_not_found_by_other_tenants(service, tenant):
    trace_id = NOW.to_bytes(16, "big")
    service.feed([request({"web": [span(trace_id=trace_id)]})], tenant=tenant)

    assert service.response(f"/api/v1/traces/{trace_id.hex()}", tenant=tenant).status_code == 200
    assert service.response(f"/api/v1/traces/{trace_id.hex()}", tenant=fresh_tenant()).status_code == 404


@pytest.mark.parametrize("trace_id", ["abc", "0" * 7, "g" * 32, "0" * 33])
def test_invalid_trace_id_is_rejected(service, trace_id):
    response = service.response(f"/api/v1/traces/{trace_id}")

    assert response.status_code == 400
    assert response.json()["parameter"] == "trace_id"
    assert "32 hexadecimal digits" in response.json()["detail"]


@pytest.mark.parametrize("form", ["json", "protobuf"])
def test_large_trace_is_read_in_ranges(service, tenant, monkeypatch, form):
    small = RANGES_SQL.replace("{part_bytes:UInt64}", "2000")
    assert small != RANGES_SQL
    monkeypatch.setattr("spanhouse_query.traces.span_ranges.RANGES_SQL", small)
    monkeypatch.setattr("spanhouse_query.traces.span_ranges.SMALL_TRACE", 10)
    spans = [
        span(f"op{number}", trace_id=TRACE, start=NOW + number % 7, attributes={"n": number}) for number in range(99)
    ]
    batch = request({"web": spans[:50], "cart": spans[50:]})
    service.feed([batch], tenant=tenant)
    accept = "application/json" if form == "json" else "application/x-protobuf"

    response = service.response(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant, accept=accept)

    response_spans = (
        from_json(json.loads(response.content)) if form == "json" else TracesData.FromString(response.content)
    )
    assert len(response_spans.resource_spans) > 4
    assert normalize(batch) == normalize(response_spans)


def test_duplicate_of_large_span_leaves_valid_json(service, tenant, monkeypatch):
    monkeypatch.setattr("spanhouse_query.traces.span_ranges.SMALL_TRACE", 1)
    duplicate = span(trace_id=TRACE, start=NOW, attributes={f"a{number}": "x" * 60_000 for number in range(40)})
    for service_name in ("web", "cart"):
        service.feed([request({service_name: [duplicate]})], tenant=tenant)

    response_spans = service.get(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant)

    assert len(response_spans["resourceSpans"]) == 2


def test_header_has_number_of_corrected_spans(service, tenant):
    spans = [span(trace_id=TRACE, start=start) for start in (NOW, NOW - 40 * 86_400 * 10**9, NOW - 10**9)]
    service.feed([request({"web": spans})], tenant=tenant)

    response = service.response(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant)

    assert response.headers["Spanhouse-Corrected-Spans"] == "1"


def test_header_has_number_of_truncated_spans(service, tenant):
    spans = [span(trace_id=TRACE, attributes={"text": "x" * length}) for length in (2 << 20, (2 << 20) + 1, 3 << 20)]
    service.feed([request({"web": spans})], tenant=tenant)

    response = service.response(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant)
    (summary,) = service.get("/api/v1/traces", tenant=tenant)["traces"]

    assert response.headers["Spanhouse-Truncated-Spans"] == "2"
    assert (summary["truncated_spans"], summary["corrected_spans"]) == (2, 0)


def test_negative_zero_keeps_its_sign_in_json(service, tenant):
    service.feed([request({"web": [span(trace_id=TRACE, attributes={"x": -0.0})]})], tenant=tenant)

    text = service.response(f"/api/v1/traces/{TRACE.hex()}", tenant=tenant).text

    assert '{"doubleValue":-0.0}' in text

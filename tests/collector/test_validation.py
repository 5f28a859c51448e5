import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValue, KeyValueList
from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.signals import TRACES, Arrival, ValidationResult
from spanhouse_collector.validation.request import validate_request

from tests.collector.traces import traces_from_json, validate_traces
from tests.support.spans import request, span

TRACE_IDS = st.sampled_from(
    [b"t" * 16, bytes(16), b"", b"t" * 15, b"t" * 17, b"\0" * 15 + b"\1", b"\x12\x08" + bytes(14)]
)
DAY = 86_400 * 10**9
SPAN_IDS = st.sampled_from([b"s" * 8, bytes(8), b"", b"s" * 7, b"s" * 16])


@pytest.mark.slow
@given(st.lists(st.lists(st.tuples(TRACE_IDS, SPAN_IDS), max_size=5), max_size=4))
def test_spans_with_invalid_ids_are_counted_exactly(batches):
    spans = {f"s{index}": [span(trace_id=t, span_id=s) for t, s in batch] for index, batch in enumerate(batches)}
    valid = sum((len(t), len(s)) == (16, 8) and t != bytes(16) and s != bytes(8) for batch in batches for t, s in batch)
    total = sum(map(len, batches))
    result = validate_traces(request(spans).SerializeToString(), 100)
    assert (result.items, result.rejected) == (total, total - valid)
    assert bool(result.message) == (valid < total)


@pytest.mark.parametrize(("days", "is_archived"), [(0, False), (6, False), (8, True), (31, True), (19_000, False)])
def test_spans_beyond_retention_are_archived_unless_their_time_is_untrusted(days, is_archived):
    now = 20_000 * DAY
    body = request({"web": [span(start=now), span(start=now - days * DAY)]}).SerializeToString()
    result = validate_request(TRACES, body, 10, Arrival(now, now - 7 * DAY)).total
    assert (result.items, result.rejected) == (2, 0)
    assert ("archived: 1 older than retention_spans" in result.message) == is_archived


@pytest.mark.parametrize(("start", "end", "archived"), [(10, 0, 0), (29, 6, 0), (90, 1, 0), (12, 8, 1), (40, 8, 1)])
def test_age_of_a_long_span_counts_from_its_end(start, end, archived):
    now = 20_000 * DAY
    body = request({"web": [span(start=now - start * DAY, duration=(start - end) * DAY)]}).SerializeToString()
    assert validate_request(TRACES, body, 10, Arrival(now, now - 7 * DAY)).total.message.count("archived") == archived


def test_empty_body_is_an_empty_request():
    assert validate_traces(b"", 1) == ValidationResult(0)


def test_unknown_fields_are_accepted():
    unknown_field = b"\xba\x3e\x03new"  # field 999
    message = request({"web": [span()]})
    message.resource_spans[0].scope_spans[0].spans[0].MergeFromString(unknown_field)
    assert validate_traces(message.SerializeToString() + unknown_field, 100) == ValidationResult(1)


@pytest.mark.parametrize(
    "body",
    [
        b"not protobuf",
        request({"web": [span()]}).SerializeToString()[:-1],
        b"\x0a\x7f",
    ],
    ids=["text", "truncated", "truncated length"],
)
def test_body_that_is_no_trace_request_is_malformed(body):
    with pytest.raises(MalformedRequest, match="not a protobuf ExportTraceServiceRequest"):
        validate_traces(body, 100)


def nested_request(depth, *, in_maps=False):
    """Return a request whose only attribute has this many nested lists or maps."""
    value = AnyValue(string_value="innermost")
    for _ in range(depth):
        pair = KeyValueList(values=[KeyValue(key="k", value=value)])
        value = AnyValue(kvlist_value=pair) if in_maps else AnyValue(array_value=ArrayValue(values=[value]))
    nested_span = span()
    nested_span.attributes.add(key="deep", value=value)
    return request({"web": [nested_span]}).SerializeToString()


@pytest.mark.parametrize(("in_maps", "max_depth"), [(False, 47), (True, 31)], ids=["lists", "maps"])
def test_values_beyond_the_nesting_limit_are_left_out(in_maps, max_depth):
    assert validate_traces(nested_request(max_depth, in_maps=in_maps), 10) == ValidationResult(1)
    result = validate_traces(nested_request(max_depth + 1, in_maps=in_maps), 10)
    assert (result.items, result.rejected, result.repairs) == (1, 0, 1)
    assert "too deeply nested" in result.message
    assert validate_traces(result.body, 10) == ValidationResult(1)


def test_json_has_the_same_nesting_limit():
    def as_json(depth):
        value = {"stringValue": "innermost"}
        for _ in range(depth):
            value = {"arrayValue": {"values": [value]}}
        spans = [{"traceId": "ab" * 16, "spanId": "ab" * 8, "attributes": [{"key": "deep", "value": value}]}]
        return json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}).encode()

    assert validate_traces(traces_from_json(as_json(47)), 10) == ValidationResult(1)
    assert validate_traces(traces_from_json(as_json(200)), 10).repairs == 1
    with pytest.raises(MalformedRequest):
        traces_from_json(b'{"a":' * 5000 + b"1" + b"}" * 5000)


def test_only_invalid_text_is_replaced():
    def request_with(text):
        spans = [
            span(f"gr{text}e", trace_id=b"t" * 16, span_id=b"s" * 8, start=1, attributes={f"{text}e": text}),
            span("plain", trace_id=b"t" * 16, span_id=b"p" * 8, start=1, attributes={"n": 7}),
        ]
        return request({"müller": spans})

    result = validate_traces(request_with("ß").SerializeToString().replace("ß".encode(), b"\xdf\xdf"), 100)
    assert (result.items, result.rejected, result.repairs) == (2, 0, 3)
    assert "values changed or left out: 3, the first is name b'gr" in result.message
    assert ExportTraceServiceRequest.FromString(result.body) == request_with("\ufffd\ufffd")


def test_invalid_text_in_a_list_is_replaced():
    result = validate_traces(nested_request(3).replace(b"innermost", b"inner\xffost"), 10)
    assert result.repairs == 1
    assert "inner\ufffdost".encode() in result.body

import json
from pathlib import Path

import pytest
from google.protobuf.json_format import MessageToDict
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import METRICS, Repairs
from spanhouse_collector.transports.otlp_json import request_from_json

from tests.collector.traces import traces_from_json
from tests.support.spans import request, span

EXAMPLE = Path(__file__).parent / "data" / "trace.json"
ATTRIBUTES = st.dictionaries(
    st.text(max_size=8),
    st.one_of(st.text(max_size=8), st.booleans(), st.integers(-(2**63), 2**63 - 1), st.floats(allow_nan=False)),
    max_size=4,
)


def to_otlp_json(message, *, upper):
    """Convert a request with protobuf's own JSON mapping, and replace the base64 ids by hexadecimal ones."""
    document = MessageToDict(message, use_integers_for_enums=True)
    for resource_spans, raw in zip(document.get("resourceSpans", []), message.resource_spans, strict=True):
        for scope_spans, raw_scope in zip(resource_spans.get("scopeSpans", []), raw.scope_spans, strict=True):
            for item, raw_span in zip(scope_spans.get("spans", []), raw_scope.spans, strict=True):
                _put_hex(item, raw_span, upper)
                for link, raw_link in zip(item.get("links", []), raw_span.links, strict=True):
                    _put_hex(link, raw_link, upper)
    return json.dumps(document).encode()


def _put_hex(item, raw, upper):
    for field, name in (("trace_id", "traceId"), ("span_id", "spanId"), ("parent_span_id", "parentSpanId")):
        value = getattr(raw, field, b"")
        if value:
            item[name] = value.hex().upper() if upper else value.hex()


@pytest.mark.slow
@given(st.lists(ATTRIBUTES, max_size=3), st.booleans())
def test_json_converts_to_the_original_protobuf(batches, upper):
    spans = [
        span(f"n{index}", attributes=attributes, kind=Span.SPAN_KIND_SERVER) for index, attributes in enumerate(batches)
    ]
    for item in spans[1:]:
        item.parent_span_id = spans[0].span_id
        item.links.add(trace_id=spans[0].trace_id, span_id=spans[0].span_id)
    message = request({"web": spans})
    assert ExportTraceServiceRequest.FromString(traces_from_json(to_otlp_json(message, upper=upper))) == message


def test_upper_case_ids_and_times_as_numbers_are_converted():
    message = ExportTraceServiceRequest.FromString(traces_from_json(EXAMPLE.read_bytes()))
    (item,) = message.resource_spans[0].scope_spans[0].spans
    assert item.trace_id.hex() == "7c41d09ae2b35f6688a1c0de4f92b7e3"
    assert item.span_id.hex() == "a93f5c27d18e64b0"
    assert item.name == "POST /loans/{id}/renew"
    assert item.start_time_unix_nano == 1583020799123456789


def test_unknown_fields_are_ignored():
    body = b'{"resourceSpans":[{"new":1,"scopeSpans":[{"spans":[{"name":"x","newer":{"a":[1]}}]}]}],"newest":null}'
    message = ExportTraceServiceRequest.FromString(traces_from_json(body))
    assert message.resource_spans[0].scope_spans[0].spans[0].name == "x"


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (b"", "not JSON"),
        (b"{", "not JSON"),
        (b"[]", "not a JSON object"),
        (b'{"resourceMetrics":[{}]}', 'it has no "resourceSpans"'),
        (b'{"resourceSpans":[1]}', "resourceSpans 1"),
    ],
)
def test_error_for_invalid_body_names_the_reason(body, message):
    with pytest.raises(MalformedRequest, match=message):
        traces_from_json(body)


def request_with(members):
    """Return a request with a plain span, and one with additional members."""
    ids = f'"traceId":"{"ab" * 16}","spanId":"{"cd" * 8}"'
    spans = f'[{{{ids},"name":"plain"}},{{{ids},{members}}}]'
    return f'{{"resourceSpans":[{{"scopeSpans":[{{"spans":{spans}}}]}}]}}'.encode()


def convert(body):
    """Return the second span and the repairs. The first span is always unchanged."""
    repairs = Repairs()
    message = ExportTraceServiceRequest.FromString(traces_from_json(body, repairs))
    plain_span, other_span = message.resource_spans[0].scope_spans[0].spans
    assert (plain_span.name, plain_span.trace_id, plain_span.span_id) == ("plain", b"\xab" * 16, b"\xcd" * 8)
    return other_span, repairs


@pytest.mark.parametrize(
    ("members", "field", "value"),
    [
        ('"parent_span_id":"ABABABABABABABAB"', "parent_span_id", b"\xab" * 8),
        ('"traceId":"q6urq6urq6urq6urq6urqw=="', "trace_id", b"\xab" * 16),
        ('"parentSpanId":"zc3Nzc3NzcA"', "parent_span_id", b"\xcd" * 7 + b"\xc0"),
        ('"parentSpanId":null', "parent_span_id", b""),
        ('"name":404', "name", "404"),
        ('"name":{"a":[1]}', "name", '{"a": [1]}'),
        ('"kind":"SPAN_KIND_SERVER"', "kind", Span.SPAN_KIND_SERVER),
        ('"kind":"client"', "kind", Span.SPAN_KIND_CLIENT),
        ('"kind":"3"', "kind", Span.SPAN_KIND_CLIENT),
        ('"startTimeUnixNano":1700000000000000001', "start_time_unix_nano", 1700000000000000001),
        ('"startTimeUnixNano":1.7e18', "start_time_unix_nano", 1700000000000000000),
        ('"start_time_unix_nano":"1700000000000000001"', "start_time_unix_nano", 1700000000000000001),
        ('"name":"first","name":"second"', "name", "second"),
        ('"name":"two\nlines"', "name", "two\nlines"),
    ],
)
def test_all_usual_forms_of_values_are_converted(members, field, value):
    other_span, repairs = convert(request_with(members))
    assert getattr(other_span, field) == value
    assert repairs.count == 0


@pytest.mark.parametrize(
    ("value", "expected", "repaired_values"),
    [
        ('{"stringValue":"half \\ud83c"}', AnyValue(string_value="half \ufffd"), 1),
        ('{"stringValue":"\\ud83c\\udf55"}', AnyValue(string_value="\U0001f355"), 0),
        ('{"intValue":36893488147419103000}', AnyValue(double_value=36893488147419103000.0), 1),
        ('{"intValue":"18446744073709551615"}', AnyValue(string_value="18446744073709551615"), 1),
        ('{"intValue":2.5}', AnyValue(double_value=2.5), 1),
        ('{"intValue":7}', AnyValue(int_value=7), 0),
        ('{"doubleValue":"2.5"}', AnyValue(double_value=2.5), 0),
        ('{"doubleValue":Infinity}', AnyValue(double_value=float("inf")), 0),
        ('{"boolValue":"true"}', AnyValue(bool_value=True), 0),
        ('{"string_value":"snake"}', AnyValue(string_value="snake"), 0),
        ('{"stringValue":5}', AnyValue(string_value="5"), 0),
        ('{"bytesValue":"_-8"}', AnyValue(bytes_value=b"\xff\xef"), 0),
        ('"plain"', AnyValue(string_value="plain"), 0),
        ('{"Value":{"StringValue":"Go"}}', AnyValue(string_value="Go"), 0),
        ('{"Value":{"BoolValue":"maybe"}}', AnyValue(), 1),
        ('["a",null,1]', AnyValue(array_value={"values": [{"string_value": "a"}, {}, {"int_value": 1}]}), 0),
        ("{}", AnyValue(), 0),
        ('{"intValue":[]}', AnyValue(string_value="[]"), 1),
    ],
)
def test_attribute_values_are_converted(value, expected, repaired_values):
    for attributes in (f'[{{"key":"k","value":{value}}}]', f'{{"k":{value}}}'):
        other_span, repairs = convert(request_with(f'"attributes":{attributes}'))
        assert [(pair.key, pair.value) for pair in other_span.attributes] == [("k", expected)]
        assert repairs.count == repaired_values


def test_null_from_javascript_is_nan():
    (pair,) = convert(request_with('"attributes":[{"key":"k","value":{"doubleValue":null}}]'))[0].attributes
    assert pair.value.double_value != pair.value.double_value


def test_field_names_of_older_sdks_are_supported():
    library = '{"instrumentationLibrary":{"name":"http"},"spans":[{"name":"GET"}]}'
    body = f'{{"resourceSpans":[{{"instrumentationLibrarySpans":[{library}]}}]}}'.encode()

    (scope_spans,) = ExportTraceServiceRequest.FromString(traces_from_json(body)).resource_spans[0].scope_spans

    assert scope_spans.scope.name == "http"
    assert [item.name for item in scope_spans.spans] == ["GET"]


def test_structs_of_go_are_converted():
    gauge = {"data_points": [{"time_unix_nano": 5, "Value": {"AsDouble": 2.5}}]}
    scope_metrics = [{"metrics": [{"name": "load", "Data": {"Gauge": gauge}}]}]
    body = json.dumps({"resource_metrics": [{"scope_metrics": scope_metrics}]}).encode()

    request = ExportMetricsServiceRequest.FromString(request_from_json(METRICS, body, Repairs()))

    (metric,) = request.resource_metrics[0].scope_metrics[0].metrics
    assert [(point.time_unix_nano, point.as_double) for point in metric.gauge.data_points] == [(5, 2.5)]


@pytest.mark.parametrize(
    ("members", "example"),
    [
        ('"startTimeUnixNano":"soon"', "startTimeUnixNano 'soon'"),
        ('"startTimeUnixNano":-5', "startTimeUnixNano -5"),
        ('"kind":"SERVANT"', "kind 'SERVANT'"),
        ('"kind":5000000000', "kind 5000000000"),
        ('"spanId":7', "spanId 7"),
        ('"traceId":"xyz"', "traceId 'xyz'"),
        ('"events":[{"name":"kept"},5]', "events 5"),
        ('"status":"ERROR"', "status 'ERROR'"),
    ],
)
def test_invalid_value_is_left_out_and_reported(members, example):
    other_span, repairs = convert(request_with(f'{members},"name":"valid"'))
    assert (other_span.name, repairs.count, repairs.example) == ("valid", 1, example)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le"])
def test_body_may_have_a_byte_order_mark(encoding):
    assert convert(request_with('"name":"größe"').decode().encode(encoding))[0].name == "größe"


def test_several_documents_are_one_request():
    lines = b"\n".join([request_with('"name":"x"')] * 3) + b"\n"
    assert len(ExportTraceServiceRequest.FromString(traces_from_json(lines)).resource_spans) == 3


@pytest.mark.parametrize("filler", [b"{},", b"[],"])
def test_many_empty_objects_are_refused_before_they_are_parsed(filler):
    body = b'{"resourceSpans":[{"resource":{"attributes":[%b{}]}}]}' % (filler * 300_000)
    with pytest.raises(PayloadTooLarge, match="one for each 16 characters"):
        traces_from_json(body)


def test_many_attributes_without_values_are_refused_before_they_are_parsed():
    body = b'{"resourceSpans":[{"resource":{"attributes":[%b{}]}}]}' % (b'{"key":"abcdefghijkl"},' * 100_000)
    with pytest.raises(PayloadTooLarge, match="one for each 30 characters: leave out those without a value"):
        traces_from_json(body)


@pytest.mark.slow
def test_shortest_attributes_are_accepted():
    attributes = ",".join(['{"key":"a","value":{"intValue":1}}'] * 30_000)
    assert len(convert(request_with(f'"attributes":[{attributes}]'))[0].attributes) == 30_000

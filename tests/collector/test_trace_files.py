import gzip
import json
from contextlib import suppress

import pytest
from compression import zstd
from google.protobuf.json_format import ParseDict
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge, RequestError
from spanhouse_collector.signals import METRICS, TRACES, Repairs
from spanhouse_collector.transports.collector_files import is_packed, unpack, unwrap_tempo_trace
from spanhouse_collector.transports.otlp_json import request_from_json, request_to_json

from tests.collector.traces import request_body, traces_from_json

START = 1_750_000_000_123_456
TRACE_ID, SPAN_ID, PARENT_ID = "00000000000000000d1ce0000000beef", "00000000000000b2", "00000000000000a1"
RESOURCE = {
    "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "ledger"}}]},
    "scopeSpans": [{"spans": [{"traceId": TRACE_ID, "spanId": SPAN_ID, "name": "book"}]}],
}
REQUEST = {"resourceSpans": [RESOURCE]}
LOGS = {"resourceLogs": [{"scopeLogs": [{"logRecords": [{"timeUnixNano": "5", "body": {"stringValue": "up"}}]}]}]}
POINTS = {"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": "load", "gauge": {"dataPoints": [{}]}}]}]}]}


def tag(key, value, type_="string"):
    return {"key": key, "type": type_, "value": value}


JAEGER_SPAN = {
    "traceID": "d1ce0000000beef",
    "spanID": "b2",
    "operationName": "book",
    "references": [
        {"refType": "FOLLOWS_FROM", "traceID": "f00", "spanID": "c3"},
        {"refType": "CHILD_OF", "traceID": TRACE_ID, "spanID": "a1"},
    ],
    "startTime": START,
    "duration": 1500,
    "tags": [
        tag("rate", 2, "float64"),
        tag("rows", "9007199254740993", "int64"),
        tag("blob", "AQI=", "binary"),
        tag("span.kind", "server"),
        tag("error", True, "bool"),
        tag("otel.status_description", "overdrawn"),
        tag("otel.library.name", "books"),
    ],
    "logs": [{"timestamp": START + 1, "fields": [tag("event", "retry"), tag("attempt", 2, "int64")]}],
    "processID": "p1",
}
JAEGER_TRACE = {"spans": [JAEGER_SPAN], "processes": {"p1": {"serviceName": "ledger", "tags": [tag("ip", "::1")]}}}
ROW = {
    "traceID": TRACE_ID[16:],
    "spanID": SPAN_ID,
    "parentSpanID": PARENT_ID,
    "operationName": "book",
    "serviceName": "ledger",
    "kind": "server",
    "statusCode": 2,
    "statusMessage": "overdrawn",
    "instrumentationLibraryName": "books",
    "serviceTags": [{"key": "service.name", "value": "ledger"}, {"key": "ip", "value": "::1"}],
    "startTime": START / 1000,
    "duration": 1.5,
    "logs": [{"timestamp": (START + 1) / 1000, "name": "retry", "fields": [{"key": "attempt", "value": 2}]}],
    "references": [{"traceID": "f00", "spanID": "c3"}],
    "tags": json.dumps([{"key": "rate", "value": 0.5}, {"key": "limits", "value": {"day": [7]}}]),
}


def frame(row):
    return {"schema": {"fields": [{"name": name} for name in row]}, "data": {"values": [[v] for v in row.values()]}}


def convert(*documents, repairs=None):
    body = "\r\n".join(map(json.dumps, documents)).encode()
    return request_to_json(ExportTraceServiceRequest.FromString(traces_from_json(body, repairs)))["resourceSpans"]


def attributes(**values):
    return [{"key": key, "value": value} for key, value in values.items()]


def expected_resource(**values):
    span = {
        "traceId": TRACE_ID,
        "spanId": SPAN_ID,
        "parentSpanId": PARENT_ID,
        "name": "book",
        "kind": 2,
        "startTimeUnixNano": f"{START}000",
        "endTimeUnixNano": f"{START + 1500}000",
        "attributes": attributes(**values),
        "events": [
            {"timeUnixNano": f"{START + 1}000", "name": "retry", "attributes": attributes(attempt={"intValue": "2"})}
        ],
        "links": [{"traceId": "f00".zfill(32), "spanId": "c3".zfill(16)}],
        "status": {"code": 2, "message": "overdrawn"},
    }
    resource = {"attributes": RESOURCE["resource"]["attributes"] + attributes(ip={"stringValue": "::1"})}
    return {"resource": resource, "scopeSpans": [{"scope": {"name": "books"}, "spans": [span]}]}


@pytest.mark.parametrize(
    "documents",
    [
        [{"batches": [RESOURCE, RESOURCE]}],
        [{"trace": {"resourceSpans": [RESOURCE, RESOURCE]}, "metrics": {"inspectedBytes": "7"}}],
        [{"trace": {"batches": [RESOURCE, RESOURCE]}}],
        [{"result": REQUEST}, {"result": REQUEST}],
        [[{"result": REQUEST}, REQUEST]],
    ],
)
def test_otlp_in_an_envelope_is_accepted(documents):
    assert convert(*documents) == [RESOURCE, RESOURCE]


@pytest.mark.parametrize("trace_id", [TRACE_ID[16:], "AAAAAAAAAAANHOAAAAC+7w=="])
def test_batches_may_have_former_names_and_short_or_base64_ids(trace_id):
    spans = [{"traceId": trace_id, "spanId": "AAAAAAAAALI=", "name": "book"}]
    batch = {"resource": RESOURCE["resource"], "instrumentationLibrarySpans": [{"spans": spans}]}

    assert convert({"batches": [batch]}) == [RESOURCE]


@pytest.mark.parametrize("document", [{"data": [JAEGER_TRACE], "errors": None}, JAEGER_TRACE, [JAEGER_TRACE]])
def test_trace_of_jaeger_keeps_all_fields_and_types(document):
    repairs = Repairs()
    values = {"rate": {"doubleValue": 2.0}, "rows": {"intValue": "9007199254740993"}, "blob": {"bytesValue": "AQI="}}

    assert convert(document, repairs=repairs) == [expected_resource(**values)]
    assert repairs.count == 0


def test_span_of_opentracing_may_follow_from_its_parent():
    references = [{"refType": "FOLLOWS_FROM", "traceID": TRACE_ID, "spanID": PARENT_ID}]
    tags = [tag("span.kind", "consumer"), tag("message_bus.destination", "fees")]
    (resource,) = convert({**JAEGER_TRACE, "spans": [{**JAEGER_SPAN, "references": references, "tags": tags}]})

    (span,) = resource["scopeSpans"][0]["spans"]
    assert span["parentSpanId"] == span["links"][0]["spanId"] == PARENT_ID
    assert span["attributes"][-1] == {"key": "messaging.destination.name", "value": {"stringValue": "fees"}}


@pytest.mark.parametrize(
    "document",
    [
        [frame({"id": "node", "title": "ledger"}), frame(ROW)],
        {"state": "Done", "series": [{"fields": [{"name": name, "values": [value]} for name, value in ROW.items()]}]},
        {"request": {"url": "api/ds/query"}, "response": {"results": {"A": {"frames": [frame(ROW)]}}}},
    ],
    ids=["frames", "panel data", "query"],
)
def test_data_frame_of_grafana_keeps_all_fields(document):
    limits = {"kvlistValue": {"values": attributes(day={"arrayValue": {"values": [{"intValue": "7"}]}})}}

    assert convert(document) == [expected_resource(rate={"doubleValue": 0.5}, limits=limits)]


def test_trace_of_zipkin_is_equal_as_list_and_as_data_frame():
    span = {"traceId": TRACE_ID, "id": SPAN_ID, "parentId": PARENT_ID, "name": "book", "kind": "SERVER"}
    span |= {"timestamp": START, "duration": 1500, "localEndpoint": {"serviceName": "ledger"}, "tags": {"error": "503"}}
    span |= {"annotations": [{"timestamp": START, "value": "wr"}]}
    row = ROW | {
        "serviceTags": attributes(endpointType="local"),
        "tags": attributes(kind="SERVER", error=True, errorValue="503"),
        "logs": [{"timestamp": START, "fields": attributes(annotation="wr")}],
    }

    assert convert([frame(row)]) == convert([span]) == convert([[span]])
    assert convert([span])[0]["scopeSpans"][0]["spans"][0]["status"] == {"code": 2, "message": "503"}


def test_lines_of_other_signals_are_counted():
    repairs = Repairs()

    assert convert(LOGS, REQUEST, POINTS, REQUEST, repairs=repairs) == [RESOURCE, RESOURCE]
    assert (repairs.count, repairs.example) == (2, "a request of another signal: 'resourceLogs'")
    lines = "\n".join(map(json.dumps, (REQUEST, POINTS))).encode()
    assert request_from_json(METRICS, lines, Repairs()) == request_from_json(METRICS, lines.split(b"\n")[1], Repairs())


@pytest.mark.parametrize(
    ("document", "message"),
    [
        (LOGS, 'only "resourceLogs"'),
        ({"traces": [{"traceID": "1", "rootServiceName": "a"}]}, "search results"),
        ({"data": None, "errors": [{"code": 404}]}, "error response of Jaeger"),
        ({"Traces": [{"Segments": []}]}, "X-Ray"),
        ([[{"trace_id": 1, "span_id": 2, "resource": "GET /"}]], "Datadog"),
        ({"traceEvents": []}, "Chrome"),
        ({"name": "a", "context": {}, "start_time": "2025-01-01"}, "console exporter"),
        ([frame({"time": 1, "value": 2})], "data frames of Grafana, but none with spans"),
        ([{"traceId": "1", "id": "1", "annotations": [{"value": "sr", "endpoint": {}}]}], "Zipkin's JSON version 1"),
        ({"resourceSpans": [[{"key": "a", "value": "b"}]]}, r"resourceSpans \['\.\.\.'\]$"),
    ],
)
def test_error_names_the_format(document, message):
    with pytest.raises(MalformedRequest, match=message):
        convert(document)


VALUES = st.sampled_from([None, "", "x", 1e999, -1, 10**30, True, [], [1], [[{}]], {}, {"key": []}, [{"key": {}}]])


@pytest.mark.slow
@given(data=st.data())
def test_damaged_file_is_converted_or_refused(data):
    zipkin_row = ROW | {"serviceTags": attributes(endpointType="local")}
    originals = [{"data": [JAEGER_TRACE]}, [frame(ROW)], [frame(zipkin_row)], {"trace": {"batches": [RESOURCE]}}]
    parent = document = json.loads(json.dumps(data.draw(st.sampled_from(originals))))
    while True:
        key = data.draw(st.sampled_from(list(parent) if isinstance(parent, dict) else range(len(parent))))
        if not parent[key] or not isinstance(parent[key], dict | list) or data.draw(st.integers(0, 5)) == 5:
            break
        parent = parent[key]
    parent[key] = data.draw(VALUES)
    with suppress(RequestError):
        ExportTraceServiceRequest.FromString(traces_from_json(json.dumps(document).encode()))


def with_lengths(*requests):
    return b"".join(len(request).to_bytes(4) + request for request in requests)


@pytest.mark.parametrize(
    "pack",
    [
        with_lengths,
        lambda *requests: with_lengths(*map(zstd.compress, requests)),
        lambda *requests: zstd.compress(with_lengths(*requests)),
    ],
    ids=["plain", "compressed requests", "compressed file"],
)
def test_protobuf_file_of_the_collector_yields_the_requests_of_one_signal(pack):
    spans, repairs = request_body(), Repairs()
    logs = ParseDict(LOGS, ExportLogsServiceRequest()).SerializeToString()
    points = ParseDict(POINTS, ExportMetricsServiceRequest()).SerializeToString()
    body = pack(logs, spans, points, spans)

    assert is_packed(body)
    assert unpack(TRACES, body, 10_000, repairs) == (spans * 2, False)
    assert repairs.count == 2
    assert unpack(METRICS, body, 10_000, Repairs()) == (points, False)


def test_compressed_json_is_unpacked():
    line = json.dumps(REQUEST).encode()

    for body in (with_lengths(zstd.compress(line), zstd.compress(line)), gzip.compress(line + b"\n" + line)):
        assert unpack(TRACES, body, 10_000, Repairs()) == (line + b"\n" + line, True)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be", "utf-32-be"])
def test_text_is_not_taken_for_a_file_with_lengths(encoding):
    assert not any(is_packed(text.encode(encoding)) for text in ('{"a":1}', '{\n"a":1}', "\n\n\n[]", '[{"a":1}]'))


def test_file_that_is_cut_off_or_too_large_is_refused():
    with pytest.raises(MalformedRequest, match="cut off in request 2"):
        unpack(TRACES, with_lengths(request_body(), request_body())[:-1], 10_000, Repairs())
    with pytest.raises(PayloadTooLarge, match="10000 bytes after decompression"):
        unpack(TRACES, with_lengths(*[zstd.compress(b"\n" * 4000)] * 3), 10_000, Repairs())


def test_ordinary_request_is_not_taken_for_a_response_of_tempo():
    without_spans = ExportTraceServiceRequest(resource_spans=[{"resource": {"dropped_attributes_count": 3}}])

    for body in (b"", b"\n", request_body(), without_spans.SerializeToString() + request_body()):
        assert unwrap_tempo_trace(TRACES, body) is body

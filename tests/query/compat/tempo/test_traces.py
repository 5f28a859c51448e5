"""Traces by id, as Grafana's Tempo data source reads them."""

from __future__ import annotations

import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from opentelemetry.proto.trace.v1 import trace_pb2
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from tests.query.compat.traces import START, TRACE_ID, shop_trace
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

PROTOBUF = "application/protobuf"


def trace_by_id_response():
    """Return the class for `message TraceByIDResponse { Trace trace = 1; … }`. Its Trace is encoded like TracesData."""
    file = descriptor_pb2.FileDescriptorProto(name="by_id.proto", package="tests", syntax="proto3")
    file.dependency.append(trace_pb2.DESCRIPTOR.name)
    field = file.message_type.add(name="TraceByIDResponse").field.add(name="trace", number=1, label=1, type=11)
    field.type_name = f".{TracesData.DESCRIPTOR.full_name}"
    pool = descriptor_pool.Default()
    pool.Add(file) if hasattr(pool, "Add") else pool.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("tests.TraceByIDResponse"))


def spans_of(traces):
    return [one for resource in traces.resource_spans for scope in resource.scope_spans for one in scope.spans]


def test_trace_is_otlp_as_json_or_protobuf(service, tenant):
    trace = request(shop_trace())
    service.feed([trace], tenant=tenant)

    json = service.get(f"/tempo/api/traces/{TRACE_ID.hex()}", tenant=tenant)
    envelope = service.get(f"/tempo/api/v2/traces/{TRACE_ID.hex()}", tenant=tenant)
    binary = service.response(f"/tempo/api/traces/{TRACE_ID.hex()}", tenant=tenant, accept=PROTOBUF)

    assert (list(json), list(envelope), list(envelope["trace"])) == (["batches"], ["trace"], ["resourceSpans"])
    for resources in (json["batches"], envelope["trace"]["resourceSpans"]):
        spans = [one for resource in resources for scope in resource["scopeSpans"] for one in scope["spans"]]
        assert sorted(one["name"] for one in spans) == ["GET", "GET /", "GET /cart"]
    assert binary.headers["content-type"] == PROTOBUF
    binary_spans = spans_of(TracesData.FromString(binary.content))
    assert sorted(one.SerializeToString() for one in binary_spans) == sorted(
        one.SerializeToString() for one in spans_of(trace)
    )


def test_batches_are_the_json_of_protobuf(service, tenant):
    trace = request(shop_trace())
    service.feed([trace], tenant=tenant)

    batches = service.get(f"/tempo/api/traces/{TRACE_ID.hex()}", tenant=tenant)["batches"]

    spans = {one["name"]: one for batch in batches for scope in batch["scopeSpans"] for one in scope["spans"]}
    assert spans == {one.name: {"status": {}, **json_format.MessageToDict(one)} for one in spans_of(trace)}


def test_large_trace_is_one_message(service, tenant):
    spans = [span(trace_id=TRACE_ID, start=START + at, attributes={"text": "x" * 4096}) for at in range(2200)]
    service.feed([request({"web": spans})], tenant=tenant)

    answer = service.response(f"/tempo/api/v2/traces/{TRACE_ID.hex()}", tenant=tenant, accept=PROTOBUF)

    message = trace_by_id_response().FromString(answer.content)
    assert [one.span_id for one in spans_of(message.trace)] == [one.span_id for one in spans]


def test_id_can_lack_leading_zeros(service, tenant):
    service.feed([request(shop_trace(bytes(15) + b"\x1f"))], tenant=tenant)

    assert service.response("/tempo/api/traces/1f", {"start": "1", "end": "2"}, tenant=tenant).status_code == 200


def test_errors_are_plain_text(service, tenant):
    missing, invalid = (service.response(f"/tempo/api/traces/{id_}", tenant=tenant) for id_ in ("1e", "no id"))

    assert (missing.status_code, missing.text) == (404, "trace not found")
    assert invalid.status_code == 400
    assert "hexadecimal" in invalid.text
    assert invalid.headers["content-type"].startswith("text/plain")


def test_echo_answers_the_test_of_a_data_source(service):
    assert service.response("/tempo/api/echo").text == "echo"

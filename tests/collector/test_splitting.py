"""Large requests are split, and dense ones refused before they are parsed."""

import tracemalloc
from dataclasses import replace

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import TRACES, Arrival
from spanhouse_collector.validation.request import validate_request
from spanhouse_collector.validation.splitting import split_request

from tests.collector.empty_requests import EMPTY_RESOURCES, EMPTY_SCOPES, EMPTY_SPANS, MIB, nested_fields
from tests.collector.traces import validate_traces
from tests.support.spans import request, span

EMPTY_ATTRIBUTES = nested_fields(1, 1, content=b"\x0a\x00" * (5 * MIB - 16))


@pytest.mark.slow
@pytest.mark.parametrize("body", [EMPTY_SPANS, EMPTY_SCOPES, EMPTY_RESOURCES, EMPTY_ATTRIBUTES])
def test_many_empty_messages_are_refused_before_they_are_parsed(body):
    signal = replace(TRACES, conclude=None)
    with pytest.raises(PayloadTooLarge, match=r"one for each 10 bytes|send no empty ones"):
        validate_request(signal, body, 100_000, Arrival(0))


def test_max_items_is_exact():
    body = request({service: [span()] * 500 for service in ("a", "b")}).SerializeToString()
    assert validate_traces(body, 1000).items == 1000
    with pytest.raises(PayloadTooLarge):
        validate_traces(body, 999)


@pytest.mark.slow
def test_each_span_may_have_its_own_resource():
    message = request({f"service-{number}": [span()] for number in range(1000)})
    for resource_spans in message.resource_spans:
        resource_spans.scope_spans[0].scope.name = "library"
    assert validate_traces(message.SerializeToString(), 1000).items == 1000


@pytest.mark.parametrize("size", [300, 1000])
def test_parts_have_the_content_of_the_request(size):
    message = request({"web": [span(attributes={"n": n}) for n in range(20)], "cart": [span()], "": []})
    message.resource_spans[0].scope_spans[0].scope.name = "library"
    message.resource_spans[0].scope_spans.add(schema_url="url").spans.append(span("x" * 2000))
    parts = [
        ExportTraceServiceRequest.FromString(part) for part in split_request(TRACES, message.SerializeToString(), size)
    ]

    def spans(message):
        return [
            (resource_spans.resource, scope_spans.scope, scope_spans.schema_url, item)
            for resource_spans in message.resource_spans
            for scope_spans in resource_spans.scope_spans
            for item in scope_spans.spans
        ]

    assert [item for part in parts for item in spans(part)] == spans(message)
    assert all(part.ByteSize() < size + 50 or len(spans(part)) == 1 for part in parts)
    assert len(parts) >= 1600 // size


@pytest.mark.slow
def test_splitting_small_resources_needs_little_memory():
    body = nested_fields(1, content=b"\x1a\x0c" + b"u" * 12) * 50_000
    tracemalloc.start()
    try:
        parts = sum(1 for _ in split_request(TRACES, body, 100_000))
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert parts == 8
    assert peak < len(body)


def test_fields_after_the_items_are_no_part_of_their_own():
    message = request({"web": [span("x" * 2000)]})
    message.resource_spans[0].schema_url = "url"
    assert len(list(split_request(TRACES, message.SerializeToString(), 300))) == 1


def test_large_resource_is_not_repeated_in_parts():
    body = request({"x" * 1000: [span()] * 50}).SerializeToString()
    assert list(split_request(TRACES, body, 900)) == [body]


def test_item_beyond_the_end_of_its_scope_is_malformed():
    body = nested_fields(1, 2, content=(b"\x12\x7f" + bytes(127)) * 3)[:-1]
    with pytest.raises(MalformedRequest, match="no valid field at byte"):
        list(split_request(TRACES, body, 100))


def test_large_body_that_is_no_request_is_malformed():
    with pytest.raises(MalformedRequest, match="not a protobuf"):
        validate_traces(b"\x0a\x7f" + bytes(100), 10)

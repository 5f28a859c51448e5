import pytest
from hypothesis import given
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_collector.errors import MalformedRequest
from spanhouse_storage.ingest.frame import encode_frame, scan

from tests.collector.fuzz.bodies import PROTOBUF_SEEDS, protobuf
from tests.collector.traces import canonicalize_traces, canonicalize_traces_frame, validate_traces
from tests.support.spans import frame, request, span


@pytest.mark.slow
@given(protobuf)
def test_canonical_form_has_same_content_and_is_stable(body):
    try:
        result = validate_traces(body, 1000)
    except MalformedRequest:
        assert canonicalize_traces(body) == body
        return
    canonical_body = canonicalize_traces(body)
    assert canonicalize_traces(canonical_body) == canonical_body
    assert validate_traces(canonical_body, 1000) == result


@pytest.mark.parametrize("body", PROTOBUF_SEEDS, ids=range(len(PROTOBUF_SEEDS)))
def test_requests_of_the_protobuf_library_are_canonical(body):
    assert canonicalize_traces(body) == body


def test_canonical_frame_keeps_tenant_arrival_and_items():
    body = b"\x08\x00" + request({"web": [span(), span(span_id=b"")]}).SerializeToString()
    data = memoryview(encode_frame("acme", 5, body, items=2, rejected=1))
    (original,) = scan(data)
    canonical_data = memoryview(canonicalize_traces_frame(data, original))
    (canonical,) = scan(canonical_data)
    assert (canonical.tenant, canonical.received_at, canonical.items) == ("acme", 5, 1)
    canonical_body = bytes(canonical_data[canonical.body :])
    assert ExportTraceServiceRequest.FromString(canonical_body) == ExportTraceServiceRequest.FromString(body[2:])
    assert canonicalize_traces_frame(canonical_data, canonical) is None


def test_limits_do_not_apply_to_canonical_form():
    dense_span = span()
    for _ in range(20_000):
        dense_span.attributes.add()
    unknown_field = b"\xfa\x01\x80\x80\x20" + bytes(1 << 19)
    body = request({"web": [dense_span]}).SerializeToString() + unknown_field
    assert validate_traces(body, 1).items == 1
    data = memoryview(frame(body))
    (original,) = scan(data)
    assert len(canonicalize_traces_frame(data, original)) < len(data) - len(unknown_field) + 10

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_instrumentation.export.request import split_body

from tests.instrumentation.export.otlp import create_request, read_span_ids


@pytest.mark.slow
@given(st.lists(st.sets(st.integers(0, 1000), max_size=8), max_size=4))
def test_each_span_is_in_one_half_with_its_resource_and_scope(resources):
    request = ExportTraceServiceRequest()
    for span_ids in resources:
        request.MergeFrom(create_request(sorted(span_ids)))
    body = request.SerializeToString()
    span_count = len(read_span_ids(body))

    halves = split_body(body)

    if span_count < 2:
        assert halves == ()
        return
    assert [half.spans for half in halves] == [span_count // 2, span_count - span_count // 2]
    assert [half.spans for half in halves] == [len(read_span_ids(half.body)) for half in halves]
    assert sorted(read_span_ids(halves[0].body) + read_span_ids(halves[1].body)) == read_span_ids(body)
    for half in halves:
        for resource in ExportTraceServiceRequest.FromString(half.body).resource_spans:
            assert resource.resource == request.resource_spans[0].resource
            for scope in resource.scope_spans:
                assert {int.from_bytes(span.span_id, "big") % 2 for span in scope.spans} == {scope.scope.name == "odd"}


def test_halves_can_be_split_and_are_reproducible():
    body = create_request(range(4)).SerializeToString()

    quarters = [quarter for half in split_body(body) for quarter in half.split()]

    assert [quarter.spans for quarter in quarters] == [1, 1, 1, 1]
    assert [half.body for half in split_body(body)] == [half.body for half in split_body(body)]

"""OTLP requests whose span ids are consecutive numbers."""

import gzip

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTracePartialSuccess,
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from spanhouse_instrumentation.spans.batch_encoder import Batch


def create_request(span_ids):
    """Return a request with even and odd ids in two scopes of one resource."""
    request = ExportTraceServiceRequest()
    resource = request.resource_spans.add()
    resource.resource.attributes.append(KeyValue(key="service.name", value=AnyValue(string_value="test")))
    for scope, ids in (("even", [n for n in span_ids if n % 2 == 0]), ("odd", [n for n in span_ids if n % 2])):
        spans = resource.scope_spans.add()
        spans.scope.name = scope
        for span_id in ids:
            spans.spans.add(trace_id=bytes(15) + b"\x01", span_id=span_id.to_bytes(8, "big"), name=f"span {span_id}")
    return request


def create_batch(*span_ids):
    middle = len(span_ids) // 2

    def split():
        return (create_batch(*span_ids[:middle]), create_batch(*span_ids[middle:])) if middle else ()

    return Batch(create_request(span_ids).SerializeToString(), len(span_ids), split)


def read_span_ids(body):
    request = ExportTraceServiceRequest.FromString(body)
    scopes = [scope for resource in request.resource_spans for scope in resource.scope_spans]
    return sorted(int.from_bytes(span.span_id, "big") for scope in scopes for span in scope.spans)


def read_compressed_span_ids(body):
    return read_span_ids(gzip.decompress(body))


def partial_success(rejected_spans, reason):
    success = ExportTracePartialSuccess(rejected_spans=rejected_spans, error_message=reason)
    return ExportTraceServiceResponse(partial_success=success).SerializeToString()

from collections import Counter

import numpy as np
import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from benchmarks.load.requests import generate_requests, gzip, identity, take
from benchmarks.load.templates import PACKAGINGS, SDK_SPANS, Fingerprint, IdMask, batch_by_sdk
from benchmarks.workloads import WORKLOADS, Edge, Operation
from benchmarks.workloads.workload import KIND_NAMES
from tests.support.reference_calls import reference

pytestmark = pytest.mark.slow

SPANS = 2_000
NOW = 1_795_000_000_000_000_000
MASK = IdMask.random(np.random.default_rng(5))


def decode_spans(bodies):
    """Return all spans of some requests, each with the name of its service."""
    return [
        (service_name(resource_spans.resource.attributes), span)
        for body in bodies
        for resource_spans in ExportTraceServiceRequest.FromString(body).resource_spans
        for scope_spans in resource_spans.scope_spans
        for span in scope_spans.spans
    ]


def decode_templates(templates):
    return decode_spans(template.render(MASK, NOW) for template in templates)


def service_name(attributes):
    return next(attribute.value.string_value for attribute in attributes if attribute.key == "service.name")


def remove_duplicates(spans):
    return list({(span.trace_id, span.span_id): (service, span) for service, span in spans}.values())


@pytest.mark.parametrize("name", WORKLOADS)
@pytest.mark.parametrize("packaging", PACKAGINGS)
def test_expected_calls_match_spans(name, packaging):
    workload = WORKLOADS[name](1, SPANS)
    spans = remove_duplicates(decode_templates(PACKAGINGS[packaging](workload)))
    calls = Counter()
    for ends, count in reference(spans).calls.items():
        server, _, _ = ends.server.partition("@")  # the map omits the address of a database that has only one
        calls[Edge(ends.client, server, ends.connection)] += count
    assert workload.expected.calls == calls


@pytest.mark.parametrize("name", WORKLOADS)
def test_expected_durations_match_spans(name):
    workload = WORKLOADS[name](1, SPANS)
    durations = {}
    for service, span in remove_duplicates(decode_templates(batch_by_sdk(workload))):
        operation = Operation(service, span.name, KIND_NAMES[span.kind])
        durations.setdefault(operation, []).append(span.end_time_unix_nano - span.start_time_unix_nano)
    assert {operation: sorted(values) for operation, values in workload.expected.durations.items()} == {
        operation: sorted(values) for operation, values in durations.items()
    }


@pytest.mark.parametrize("name", WORKLOADS)
def test_same_seed_creates_same_requests(name):
    first, second = (
        [template.render(MASK, NOW) for template in batch_by_sdk(WORKLOADS[name](7, SPANS))] for _ in range(2)
    )
    assert first == second


@pytest.mark.parametrize("packaging", PACKAGINGS)
def test_encoding_matches_protobuf_library(packaging):
    for name in WORKLOADS:
        for template in PACKAGINGS[packaging](WORKLOADS[name](1, SPANS)):
            body = template.render(MASK, NOW)
            assert body == ExportTraceServiceRequest.FromString(body).SerializeToString()


def test_sdk_requests_have_one_resource_and_limited_size():
    for template in batch_by_sdk(WORKLOADS["shop"](1, SPANS)):
        request = ExportTraceServiceRequest.FromString(template.render(MASK, NOW))
        assert len(request.resource_spans) == 1
        assert template.spans <= SDK_SPANS


def test_fingerprint_matches_span_ids():
    templates = batch_by_sdk(WORKLOADS["hostile"](1, SPANS))
    # Equal copies in an export are stored once.
    exports = ({span.span_id for _, span in decode_templates([template])} for template in templates)
    ids = [int.from_bytes(span_id, "little") for export in exports for span_id in export]
    expected = Fingerprint(len(ids), int(np.bitwise_xor.reduce(np.array(ids, np.uint64))), sum(ids) % (1 << 64))
    assert expected == sum((template.fingerprint(MASK) for template in templates), Fingerprint())


def test_repeated_workload_has_new_ids():
    templates = batch_by_sdk(WORKLOADS["mesh"](1, SPANS))
    spans = sum(template.spans for template in templates)
    requests = take(generate_requests(templates), 2 * spans)
    first, second = requests[: len(templates)], requests[len(templates) :]
    assert not span_ids(first) & span_ids(second)
    assert 2 * spans == sum((request.fingerprint for request in requests), Fingerprint()).spans


def test_repeated_request_has_empty_fingerprint():
    requests = take(generate_requests(batch_by_sdk(WORKLOADS["mesh"](1, SPANS)), repeat_every=5), 20_000)
    repeats = [request for request in requests if not request.fingerprint.spans]
    assert repeats
    assert {request.body for request in repeats} <= {request.body for request in requests if request.fingerprint.spans}


def test_compression_does_not_change_content():
    templates = batch_by_sdk(WORKLOADS["mesh"](1, SPANS))
    plain, compressed = (take(generate_requests(templates, compress=function), 1)[0] for function in (identity, gzip))
    assert len(compressed.body) < len(plain.body) / 3
    assert compressed.fingerprint == plain.fingerprint


def span_ids(requests):
    return {span.span_id for _, span in decode_spans(request.body for request in requests)}

"""The native module reads damaged and unusual requests of metrics like protobuf's parser, or refuses them.

FUZZ_SECONDS is the time for each test.
"""

from collections import Counter
from contextlib import suppress

import pytest
import spanhouse_native
from google.protobuf.message import DecodeError
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import KeyValue
from spanhouse_collector.exporter.canonical import canonicalize_request
from spanhouse_collector.signals import METRICS, Arrival
from spanhouse_collector.signals.signal import MAX_DELAY, TRUSTED_FUTURE
from spanhouse_runtime.varint import encode_varint
from spanhouse_storage.ingest.frame import encode_frame

from tests.native.metric_requests import complete_request
from tests.native.mutations import mutations
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import SECOND

NOW = 1_700_000_000 * SECOND


def convert(body):
    body, _ = spanhouse_native.SeriesLimits([("tenant", "hits", [])], b"").apply("tenant", body) or (body, {})
    return spanhouse_native.convert_metrics(encode_frame("tenant", NOW, body))[0]


def parse(body):
    """Return the request, or None if protobuf's parser refuses it."""
    with suppress(DecodeError):
        return ExportMetricsServiceRequest.FromString(body)
    return None


def messages_of(message):
    """Yield all messages within a message, except attribute values."""
    for field, content in [] if isinstance(message, KeyValue) else message.ListFields():
        if field.message_type:
            for child in content if field.is_repeated else [content]:
                yield child
                yield from messages_of(child)


def create_seeds(*, has_attributes):
    """Return a serialized request for each kind of metric."""
    (scope,) = complete_request(NOW).resource_metrics[0].scope_metrics
    requests = [metrics_request({"web": [metric]}) for metric in scope.metrics]
    for message in [] if has_attributes else [message for request in requests for message in messages_of(request)]:
        for name in {"attributes", "filtered_attributes"} & set(message.DESCRIPTOR.fields_by_name):
            message.ClearField(name)
    return [request.SerializeToString() for request in requests]


def test_check_accepts_only_what_protobuf_accepts_and_all_that_it_writes():
    outcomes = Counter()
    for body in mutations(create_seeds(has_attributes=True)):
        result, request = None, parse(body)
        with suppress(ValueError):
            result = METRICS.validate(body, Arrival(NOW))
        outcomes[result is not None, request is not None] += 1
        if request is not None:
            rewritten = METRICS.validate(canonicalize_request(METRICS, body), Arrival(NOW))
            assert rewritten.items == sum(type(each).__name__.endswith("DataPoint") for each in messages_of(request))
            assert result in (None, rewritten), body
            if result is not None and result.rejected:
                remainder = METRICS.validate(result.body, Arrival(NOW))
                assert (remainder.items, remainder.rejected) == (result.items - result.rejected, 0), body
    assert outcomes[True, False] == 0
    assert outcomes[False, False] > 0
    assert outcomes[True, True] > 10 * outcomes[False, True]


def test_check_counts_all_messages():
    request = complete_request(NOW)
    counts = METRICS.check(request.SerializeToString(), Arrival(NOW))
    assert (counts.items, counts.messages) == (8, len(list(messages_of(request))))


@pytest.mark.parametrize(
    ("arrival", "is_valid"),
    [
        (Arrival(NOW - TRUSTED_FUTURE), True),
        (Arrival(NOW - TRUSTED_FUTURE - 1), False),
        (Arrival(NOW + MAX_DELAY), True),
        (Arrival(NOW + MAX_DELAY + 1), False),
        (Arrival(NOW, retention_start=NOW), True),
        (Arrival(NOW, retention_start=NOW + 1), False),
    ],
)
def test_points_with_invalid_times_are_rejected(arrival, is_valid):
    body = metrics_request({"web": [gauge("g", number(1, at=NOW))]}).SerializeToString()
    assert METRICS.validate(body, arrival).rejected == (not is_valid)


@pytest.mark.slow
def test_rows_are_those_of_the_request_that_protobuf_reads():
    """Requests with attributes are not compared, because values are hashed as they were sent."""
    comparisons = 0
    for body in mutations(create_seeds(has_attributes=False)):
        try:
            blocks = convert(body)
        except ValueError:
            blocks = None
        if (request := parse(body)) is not None:
            canonical_blocks = convert(canonicalize_request(METRICS, body))  # the exporter's retry after a refusal
            if blocks is not None and not any(isinstance(message, KeyValue) for message in messages_of(request)):
                assert blocks == canonical_blocks, body
                comparisons += 1
    assert comparisons > 50


def nested(path, content):
    """Serialize content within the message fields that have these numbers."""
    for field in reversed(path):
        content = encode_varint(field << 3 | 2) + encode_varint(len(content)) + content
    return content


@pytest.mark.parametrize(
    "data",
    [
        nested([9, 1], b"\x31" + b"1" * 8 + nested([6], b"2" * 16) + nested([7], b"3" * 8) + b"\x39" + b"4" * 8),
        nested([10, 1], nested([8, 2], b"\x01\xac\x02") + nested([8], b"\x10" + b"\xff" * 9 + b"\x01\x10\x05")),
        nested([7], b"\x10\x01\x18\x01") + nested([7, 1], b"\x21" + b"1" * 8 + b"\x31" + b"2" * 8),
        nested([7], b"\x10\x01\x18\x01") + nested([7, 1], b"") + nested([5, 1], b""),
    ],
    ids=["unpacked bounds", "unpacked buckets", "divided sum", "gauge after sum"],
)
def test_unusual_encodings_have_the_rows_of_usual_ones(data):
    body = nested([1, 2, 2], nested([1], b"name") + data)
    assert canonicalize_request(METRICS, body) != body
    assert convert(body) == convert(canonicalize_request(METRICS, body))


@pytest.mark.slow
def test_damaged_segments_are_refused_or_converted():
    frames = [encode_frame("tenant", NOW, body) for body in create_seeds(has_attributes=True)]
    converted = 0
    for field in mutations([b"\x0a" + frame for frame in frames]):  # a frame with a tag is a field
        with suppress(ValueError):
            converted += bool(spanhouse_native.convert_metrics(field[1:] + frames[0], 3)[0])
    assert converted > 0

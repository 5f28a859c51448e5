"""The native module reads damaged and unusual requests like protobuf's parser, or refuses them.

FUZZ_SECONDS is the time for each test.
"""

from collections import Counter
from contextlib import suppress

import pytest
import spanhouse_native
from google.protobuf.message import DecodeError
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue
from spanhouse_collector.signals import TRACES, Arrival
from spanhouse_storage.ingest.frame import encode_frame

from tests.collector.fuzz.bodies import PROTOBUF_SEEDS, SEEDS
from tests.collector.traces import canonicalize_traces
from tests.native.mutations import mutations
from tests.native.trace_tables import without_copies
from tests.support.spans import SECOND, request, span

START = 1_700_000_000 * SECOND  # of the spans in the seeds
ARRIVALS = (Arrival(START), Arrival(START + 2 * SECOND, retention_start=START + SECOND))
NESTED = ("array_value", "kvlist_value")

parse = ExportTraceServiceRequest.FromString


def convert(body):
    return spanhouse_native.convert_traces(encode_frame("tenant", START, body))[0]


def has_copies(body):
    return len(without_copies(body)) < parse(body).ByteSize()


def is_parsed(body):
    try:
        parse(body)
    except DecodeError:
        return False
    return True


def validate(body, arrival):
    """Return the result for a request, or None if the module refuses it."""
    with suppress(ValueError):
        return TRACES.validate(body, arrival)
    return None


def is_stored(item):
    return len(item.trace_id) == 16 and len(item.span_id) == 8 and any(item.trace_id) and any(item.span_id)


@pytest.mark.slow
def test_check_accepts_only_what_protobuf_accepts_and_all_that_it_writes():
    outcomes = Counter()
    for number, body in enumerate(mutations(PROTOBUF_SEEDS)):
        arrival = ARRIVALS[number % 2]
        result = validate(body, arrival)
        outcomes[result is not None, is_parsed(body)] += 1
        if is_parsed(body):
            scopes = [scope for resource in parse(body).resource_spans for scope in resource.scope_spans]
            are_stored = [is_stored(item) for scope in scopes for item in scope.spans]
            rewritten = TRACES.validate(canonicalize_traces(body), arrival)
            assert (rewritten.items, rewritten.rejected) == (len(are_stored), are_stored.count(False)), body
            assert result in (None, rewritten), body
    assert outcomes[True, False] == 0
    assert outcomes[False, False] > 0
    assert outcomes[True, True] > 20 * outcomes[False, True]


@pytest.mark.slow
def test_rows_are_those_of_the_request_that_protobuf_reads():
    comparisons = 0
    for body in mutations([without_copies(without_nested_values(SEEDS[0]))]):
        try:
            blocks = convert(body)
        except ValueError:
            blocks = None
        if is_parsed(body) and not has_copies(canonicalize_traces(body)):  # these are recognized by their bytes
            canonical_blocks = convert(canonicalize_traces(body))  # the exporter relies on this after a refusal
            if blocks is not None and not any(value.WhichOneof("value") in NESTED for value in values_of(parse(body))):
                assert blocks == canonical_blocks, body
                comparisons += 1
    assert comparisons > 50


def test_index_into_a_string_table_replaces_an_earlier_value():
    message = request({"web": [span(start=START)]})
    message.resource_spans[0].scope_spans[0].spans[0].attributes.add(key="key").value.string_value = "text"
    body = message.SerializeToString().replace(b"\x0a\x04text", b"\x0a\x02te\x40\x01")
    assert parse(body).resource_spans[0].scope_spans[0].spans[0].attributes[-1].value.string_value_strindex == 1
    assert convert(body) == convert(canonicalize_traces(body))


def without_nested_values(seed):
    """Serialize a request without arrays and maps. These are stored as they were sent, not as protobuf writes them."""
    message = parse(seed.SerializeToString())
    for value in values_of(message):
        if value.WhichOneof("value") in NESTED:
            value.string_value = "text"
    return message.SerializeToString()


def values_of(message):
    if isinstance(message, AnyValue):
        yield message
        return
    for field, content in message.ListFields():
        if field.message_type:
            for child in content if field.is_repeated else [content]:
                yield from values_of(child)


@pytest.mark.slow
def test_damaged_segments_are_refused_or_converted():
    frames = [encode_frame("tenant", START, body) for body in PROTOBUF_SEEDS]
    converted = 0
    for field in mutations([b"\x0a" + frame for frame in frames]):  # a frame with a tag is a field
        with suppress(ValueError):
            converted += len(spanhouse_native.convert_traces(field[1:] + frames[0], 3)) == 3
    assert converted > 0


@pytest.mark.parametrize("is_map", [False, True])
@pytest.mark.parametrize("place", ["resource", "scope", "span", "event"])
def test_check_allows_values_as_deep_as_protobuf_does(place, is_map):
    message = request({"web": [span(start=START)]})
    resource = message.resource_spans[0]
    scope = resource.scope_spans[0]
    owners = {"resource": resource.resource, "scope": scope.scope, "span": scope.spans[0]}
    value = (owners.get(place) or scope.spans[0].events.add()).attributes.add().value
    results = set()
    for _ in range(52):
        nested = value.kvlist_value if is_map else value.array_value
        nested.SetInParent()
        bodies = [message.SerializeToString()]
        value = nested.values.add().value if is_map else nested.values.add()
        value.int_value = 1
        bodies.append(message.SerializeToString())
        results |= {(is_parsed(body), validate(body, ARRIVALS[0]) is not None) for body in bodies}
        if (False, False) in results:
            break
    assert results == {(True, True), (False, False)}


def test_small_request_with_huge_rows_is_refused():
    message = request({"web": [span(start=START) for _ in range(4200)]})
    message.resource_spans[0].scope_spans[0].scope.attributes.add(key="long").value.string_value = "x" * 65_000
    with pytest.raises(MemoryError):
        convert(message.SerializeToString())

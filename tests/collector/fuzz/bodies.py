"""Hypothesis strategies for trace requests that no exporter sends: damaged ones, and random protobuf and JSON."""

import gzip
import json
import zlib

from compression import zstd
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, InstrumentationScope, KeyValue, KeyValueList
from opentelemetry.proto.resource.v1.resource_pb2 import Resource
from opentelemetry.proto.trace.v1.trace_pb2 import ResourceSpans, ScopeSpans, Span, Status
from spanhouse_collector.transports.otlp_json import request_to_json
from spanhouse_runtime.varint import encode_varint

_EDGE_NUMBERS = (0, 1, 2, 127, 128, 2**31 - 1, 2**31, 2**32, 2**63 - 1, 2**63, 2**64 - 1)
_FIELD_NUMBERS = st.one_of(st.integers(1, 17), st.sampled_from([100, 2**11, 2**28, 2**29 - 1]))


def nested_value(depth):
    value = AnyValue(string_value="end")
    for level in range(depth):
        if level % 2:
            value = AnyValue(kvlist_value=KeyValueList(values=[KeyValue(key="k", value=value)]))
        else:
            value = AnyValue(array_value=ArrayValue(values=[value]))
    return value


def _full_request(depth):
    """Return a request that uses all fields of OTLP."""
    values = [
        AnyValue(),
        AnyValue(string_value="text \U0001f9ed \x00"),
        AnyValue(bool_value=True),
        AnyValue(int_value=-(2**63)),
        AnyValue(double_value=float("nan")),
        AnyValue(bytes_value=b"\xff\x00"),
        nested_value(depth),
    ]
    attributes = [KeyValue(key=f"k{number}", value=value) for number, value in enumerate(values)]
    span = Span(
        trace_id=b"t" * 16,
        span_id=b"s" * 8,
        parent_span_id=b"p" * 8,
        trace_state="a=b",
        flags=0x301,
        name="operation",
        kind=Span.SPAN_KIND_SERVER,
        start_time_unix_nano=1_700_000_000_000_000_000,
        end_time_unix_nano=1_700_000_000_001_000_000,
        attributes=attributes,
        dropped_attributes_count=1,
        events=[Span.Event(time_unix_nano=1, name="exception", attributes=attributes)],
        links=[Span.Link(trace_id=b"u" * 16, span_id=b"v" * 8, attributes=attributes)],
        status=Status(message="no", code=Status.STATUS_CODE_ERROR),
    )
    scope = ScopeSpans(scope=InstrumentationScope(name="lib", version="1", attributes=attributes), spans=[span, span])
    service = KeyValue(key="service.name", value=AnyValue(string_value="web"))
    resource = Resource(attributes=[service, *attributes])
    return ExportTraceServiceRequest(
        resource_spans=[ResourceSpans(resource=resource, scope_spans=[scope], schema_url="https://opentelemetry.io")]
    )


SEEDS = [_full_request(depth) for depth in (0, 3, 20)]
PROTOBUF_SEEDS = [seed.SerializeToString() for seed in SEEDS]


def any_of(seeds):
    """Choose a seed by its index, so that failures do not print all seeds."""
    return st.integers(0, len(seeds) - 1).map(seeds.__getitem__)


def _mutate(body, mutation):
    kind, first, second, data = mutation
    start, end = sorted((int(first * len(body)), int(second * len(body))))
    mutations = {
        "cut": lambda: body[:start],
        "remove": lambda: body[:start] + body[end:],
        "repeat": lambda: body[:end] + body[start:end] + body[end:],
        "insert": lambda: body[:start] + data + body[start:],
        "replace": lambda: body[:start] + data + body[start + len(data) :],
        "append": lambda: body + data,
    }
    return mutations[kind]()


def mutate(bodies):
    """Change a few bytes of bodies."""
    data = st.one_of(st.binary(min_size=1, max_size=16), st.sampled_from(_EDGE_NUMBERS).map(encode_varint))
    positions = st.floats(0, 1)
    kinds = st.sampled_from(["cut", "remove", "repeat", "insert", "replace", "replace", "append"])
    mutations = st.lists(st.tuples(kinds, positions, positions, data), max_size=4)
    return st.tuples(bodies, mutations).map(lambda arguments: _mutate_all(*arguments))


def _mutate_all(body, mutations):
    for mutation in mutations:
        body = _mutate(body, mutation)[: 1 << 20]
    return body


def encode_field(number, content):
    return encode_varint(number << 3 | 2) + encode_varint(len(content)) + content


_SCALAR_FIELDS = st.one_of(
    st.tuples(_FIELD_NUMBERS, st.sampled_from(_EDGE_NUMBERS)).map(
        lambda field: encode_varint(field[0] << 3) + encode_varint(field[1])
    ),
    st.tuples(_FIELD_NUMBERS, st.binary(min_size=8, max_size=8)).map(
        lambda field: encode_varint(field[0] << 3 | 1) + field[1]
    ),
    st.tuples(_FIELD_NUMBERS, st.binary(min_size=4, max_size=4)).map(
        lambda field: encode_varint(field[0] << 3 | 5) + field[1]
    ),
    st.tuples(_FIELD_NUMBERS, st.binary(max_size=20)).map(lambda field: encode_field(*field)),
    st.tuples(_FIELD_NUMBERS, st.text(max_size=8).map(str.encode)).map(lambda field: encode_field(*field)),
    _FIELD_NUMBERS.map(lambda number: encode_varint(number << 3 | 3) + encode_varint(number << 3 | 4)),
    st.sampled_from([encode_field(1, b"t" * 16), encode_field(2, b"s" * 8)]),
    st.just(encode_varint(1 << 3) + b"\x80" * 9 + b"\x01"),
)
random_fields = st.recursive(
    _SCALAR_FIELDS,
    lambda inner: st.tuples(_FIELD_NUMBERS, st.lists(inner, max_size=4).map(b"".join)).map(
        lambda field: encode_field(*field)
    ),
    max_leaves=12,
)
# A valid span, with random fields at each level.
_FIELDS = st.lists(random_fields, max_size=2).map(b"".join)
_IDS = encode_field(1, b"t" * 16) + encode_field(2, b"s" * 8)
_random_protobuf = st.tuples(_FIELDS, _FIELDS, _FIELDS, _FIELDS).map(
    lambda fields: (
        fields[0] + encode_field(1, fields[1] + encode_field(2, fields[2] + encode_field(2, _IDS + fields[3])))
    )
)
protobuf = st.one_of(mutate(any_of(PROTOBUF_SEEDS)), _random_protobuf, mutate(_random_protobuf))

_UNUSUAL_VALUES = st.one_of(
    st.none(),
    st.booleans(),
    st.sampled_from(
        [*_EDGE_NUMBERS, -1, 1e400, 0.5, "", "00", "zz", "AAAA", "\ud800", [], {}, [[]], [None], {"x": {}}]
    ),
    st.text(max_size=8),
    st.integers(0, 200).map(lambda depth: _nested_json(depth)),
)


def _nested_json(depth):
    value = 1
    for level in range(depth):
        value = [value] if level % 2 else {"arrayValue": {"values": [value]}}
    return value


def _replace_value(document, path, value):
    """Return a copy with a value at the path. Each step is a position among the children, from 0 to 1."""
    if not path or not isinstance(document, (dict, list)) or not document:
        return value
    keys = list(document) if isinstance(document, dict) else list(range(len(document)))
    key = keys[int(path[0] * len(keys)) % len(keys)]
    copy = document.copy()
    copy[key] = _replace_value(document[key], path[1:], value)
    return copy


def _replace_values(document, replacements):
    for path, value in replacements:
        document = _replace_value(document, path, value)
    return document


def _encode_json(document):
    return json.dumps(document, ensure_ascii=True).encode("utf-8", "surrogatepass")


def json_from(seeds, outer_field):
    """Generate JSON with replaced values, damaged JSON, and very deep lists."""
    replacements = st.lists(st.tuples(st.lists(st.floats(0, 0.999), max_size=9), _UNUSUAL_VALUES), max_size=3)
    return st.one_of(
        st.tuples(any_of(seeds), replacements).map(lambda arguments: _encode_json(_replace_values(*arguments))),
        mutate(any_of([_encode_json(seed) for seed in seeds])),
        st.integers(1, 200_000).map(lambda depth: b"[" * depth),
        st.integers(1, 200_000).map(
            lambda depth: b'{"%b":' % outer_field.encode() + b"[" * depth + b"]" * depth + b"}"
        ),
    )


json_bodies = json_from([request_to_json(seed) for seed in SEEDS], "resourceSpans")
gzip_bodies = st.one_of(
    protobuf.map(lambda body: gzip.compress(body, 1)),
    mutate(any_of(PROTOBUF_SEEDS).map(lambda body: gzip.compress(body, 1))),
    st.lists(protobuf, max_size=3).map(lambda bodies: b"".join(gzip.compress(body, 1) for body in bodies)),
    st.integers(0, 12_000_000).map(lambda size: gzip.compress(bytes(size), 1)),
    protobuf.map(zlib.compress),
    st.binary(max_size=100),
)
zstd_bodies = st.one_of(
    protobuf.map(zstd.compress),
    mutate(any_of(PROTOBUF_SEEDS).map(zstd.compress)),
    st.lists(protobuf, max_size=3).map(lambda bodies: b"".join(map(zstd.compress, bodies))),
    st.integers(0, 12_000_000).map(lambda size: zstd.compress(bytes(size))),
    st.binary(max_size=100),
)

"""Unusual spans are stored as recorded."""

import itertools
import math
import random
import struct

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValue
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.collector.fuzz.bodies import PROTOBUF_SEEDS
from tests.native.records import NOW
from tests.native.trace_tables import assert_stored_as_recorded, without_copies
from tests.support import spans as support
from tests.support.call_graphs import DIRECT_MESSAGE
from tests.support.shortening import LIMIT
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER, key_values, request

pytestmark = pytest.mark.slow

HOUR = 3600 * SECOND
DAY = 24 * HOUR
HOSTS = [
    *("", "db", "db:5432", "db:", "db:x", ":80", "localhost", "127.0.0.1:1", "/run/db:1", "a@b", "é:1", "a:b:c"),
    *("::1", "[::1]", "[::1]:80", "[::1]x", "[a]:", "[", "[]", "::", "0:0:0:0:0:0:0:1", "2001:DB8:0:0:1:0:0:1"),
    *("::ffff:1.2.3.4", "[::FFFF:102:304]:1", "::1.2.3.4", "::102:304", "::1:0", "1:0:2:3:4:5:6:7", "fe80::1%eth0"),
    *("1::ffff:2", "x::ffff:y", "1::", "1:2:3:4:5:6:7::", "64:ff9b::1.2.3.4"),
]
QUEUES = [
    *(
        "",
        "orders",
        "amq.gen-1",
        "x/amq.rabbitmq.reply-to",
        "xamq.gen-",
        "ID:1",
        "q:#P2P/QTMP/1",
        "_INBOX.a",
        "a_INBOX.",
    ),
    *(
        "AMQ.0123456789ABCDEF",
        "a.spring.gen-1",
        f"a.anonymous.{'x' * 22}",
        f"a.anonymous.{'é' * 22}",
        "a" * 32,
        "A" * 32,
    ),
    *(
        "x-01234567-89ab-cdef-0123-456789abcdef",
        "01234567-89ab-cdef-0123-456789abcde",
        "a" * 31,
        "AMQ.0123456789abcdef",
    ),
    *(
        "xID:1",
        "/#P2P/TTMP/",
        f"a.anonymous.{'x' * 23}",
        f".anonymous.{'_-' * 11}",
        "spring.gen",
        "AMQ.0123456789abcdef",
    ),
]
OPERATIONS = ["", "receive", "Poll", "ACK", "DeleteMessage", "process", "deliver", "create", "publish", "a/b", "/b"]
OPERATIONS += ["ReceiveMessage", "PurgeQueue", "basic.publish", "send.x", "a.B/StreamingPull", "PutRecord", "a.\nsend"]
URLS = ["", "x", "//a", "1a://b", "a b://c", "http://", "http://u:p@h:1/@", "http://a@b@c", "h+t://[::1]:1", "a://[x/]"]
CALL_ATTRIBUTES = {
    "gen_ai.request.model": ("", "gpt-4o", "llama3:8", 7),
    "gen_ai.operation.name": (
        "",
        "chat",
        "create_agent",
        "invoke_agent",
        "invoke_workflow",
        "execute_tool",
        "retrieval",
    ),
    **dict.fromkeys(("server.address", "net.peer.name", "http.host", "network.peer.address", "net.peer.ip"), HOSTS),
    **dict.fromkeys(("peer.hostname", "upstream_cluster"), HOSTS),
    **dict.fromkeys(("url.full", "http.url"), (*URLS, *(f"https://{host}/?a#b" for host in HOSTS))),
    **dict.fromkeys(("service.peer.name", "peer.service", "rpc.service"), ("", "stock", "a@b", 7)),
    **dict.fromkeys(("db.system.name", "db.system", "db.namespace", "db.name", "messaging.system"), ("", "x", "y@z")),
    **{f"messaging.destination{suffix}": QUEUES for suffix in ("", ".name", ".template")},
    **{f"messaging.{key}": OPERATIONS for key in ("operation", "operation.type", "operation.name")},
    **{
        f"messaging.{key}": (True, False, "true")
        for key in ("destination.temporary", "destination.anonymous", "temp_destination")
    },
    **dict.fromkeys(("messaging.batch.message_count", "http.request.resend_count"), ("", 0, "0", 0.0, 2)),
    "rpc.method": OPERATIONS,
    "messaging.message.id": ("", "17"),
    "http.response.status_code": (200, "404"),
}


@pytest.fixture
def span():
    """Return a function that creates spans with consecutive, readable ids."""
    numbers = itertools.count()

    def span(name="operation", **fields):
        number = next(numbers)
        trace = {} if isinstance(fields.get("parent"), Span) else {"trace_id": b"trace-%010d" % number}
        return support.span(name, **({"span_id": b"s%07d" % number} | trace | fields))

    return span


@pytest.fixture
def compare(embedded, tmp_path, record_name):
    """Return a function that compares the rows of requests, or of lists of spans, with the record of the test."""

    def compare(*requests, shown=("spans_v2",)):
        messages = [request({"web": item}) if isinstance(item, list) else item for item in requests]
        bodies = [message.SerializeToString() for message in messages]
        return assert_stored_as_recorded(embedded, tmp_path, record_name, bodies, shown)

    return compare


def test_all_fields_and_types_of_values(compare):
    requests = [ExportTraceServiceRequest.FromString(without_copies(seed)) for seed in PROTOBUF_SEEDS]
    for scope in (scope for each in requests for resource in each.resource_spans for scope in resource.scope_spans):
        for item in scope.spans:  # otherwise they are archived
            item.end_time_unix_nano += NOW - item.start_time_unix_nano
            item.start_time_unix_nano = NOW
    for number, each in enumerate(requests):  # otherwise they are copies
        each.resource_spans[0].scope_spans[0].spans[0].span_id = b"ssssss%02d" % number
    rows = compare(*requests)
    assert (rows["spans_v2"], rows["resources"], rows["attribute_keys"]) == (3, 3, 22)


def test_numbers_become_texts(compare, span):
    generator = random.Random(1)
    powers = [10.0**exponent for exponent in range(-30, 30)]
    numbers = [
        *(
            0.0,
            -0.0,
            math.inf,
            -math.inf,
            math.nan,
            -math.nan,
            5e-324,
            2.0**53,
            2.0**63,
            2.0**64,
            0,
            -(2**63),
            2**63 - 1,
        ),
        *(math.nextafter(power, limit) for power in powers for limit in (0, power, math.inf)),
        *(generator.uniform(-10, 10) * generator.choice(powers) for _ in range(1000)),
        *(struct.unpack("d", generator.randbytes(8))[0] for _ in range(1000)),
    ]
    assert compare([span(attributes={"n": number}) for number in numbers])["spans_v2"] == len(numbers)


def test_times_ids_and_codes_are_corrected(compare, span):
    starts = [0, 1, NOW - 30 * DAY - 1, NOW - 30 * DAY, NOW - DAY, NOW + HOUR, NOW + HOUR + 1, 2**63, 2**64 - 1]
    spans = [span(trace_id=b"t" * 16) for _ in range(len(starts) * 4)]
    for item, (start, end) in zip(spans, itertools.product(starts, [0, NOW, NOW + 2**20, 2**64 - 1]), strict=True):
        item.start_time_unix_nano, item.end_time_unix_nano = start, end
    spans += [span(duration=duration) for power in range(50) for duration in (2**power - 1, 2**power, 2**power + 1)]
    for code in (-1, 0, 1, 2, 3, 5, 6, 258):
        spans.append(span(kind=code))
        spans[-1].status.code = code
    ids = [b"", b"i", bytes(8), bytes(16), b"i" * 8, b"i" * 16, b"i" * 100]
    spans += [span(trace_id=trace_id, span_id=span_id) for trace_id, span_id in itertools.product(ids, ids)]
    spans += [span(parent=parent) for parent in ids]
    spans += [span(span_id=b"i" * 8, parent=b"i" * 8, start=start) for start in (0, NOW)]
    assert compare(spans)["rejects"] == len(ids) ** 2 - 1


def test_trace_states_give_adjusted_counts(compare, span):
    states = [
        *("ot=th:0", "ot=th:8", "ot=th:c;rv:1", "a=b, \tot=rv:1;th:e ,c=d", "ot=th:ffffffffffffff", "ot=th:8;th:c"),
        *(
            "ot=th:",
            "ot=th:F",
            "ot=th:123456789012345",
            "xot=th:8",
            "ot=xth:8",
            "ot=th:8 ;a",
            "ot=a,ot=th:4",
            "ot= th:8",
        ),
        *("ot=th:8;th:x", "ot=th:+8", "a=ot=th:8", "ot=th:8\n", "ot=th:0a3d70a3d70a3d"),
    ]
    spans = [span(state, error=True) for state in states]
    for item, state in zip(spans, states, strict=True):
        item.trace_state = state
    assert compare(spans)["red_1m"] == len(states)


def test_status_codes_are_counted(compare, span):
    http_keys = ["http.response.status_code", "http.status_code"]
    rpc_keys = ["rpc.response.status_code", "rpc.grpc.status_code", "rpc.status_code"]
    codes = ["", 200, 399, 400, "404", 404.0, 404.5, "+404", "0404", "4xx", "+40", 499, 500, 4040, *range(17)]
    codes += ["NOT_FOUND", "not_found", "Unauthenticated", "UNAVAILABLE", "05", "\u017f", True]
    choices = random.Random(1)
    attributes = [{key: code} for key in http_keys + rpc_keys for code in codes]
    # Of several keys for RPCs, the module prefers the newest, and the records would have another.
    attributes += [{key: choices.choice(codes) for key in (*http_keys, choices.choice(rpc_keys))} for _ in range(300)]
    spans = [span(str(number), kind=SERVER, attributes=own) for number, own in enumerate(attributes)]
    spans += [span("all", kind=kind, attributes=own) for kind in (SERVER, CLIENT) for own in attributes]
    for item in spans:  # the records have no failures that only attributes show
        item.status.code = item.status.STATUS_CODE_OK
    assert compare(spans, shown=["red_1m"])["red_1m"] >= len(attributes) + 2


def test_long_values_and_lists_are_cut(compare, span):
    texts = ["x" * (LIMIT - extra) + end for extra in range(5) for end in ("é", "€", "😀", "\ufffd", "\ufffdé", "")]
    values = [
        *(AnyValue(string_value=text) for text in texts),
        *(AnyValue(bytes_value=b"x" * size) for size in (LIMIT, LIMIT + 1)),
        *(AnyValue(array_value=ArrayValue(values=[AnyValue(bytes_value=bytes(size))])) for size in (LIMIT - 8, LIMIT)),
    ]
    many = key_values({f"key{number}": number for number in range(1030)} | {"service.name": "late"})
    spans = [span() for _ in range(len(values) + 5)]
    for item, value in zip(spans, values, strict=False):
        item.attributes.append(KeyValue(key="long", value=value))
    spans[-1].attributes.extend(many)
    spans[-1].dropped_attributes_count = 2**32 - 1
    spans[-2].events.extend([Span.Event(name=str(number)) for number in range(1030)])
    spans[-3].links.extend([Span.Link()] * 1030)
    spans[-4].events.add(attributes=many)
    spans[-5].links.add(attributes=[KeyValue(key="long", value=values[0])])
    other = request({"": [span()]})
    other.resource_spans[0].scope_spans[0].scope.attributes.extend(many)
    other.resource_spans.add(scope_spans=other.resource_spans[0].scope_spans).resource.attributes.extend(many)
    assert compare(spans, other)["spans_v2"] == len(spans) + 2


def test_columns_with_many_distinct_texts(compare, span):
    keys = [f"key{number}" for number in range(70_000)]
    spans = [
        span(str(first), attributes=dict.fromkeys(keys[first : first + 200], "")) for first in range(0, 70_000, 200)
    ]
    assert compare(spans)["red_1m"] == 350


def test_names_of_queues_and_hosts_are_normalized(compare, span):
    spans = [span(kind=PRODUCER, attributes={"messaging.destination.name": name}) for name in QUEUES if name]
    spans += [span(kind=CLIENT, attributes={"server.address": host}) for host in HOSTS]
    assert compare(spans, shown=["call_spans"])["spans_v2"] == len(spans)


def test_spans_have_roles_in_calls(compare, span):
    generator = random.Random(0)
    services = {"a": [], "b": []}
    trace, start = [], NOW
    for number in range(4000):
        kind = generator.choice([0, INTERNAL, SERVER, CLIENT, CLIENT, CLIENT, PRODUCER, CONSUMER])
        keys = generator.sample(sorted(CALL_ATTRIBUTES), generator.choice([1, 2, 4, 8]))
        # The module also lets other spans than clients call databases and models, and requests begin at an INTERNAL
        # child. The records would not.
        keys = [key for key in keys if kind > SERVER or not key.startswith(("db.", "gen_ai."))]
        parents = [other for other in trace if kind != SERVER or other.kind > INTERNAL or not other.parent_span_id]
        item = span(
            kind=kind,
            start=start,
            parent=generator.choice([b"", b"missing!", *parents]),
            attributes={key: generator.choice(CALL_ATTRIBUTES[key]) for key in keys},
            error=generator.random() < 0.1,
        )
        if item.kind == PRODUCER:
            # Without a system or destination, the module infers the queue of a producer, which the records would lack.
            item.attributes.extend(key_values(DIRECT_MESSAGE))
            if any("temp" in key or "anonymous" in key for key in keys):
                item.attributes.insert(0, *key_values({"messaging.system": "x"}))
        for target in generator.choices([Span(), *trace], k=generator.choice([0, 0, 1, 3])):
            item.links.add(trace_id=target.trace_id, span_id=target.span_id)
        services[generator.choice("ab")].append(item)
        trace = [*trace, item] if number % 6 else []
    message = request(services)
    message.resource_spans[0].scope_spans[0].scope.name = "opentelemetry.instrumentation.botocore"
    assert compare(message, shown=["call_spans"])["call_spans"] > 4000


def test_long_spans_count_at_their_end(compare, span):
    durations = [10 * SECOND, 10 * SECOND + 1, 3 * HOUR, 40 * DAY, 365 * DAY, 365 * DAY + 1]
    ends = [NOW - 30 * DAY - 1, NOW - 30 * DAY, NOW - HOUR, NOW, NOW + SECOND, NOW + 2 * HOUR]
    spans = []
    for duration, end in itertools.product(durations, ends):
        spans.append(parent := span(kind=CLIENT, start=end - duration, duration=duration))
        spans.append(child := span(kind=CONSUMER, parent=parent, start=end - duration, duration=duration))
        child.links.add(trace_id=b"t" * 16, span_id=b"s" * 8)
    assert compare(spans)["long_spans"] >= 12


def test_nested_servers_are_found(compare, span):
    spans = []
    for depth in (0, 1, 15):
        spans.append(span(kind=SERVER))
        for _ in range(depth):
            spans.append(span(parent=spans[-1]))
        spans += [span(kind=SERVER, parent=spans[-1], error=True) for _ in range(2)]
    for length in (1, 2):  # parents in a cycle
        trace_id, ids = bytes([length]) * 16, [bytes([number + 1]) * 8 for number in range(length)]
        spans += [span(kind=SERVER, trace_id=trace_id, span_id=ids[n], parent=ids[n - 1]) for n in range(length)]
    assert compare(spans)["spans_v2"] == len(spans)

import json
from itertools import permutations

import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status
from spanhouse_collector.errors import MalformedRequest
from spanhouse_collector.signals import Repairs
from spanhouse_collector.transports.zipkin_json import request_from_zipkin
from spanhouse_collector.transports.zipkin_records import RecentSpans

START = 1_750_000_000_000_000
SPAN = {"traceId": "5af7183fb1d4cf5f", "id": "6b221d5bc9e6496c"}
SYSTEM, DESTINATION = "messaging.system", "messaging.destination.name"


def convert(*spans):
    body = json.dumps(spans).encode()
    return list(ExportTraceServiceRequest.FromString(request_from_zipkin(body, Repairs())).resource_spans)


def convert_span(span):
    (resource_spans,) = convert({**SPAN, **span})
    (otlp_span,) = resource_spans.scope_spans[0].spans
    return otlp_span


def to_dict(attributes):
    return {pair.key: getattr(pair.value, pair.value.WhichOneof("value")) for pair in attributes}


def test_all_members_are_converted():
    (resource_spans,) = convert(
        {
            **SPAN,
            "parentId": "1",
            "name": "get /",
            "kind": "CLIENT",
            "timestamp": START,
            "duration": 1500,
            "localEndpoint": {"serviceName": "web", "ipv4": "10.0.0.1"},
            "remoteEndpoint": {"serviceName": "cart", "ipv6": "::1", "port": 8080},
            "annotations": [{"timestamp": START + 7, "value": "ws"}],
            "tags": {"http.path": "/", "otel.scope.name": "brave"},
            "debug": True,
        }
    )

    assert to_dict(resource_spans.resource.attributes) == {"service.name": "web"}
    (scope_spans,) = resource_spans.scope_spans
    assert scope_spans.scope.name == "brave"
    (span,) = scope_spans.spans
    assert span.trace_id.hex() == "0" * 16 + SPAN["traceId"]
    assert span.span_id.hex() == SPAN["id"]
    assert span.parent_span_id.hex() == "1".zfill(16)
    assert (span.name, span.kind) == ("get /", Span.SPAN_KIND_CLIENT)
    assert span.start_time_unix_nano == START * 1000
    assert span.end_time_unix_nano == (START + 1500) * 1000
    assert [(event.time_unix_nano, event.name) for event in span.events] == [((START + 7) * 1000, "ws")]
    assert to_dict(span.attributes) == {
        "network.local.address": "10.0.0.1",
        "peer.service": "cart",
        "network.peer.address": "::1",
        "network.peer.port": 8080,
        "http.path": "/",
    }


@pytest.mark.parametrize(
    ("tags", "code", "message", "attributes"),
    [
        ({}, Status.STATUS_CODE_UNSET, "", {}),
        ({"error": ""}, Status.STATUS_CODE_ERROR, "", {}),
        ({"error": "true"}, Status.STATUS_CODE_ERROR, "", {}),
        ({"error": "timeout", "a": "b"}, Status.STATUS_CODE_ERROR, "timeout", {"a": "b"}),
        ({"error": "false"}, Status.STATUS_CODE_UNSET, "", {}),
        ({"otel.status_code": "OK"}, Status.STATUS_CODE_OK, "", {}),
        ({"otel.status_code": "ERROR", "error": "full"}, Status.STATUS_CODE_ERROR, "full", {}),
        ({"error": "False"}, Status.STATUS_CODE_UNSET, "", {}),
        ({"otel.status_code": "Error", "error": "false"}, Status.STATUS_CODE_ERROR, "", {}),
        ({"otel.status_code": "STATUS_CODE_ERROR"}, Status.STATUS_CODE_ERROR, "", {}),
        ({"otel.status_code": "Unset", "error": "True"}, Status.STATUS_CODE_ERROR, "", {}),
        (
            {"status.code": "STATUS_CODE_ERROR", "status.message": "full"},
            Status.STATUS_CODE_ERROR,
            "full",
            {"status.message": "full"},
        ),
        ({"otel.status_code": "broken"}, Status.STATUS_CODE_UNSET, "", {"otel.status_code": "broken"}),
        ({"status.code": "OK", "error": ""}, Status.STATUS_CODE_ERROR, "", {"status.code": "OK"}),
    ],
)
def test_status_is_read_from_tags(tags, code, message, attributes):
    span = convert_span({"tags": tags})

    assert (span.status.code, span.status.message) == (code, message)
    assert to_dict(span.attributes) == attributes


def test_defaults_are_internal_kind_and_time_of_first_annotation():
    span = convert_span({"annotations": [{"timestamp": START + 1, "value": "b"}, {"timestamp": START, "value": "a"}]})

    assert span.kind == Span.SPAN_KIND_INTERNAL
    assert span.start_time_unix_nano == span.end_time_unix_nano == START * 1000


def test_peer_service_tag_takes_precedence():
    span = convert_span({"remoteEndpoint": {"serviceName": "10.0.0.7"}, "tags": {"peer.service": "cart"}})

    assert to_dict(span.attributes) == {"peer.service": "cart"}


def test_shared_server_span_gets_its_final_ids_before_its_client_arrives():
    server = convert_span({"kind": "SERVER", "shared": True, "parentId": "9"})

    assert server.parent_span_id == bytes.fromhex(SPAN["id"])
    assert server.span_id not in (server.parent_span_id, bytes(8))


@pytest.mark.parametrize(
    ("member", "attributes"),
    [
        (
            {"tags": {"http.status_code": 200, "cached": False, "none": None}},
            {"http.status_code": "200", "cached": "false", "none": "null"},
        ),
        ({"tags": {"comment": "cut \ud83c"}}, {"comment": "cut \ufffd"}),
        ({"tags": []}, {}),
        ({"annotations": {}, "tags": {"a": "b"}}, {"a": "b"}),
        ({"kind": "", "tags": {"a": "b"}}, {"a": "b"}),
        ({"remoteEndpoint": {"ipv4": "10.0.0.1", "port": 70000}}, {"network.peer.address": "10.0.0.1"}),
        (
            {"remoteEndpoint": {"ipv4": "10.0.0.1", "port": "80"}},
            {"network.peer.address": "10.0.0.1", "network.peer.port": 80},
        ),
    ],
)
def test_inexact_members_are_converted(member, attributes):
    assert to_dict(convert_span({**member, "name": "get /"}).attributes) == attributes


def test_times_may_be_fractions_or_strings():
    span = convert_span({"timestamp": START + 0.5, "duration": "1500", "kind": "server"})

    assert (span.start_time_unix_nano, span.end_time_unix_nano) == (START * 1000, (START + 1500) * 1000)
    assert span.kind == Span.SPAN_KIND_SERVER


@pytest.mark.parametrize("value", [float("inf"), float("nan"), "soon", {"traceId": "1"}, [[]], None])
def test_span_with_an_invalid_member_is_kept(value):
    members = ["name", "kind", "timestamp", "duration", "shared", "localEndpoint", "annotations", "tags", "parentId"]
    for member in members:
        assert convert_span({member: value}).trace_id.hex().endswith(SPAN["traceId"])


def test_invalid_members_are_left_out_and_counted():
    repairs = Repairs()
    spans = [SPAN, {**SPAN, "timestamp": -1, "name": "kept"}, {**SPAN, "kind": "SERVANT"}, {**SPAN, "id": "xyz"}, 5]
    request = ExportTraceServiceRequest.FromString(request_from_zipkin(json.dumps(spans).encode(), repairs))

    assert [span.name for span in request.resource_spans[0].scope_spans[0].spans] == ["", "kept", "", ""]
    assert (repairs.count, repairs.example) == (4, "timestamp -1")


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("{}", "not a list of Zipkin spans"),
        ("[1", "not JSON"),
        ("[1]", "span 1"),
        ('[[[{"traceId":"1","id":"1","duration":1}]]]', r"span \['...'\]$"),
        ('[{"traceId":"1","id":"1","binaryAnnotations":[{"key":"lc"}]}]', "Zipkin's JSON version 1"),
        ('[{"traceId":"xyz","id":"1"}]', "traceId 'xyz'"),
        ('[{"traceId":"1"}]', "no span with a valid traceId and id"),
        ('[{"traceId":null,"id":"1"}]', "no span with a valid traceId and id"),
    ],
)
def test_error_for_invalid_body_names_the_reason(body, message):
    with pytest.raises(MalformedRequest, match=message):
        request_from_zipkin(body.encode(), Repairs())


def record(span_id, service, kind=None, *, at=None, **members):
    """Return a record of a span. at: its start after START, and its duration, in microseconds."""
    times = {"timestamp": START + at[0], "duration": at[1]} if at else {}
    return {**SPAN, "id": span_id, "localEndpoint": {"serviceName": service}, "kind": kind, **times, **members}


def convert_all(*records):
    return [span for resource in convert(*records) for scope in resource.scope_spans for span in scope.spans]


@pytest.mark.parametrize("order", list(permutations(range(3))))
def test_records_of_a_span_are_merged_in_any_order(order):
    records = [
        record("2", "cart", "CLIENT", timestamp=START, parentId="1", tags={"a": "1"}),
        record("2", "cart", duration=900, name="select", annotations=[{"timestamp": START + 5, "value": "ws"}]),
        {**SPAN, "id": "0002", "tags": {"sql.query": "select 2", "error": "locked"}},
    ]
    (span,) = convert_all(*(records[n] for n in order))

    assert (span.name, span.kind, span.parent_span_id[-1]) == ("select", Span.SPAN_KIND_CLIENT, 1)
    assert (span.start_time_unix_nano, span.end_time_unix_nano) == (START * 1000, (START + 900) * 1000)
    assert ([event.name for event in span.events], span.status.message) == (["ws"], "locked")
    assert to_dict(span.attributes).keys() == {"a", "sql.query", "db.system.name", "db.query.text"}


def test_part_is_merged_into_the_side_of_its_service():
    client, server = convert_all(
        record("2", "web", "CLIENT", at=(0, 90)),
        record("2", "cart", tags={"late": "server"}),
        record("2", "cart", "SERVER", at=(5, 70), shared=True),
        record("2", "web", tags={"late": "client"}),
    )

    assert [to_dict(span.attributes) for span in (client, server)] == [{"late": "client"}, {"late": "server"}]


@pytest.mark.parametrize("parent_id", [None, "", "0000000000000000", "7"])
def test_shared_span_without_parent_and_client_is_the_root(parent_id):
    root, child = convert_all(
        record("7", "proxy", "SERVER", at=(0, 90), shared=True, parentId=parent_id),
        record("8", "proxy", "CLIENT", at=(1, 80), parentId="7"),
    )

    assert (root.span_id[-1], root.parent_span_id, child.parent_span_id) == (7, b"", root.span_id)


def test_shared_span_without_client_is_a_child_of_its_parent():
    root, server = convert_all(
        record("1", "web", "SERVER", at=(0, 90)), record("2", "cart", "SERVER", at=(5, 9), parentId="1", shared=True)
    )

    assert server.parent_span_id == root.span_id


def test_repeated_request_is_converted_to_the_same_bytes_and_tenants_are_separate():
    recent = RecentSpans()
    main, part = (json.dumps([span]).encode() for span in (record("1", "web", "SERVER", at=(0, 9)), record("1", "web")))

    assert request_from_zipkin(main, Repairs(), recent, "a") == request_from_zipkin(main, Repairs(), recent, "a")
    assert request_from_zipkin(part, Repairs(), recent, "a") != request_from_zipkin(part, Repairs())
    assert request_from_zipkin(part, Repairs(), recent, "b") == request_from_zipkin(part, Repairs())


@pytest.mark.parametrize(
    ("kind", "peer", "tags", "attributes"),
    [
        ("PRODUCER", "bus", {"kafka.topic": "paid"}, {SYSTEM: "kafka", DESTINATION: "paid"}),
        ("CONSUMER", "", {"rabbit.exchange": "x", "rabbit.queue": "mail"}, {SYSTEM: "rabbitmq", DESTINATION: "mail"}),
        ("PRODUCER", "", {"rabbit.exchange": "", "rabbit.routing_key": "k"}, {SYSTEM: "rabbitmq", DESTINATION: "k"}),
        ("CONSUMER", "nats", {}, {SYSTEM: "nats", DESTINATION: "nats"}),
        ("PRODUCER", "bus", {"kafka.topic": "paid", "messaging.destination": "own"}, {}),
        ("CLIENT", "mysql-crm", {"sql.query": "commit"}, {"db.system.name": "mysql", "db.query.text": "commit"}),
        (None, "", {"jdbc.query[0]": "commit"}, {"db.system.name": "other_sql", "db.query.text": "commit"}),
        (
            "CLIENT",
            "ring",
            {"cassandra.query": "use a", "cassandra.keyspace": "a"},
            {"db.system.name": "cassandra", "db.namespace": "a", "db.query.text": "use a"},
        ),
        ("SERVER", "", {"sql.query": "commit", "channel": "mobile"}, {}),
    ],
)
def test_messaging_and_database_tags_also_get_the_names_of_opentelemetry(kind, peer, tags, attributes):
    span = convert_span(record("1", "web", kind, at=(0, 9), remoteEndpoint={"serviceName": peer}, tags=tags))

    assert to_dict(span.attributes) == {**tags, **attributes, **({"peer.service": peer} if peer else {})}
    assert Span.SpanKind.Name(span.kind) == f"SPAN_KIND_{kind or 'CLIENT'}"


def test_tags_may_have_the_names_of_ids():
    tags = {"traceId": "abc", "id": "17"}

    assert to_dict(convert_span({"tags": tags}).attributes) == tags


def test_list_of_traces_is_accepted():
    spans = convert_all([record("1", "web", at=(0, 9))], [], [record("2", "web", at=(0, 9), traceId="b")])

    assert [span.span_id[-1] for span in spans] == [1, 2]


def test_namespace_tag_separates_resources():
    resources = convert(*(record(n, "auth", at=(0, 9), tags={"service.namespace": f"team-{n}"}) for n in "12"))

    assert [to_dict(item.resource.attributes) for item in resources] == [
        {"service.name": "auth", "service.namespace": f"team-{n}"} for n in "12"
    ]


def test_version_and_environment_tags_describe_the_resource():
    tags = {"service.version": "1.4", "deployment.environment.name": "production", "deployment.environment": "prod"}

    (resource_spans,) = convert(record("1", "auth", at=(0, 9), tags=tags))

    assert to_dict(resource_spans.resource.attributes) == {"service.name": "auth", **tags}

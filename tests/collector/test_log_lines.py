"""Conversion of lines, and of the requests of Loki's shippers, to OTLP."""

import json
from typing import NamedTuple

import pytest
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from spanhouse_collector import CollectorConfig
from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge
from spanhouse_collector.signals import Repairs
from spanhouse_collector.signals.records import has_one_coarse_time
from spanhouse_collector.transports.log_shippers.batch import LogBatch
from spanhouse_collector.transports.log_shippers.formats import convert_body
from spanhouse_collector.transports.log_shippers.loki_push import LokiPush

from tests.support.logs import logs_request, record
from tests.support.loki_push import encode_entry, encode_stream, json_push

TEXT, JSON, NDJSON, CURL = "text/plain", "application/json", "application/x-ndjson", "application/x-www-form-urlencoded"
TIME = 1_769_860_800 * 10**9  # 2026-01-31T12:00:00Z
OTLP = '{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"otlp"}}]}]}]}'


class Record(NamedTuple):
    body: str
    time: int
    resource: dict
    attributes: dict
    observed_time: int


def decode(request):
    def to_dict(attributes):
        return {attribute.key: attribute.value.string_value for attribute in attributes}

    return [
        Record(
            item.body.string_value,
            item.time_unix_nano,
            to_dict(resource.resource.attributes),
            to_dict(item.attributes),
            item.observed_time_unix_nano,
        )
        for resource in ExportLogsServiceRequest.FromString(request).resource_logs
        for scope in resource.scope_logs
        for item in scope.log_records
    ]


def convert(body, media_type=TEXT, query="", **limits):
    body = body.encode() if isinstance(body, str) else body
    return decode(convert_body(body, media_type, query, LogBatch(CollectorConfig(**limits), Repairs())))


def push(body, **limits):
    batch = LogBatch(CollectorConfig(**limits), Repairs())
    request = LokiPush(batch)
    (request.read_json if body.startswith(b"{") else request.read_protobuf)(body)
    return decode(batch.encode()), request.omitted.message


@pytest.mark.parametrize(
    ("body", "media_type", "lines"),
    [
        ("one\n\n  two\r\n \nthree", TEXT, ["one", "  two", "three"]),
        ("\ufeffone\r\n\ufefftwo", CURL, ["one", "two"]),
        ("\ufeffone", "text/x-log", ["one"]),
        ("one\r\nzwölf\r\n".encode("utf-16"), TEXT, ["one", "zwölf"]),
        (b"caf\xe9\na=1&b=%20\n", CURL, ["caf\ufffd", "a=1&b=%20"]),
        ("", TEXT, []),
        ("\0\0\0one\n\0\0", CURL, ["one"]),
        ('[main] started\n["a"] failed', "", ["[main] started", '["a"] failed']),
        ('["a"] failed', CURL, ['["a"] failed']),
        ('{"a": 1.50}\n{"cut\ntext', NDJSON, ['{"a": 1.50}', '{"cut', "text"]),
        ('{"a": 1.50}\r\n{"a": 1e2}\n', JSON, ['{"a": 1.50}', '{"a": 1e2}']),
        ('[{"a": 1}, "text", 3]', JSON, ['{"a":1}', "text", "3"]),
        ('[\n  {"a": 1},\n  {"a": 2}\n]\n', CURL, ['{"a":1}', '{"a":2}']),
        ('{\n  "a": "é"\n}\n', CURL, ['{"a":"é"}']),
        ('{"a": 1}{"a": 18446744073709551616}', JSON, ['{"a":1}', '{"a":18446744073709551616}']),
        ('["\\ud800"]', JSON, ["\ufffd" * 3]),
        ("[]", JSON, []),
        ("{}", JSON, []),
        (f"[{OTLP}, {OTLP}]", JSON, ["otlp", "otlp"]),
        (f"{OTLP}\n{OTLP}\n", NDJSON, ["otlp", "otlp"]),
        (f'{{"new": 1, {OTLP[1:]}'.encode("utf-16-le"), JSON, ["otlp"]),
        (OTLP, CURL, ["otlp"]),
        (logs_request({"web": [record("otlp", at=TIME)]}).SerializeToString(), CURL, ["otlp"]),
        (f"sent {OTLP}", TEXT, [f"sent {OTLP}"]),
        (f'{OTLP}\n["a"]', "text/x-log", [OTLP, '["a"]']),
    ],
)
def test_body_is_split_into_lines(body, media_type, lines):
    assert [item.body for item in convert(body, media_type)] == lines


@pytest.mark.parametrize(
    "line",
    [
        '::1 - ann [31/Jan/2026:13:00:00 +0100] "GET / HTTP/1.1" 200 0',
        '{"time_local": "31/Jan/2026:12:00:00 +0000"}',
        "2026-01-31 12:00:00.000 UTC [12] LOG:  ready",
        "\x1b[32m2026-01-31 12:00:00.000 +00:00\x1b[0m | INFO",
        '{"text": "a", "record": {"time": {"timestamp": 1769860800.0}}}',
        '{"log": "a", "time": "2026-01-31T12:00:00Z"}',
        "2026-01-31T12:00:00Z stdout F a",
    ],
)
def test_times_of_common_programs_are_read(line):
    assert [item.time for item in convert(line)] == [TIME]


def test_line_without_a_time_continues_the_one_before():
    lines = ["first", "2026-01-31T12:00:00Z ERROR failed", "Traceback:", "  File", "2026-01-31 15:00:00 local", "more"]
    assert [item.time for item in convert("\n".join(lines))] == [0, TIME, TIME, TIME, 0, 0]


@pytest.mark.parametrize(
    ("path", "line", "service"),
    [
        ("/var/log/pods/shop_cart-1_9f/cart/0.log", "a", "cart"),
        (f"/var/log/containers/cart-1_shop_side-car-{'ab' * 32}.log", "a", "side-car"),
        (f"/docker/{'ab' * 32}-json.log", '{"log": "a"}', "ab" * 6),
        ("/a/0.log", '2026-01-31T12:00:00Z stdout F {"service": "billing"}', "billing"),
        ("/a/abc123-json.log", json.dumps({"log": '{"service": "billing"}\n'}), "billing"),
    ],
)
def test_service_of_a_container_is_found(path, line, service):
    (item,) = convert(line, query=f"log.file.path={path}")
    assert item.resource["service.name"] == service


@pytest.mark.parametrize(
    ("body", "media_type", "message"),
    [
        (OTLP[:-1], JSON, "not JSON"),
        (OTLP[:-1], CURL, "not JSON"),
        ('[{"a": 1},', JSON, "not JSON"),
        pytest.param("[".ljust(16) * 200_000, JSON, "nested too deeply", id="deep"),
        ('{"resourceSpans": [{}]}', JSON, 'only "resourceSpans"'),
        ('{"scopeLogs": []}', JSON, 'no "resourceLogs"'),
        (json_push({}, ["1", "a"]), JSON, "send it to /loki/api/v1/push"),
    ],
)
def test_damaged_or_misdirected_request_is_not_stored_as_a_line(body, media_type, message):
    with pytest.raises(MalformedRequest, match=message):
        convert(body, media_type)


@pytest.mark.parametrize(
    ("line", "time"),
    [
        ('{"time": "2026-01-31T12:00:00.123456789Z"}', TIME + 123_456_789),
        ('{"@timestamp": "2026-01-31T13:00:00,5+0100"}', TIME + 500_000_000),
        ('{"timestamp": "2026-01-31 07:00:00 -05:00"}', TIME),
        ('{"time": 1769860800123}', TIME + 123_000_000),
        ('{"ts": 1769860800.123456}', TIME + 123_456_000),
        ('{"__REALTIME_TIMESTAMP": "1769860800000001"}', TIME + 1000),
        ('{"date": "2026-01-31T12:00:00Z", "resource_metrics": {"cpu": 1}}', 0),
        ('{"time": 12.5, "date": 1769860800}', TIME),
        (b'{"msg": "caf\xe9", "ts": 1769860800000000001}', TIME + 1),
        ("2026-01-31T12:00:00.5Z stdout F started", TIME + 500_000_000),
        ('time="2026-01-31T12:00:00Z" level=info', TIME),
        ("\x1b[2m2026-01-31T12:00:00.5Z\x1b[0m \x1b[32m INFO\x1b[0m started", TIME + 500_000_000),
        ("[\x1b[0;90m2026-01-31T12:00:00Z\x1b[0m] started", TIME),
        ('{"time": "2026-01-31T12:00:00"}', 0),
        ('{"time": "2026-02-31T12:00:00Z"}', 0),
        ('{"time": "9999-01-31T12:00:00Z", "ts": 1e300, "date": true, "@t": {}}', 0),
        ('{"t": {"$date": "2026-01-31T13:00:00+01:00"}}', TIME),
        ('{"t": "order", "date": 1769860800}', TIME),
        ("2026/01/31 12:00:00 +00:00 started", TIME),
        ("[notice] 2026-01-31T12:00:00Z node@db started", TIME),
        ("INFO  [main thread] [2026-01-31T12:00:00Z] started", TIME),
        ("[ WARN 2026-01-31T12:00:00Z main] slow", TIME),
        ("<14>1 2026-01-31T12:00:00Z web shop - - started", TIME),
        ("shop  | 2026-01-31T12:00:00Z 2027-01-31T12:00:00Z", TIME),
        ("level=info caller=main.go:7 ts=2026-01-31T12:00:00Z", TIME),
        ("level=info expires=2026-01-31T12:00:00Z", 0),
        ("INFO expires: 2026-01-31T12:00:00Z", 0),
        ("[10:00:00] INFO 2026-01-31T12:00:00Z is the deadline", 0),
        ("expires at 2026-01-31T12:00:00Z", 0),
        ('{"a":' * 5000, 0),
    ],
    ids=lambda value: str(value)[:50],
)
def test_line_has_its_own_time_or_that_of_its_arrival(line, time):
    (item,) = convert(line)
    assert (item.time, item.observed_time > 0) == (time, not time)


def test_lines_without_a_time_keep_their_order():
    assert [item.observed_time for item in convert("a\na", query=f"observed_time={TIME}")] == [TIME, TIME + 1]
    with pytest.raises(MalformedRequest, match="observed_time 'now' is not a time"):
        convert("a", query="observed_time=now")


def journal_entry(**fields):
    return json.dumps({"__CURSOR": "s=1", "SYSLOG_IDENTIFIER": "python3", **fields})


@pytest.mark.parametrize(
    ("line", "query", "resource"),
    [
        ("text", "", {}),
        ('{"service": "cart"}', "service=caf%C3%A9&zone=a+b", {"service.name": "café", "zone": "a b"}),
        ('{"service": {"name": "cart"}}', "service=", {"service.name": "cart"}),
        ('{"service": 1, "app": "cart"}', "", {"service.name": "cart"}),
        ("text", "log.file.path=/log/cart.log.1", {"service.name": "cart", "log.file.path": "/log/cart.log.1"}),
        (journal_entry(_SYSTEMD_UNIT="cart@2.service"), "", {"service.name": "cart"}),
        (journal_entry(_SYSTEMD_UNIT="docker.service", CONTAINER_NAME="cart"), "", {"service.name": "cart"}),
        (journal_entry(_SYSTEMD_UNIT="user@1000.service"), "", {"service.name": "python3"}),
        (journal_entry(_HOSTNAME="web-1"), "host.name=relay", {"service.name": "python3", "host.name": "web-1"}),
    ],
)
def test_resource_comes_from_the_url_and_the_line(line, query, resource):
    assert convert(line, query=query)[0].resource == resource


@pytest.mark.parametrize(
    ("message", "expected"), [([27, 91, 109, 104, 255], "\x1b[mh\ufffd"), (["a", "b"], ["a", "b"])]
)
def test_bytes_of_a_journal_message_become_text(message, expected):
    assert json.loads(convert(journal_entry(MESSAGE=message))[0].body)["MESSAGE"] == expected


def test_both_formats_of_loki_give_the_same_records():
    labels = {"job": "files", "app": "cart", "level": "warn", "empty": "", "k8s.pod": 'a"\\\n,é}😀'}
    text = r'{job="files", app="cart",level="warn", empty="", "k8s.pod"="a\"\\\n,\xc3\xa9\u007d\U0001f600"}'
    protobuf = encode_stream(text, encode_entry(TIME + 1, b"one\n", user="u1"), encode_entry(0, b"two"))
    resource = {"service.name": "cart", "job": "files", "app": "cart", "k8s.pod": labels["k8s.pod"]}
    expected = [
        Record("one", TIME + 1, resource, {"user": "u1", "level": "warn"}, 0),
        Record("two", 0, resource, {"level": "warn"}, 0),
    ]
    assert push(protobuf) == (expected, "")
    assert push(json_push(labels, [str(TIME + 1), "one\n", {"user": "u1"}], ["0", "two"])) == (expected, "")


def test_values_of_loki_json_need_not_be_strings():
    (item,), _ = push(json_push({"port": 80}, [TIME, {"msg": "a"}, {"ids": [1], "user": None}]))
    assert item == Record('{"msg":"a"}', TIME, {"port": "80"}, {"ids": "[1]"}, 0)


@pytest.mark.parametrize("metadata", [None, {}, []])
def test_metadata_of_loki_may_be_empty(metadata):
    assert push(json_push({}, [str(TIME), "a", metadata])) == ([Record("a", TIME, {}, {}, 0)], "")


def test_large_json_of_loki_gives_the_same_records():
    body = json_push({"job": "é"}, [str(TIME), 'a"\n😀', {"n": 1.5}])
    assert push(body + b" " * (5 << 20)) == push(body)


def test_invalid_entries_of_loki_are_counted_and_the_others_converted():
    entry = encode_entry(TIME, b"caf\xe9")
    valid_stream = encode_stream("{}", entry, encode_entry(TIME, bytes(5 << 20)))
    records, message = push(encode_stream("{job=web}", entry, entry) + valid_stream)
    assert [item.body for item in records] == ["caf\ufffd"]
    assert message.startswith("rejected 2 lines whose labels are not like")
    assert message.endswith("rejected 1 lines of more than 4194304 bytes")
    records, message = push(json_push({}, ["today", "a"], [str(TIME), "b"]))
    assert (len(records), message) == (1, "rejected 1 lines whose time is not the nanoseconds since 1970")


@pytest.mark.parametrize("body", [b"{}", b'{"streams": [{"entries": []}]}', json_push({}, ["1"]), b"\n\x05ab"])
def test_request_of_another_shape_is_refused(body):
    with pytest.raises(MalformedRequest):
        push(body)


def test_long_and_malformed_labels_are_rejected_with_their_own_reasons():
    entry = encode_entry(TIME, b"line")
    _, message = push(encode_stream('{job="' + "a" * (128 << 10) + '"}', entry) + encode_stream("job", entry))
    assert message.split("; ") == [
        "rejected 1 lines whose labels are longer than 128 KiB",
        'rejected 1 lines whose labels are not like {job="web"}',
    ]


def test_limits_apply_before_the_conversion():
    assert len(convert("a\n" * 3, max_items=3)) == 3
    assert len(push(json_push({}, *[["1", "a", {"b": "c"}]] * 3), max_items=3)[0]) == 3
    for attempt in (
        lambda: convert("\n" * 4, max_items=3),
        lambda: convert("[1, 2, 3, 4]", JSON, max_items=3),
        lambda: push(encode_stream("{}") * 4, max_items=3),
        lambda: push(json_push(dict.fromkeys(range(1024), "a"), ["1", "a"])),
        lambda: push(json_push({}, *[["1", "a"]] * 4), max_items=3),
        lambda: push(json_push({"level": "x" * 400}, *[["1", "a"]] * 3), max_body=1000),
        lambda: convert('{"app":"a"}\n{"app":"b"}', query="zone=" + "x" * 600, max_body=1000),
        # A parser would find these malformed.
        lambda: convert("[1, 2, 3, 4", JSON, max_items=3),
        lambda: push(json_push({}, *[["1", "a"]] * 4)[:-1], max_items=3),
        lambda: push(b"\n\x03\x12\x01\xff" * 4, max_items=3),
    ):
        with pytest.raises(PayloadTooLarge):
            attempt()


@pytest.mark.parametrize(
    ("records", "expected"),
    [
        ([record(at=TIME)], True),
        ([record(at=TIME + 10**6), record("other", at=TIME + 10**6)], True),
        ([record(at=0, observed_time_unix_nano=TIME)], True),
        ([record(at=TIME + 1000)], False),
        ([record(at=TIME, observed_time_unix_nano=TIME + 1000)], False),
        ([record(at=TIME), record(at=TIME + 10**9)], False),
        ([], False),
    ],
)
def test_only_a_request_with_one_coarse_time_may_recur(records, expected):
    assert has_one_coarse_time(logs_request({"idle": [], "web": records}).SerializeToString()) == expected

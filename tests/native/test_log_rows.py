"""Log records are stored as recorded, also damaged and generated ones."""

import copy
import itertools
import json
import random
import re
import secrets
from collections import Counter
from contextlib import suppress

import pytest
import spanhouse_native
from google.protobuf.message import DecodeError
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from spanhouse_storage import LOGS
from spanhouse_storage.cluster.placement import sharding_key
from spanhouse_storage.columns import count_rows
from spanhouse_storage.ingest.frame import encode_frame

from tests.native.mutations import mutations
from tests.native.records import DIRECTORY, NOW, assert_recorded, assert_same_rows, read_rows
from tests.storage.level_examples import LINES
from tests.storage.log_examples import (
    DERIVED_SEVERITY,
    EXAMPLES,
    JAVA_STACK,
    NODE_STACK,
    PYTHON_STACK,
    RUNTIME_PREFIX,
    SPAN_ID,
    STRUCTURED,
    TRACE_ID,
)
from tests.support import clock
from tests.support.logs import logs_request, logs_segment, record
from tests.support.shortening import LIMIT
from tests.support.spans import SECOND, key_values

pytestmark = pytest.mark.slow

DAY = 86_400 * SECOND
TABLES = {
    "logs": "(SELECT position, * EXCEPT position FROM logs)",
    "log_counts_1m": "log_counts_1m FINAL",
    "log_resources": "log_resources FINAL",
    "attribute_keys": "attribute_keys FINAL",
    "log_arrivals": "(SELECT tenant, minute, arrived, sum(records) FROM log_arrivals GROUP BY ALL)",
}
SHORT_EXAMPLES = [example for example, _ in EXAMPLES.values() if example.ByteSize() < 1000]
# The keys and levels that mean something in a line, and some other words.
WORDS = """
. 0 1 10 2 20 3 30 4 40 5 50 6 60 7 @l @level @m @message @mt @sp @t @tr @x ALERT B CRIT CRITICAL DBG DEBU DEBUG ERR
ERRO ERROR Exception FATA FATAL FINE FINEST FTL INF INFO Information LEVEL Level LogLevel MESSAGE Message
MessageTemplate NOTICE PANIC PRIORITY RenderedMessage SEVERE SUCCESS Severity SpanId String TRACE TraceId UTC VRB WARN
WARNING WRN after alert array_value b body bool_value c container_id container_name crit critical d d1 d2 d3 d4 d5 dbg
dbug debu debug double_value dpanic e earlier emerg emergency eror err err.stack erro error error.stack
error.stack_trace event exc_info exception exception.stacktrace exception.type f fail false fata fatal field fine finer
finest formattedMessage ftl http i id inf info information informational input int_value items j key keys kubernetes
kvlist_value level level_name levelname list log log.level logLevel log_level loglevel logtag lvl m map mdc.spanId
mdc.span_id mdc.traceId mdc.trace_id message msg n note notice nsbidakx null otelSpanID otelTraceID out pairs panic raw
record.level.name record.message records s scopes service.name severe severity severity_text silly source_type span.id
spanID spanId span_id stack stack_trace stacktrace stored stream string_value success text time token trace trace.id
traceID traceId trace_id trce true unknown_service unlabelled v value verbose vrb w warn warning wrapper. wrn
""".split()  # noqa: SIM905 - a list would take a line for each word
TEXTS = [
    *(TRACE_ID, TRACE_ID.upper(), SPAN_ID, "0" * 32, "0" * 16, "g" * 16, "+" + SPAN_ID[1:], f"{SPAN_ID[1:]}\n"),
    *(f"trace_id={TRACE_ID}", f"traceID={'0' * 32}", f"spanId={SPAN_ID}", f"span__id={SPAN_ID}", "=", "_"),
    *(
        " a=1",
        " a=-0",
        " stream=1",
        " service.name=1",
        " b='c d'",
        ' c="d\\"e"',
        " [d=(1)],",
        " e=7);",
        " level=",
        "'",
        "{",
        r"\u001b[1m",
        "<11>",
        ": ",
    ),
    *(PYTHON_STACK, JAVA_STACK, NODE_STACK, "Traceback (most recent call last):", "\r\n", "\n", " at ", "\tat ("),
    *(
        "",
        " ",
        "*",
        "é",
        "订单4711",
        "😀",
        "\u2028",
        "\ufffd",
        "\0",
        "\x1b[0m",
        "\v\f\b\x7f",
        "\\",
        '"',
        "a/b",
        "x" * 60,
    ),
]
NUMBERS = [
    *("0", "-0", "-0.0", "30", "30.0", "1.50", "1E+2", "1e-7", "1e20", "-1e20", "1e21", "1e-400", "1e999", "5e-324"),
    *("01", "1.", ".5", "+1", "-", "1e", "1.e1", "0x1", "-inf", "NaN", "true", "tru", "false", "null", "nulll"),
    *(str(sign * 2**bits + change) for sign in (1, -1) for bits in (63, 64) for change in (-1, 0)),
]
STRINGS = [r'"\ud83d\ude00"', r'"\ud83d"', r'"\ude00"', r'"\ud83d\u0041"', r'"\u00e9\/"', r'"\u12"', r'"\x"', '"\t"']


@pytest.fixture
def generator():
    return random.Random(0)


def read_tables(store, tenant):
    query = "SELECT * EXCEPT (tenant, layout) FROM {} WHERE tenant = {{tenant:String}}"
    return {table: read_rows(store, query.format(source), tenant) for table, source in TABLES.items()}


def remove_clashing_attributes(request):
    """Avoid members with the key of an attribute. The module keeps them (test_sent_lines.py), unlike the records."""
    for item in records_of(request):
        if item.attributes:
            [blocks] = spanhouse_native.convert_logs(logs_segment([logs_request({"web": [item]})]))
            row = dict(blocks)["logs"]
            # A member with a stack trace gets the standard key instead of the suffix.
            has_stack_key = any(re.search("(?i)stack|exc|@x", attribute.key) for attribute in item.attributes)
            lacks_standard_key = all(attribute.key != "exception.stacktrace" for attribute in item.attributes)
            if b"_extracted" in row or (has_stack_key and lacks_standard_key and b"exception.stacktrace" in row):
                item.ClearField("attributes")


def store_requests(store, directory, requests):
    tenant = secrets.token_hex(8)
    frames = (logs_segment([each], tenant=tenant, received_at=NOW + n * 10**6) for n, each in enumerate(requests))
    (directory / tenant).write_bytes(b"".join(frames))
    store.insert_segment(directory / tenant, tenant, LOGS)
    return tenant


def send_found_levels(store, directory, requests, positions):
    """Give some records the severity that the module finds in their text."""
    sql = "SELECT severity FROM logs WHERE tenant = {t:String} ORDER BY position"
    rows = store.rows(sql, {"t": store_requests(store, directory, requests)})
    records = [item for request in requests for item in records_of(request)]
    for position in positions:
        assert rows[position]["severity"]
        records[position].severity_number = rows[position]["severity"]


@pytest.fixture
def compare(embedded, tmp_path, record_name):
    """Return a function that compares the rows of requests with the record, and counts each bit of their `marks`."""

    def compare(*requests):
        for request in requests:
            remove_clashing_attributes(request)
        # The module finds levels in more kinds of headers than the source of the records. This file has the positions.
        if (path := DIRECTORY / f"{record_name}.levels.txt").exists():
            send_found_levels(embedded, tmp_path, requests, map(int, path.read_text().split()))
        tables = read_tables(embedded, store_requests(embedded, tmp_path, requests))
        assert_recorded(record_name, tables, ["logs"])
        assert len(tables["logs"]) == sum(len(records_of(each)) for each in requests)
        return Counter(1 << bit for row in tables["logs"] for bit in range(8) if int(row["marks"]) >> bit & 1)

    return compare


def records_of(request):
    return [item for each in request.resource_logs for scope in each.scope_logs for item in scope.log_records]


def at_fixed_time(example):
    """Return a copy of an example whose times do not follow the calendar."""
    result = copy.deepcopy(example)
    for field in ("time_unix_nano", "observed_time_unix_nano"):
        if abs(getattr(example, field) - clock.NOW) < 400 * DAY:
            setattr(result, field, getattr(example, field) - clock.NOW + NOW)
    return result


def random_text(generator):
    parts = generator.choices(generator.choice([WORDS, TEXTS, WORDS + TEXTS]), k=generator.choice([1, 1, 1, 2, 9]))
    return generator.choice(["", " ", " "]).join(parts)


def random_members(generator, depth=0):
    keys = generator.choices(
        [*WORDS, "", "é", "err", "trace", "mdc", "id"], k=generator.choice([0, 1, 3, 12 >> 2 * depth or 1])
    )
    return {key: random_value(generator, depth + 1) for key in keys}


def random_value(generator, depth):
    kind = generator.randrange(10 if depth < 4 else 8)
    if 1 < depth < 10 and generator.random() < 0.3:
        return {generator.choice(WORDS): random_value(generator, depth + 1)}
    if kind == 9:
        return [random_value(generator, depth + 1) for _ in range(generator.randrange(3))]
    if kind == 8:
        return random_members(generator, depth)
    return random_text(generator) if kind < 6 else generator.choice([None, True, 0, 50, -(2**63), generator.random()])


def random_wrapper(generator, line):
    for _ in range(generator.randrange(4)):
        members = random_members(generator, 2) | {generator.choice(["log", "log", "message", "MESSAGE"]): line}
        members |= generator.choice([{}, {"stream": "stdout"}, {"input": {"type": "log"}}])
        line = generator.choice([json.dumps(members) + "\n", RUNTIME_PREFIX + line])
    return generator.choice([line, {"log": line, "stream": "stdout"}])


def random_record(generator):
    members = random_members(generator)
    as_json = json.dumps(members, ensure_ascii=generator.random() < 0.5, indent=generator.choice([None, 1]))
    others = [as_json.encode(), generator.randbytes(3), random_value(generator, 0)]
    wrapped = random_wrapper(generator, generator.choice([as_json, random_text(generator)]))
    return record(
        generator.choice([members, as_json, as_json, wrapped, random_text(generator), generator.choice(others)]),
        at=generator.choice([0, 1, 2**64 - 1, NOW - 30 * DAY, NOW + 3600 * SECOND + 1, NOW - generator.randrange(DAY)]),
        observed_time_unix_nano=generator.choice([0, 1, NOW]),
        severity=generator.choice([0, 0, 0, 0, 1, 24, 25, -1, 257]),
        severity_text=generator.choice(["", "", "", generator.choice(WORDS)]),
        attributes=random_members(generator, generator.randrange(2)),
        trace_id=generator.choice([b"", b"", bytes(16), b"x", bytes.fromhex(TRACE_ID), generator.randbytes(16)]),
        span_id=generator.choice([b"", b"", bytes(8), bytes(9), bytes.fromhex(SPAN_ID)]),
        flags=generator.choice([0, 1]),
        event_name=generator.choice(["", "event"]),
        dropped_attributes_count=generator.choice([0, 2**32 - 1]),
    )


def test_examples_and_limits(compare):
    long_texts = ["x" * LIMIT, "x" * (LIMIT - 1) + "é", "x" * (LIMIT - 3) + "\ufffdx", "é " * 170 + "😀"]
    bodies = [
        *long_texts,
        *(json.dumps({"msg": text, "a": {"b": [text]}}) for text in long_texts),
        *({"a": text, "b": {"c": text.encode(), "d": {"e": text}}} for text in long_texts),
        *({"é" * length: {"a": 1}} for length in (128, 129)),
        *(json.dumps({"é" * length: {"a": 1}}) for length in (128, 129)),
        *(RUNTIME_PREFIX + text for text in long_texts),
        *({"log": json.dumps({"log": f"{text}\n"})} for text in ("x" * (LIMIT - 20), *long_texts)),
        *(write({"é" * 100: {"b" * 50: {"c": {"d": 1}}}}) for write in (json.dumps, dict)),
        *(
            write({"a": {"b": {"c": {str(n): {"d": 1} for n in range(size)}}}})
            for write in (json.dumps, dict)
            for size in (1024, 1025)
        ),
        *("\ufeff" * count + '{"a":1}' for count in (1, 2)),
        " ".join(f"key{n}={n}" for n in range(1025)),
        *(f'{{"a":{"[" * depth}{inner}{"]" * depth}}}' for depth in (900, 1024, 50_000) for inner in ("", "1")),
        '{"a":1,"a":2,"msg":3,"msg":"x","msg":"y","level":"?","level":"info","stack":"\\n at /","stack":"\\n at ("}',
    ]
    records = [*(at_fixed_time(example) for example, _ in EXAMPLES.values()), *map(record, bodies)]
    scoped = logs_request({"": list(map(at_fixed_time, SHORT_EXAMPLES[:2])), "empty": []}, scope="library", version="2")
    scoped.resource_logs[0].scope_logs[0].scope.attributes.extend(key_values({f"key{n}": n for n in range(1025)}))
    compare(logs_request({}), logs_request({"web": records}), scoped)


def test_every_key_and_level(compare):
    values = ["text", "warn", TRACE_ID, SPAN_ID, JAVA_STACK]
    bodies = [{key: value} for key in WORDS for value in values] + [{"level": word} for word in WORDS] + WORDS
    keys = [word for word in WORDS if re.search("(?i)message|msg|@m|event", word)]
    bodies += [{first: "first", second: "second"} for first, second in itertools.permutations(keys, 2)]
    compare(logs_request({"web": list(map(record, bodies))}))


def test_changed_lines(compare, generator):
    lines = [line for lines in LINES.values() for line in lines]
    bodies = lines.copy()
    for _ in range(12_000):
        first, second = generator.choices(lines, k=2)
        joint = generator.choice(["", "", " ", generator.choice(TEXTS)])
        bodies.append(first[: generator.randrange(len(first))] + joint + second[generator.randrange(len(second)) :])
    marks = compare(logs_request({"web": list(map(record, bodies))}))
    assert 0.1 < marks[DERIVED_SEVERITY] / len(bodies) < 0.9


def test_generated_records(compare, generator):
    requests = [logs_request({f"service-{n % 3}": [random_record(generator) for _ in range(1000)]}) for n in range(8)]
    assert len(compare(*requests)) == 7  # nothing is cut


def test_damaged_json(compare, generator):
    bodies = [
        form % value
        for value in NUMBERS + STRINGS
        for form in ('{"a":%s}', '{"a":{"b":{"c":%s}}}', '{"a":{"b":[ %s ]}}', "{%s:1}")
    ]
    for _ in range(12_000):
        body = generator.choice([generator.choice(bodies[:200]), json.dumps(random_members(generator))])
        start = generator.randrange(len(body) + 1)
        new = generator.choice([*'{}[],:"\\ \n\0-.e0u', "", "", "é"])
        bodies.append(body[:start] + new + body[start + generator.choice([0, 1, 1, 2, 1000]) :])
    marks = compare(logs_request({"web": list(map(record, bodies))}))
    assert 0.1 < marks[STRUCTURED] / len(bodies) < 0.9


def test_shards_have_the_rows_of_their_key_and_together_all_rows(embedded, tmp_path, generator):
    request = logs_request({"web": [random_record(generator) for _ in range(200)]})
    (tmp_path / "whole").write_bytes(logs_segment([request], tenant="whole-logs", received_at=NOW))
    embedded.insert_segment(tmp_path / "whole", "whole-logs", LOGS)
    sql = f"SELECT DISTINCT {sharding_key('logs', 3)} AS n FROM logs WHERE tenant = 'sharded-logs'"
    segment = logs_segment([request], tenant="sharded-logs", received_at=NOW)
    for number, blocks in enumerate(spanhouse_native.convert_logs(segment, 3)):
        assert [blocks[0][0], blocks[-2][0], blocks[-1][0]] == ["logs", "log_arrivals", "log_words"]
        for table, block in blocks:
            embedded.insert_block(table, block, f"logs of shard {number}", LOGS)
        assert sorted(row["n"] for row in embedded.rows(sql)) == list(range(number + 1))
    assert_same_rows(read_tables(embedded, "whole-logs"), read_tables(embedded, "sharded-logs"))


def test_check_accepts_only_what_protobuf_accepts_and_counts_alike():
    records = [*SHORT_EXAMPLES, record(at=0), record(at=0, observed_time_unix_nano=5), record(at=5, event_name="e")]
    seeds = [logs_request({"web": records[start : start + 3]}).SerializeToString() for start in range(len(records))]
    outcomes = Counter()
    for body in mutations(seeds):
        counts = request = None
        with suppress(ValueError):
            counts = spanhouse_native.check_logs(body, 0, 10)
        with suppress(DecodeError):
            request = ExportLogsServiceRequest.FromString(body)
        outcomes[counts is not None, request is not None] += 1
        if counts is not None:
            assert request is not None, body
            times = [each.time_unix_nano or each.observed_time_unix_nano for each in records_of(request)]
            verdicts = bytes(2 if each == 0 else each < 10 for each in times).rstrip(b"\0")
            assert (counts.items, counts.verdicts) == (len(times), verdicts), body
        with suppress(ValueError):  # but no internal error
            spanhouse_native.convert_logs(encode_frame("tenant", NOW, body))
    assert outcomes[False, False] > 0
    assert outcomes[True, True] > 20 * outcomes[False, True]


@pytest.mark.slow
def test_huge_keys_divide_a_segment_but_not_a_request():
    body = json.dumps({"😀" * 128: dict.fromkeys(range(1000), 0)})
    with pytest.raises(MemoryError):
        spanhouse_native.convert_logs(logs_segment([logs_request({"web": [record(body)] * 70})] * 2))
    [blocks] = spanhouse_native.convert_logs(logs_segment([logs_request({"web": [record(body)] * 600})]))
    assert count_rows(dict(blocks)["logs"]) == 600

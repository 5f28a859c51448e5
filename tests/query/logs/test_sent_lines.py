"""A line of JSON or logfmt comes back as it was sent."""

import json
import random

import pytest
from spanhouse_collector.signals import LOGS
from spanhouse_query.filters.log_lines import sent_line_sql
from spanhouse_query.filters.word_index import indexed_words

from tests.collector.privacy.otlp_values import rewrite
from tests.storage.log_examples import JAVA_STACK, LIMIT, RUNTIME_PREFIX, SPAN_ID, TRACE_ID
from tests.support.clock import NOW
from tests.support.effort import IS_FUZZING, examples
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND

START = NOW - 600 * SECOND
KEYS = ["msg", "event", "level", "trace_id", "span_id", "stack", "pod", "time", "a", "a.b", "", 'é"', "k" * 130]
TEXTS = [
    *(
        "",
        "paid",
        "error",
        "WARN",
        TRACE_ID,
        TRACE_ID.upper(),
        SPAN_ID,
        JAVA_STACK,
        "pod=cart n=1",
        "one\ntwo\tthree\r",
    ),
    *("\\", '"', "\\n", "\\1", "</a>&", "é订😀\u2028", "\0\1\2\3\4\5\6\b\f\x7f", "{}", "null"),
]
WORDS = ["0", "-0", "-0.0", "30", "30.0", "19.90", "1E+2", "1e21", "1e-400", "9" * 25, "true", "false", "null"]


def random_string(generator, texts):
    text = generator.choice(texts)
    if generator.random() < 0.1:
        units = text.encode("utf-16-be").hex(" ", 2).upper().split()
        return '"' + "".join(f"\\u{unit}" for unit in units) + '"'
    return json.dumps(text, ensure_ascii=generator.random() < 0.3).replace("/", generator.choice(["/", "\\/"]))


def with_spaces(generator, text):
    before, after = generator.choices(["", "", "", " ", "\t", "\r\n "], k=2)
    return before + text + after


def random_object(generator, depth=0):
    keys = [random_string(generator, KEYS) for _ in range(generator.randrange(3 if depth else 16))]
    members = [
        f"{with_spaces(generator, key)}:{with_spaces(generator, random_value(generator, depth))}" for key in keys
    ]
    return "{" + with_spaces(generator, ",".join(members)) + "}"


def random_value(generator, depth):
    match generator.randrange(10):
        case 0:
            return random_object(generator, depth + 1)
        case 1:
            values = [random_value(generator, depth + 1) for _ in range(generator.randrange(3))]
            return f"[{with_spaces(generator, ',').join(values)}]"
        case 2 if depth == 0:
            return '{"deep":' * 8 + random_object(generator, 8) + "}" * 8
        case 3 | 4:
            return generator.choice(WORDS)
    return random_string(generator, TEXTS)


def random_line(generator):
    if generator.random() < 0.8:
        return generator.choice(["", "", " ", "\ufeff"]) + random_object(generator) + generator.choice(["", " "])
    values = [random_string(generator, TEXTS), *generator.choices(WORDS, k=3)]
    return " ".join(f"{generator.choice(KEYS)}={value}" for value in values)


def random_record(generator, line):
    docker = {"log": line + generator.choice(["\n", "\r\n"]), "stream": "stdout", "time": "noon"}
    return record(
        generator.choice([line, line, line.encode(), docker, json.dumps(docker), RUNTIME_PREFIX + line]),
        at=START,
        attributes={key: generator.choice(TEXTS) for key in generator.sample(KEYS, generator.randrange(3))},
        severity_text=generator.choice(["", "", "info", "audit"]),
        trace_id=generator.choice([b"", bytes.fromhex(TRACE_ID), b"t" * 16]),
    )


def search(service, tenant, q=""):
    return service.get("/api/v1/logs", {"q": q, "sort": "oldest", "limit": 5000}, tenant=tenant)["logs"]


def store_lines(service, tenant, *lines, attributes=None):
    records = [record(line, at=START, attributes=attributes) for line in lines]
    store_logs(service.store, logs_request({"web": records}), tenant=tenant)


@pytest.mark.slow
def test_generated_lines_are_restored(service, tenant):
    generator = random.Random(None if IS_FUZZING else 0)
    lines = [random_line(generator) for _ in range(min(5000, examples(5000)))]
    store_logs(service.store, logs_request({"web": [random_record(generator, line) for line in lines]}), tenant=tenant)

    logs = search(service, tenant)

    for log, line in zip(logs, lines, strict=True):
        assert (log["line"] or log["body"]) == line
    assert sum(log["line"] is not None for log in logs) > len(lines) / 4
    sql = f"SELECT {sent_line_sql()} AS line FROM logs WHERE tenant = '{tenant}' ORDER BY position"
    assert [row["line"] for row in service.store.rows(sql)] == lines


@pytest.mark.slow
@pytest.mark.parametrize("q", ["19.90", """'"price":19.90'""", """'"paid","price":'"""])
def test_text_search_finds_the_spelling_of_a_line(service, tenant, q):
    store_lines(service, tenant, '{"msg":"paid","price":19.90}', '{"msg":"open","price":19.9}')

    assert [log["body"] for log in search(service, tenant, q)] == ["paid"]


def test_values_are_stored_once_and_all_words_are_indexed(service, tenant):
    line = '{"level":"warn", "message":"one\\ntwo","price":19.90,'
    line += f'"user":{{"name":"a\\"b","city":null}},"traceId":"{TRACE_ID}"}}'
    store_lines(service, tenant, line, "level=info msg=plain", '{"no": "text"}')

    layouts = service.store.rows(f"SELECT layout FROM logs WHERE tenant = '{tenant}' AND layout != ''")
    words = service.store.rows(f"SELECT word FROM log_words WHERE tenant = '{tenant}'")

    layout = '{"level":"\3", "message":"\2","price":\x010,"user":{"name":"\1","city":\1null},"traceId":"\4"}'
    assert layouts == [{"layout": layout}]
    assert {row["word"] for row in words} >= set(indexed_words(line))
    assert [log["line"] for log in search(service, tenant)] == [line, None, None]


def test_member_with_the_key_of_an_attribute_is_kept(service, tenant):
    line = '{"msg":"evicted","pod":"cartpod","node":"a","level":"warn"}'
    attributes = {"pod": "controller", "node": "a", "level": "notice"}
    store_lines(service, tenant, line, attributes=attributes)

    [log] = search(service, tenant, "cartpod")

    assert log["attributes"] == attributes | {"pod_extracted": "cartpod", "level_extracted": "warn"}
    assert log["line"] == line


@pytest.mark.slow
def test_privacy_rules_reach_the_line_and_renamed_members(service, tenant):
    line = r'{"msg":"login","user":"zelda","\u0075ser":"\u007aelda","owner":{"user":"zelda"},"owner":1}'
    request = logs_request({"web": [record(line, at=START, attributes={"user": "gateway"})]})
    store_logs(service.store, rewrite("- hash: user", LOGS, request), tenant=tenant)

    [log] = search(service, tenant)

    assert log["attributes"]["user_extracted"] in log["line"]
    assert "elda" not in json.dumps(log)


@pytest.mark.slow
def test_maps_and_truncated_records_have_no_line(service, tenant):
    store_lines(service, tenant, {"msg": "paid"}, json.dumps({"msg": "paid", "long": "x" * (LIMIT + 1)}))

    assert [(log["body"], log["line"]) for log in search(service, tenant)] == [("paid", None)] * 2

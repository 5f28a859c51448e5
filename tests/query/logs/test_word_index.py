"""The index of words changes how much a search reads, and never what it finds."""

import json
import random
import secrets

import pytest
from spanhouse_query.filters import word_index
from spanhouse_storage import LOGS
from spanhouse_storage.ingest import native

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import logs_request, logs_segment, record, store_logs
from tests.support.spans import SECOND

MINUTE = 60 * SECOND
START = NOW // (60 * MINUTE) * 60 * MINUTE - 130 * MINUTE
RANGE = {"from": START, "to": START + 70 * MINUTE}
WORDS = [
    *(
        "Timeout",
        "checksum",
        "MISMATCH",
        "Größenordnung",
        "\N{KELVIN SIGN}elvin",
        "mi\u017ftake",
        "订单order",
        "deadbeef",
    ),
    *("user42name", "a", "x" * 200, "tab\tbed", "<user>", "true", "warning", "message", "pod", "123456789"),
]
SEARCHES = [
    *(
        "timeout",
        "imeou",
        "checksum mismatch",
        "checksum or kelvin",
        "mistak*",
        "*kelvin",
        "enordnung",
        "order",
        "dbee",
        "xxxxx",
    ),
    *("name -timeout", "check*", "*match", "true", "warning", "absent", "absent or a", "mailer", "123456789"),
    *('"<user>"', 'body = "Timeout"', "key=checksum", "timeout severity:warn", "not checksum"),
]
LINE_FILTERS = [
    *('|= "Timeout"', '|= "checksum" or "MISMATCH"', '|~ "(?i)(kelvin|timeout)"', '|~ "check.*sum|a"', '|= "member"'),
    *('|= "message"', '|= "warning"', '!= "checksum"', '|~ "Timeou?t"', '|= "\\\\tbed"', '|= "true"'),
    '| line_format "constant" |= "constant"',
]


def random_record(generator):
    text, value = (" ".join(generator.choices(WORDS, k=generator.choice([1, 1, 2]))) for _ in range(2))
    body = generator.choice(
        [text, f"key={text}", json.dumps({"message": text, "member": value}), {"a": {"b": [value, True]}}]
    )
    return record(
        body,
        at=START + generator.randrange(70 * MINUTE),
        severity_text=generator.choice(["", "", "", "warning"]),
        attributes=generator.choice([{}, {}, {"text": value}, {"list": [value, {"inner": text}]}]),
    )


def store_without_index(store, request, **frame):
    """Store records like those of the releases before the index of words."""
    for table, block in native.convert(LOGS, logs_segment([request], **frame))[0]:
        if table != "log_words":
            store.insert_block(table, block, secrets.token_hex(8), LOGS)


@pytest.fixture(scope="module")
def mixed(service):
    """Return a tenant with late records, some without an index, and an hour that has lost its words."""
    generator, tenant = random.Random(0), fresh_tenant()
    for number, size in enumerate((100, 40, 40, 4)):
        records = {name: [random_record(generator) for _ in range(size)] for name in ("shop", "mailer")}
        request = logs_request(records, resource={"k8s.pod.name": "pod-1"})
        store = store_without_index if size == 4 else store_logs
        store(service.store, request, tenant=tenant, received_at=NOW + number)
        if number == 0:
            first_hour = f"hour <= fromUnixTimestamp64Nano({START})"
            service.store.command(f"DELETE FROM log_words WHERE tenant = '{tenant}' AND {first_hour}")
    return tenant


def answers_with_and_without_index(monkeypatch, ask):
    with_index = ask()
    monkeypatch.setattr(word_index, "_MAX_REQUIREMENTS", 0)
    return with_index, ask()


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("q", SEARCHES)
def test_search_finds_the_same(service, mixed, monkeypatch, q):
    def ask():
        logs = service.get("/api/v1/logs", {"q": q, "limit": 1000, **RANGE}, tenant=mixed)["logs"]
        return [log["id"] for log in logs]

    with_index, without_index = answers_with_and_without_index(monkeypatch, ask)

    assert with_index == without_index
    assert bool(with_index) == (q != "absent")


@pytest.mark.slow
@pytest.mark.parametrize("stages", LINE_FILTERS)
def test_line_filter_finds_the_same(service, mixed, monkeypatch, stages):
    parameters = {"query": f'{{service_name=~".+"}} {stages}', "limit": 1000, "start": START, "end": RANGE["to"]}

    def ask():
        return service.get("/loki/api/v1/query_range", parameters, tenant=mixed)["data"]["result"]

    with_index, without_index = answers_with_and_without_index(monkeypatch, ask)

    assert with_index == without_index != []


@pytest.mark.slow
def test_whole_words_are_found_in_lists_and_maps(service, tenant):
    request_id = "7c9e6679-7425-40de-944b-e07fc1f90ae8"
    values = {
        "other": [815, "22", "77 ".ljust(48, "-"), "head\r\n\r\n5150", {"text": "a\n7\n5151"}],
        "list": ["eve@corp.example", request_id],
        "map": [{"order": "123456789"}],
    }
    records = [record(name, at=START + n * MINUTE, attributes={"value": values[name]}) for n, name in enumerate(values)]
    store_logs(
        service.store, logs_request({"shop": [*records, record("order 4711", at=START + 9 * MINUTE)]}), tenant=tenant
    )
    expected = {
        request_id: ["list"],
        "*eve@corp.example*": ["list"],
        "-eve@corp.example": ["order 4711", "map", "other"],
        "123456789": ["map"],
        "4711": ["order 4711"],
        "4711 or 77": ["order 4711", "other"],
        "22": ["other"],
        "815": ["other"],
        "5150 5151 7": ["other"],
        "0815": [],
        "value = 815": ["other"],
        "2": [],  # protobuf has this character as a tag and as a length
    }

    for q, bodies in expected.items():
        logs = service.get("/api/v1/logs", {"q": q, **RANGE}, tenant=tenant)["logs"]
        assert [log["body"] for log in logs] == bodies, q
        assert service.get("/api/v1/logs/counts", {"q": q, **RANGE}, tenant=tenant)["total"] == len(bodies), q
    for path in ("logs/patterns", "analyze"):
        parameters = {"q": request_id, **RANGE} | ({"signal": "logs", "group_by": "body"} if path == "analyze" else {})
        answer = json.dumps(service.get(f"/api/v1/{path}", parameters, tenant=tenant))
        assert ('"list"' in answer, '"map"' in answer) == (True, False), answer


@pytest.mark.slow
def test_hint_for_a_number_leads_to_trace_ids_and_parts_of_words(service, tenant):
    in_trace = record("traced", at=START, trace_id=bytes.fromhex("12345678" + "ab" * 12))
    store_logs(service.store, logs_request({"shop": [in_trace, record("a%2012345678", at=START)]}), tenant=tenant)

    def search(q):
        return service.get("/api/v1/logs", {"q": q, **RANGE}, tenant=tenant)

    (hint,) = search("12345678")["meta"]["hints"]

    assert [[log["body"] for log in search(q)["logs"]] for q in hint["suggestions"]] == [["traced"], ["a%2012345678"]]


@pytest.mark.slow
def test_only_minutes_with_the_word_or_without_an_index_are_read(service, tenant):
    generator = random.Random(1)
    tokens = [record("".join(generator.choices("ghijklmn", k=12)), at=START + 3 * MINUTE) for _ in range(5000)]
    plain = [record("plain", at=START + minute * MINUTE) for minute in range(4)]
    rare = record("rare", at=START + MINUTE)
    store_logs(service.store, logs_request({"shop": [*plain, rare], "tokens": tokens}), tenant=tenant)
    store_without_index(service.store, logs_request({"mail": plain[2:3]}), tenant=tenant)
    # Records that neither the index nor the counts know show which minutes and services are read.
    service.store.command(f"""
        INSERT INTO logs (tenant, ts, service, body)
        SELECT '{tenant}', fromUnixTimestamp64Nano(toInt64({START} + number * {MINUTE})), name, 'rare probe'
        FROM numbers(70) ARRAY JOIN ['shop', 'tokens'] AS name WHERE number < 5 OR number = 69""")

    counts = service.get(
        "/api/v1/logs/counts", {"q": "rare", "group_by": "service", "step": "1m", **RANGE}, tenant=tenant
    )

    assert {group["value"]: [*group["counts"][:5], group["counts"][69]] for group in counts["groups"]} == {
        "shop": [0, 2, 1, 0, 1, 1],
        "tokens": [0, 0, 1, 1, 1, 1],
    }


@pytest.mark.slow
@pytest.mark.parametrize("sort", ["recent", "oldest"])
@pytest.mark.parametrize("digits", [16, 24, 32])
def test_whole_ids_are_shown_first_and_the_search_then_finds_all(service, tenant, sort, digits):
    trace_id = "9c0ffee1deadbeef42a7b3c5aabbccdd"
    text = trace_id[:digits].upper()
    records = [
        record(f"order {text.lower()} paid", at=START),
        record(f"order x{text}y", at=START + MINUTE),
        record("in its trace", at=START + 70 * MINUTE - 1, trace_id=bytes.fromhex(trace_id)),
        record("other", at=START),
    ]
    store_logs(service.store, logs_request({"shop": records}), tenant=tenant)
    parameters = {"q": f"{text} service:shop", "sort": sort, **RANGE}

    whole = service.get("/api/v1/logs", parameters, tenant=tenant)
    first = service.get("/api/v1/logs", parameters | {"answer_after": "1m"}, tenant=tenant)
    rest = service.get("/api/v1/logs", parameters | {"answer_after": "1m", "cursor": first["cursor"]}, tenant=tenant)

    assert (len(whole["logs"]), whole.get("preview")) == (3, None)
    assert [log["body"] for log in first["preview"]] == [records[2 if digits == 32 else 0].body.string_value]
    assert (first["logs"], first["searched_until"]) == ([], str(RANGE["to" if sort == "recent" else "from"]))
    assert (rest["logs"], rest["cursor"]) == (whole["logs"], None)

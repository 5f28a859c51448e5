"""A deletion finds a text in every place and spelling."""

import json
import re
import uuid
from urllib.parse import quote, quote_plus

import pytest
from spanhouse_calls.qualified_names import BROKER_MARK, NAMESPACE_MARK
from spanhouse_query.filters.text_search import encoded_text_pattern
from spanhouse_server.maintenance.deletion.filters import find_texts, parse_filters
from spanhouse_server.maintenance.deletion.otlp_items import search
from spanhouse_storage import LOGS, TRACES

from tests.server.deletion.personal_data import MARKER, files_with, read_rows, rows_with
from tests.server.deletion.test_quarantined_data import add, count_items
from tests.support.command import FAST_SPAN_EXPORT, run_command, running_server
from tests.support.logs import logs_request, logs_segment, record, store_logs
from tests.support.polling import eventually
from tests.support.spans import frame, key_values, request, span

SPELLINGS = {
    "plain": str,
    "URL": lambda text: quote(f"to={text}&", safe=""),
    "form": lambda text: quote_plus(f"to {text}"),
    "lower case": lambda text: quote(text).lower(),
    "upper case": lambda text: quote(text.upper()),
    "URL in URL": lambda text: quote(f"/login?next={quote_plus(text)}", safe=""),
    "every byte": lambda text: "%" + text.encode().hex("%"),
    "JSON": json.dumps,
    "JSON in URL": lambda text: quote(json.dumps(text)),
    "regular expression in a filter": lambda text: quote(json.dumps(re.escape(text), ensure_ascii=False)),
}
QUIET = ("--no-local-agent", "--no-alerting", "--no-self-metrics", "--metrics-segment-age=200ms")
TEXTS = ["li.wei+tax@post.example", "Renée O'Hara", "+49 30 5550", "100% 山田 🙂", 'a"b\\c/d', "90210"]


@pytest.mark.parametrize("spelling", SPELLINGS)
@pytest.mark.parametrize("text", TEXTS)
def test_pattern_matches_each_spelling_and_no_other_text(text, spelling):
    pattern, spell = encoded_text_pattern(text), SPELLINGS[spelling]

    assert search(pattern, spell(text).encode())
    assert not search(pattern, spell(f"{text[:2]}7{text[2:]}").encode())


@pytest.mark.parametrize("spelling", [name for name in SPELLINGS if name != "every byte"])
def test_long_credential_is_found_in_each_spelling(spelling):
    text = "kX3q9Zr7Lm2Vb8Tc+/" * 50 + "=="

    assert search(encoded_text_pattern(text), SPELLINGS[spelling](text).encode())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "has_note"), [("kX3q9Zr7Lm2Vb8Tc+/" * 100, False), ("ä" * 201, True)], ids=["token", "signs"]
)
def test_deletion_says_if_it_cannot_look_for_all_spellings(tenant, text, has_note):
    tenant.fill()

    assert ("shorter part" in str(tenant.send("/deletions/preview", {"where": f'"{text}"'})["notes"])) == has_note


def test_number_in_a_filter_is_searched_as_it_is_written():
    assert find_texts(parse_filters("user.id in (4711, 1.5)")) == [("4711",), ("1.5",)]


def test_number_must_stand_alone():
    texts = (b"190210", b"%3D902101", b"ab90210", rb"CORP\T90210")
    assert not any(search(encoded_text_pattern("90210"), text) for text in texts)


@pytest.mark.parametrize("escape", [rb"\n", rb"\\t", rb"\u003e", b"%5Cn", b"\x1b[1;31m", rb"\u001b[0m"])
def test_number_is_found_after_an_escape(escape):
    assert search(encoded_text_pattern("90210"), b"zip" + escape + b"90210")


@pytest.mark.slow
@pytest.mark.parametrize("length", [200, 201])
def test_long_text_is_found_in_a_url(shared_store, length):
    text = "".join(chr(0x4E00 + number) for number in range(length))
    sql = "SELECT match({url:String}, {pattern:String}) AS found"

    assert shared_store.rows(sql, {"url": quote(text), "pattern": encoded_text_pattern(text)}) == [{"found": 1}]


def mark_spans():
    """Return a request in which each span but the first has the marker in another place."""
    requests = [
        request({"web": [span("work", attributes={"url.query": "to=other%40private.example"})]}) for _ in range(12)
    ]
    resources = [one.resource_spans[0] for one in requests]
    scopes = [resource.scope_spans[0] for resource in resources]
    spans = [scope.spans[0] for scope in scopes]
    link = {"trace_id": b"t" * 16, "span_id": b"s" * 8}
    spans[1].attributes.extend(key_values({"url.full": f"https://web/find?to={quote(MARKER)}"}))
    spans[2].name = f"GET /{quote(MARKER)}"
    spans[3].trace_state = f"shop={MARKER}"
    spans[4].links.add(**link, trace_state=f"shop={MARKER}")
    spans[5].links.add(**link, attributes=key_values({"user": MARKER}))
    spans[6].attributes.add(key="payload").value.bytes_value = b"\xff" + MARKER.encode()
    scopes[7].scope.name = scopes[8].scope.version = scopes[9].schema_url = resources[10].schema_url = MARKER
    scopes[11].scope.attributes.extend(key_values({"owner": MARKER}))
    return type(requests[0])(resource_spans=resources)


def mark_logs():
    """Return a request in which each log record but the first has the marker in another place."""
    requests = [logs_request({"web": [record("login")]}) for _ in range(8)]
    resources = [one.resource_logs[0] for one in requests]
    scopes = [resource.scope_logs[0] for resource in resources]
    records = [scope.log_records[0] for scope in scopes]
    records[1].body.string_value = f"GET /find?to={quote(MARKER)} 200"
    records[2].body.bytes_value = b"\xff" + MARKER.encode()
    records[3].severity_text = scopes[4].scope.name = scopes[5].scope.version = resources[6].schema_url = MARKER
    scopes[7].scope.attributes.extend(key_values({"owner": MARKER}))
    return type(requests[0])(resource_logs=resources)


@pytest.mark.slow
@pytest.mark.parametrize("where", [MARKER, f'"{MARKER}" and service = "web"'], ids=["text", "text and service"])
def test_text_leaves_every_place_in_tables_and_quarantine(tenant, tmp_path, where):
    spans = frame(mark_spans().SerializeToString(), tenant=tenant.name)
    for signal, data in ((TRACES, spans), (LOGS, logs_segment([mark_logs()], tenant=tenant.name))):
        add(tmp_path, signal.name, f"{signal.name}.frame", data)
        (path := tmp_path / uuid.uuid4().hex).write_bytes(data)
        tenant.store.insert_segment(path, path.name, signal)

    answer = tenant.send("/deletions", {"where": where})

    assert (answer["spans"], answer["log_records"], count_items(tmp_path)) == (11, 7, [1, 1])
    assert files_with(tmp_path / "quarantine", "zelda") == []
    if where == MARKER:  # rollups stay unless the filter selects them by name alone
        assert rows_with(rows_with(read_rows(tenant.store), tenant.name), "zelda") == {}


@pytest.mark.slow
@pytest.mark.parametrize("where", ["zelda", 'user = "zelda"', 'user in ("zelda") and service = "web"', "52.5200"])
def test_line_is_deleted_by_a_renamed_member_or_by_its_spelling(tenant, where):
    lines = [r'{"msg":"login","user":"zelda","home":"\/zelda","lat":52.5200}', '{"msg":"login","user":"link"}']
    records = [record(line, attributes={"user": "gateway"}) for line in lines]
    store_logs(tenant.store, logs_request({"web": records}), tenant=tenant.name)

    assert tenant.send("/deletions", {"where": where})["log_records"] == 1
    assert rows_with(rows_with(read_rows(tenant.store), tenant.name), "zelda") == {}


@pytest.mark.slow
def test_number_is_deleted_from_lists(tenant, tmp_path):
    records = [record("login", attributes={"users": ids}) for ids in ([7, 90210], [{"id": 90210}], [190210, 9021])]
    spans = request({"web": [span() for _ in records]})
    for item, log in zip(spans.resource_spans[0].scope_spans[0].spans, records, strict=True):
        item.attributes.extend(log.attributes)
    (path := tmp_path / uuid.uuid4().hex).write_bytes(frame(spans.SerializeToString(), tenant=tenant.name))
    tenant.store.insert_segment(path, path.name, TRACES)
    store_logs(tenant.store, logs_request({"web": records}), tenant=tenant.name)

    answers = [tenant.send("/deletions", {"where": where}) for where in ("090210", "90210", "9021")]

    assert [(answer["spans"], answer["log_records"]) for answer in answers] == [(0, 0), (2, 2), (1, 1)]


@pytest.mark.slow
def test_searched_text_leaves_the_traces_of_spanhouse_itself(tmp_path):
    name = "Renée O'Hara+tax@post.example"
    with running_server("up", tmp_path / "data", *QUIET, **FAST_SPAN_EXPORT) as server:

        def count_searches():
            return len(server.get_json("/api/v1/traces", "_spanhouse", q='http.route = "/api/v1/logs"')["traces"])

        for text in (name, "another person"):
            server.get_json("/api/v1/logs", q=f'"{text}"')
        eventually(lambda: count_searches() == 2)

        result = run_command("delete", f'--where="{name}"', "--yes", f"--data-dir={server.data_dir}")

        assert (result.returncode, count_searches()) == (0, 1), result.stderr


@pytest.mark.slow
@pytest.mark.parametrize(("text", "mark"), [("broker", BROKER_MARK), ("space", NAMESPACE_MARK)], ids=["queue", "peer"])
def test_text_is_not_found_in_the_mark_of_a_stored_name(tenant, text, mark):
    unrelated = f"orders{mark}eu"
    for name in (unrelated, f"{text}{mark}eu", f"orders{mark}{text}"):
        tenant.store.command(f"INSERT INTO database_names SELECT '{tenant.name}', '{name}', today()")

    tenant.send("/deletions", {"where": text})

    assert tenant.store.rows(f"SELECT name FROM database_names WHERE tenant = '{tenant.name}'") == [{"name": unrelated}]

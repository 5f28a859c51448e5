"""Status codes, peers and statements in the analysis of stored traces and of files."""

import json

import pytest
from spanhouse_query.traces.files.answer import describe_file

from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, key_values, request, span

START = NOW - 10 * SECOND
CONVENTIONS = [
    ({"http.response.status_code": 429, "server.address": "pay", "server.port": 443}, ("HTTP 429", "pay", "")),
    ({"http.status_code": 404, "net.peer.name": "pay", "net.peer.port": 81}, ("HTTP 404", "pay:81", "")),
    ({"http.url": "https://me:secret@ads:8443/a?b=c@d"}, ("", "ads:8443", "")),
    ({"url.full": "http://[::1]:81/", "network.peer.address": "::1"}, ("", "[::1]:81", "")),
    ({"rpc.grpc.status_code": 0, "http.status_code": 200, "rpc.service": "Cart"}, ("gRPC 0", "Cart", "")),
    ({"rpc.response.status_code": "OK", "peer.service": "cart", "server.address": "lb"}, ("RPC OK", "cart", "")),
    ({"messaging.destination.name": "mails", "server.address": "broker"}, ("", "mails", "")),
    ({"server.address": "ü" * 300}, ("", "ü" * 256, "")),
    (
        {"db.system.name": "postgresql", "db.namespace": "shop", "server.address": "db", "db.query.text": "SELECT 'ü'"},
        ("", "postgresql:shop@db", "SELECT ?"),
    ),
    (
        {"db.system": "mysql", "db.statement": 'DELETE /* job */ FROM t\nWHERE a IN (1, 2) AND b = "x";'},
        ("", "mysql", "DELETE FROM t WHERE a IN (?) AND b = ?"),
    ),
    ({"db.system": "redis", "db.statement": "GET user:7"}, ("", "redis", "GET user:?")),
    ({"db.system": "redis", "db.statement": "GET 7"}, ("", "redis", "GET ?")),
    (
        {"db.system": "mongodb", "db.mongodb.collection": "carts", "db.statement": '{"id": 7, "name": "a"}'},
        ("", "mongodb", 'carts {"id": ?, "name": ?}'),
    ),
]


def calls_in_sequence(attributes, failed=()):
    root = span("GET /", kind=SERVER, start=START, duration=SECOND, attributes={"server.address": "shop"})
    calls = [
        span("call", parent=root, kind=CLIENT, start=START + 2 * n * MILLISECOND, attributes=values, error=n in failed)
        for n, values in enumerate(attributes)
    ]
    return [root, *calls]


@pytest.fixture
def analyse(service, tenant, monkeypatch):
    """Analyse with the query for large traces. Files and the tests of MCP cover the way of small ones."""
    monkeypatch.setattr("spanhouse_query.traces.calls._MAX_SPANS_IN_PYTHON", 0)

    def analyse_spans(spans):
        service.feed([request({"web": spans})], tenant=tenant)
        return service.get(f"/api/v1/traces/{spans[0].trace_id.hex()}/analysis", {"calls": "true"}, tenant=tenant)

    return analyse_spans


def test_calls_follow_stable_and_earlier_conventions(analyse):
    groups = analyse(calls_in_sequence(values for values, _ in CONVENTIONS))["calls"]

    assert [(row["status_code"], row["peer"], row["statement"]) for row in groups] == [call for _, call in CONVENTIONS]


@pytest.mark.slow
def test_path_of_a_call_has_no_query(analyse):
    urls = [{"url.full": "https://me:secret@ads/a/7?key=b#c"}, {"http.target": "/b?key=c"}, {"url.path": "/c"}]

    assert [row["path"] for row in analyse(calls_in_sequence(urls))["calls"]] == ["/a/7", "/b", "/c"]


@pytest.mark.slow
def test_file_has_the_same_repeated_calls_as_the_stored_trace(analyse):
    spans = calls_in_sequence(values for values, _ in CONVENTIONS * 5)

    answer = json.loads(describe_file(request({"web": spans}).SerializeToString(), None, ""))

    repeated = answer["trace"]["analysis"]["repeated"]
    assert [(row["peer"], row["statement"]) for row in repeated] == [call[1:] for _, call in CONVENTIONS]
    assert repeated == analyse(spans)["repeated"]


def test_only_calls_with_the_same_statement_and_peer_are_repeated(analyse):
    tables = [{"db.query.text": f"SELECT * FROM {table}"} for table in "abcdef"]
    hosts = [{"server.address": host} for host in "abcdef"]
    items = [{"db.query.text": f"SELECT * FROM items WHERE id = {n}"} for n in range(5)]

    (row,) = analyse(calls_in_sequence(tables + hosts + items))["repeated"]

    assert (row["statement"], row["calls"], row["in_turn"]) == ("SELECT * FROM items WHERE id = ?", 5, True)


@pytest.mark.slow
def test_call_to_another_peer_is_no_retry(analyse):
    attempts = [("ads", 500), ("pay", 503), ("pay", 200)]
    spans = calls_in_sequence(({"server.address": host, "http.status_code": code} for host, code in attempts), (0, 1))

    (retry,) = analyse(spans)["retries"]

    assert (retry["peer"], len(retry["spans"]), retry["succeeded"]) == ("pay", 2, True)


@pytest.mark.slow
@pytest.mark.parametrize("kind", [CLIENT, SERVER])
def test_call_for_another_path_is_no_retry(analyse, kind):
    paths = ("/product", "/cart", "/cart")
    spans = calls_in_sequence(({"url.full": f"http://shop{path}"} for path in paths), (0, 1))
    for call in spans[1:]:
        call.kind = kind

    (retry,) = analyse(spans)["retries"]

    assert retry["spans"] == [call.span_id.hex() for call in spans[2:]]


def test_spans_with_a_shared_id_have_their_own_calls(analyse):
    root, client = calls_in_sequence([{"server.address": "cart"}])
    ids = {"parent": root, "span_id": client.span_id}
    server = span(**ids, kind=SERVER, start=START + 1, attributes={"http.status_code": 404})

    groups = analyse([root, client, server])["calls"]

    assert [(row["peer"], row["status_code"]) for row in groups] == [("cart", ""), ("", "HTTP 404")]


@pytest.mark.slow
def test_file_equals_the_stored_trace(service, tenant):
    unusual = [{"ratio": 1.0, "long": "x" * 70_000}, {"gen_ai.request.model": "small"}, {"rpc.status_code": "INTERNAL"}]
    spans = calls_in_sequence([*(values for values, _ in CONVENTIONS), *unusual])
    spans[1].events.add(name="retry", time_unix_nano=START, attributes=key_values({"attempt": 2}))
    spans[2].links.add(trace_id=b"t" * 16, span_id=b"s" * 8, attributes=key_values({"is_sampled": True}))
    export = request({"web": [*spans, spans[3]]}, scope="library")
    export.resource_spans[0].scope_spans[0].scope.attributes.extend(key_values({"mode": "fast"}))
    service.feed([export], tenant=tenant)
    path = f"/api/v1/traces/{spans[0].trace_id.hex()}"

    trace = json.loads(describe_file(export.SerializeToString(), None, ""))["trace"]

    assert trace["columns"] == service.get(path, {"view": "columns"}, tenant=tenant)
    assert trace["otlp"]["resourceSpans"] == service.get(path, tenant=tenant)["resourceSpans"]
    stored_calls = service.get(f"{path}/analysis", {"calls": "true"}, tenant=tenant)["calls"]
    assert sorted(trace["calls"], key=str) == sorted(stored_calls, key=str)

from __future__ import annotations

import pytest
from spanhouse_query.databases import sample

from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, group_by_service, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
END = NOW // MINUTE * MINUTE - 5 * MINUTE
START = END - 10 * MINUTE
RANGE = {"from": START, "to": END}
COLUMNS = ", ".join(f"column_{number}" for number in range(100))
# For each system, the texts that belong to each statement.
TEXTS = {
    "oracle": {
        "SELECT * FROM t1 WHERE id = ?": [
            "SELECT * FROM t1 WHERE id = 17",
            " SELECT *\n  FROM t1 WHERE id = -1.5e3;",
            "SELECT * FROM t1 WHERE id = $1 /* it's traceparent='00-1' */",
            "-- don't\nSELECT * FROM t1 WHERE id = 'it''s -- 5, too'",
            "SELECT * FROM t1 WHERE id = %(id)s",
        ],
        "SELECT * FROM t1 WHERE id = ? AND paid = ?": ["SELECT * FROM t1 WHERE id = :1 AND paid = TRUE"],
        'DELETE FROM "t2" WHERE id IN (?)': [
            'DELETE FROM "t2" WHERE id IN (1)',
            "DELETE FROM \"t2\" WHERE id IN ( 'a','b', ? )",
            f'DELETE FROM "t2" WHERE id IN {tuple(range(2000))}',
        ],
        "INSERT INTO t VALUES (?)": ["INSERT INTO t VALUES (1, NULL), (NULL, N'é')", "INSERT INTO t VALUES ($1, $2)"],
        f"SELECT {COLUMNS} FROM a LIMIT ?": [f"SELECT {COLUMNS} FROM a LIMIT {limit}" for limit in (1, 2)],
        f"SELECT {COLUMNS} FROM b LIMIT ?": [f"SELECT {COLUMNS} FROM b LIMIT 1"],
    },
    "mysql": {"SELECT `a` FROM t WHERE b = ?": ['SELECT `a` FROM t WHERE b = "x"', "SELECT `a` FROM t WHERE b = 0xFF"]},
    "redis": {
        "GET user:?": ["GET user:17", "GET user:ada:cart"],
        "GET ?": ["GET 3f2a", "GET ?"],
        "AUTH ?": ["AUTH secret"],
        "PING": ["PING"],
    },
    "mongodb": {
        '{"find": "users", "filter": {"age": {"$in": [?]}, "a1":?}}': [
            '{"find": "users", "filter": {"age": {"$in": [1, 2]}, "a1":"x: {y}"}}',
            '{"find": "users", "filter": {"age": {"$in": ["?"]}, "a1":true}}',
        ],
        '{"find": "carts", "filter": {}}': ['{"find": "carts", "filter": {}}'],
        "find {'name': ?}": ["find {'name': 'Ada'}", "find {'name': 5}"],
    },
}


def call(attributes, *, start=START, milliseconds=1, name="query", **options):
    return span(name, kind=CLIENT, start=start, duration=milliseconds * MILLISECOND, attributes=attributes, **options)


def shop_calls():
    new = {"db.system.name": "postgresql", "db.namespace": "shop", "server.address": "db-1"}
    old = {"db.system": "postgresql", "db.name": "shop", "net.peer.name": "db-1"}
    for number, start in enumerate(range(START, END, 5 * SECOND)):
        yield "cart", call(new | {"db.query.text": f"SELECT {number}"}, start=start, error=number < 3)
    for milliseconds in (100, 200, 300):
        yield "billing", call(old | {"db.statement": "UPDATE bills SET paid = 1"}, milliseconds=milliseconds)
    sampled = call(old | {"db.statement": "SELECT 0"})
    sampled.trace_state = "ot=th:c"  # one in four
    yield "billing", sampled
    outer = call(new | {"db.query.summary": "SELECT carts"}, milliseconds=400)
    yield "cart", outer
    yield "cart", call(new | {"db.query.text": "SELECT nested"}, parent=outer)
    yield "cart", call(new, name="COMMIT")
    yield "cart", call(new | {"db.query.text": "SELECT 1", "server.address": "db-2"})


def other_calls():
    for system, statements in TEXTS.items():
        for texts in statements.values():
            yield from (call({"db.system": system, "db.statement": text}) for text in texts)
    for collection in ("users", "users", "carts"):
        attributes = {"db.system": "mongodb", "db.name": "a/b", "db.mongodb.collection": collection}
        yield call(attributes | {"db.statement": "find"})
    for number in range(10):
        yield call({"db.system": "sqlite"}, error=number == 0)
        yield call({"db.system": "h2"}, milliseconds=20)
        yield call({"db.system": "h2"}, milliseconds=5, start=START - MINUTE)


@pytest.fixture(scope="module")
def tenant(service):
    tenant = fresh_tenant()
    spans = group_by_service([*shop_calls(), *(("other", item) for item in other_calls())])
    service.feed([request(spans)], tenant=tenant)
    roll_up(service)
    return tenant


def get_statements(service, tenant, database="postgresql:shop@db-1", **parameters):
    return service.get("/api/v1/statements", RANGE | {"database": database, **parameters}, tenant=tenant)


def count_traces(service, tenant, q):
    return service.get("/api/v1/traces", RANGE | {"q": q, "total": "exact", "limit": 1}, tenant=tenant)["total"]


def test_worst_databases_come_first_with_their_callers(service, tenant):
    failing, slower, shop, *_ = service.get("/api/v1/databases", RANGE, tenant=tenant)["databases"]
    assert [(database["name"], database["state"]) for database in (failing, slower, shop)] == [
        ("sqlite", "failing"),
        ("h2", "slower"),
        ("postgresql:shop@db-1", "ok"),
    ]
    assert slower["previous_latency_ns"]["p95"] == 5 * MILLISECOND
    assert [(caller["service"], caller["calls"], caller["errors"], caller["rate"]) for caller in shop["callers"]] == [
        ("cart", 122, 3, pytest.approx(122 / 600)),
        ("billing", 7, 0, pytest.approx(7 / 600)),
    ]


def test_one_database_has_a_point_for_each_step(service, tenant):
    answer = service.get("/api/v1/databases/postgresql:shop@db-1", RANGE, tenant=tenant)
    assert [(point["calls"], point["errors"]) for point in answer["points"]] == [(21, 3), *[(12, 0)] * 9]
    assert answer["points"][0]["latency_ns"]["max"] == 400 * MILLISECOND
    assert service.get("/api/v1/databases/mongodb:a%2Fb", RANGE, tenant=tenant)["database"]["calls"] == 3


def test_other_tenants_see_no_databases(service, tenant):
    assert service.get("/api/v1/databases", RANGE)["databases"] == []
    assert service.response("/api/v1/databases/redis", RANGE).status_code == 404
    assert service.response("/api/v1/statements", RANGE | {"database": "redis"}).status_code == 404


def test_statements_add_up_to_the_calls_of_the_database(service, tenant):
    answer = get_statements(service, tenant)
    update, _, select, _ = statements = answer["statements"]
    assert [(statement["statement"], statement["calls"]) for statement in statements] == [
        ("UPDATE bills SET paid = ?", 3),
        ("SELECT carts", 1),
        ("SELECT ?", 124),
        ("COMMIT", 1),
    ]
    assert (update["latency_ns"]["p50"], update["latency_ns"]["p95"]) == (200 * MILLISECOND, 290 * MILLISECOND)
    assert (update["total_ns"], update["time_share"]) == (600 * MILLISECOND, pytest.approx(600 / 1125))
    assert (select["errors"], select["latency_ns"]["n"], select["rate"]) == (3, 121, pytest.approx(124 / 600))
    assert select["callers"] == [{"service": "cart", "calls": 120}, {"service": "billing", "calls": 4}]
    assert [count_traces(service, tenant, statement["q"]) for statement in statements] == [3, 1, 121, 1]
    assert (count_traces(service, tenant, answer["q"]), answer["sample_share"]) == (126, None)


def test_limit_keeps_the_first_statements_of_each_ranking(service, tenant):
    answer = get_statements(service, tenant, limit=1)
    assert [statement["calls"] for statement in answer["statements"]] == [3, 1, 124]
    assert (answer["total"], answer["meta"]["truncated"]) == (4, True)


@pytest.mark.parametrize("system", TEXTS)
def test_texts_are_grouped_without_values_and_found_again(service, tenant, system):
    statements = get_statements(service, tenant, system)["statements"]
    expected = {statement: len(texts) for statement, texts in TEXTS[system].items()}
    assert {statement["statement"]: statement["calls"] for statement in statements} == expected
    assert {row["statement"]: count_traces(service, tenant, row["q"]) for row in statements} == expected


def test_collections_have_their_own_statements(service, tenant):
    statements = get_statements(service, tenant, "mongodb:a/b")["statements"]
    assert [(row["collection"], count_traces(service, tenant, row["q"])) for row in statements] == [
        ("users", 2),
        ("carts", 1),
    ]


def test_large_range_is_sampled_and_scaled(service, tenant, monkeypatch):
    monkeypatch.setattr(sample, "MAX_CALLS", 30)
    answer = get_statements(service, tenant)
    (statement,) = answer["statements"]
    assert (statement["statement"], statement["calls"], statement["latency_ns"]["n"]) == ("SELECT ?", 129, 28)
    assert answer["sample_share"] == pytest.approx(28 / 126)


def test_range_before_the_retention_has_no_statements(service):
    answer = service.get("/api/v1/statements", {"database": "redis", "from": "now-400d", "to": "now-399d"})
    assert answer["statements"] == []
    assert answer["meta"]["kept_from"] is not None


def test_statements_are_compared_with_the_previous_period(service):
    def calls(start, **durations):
        attributes = {"db.system.name": "redis"}
        return [
            call(attributes, name=name, start=start, milliseconds=ms)
            for name, ms in durations.items()
            for _ in range(10)
        ]

    tenant = fresh_tenant()
    spans = calls(START - MINUTE, GET=10, SCAN=10) + calls(START, GET=12, SCAN=50, KEYS=1)
    service.feed([request({"cart": spans})], tenant=tenant)
    roll_up(service)

    def changes(time_range):
        answer = service.get("/api/v1/statements", time_range | {"database": "redis", "compare": "true"}, tenant=tenant)
        return {
            row["statement"]: (row["change"], (row["previous_latency_ns"] or {}).get("p95"))
            for row in answer["statements"]
        }

    assert changes(RANGE) == {
        "SCAN": ("slower", 10 * MILLISECOND),
        "GET": (None, 10 * MILLISECOND),
        "KEYS": ("new", None),
    }
    assert set(changes({"from": START - MINUTE, "to": END}).values()) == {(None, None)}


def test_waits_for_a_connection_are_no_calls_unless_the_database_refuses(service):

    def wait(name, message=None):
        item = call({"db.system.name": "postgresql"}, name=name, start=START, milliseconds=900)
        if message:
            item.status.code, item.status.message = item.status.STATUS_CODE_ERROR, message
        return item

    tenant = fresh_tenant()
    waits = [wait("connect"), wait("pg-pool.connect"), wait("connect", "QueuePool limit of size 5 overflow 10 reached")]
    query = call({"db.system.name": "postgresql"}, name="SELECT", start=START, milliseconds=2)
    service.feed([request({"cart": [*waits, query, wait("connect", "connection refused")]})], tenant=tenant)
    roll_up(service)

    (database,) = service.get("/api/v1/databases", RANGE, tenant=tenant)["databases"]
    statements = get_statements(service, tenant, "postgresql")["statements"]

    assert (database["calls"], database["errors"]) == (2, 1)
    assert {row["statement"]: row["calls"] for row in statements} == {"connect": 1, "SELECT": 1}

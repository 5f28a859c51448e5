"""Calls with the tags of OpenTracing and Zipkin, and INTERNAL spans, have statements like any other call."""

import pytest
from spanhouse_collector.transports.conventions import database_attributes

from tests.query.databases.test_databases import RANGE, START, count_traces
from tests.query.service import fresh_tenant
from tests.support.spans import CLIENT, INTERNAL, SERVER, request, span

pytestmark = pytest.mark.slow

SELECT = "SELECT a FROM t WHERE b = "
# For each statement, its tags. The values of the last one differ between calls.
TAGS = {
    "ecto": (f"{SELECT}?", {"db.type": "sql", "db.instance": "shop", "db.statement": SELECT + "%d"}),
    "brave": (f"{SELECT}?", {"peer.service": "mysql-shop", "sql.query": SELECT + '"x%d"'}),
    "jdbc": (f"{SELECT}?", {"jdbc.query[0]": SELECT + "%d"}),
    "cassandra": (f"{SELECT}?", {"cassandra.keyspace": "carts", "cassandra.query": SELECT + "%d"}),
    "redis": ("GET user:?", {"db.type": "Redis", "db.statement": "GET user:name%d"}),
    "lettuce": ("get", {"redis.args": "key%d"}),
}


def read_statements(service, tenant):
    """Return the name of the only database, and its statements with their calls and errors."""
    (database,) = service.get("/api/v1/databases", RANGE, tenant=tenant)["databases"]
    answer = service.get("/api/v1/statements", RANGE | {"database": database["name"]}, tenant=tenant)
    (edge,) = (
        edge
        for edge in service.get("/api/v1/service-map", RANGE, tenant=tenant)["edges"]
        if edge["server"] == database["name"]
    )
    for measure in ("calls", "errors"):
        assert sum(row[measure] for row in answer["statements"]) == database[measure] == edge[measure]
    assert count_traces(service, tenant, answer["q"]) == database["calls"]
    for row in answer["statements"]:
        assert count_traces(service, tenant, row["q"]) == row["calls"]
    return database["name"], [(row["statement"], row["calls"], row["errors"]) for row in answer["statements"]]


@pytest.mark.parametrize("case", TAGS)
def test_tags_give_the_same_statements_as_their_translation(service, case):
    statement, template = TAGS[case]
    answers = []
    for kind, is_translated in ((CLIENT, True), (CLIENT, False), (INTERNAL, False)):
        tenant, spans = fresh_tenant(), [span("GET /", kind=SERVER, start=START)]
        for number in range(3):
            tags = {key: value.replace("%d", str(number)) for key, value in template.items()}
            tags |= database_attributes(tags, tags.get("peer.service", "")) if is_translated else {}
            tags |= {} if number else {"error": "true"}
            spans.append(span("get", kind=kind, start=START, attributes=tags))
        service.feed([request({"web": spans})], tenant=tenant)
        answers.append(read_statements(service, tenant))

    assert answers == [(answers[0][0], [(statement, 3, 1)])] * 3


@pytest.mark.parametrize("is_split", [False, True])
@pytest.mark.parametrize("has_step", [False, True])
def test_internal_span_above_a_client_span_agrees_with_the_map(service, tenant, is_split, has_step):
    attributes = {"db.system.name": "postgresql", "db.query.text": "SELECT 1"}
    root = span("GET /", kind=SERVER, start=START)
    outer = span("load", parent=root, start=START, attributes=attributes)
    step = span("execute", parent=outer, start=START)
    inner = span("SELECT", kind=CLIENT, parent=step if has_step else outer, start=START, attributes=attributes)
    for batch in [[inner], [step, outer, root]] if is_split else [[inner, step, outer, root]]:
        service.feed([request({"web": batch})], tenant=tenant)

    (database,) = service.get("/api/v1/databases", RANGE, tenant=tenant)["databases"]
    (statement,) = service.get("/api/v1/statements", RANGE | {"database": "postgresql"}, tenant=tenant)["statements"]

    assert statement["calls"] == database["calls"]
    assert database["calls"] == 1 or (is_split and has_step)

"""A statement reaches nothing but the rows of its tenant."""

import re
from pathlib import Path

import anyio
import pytest
from spanhouse_query.http_api.problems import Problem
from spanhouse_query.sql.functions import AGGREGATES, FUNCTIONS, HIGHER_ORDER, is_allowed
from spanhouse_query.sql.statement import Statement, check_statement, run_statement
from spanhouse_query.sql.syntax import Uses
from spanhouse_query.sql.tables import TABLES
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_storage import METRICS, StoreError
from spanhouse_storage.sql import identifier

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.slow

EXPRESSION_PLACES = [
    "SELECT %s",
    "SELECT (SELECT %s)",
    "SELECT * FROM (SELECT %s)",
    "SELECT 1 FROM spans a JOIN logs b ON %s",
    "SELECT 1 IN (SELECT %s)",
    "SELECT 1 IN %s",
    "WITH t AS (SELECT %s) SELECT * FROM t",
    "WITH %s AS x SELECT x",
    "SELECT arrayMap(x -> %s, [1])",
    "SELECT quantile(%s)(1)",
    "SELECT count() OVER (PARTITION BY %s)",
    "SELECT count() FILTER (WHERE %s)",
    "SELECT 1 AS x ORDER BY x WITH FILL TO %s",
    "SELECT 1 FROM spans ARRAY JOIN %s",
    "SELECT 1 UNION ALL SELECT 1 LIMIT %s",
]
TABLE_PLACES = [
    "SELECT * FROM %s",
    "SELECT (SELECT 1 FROM %s)",
    "SELECT * FROM spans, %s",
    "SELECT * FROM spans JOIN %s AS t ON true",
    "SELECT 1 IN %s",
    "SELECT 1 NOT IN (%s)",
    "SELECT 1 IN (SELECT * FROM %s)",
    "WITH t AS (SELECT * FROM %s) SELECT * FROM t",
    "SELECT arrayMap(x -> x IN %s, [1])",
]


def names_in(service, table, condition="true"):
    return [row["name"] for row in service.store.rows(f"SELECT name FROM system.{table} WHERE {condition}")]


def find_accepted(service, statements):
    """Return the statements that pass the check. None of them runs."""

    async def check_all():
        accepted = []
        for statement in statements:
            try:
                await check_statement(service.store.queries, statement)
                accepted.append(statement)
            except Problem:
                pass
        return accepted

    return anyio.run(check_all)


def test_each_place_accepts_what_is_allowed(service):
    statements = [place % "abs(1)" for place in EXPRESSION_PLACES]
    statements += [place % "(SELECT 1 FROM logs)" for place in TABLE_PLACES]

    assert find_accepted(service, statements) == statements


@pytest.mark.enumerates
def test_each_function_that_is_not_listed_is_refused(service):
    others = [identifier(name) for name in names_in(service, "functions") if not is_allowed(name)]
    # The check does not depend on the name, so the places take turns, except for the most dangerous functions.
    statements = [
        EXPRESSION_PLACES[index % len(EXPRESSION_PLACES)] % f"{name}('x')" for index, name in enumerate(others)
    ]
    statements += [place % f"{name}('x')" for place in EXPRESSION_PLACES for name in ("file", "FILE", "getSetting")]

    assert len(others) > 1000
    assert find_accepted(service, statements) == []


@pytest.mark.enumerates
def test_each_table_function_is_refused(service):
    names = names_in(service, "table_functions")

    assert "file" in names
    assert not any(map(is_allowed, names))
    assert find_accepted(service, [place % f"{name}('x')" for name in names for place in TABLE_PLACES]) == []


@pytest.mark.enumerates
def test_each_stored_table_is_refused(service):
    names = names_in(service, "tables", "database = currentDatabase() AND name != 'logs'")
    names += ["default.logs", "system.one", "`system.one`", "'owner.token'", "`/etc/hostname`"]
    places = [place for place in TABLE_PLACES if " IN " not in place or "FROM" in place]

    assert find_accepted(service, [place % name for name in names for place in places]) == []
    assert find_accepted(service, [place % "access_tokens" for place in TABLE_PLACES]) == []


@pytest.mark.enumerates
def test_listed_functions_exist_and_take_no_name_of_a_function(service):
    functions = {name.lower() for name in names_in(service, "functions")}
    syntax = {"exists", "untuple", "grouping", "dateadd", "datesub", "trim"}

    assert FUNCTIONS - functions - syntax == set()
    for name in sorted(FUNCTIONS - AGGREGATES - HIGHER_ORDER):
        with pytest.raises(StoreError):
            service.store.rows(f"SELECT {identifier(name)}(hex, [1])")


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT 1; SELECT 2",
        "SELECT 1) UNION ALL SELECT (2",
        "SELECT 1 SETTINGS max_threads = 64",
        "SELECT * FROM (SELECT 1 SETTINGS additional_table_filters = {})",
        "SELECT 1 UNION ALL SELECT 2 SETTINGS readonly = 0",
        "SELECT 1 FORMAT CSV",
        "SELECT 1 INTO OUTFILE '{file}'",
        "INSERT INTO FUNCTION file('{file}') SELECT 1",
        "DROP TABLE spans_v2",
        "SET readonly = 0",
        "SHOW TABLES",
        "EXPLAIN ESTIMATE SELECT * FROM spans",
        "SELECT * FROM (EXPLAIN SELECT * FROM spans)",
        "DESCRIBE spans_v2",
        "SELECT {tenant:String}",
        "SELECT * FROM {table:Identifier}",
        "SELECT arrayMap(file, ['{file}'])",
        "SELECT arrayMap(file AS f, ['{file}'])",
        "SELECT * APPLY file FROM (SELECT '{file}')",
        "SELECT * REPLACE (file(x) AS x) FROM (SELECT '{file}' AS x)",
        "SELECT 1 GLOBAL IN access_tokens",
        "WITH access_tokens AS t SELECT 1 IN t",
        "WITH ((a, b) -> 1) AS equals SELECT * FROM spans",
        "SELECT * FROM `spans (alias /../../owner.token` AS s",
        "SELECT 1 IN `x\n    Literal 1`",
        "SELECT * FROM spans SAMPLE 0.1",
        "SELECT sumState(1)",
        "SELECT CAST('1' AS AggregateFunction(groupBitOr, UInt8))",
        "SELECT CAST('1', concat('Aggregate', 'Function(groupBitOr, UInt8)'))",
        "SELECT JSONExtract('1', '`\\\\x41ggregateFunction`(groupBitOr, UInt8)')",
    ],
)
def test_anything_else_is_refused_before_it_runs(service, statement, tmp_path):
    statement = statement.replace("{file}", str(tmp_path / "file"))

    assert find_accepted(service, [statement]) == []
    assert service.sql(statement).json()["type"] == "invalid-statement"
    assert not (tmp_path / "file").exists()


@pytest.mark.parametrize(
    "statement",
    [
        "WITH audit_log AS (SELECT * FROM audit_log) SELECT * FROM audit_log",
        "SELECT * FROM audit_log, (WITH audit_log AS (SELECT 1) SELECT * FROM audit_log) AS t",
        "SELECT 'audit_log AS (', * FROM audit_log",
    ],
)
def test_own_name_does_not_lead_to_a_stored_table(service, statement):
    assert "audit_log is not defined where it is used" in service.sql(statement).json()["detail"]


def test_alias_does_not_stand_for_a_function(service, tmp_path):
    (secret := tmp_path / "secret").write_text("wombat")

    for statement in ("WITH file AS lower SELECT lower('%s')", "SELECT lower('%s'), file AS lower"):
        assert "wombat" not in service.sql(statement % secret).text


def test_engine_refuses_a_table_function_that_the_check_has_missed(service):
    statement = Statement("SELECT * FROM url('http://127.0.0.1:1', 'CSV', 'x String')", Uses(set(), None))

    with pytest.raises(StoreError, match="readonly"):
        anyio.run(run_statement, service.store.queries, statement, "default", TimeRange(0, 1))


@pytest.fixture(scope="module")
def neighbours(service, tmp_path_factory):
    """Store the data of three tenants in the same granules, and return the middle one. The others have `wombat`."""
    tenants = sorted(fresh_tenant() for _ in range(3))
    for tenant, mark, count in zip(tenants, ("wombat", "7", "wombat"), (50, 2, 50), strict=True):
        times, attributes = [NOW - step * SECOND for step in range(1, count + 1)], {mark: mark}
        spans = [span(mark, start=time, attributes=attributes) for time in times]
        service.feed([request({mark: spans}, environment=mark, scope=mark)], tenant=tenant)
        records = [record(mark, at=time, attributes=attributes, event_name=mark) for time in times]
        store_logs(service.store, logs_request({mark: records}, scope=mark), tenant=tenant)
        metric = gauge(mark, *(number(1, attributes, at=time) for time in times), unit=mark)
        segment = tmp_path_factory.mktemp("metrics") / tenant
        segment.write_bytes(metrics_segment([metrics_request({mark: [metric]})], tenant=tenant))
        service.store.insert_segment(segment, tenant, METRICS)
    for table in ("spans_v2", "logs", "metric_numbers", "metric_series", "resources", "log_resources"):
        service.store.command(f"OPTIMIZE TABLE {service.store.layout.local_table(table)} FINAL")
    return tenants[1]


@pytest.mark.parametrize("table", TABLES)
def test_no_condition_sees_the_values_of_other_tenants(service, neighbours, table):
    time = next(iter(TABLES[table].columns))
    conditions = [f"NOT throwIf(ifNull(toString({column}), '') LIKE '%wombat%')" for column in TABLES[table].columns]
    conditions += [f"intDiv(1, {time} > fromUnixTimestamp({NOW // SECOND - 10})) = 1", "toInt32(service) = 7"]
    conditions += ["arrayAll(key -> toInt32(key) = 7, mapKeys(attributes))"]

    for condition in conditions:
        answer = service.sql(f"SELECT count() FROM {table} WHERE {condition} OR 0", neighbours).json()
        assert answer.get("rows") == [[2]], (condition, answer)
        assert answer["meta"].keys() == {"elapsed_ms", "warnings"}


@pytest.mark.parametrize(
    "statement",
    [
        "SELECT count() FROM logs",
        "SELECT (SELECT count() FROM logs)",
        "SELECT count() FROM logs AS spans_v2",
        "SELECT count() FROM (SELECT 1 WHERE 0 UNION ALL SELECT 1 FROM logs)",
        "WITH logs AS (SELECT * FROM logs WHERE toInt32(service) = 7) SELECT count() FROM logs",
        "WITH a AS (SELECT * FROM logs), logs AS (SELECT * FROM a WHERE toInt32(service) = 7) SELECT count() FROM logs",
        "WITH '{tenant}' AS tenant SELECT count() FROM spans",
        "SELECT count() FROM metrics WHERE toInt32(name) = 7",
    ],
)
def test_names_are_bound_to_the_tenant_in_each_scope(service, neighbours, statement):
    assert service.sql(statement.replace("{tenant}", neighbours), neighbours).json().get("rows") == [[2]]


def test_local_request_without_credentials_is_refused(service):
    response = service.owner.post("/api/v1/sql", json={"statement": "SELECT 1"}, headers={"Authorization": ""})

    assert response.status_code == 401


def test_audit_log_has_each_statement_without_its_literals(service, tenant):
    columns = ", ".join(f"name AS c{number}" for number in range(200))
    service.sql(f"SELECT {columns} FROM spans WHERE name = 'wombat' /* wombat */ AND duration > 4711", tenant)
    service.sql('SELECT file($$wombat$$), "wombat"', tenant)

    records = service.owner.get("/api/v1/audit", params={"to": "now+2d"}).json()["records"]

    refused, allowed = (record for record in records if record["tenant"] == tenant)
    assert (refused["outcome"], refused["target"]) == ("rejected", "POST /api/v1/sql: SELECT file(?), ?")
    assert allowed["outcome"] == "allowed"
    assert allowed["target"].endswith("FROM spans WHERE name = ? AND duration > ?")


def test_functions_of_the_reference_are_allowed():
    reference = (Path(__file__).parents[3] / "docs/reference/sql.md").read_text()
    functions = reference.partition("\n## Functions")[2].partition("\n## ")[0]

    names = re.findall(r"`(\w+)`", "".join(re.findall(r"^\|.*", functions, re.MULTILINE)))

    assert len(names) > 30
    assert [name for name in names if not is_allowed(name)] == []

"""`spanhouse promote --from-database` between plain tables. tests/cluster moves to replicated ones."""

import secrets
import time
from contextlib import closing
from dataclasses import replace

import anyio
import pytest
from spanhouse_storage import (
    METRICS,
    Retention,
    StoreConfig,
    StoreError,
    StoreUnavailable,
    apply_retention,
    migrate,
    open_store,
)
from spanhouse_storage.database_move import checks, move_database
from spanhouse_storage.database_move.partitions import TableMove, create_records

from tests.collector.minute_rollups import create_rollup, minutes_ago
from tests.support.clock import NOW
from tests.support.command import invoke_command
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import CLIENT, SERVER, request, segment, span

pytestmark = pytest.mark.slow

DAY = 86_400 * 10**9
WINDOWS = """
INSERT INTO metric_numbers_5m (tenant, metric, series, until, version)
SELECT 't', 'm', number, toStartOfDay(now()), now64(3) FROM numbers(40)
"""
NOON = f"toDateTime({NOW // 10**9}, 'UTC')"
ROWS = {
    "metric_numbers": (f"(tenant, series, ts) SELECT 't', 1, {NOON} + number", "count()"),
    "metric_numbers_5m": (f"(tenant, series, until) SELECT 't', 1, {NOON} + 300 * number", "uniqExact(until)"),
    "red_1h": (f"(tenant, hour, spans) SELECT 't', toStartOfHour({NOON}) + 3600 * number, 1", "sum(spans)"),
}
ALERTS = """
INSERT INTO alert_changes (tenant, kind, key, batch) SELECT 't', 'alert', 'a', 7;
INSERT INTO leases (name, epoch, claim) SELECT 'alerting', 1, 7
"""
NEW_SPAN = """
INSERT INTO spanhouse_shard.spans_v2 (tenant, ts) SELECT 'new', fromUnixTimestamp64Nano({start:Int64}, 'UTC')
"""
LATER_PROGRESS = """
INSERT INTO edge_progress (watermark, version) SELECT now() + 7200, max(version) + 1 FROM edge_progress
"""
SCHEMA_5 = """
CREATE OR REPLACE TABLE older.schema_migrations ORDER BY version AS SELECT * FROM schema_migrations WHERE version <= 5
"""
CALLS = """
SELECT sum(calls) AS calls FROM service_edges_1m
WHERE (minute, version) IN (SELECT minute, max(version) FROM edge_versions_1m GROUP BY minute) AND client = 'a'
"""


@pytest.fixture(scope="module")
def old_schema(session_shards):
    config = StoreConfig(engine=replace(session_shards.config, database="old"))
    with closing(open_store(config, create_database=True)) as store:
        migrate(store)
        yield store
        store.command("DROP DATABASE old SYNC")


@pytest.fixture
def old(old_schema, store, monkeypatch):
    monkeypatch.setattr(checks, "QUIET_SECONDS", 0)
    for table in tables_with_rows(old_schema):
        old_schema.command(f"TRUNCATE TABLE {table}")
    return old_schema


def tables_with_rows(store):
    sql = "SELECT DISTINCT table FROM system.parts WHERE database = 'old' AND active AND table != 'schema_migrations'"
    return [row["table"] for row in store.rows(sql)]


def insert_call(store, tmp_path, start):
    client = span(kind=CLIENT, start=start)
    spans = {"a": [client], "b": [span(kind=SERVER, parent=client, start=start)]}
    (tmp_path / "segment").write_bytes(segment([request(spans).SerializeToString()]))
    store.insert_segment(tmp_path / "segment", secrets.token_hex())


def contents(store, table, condition="true"):
    final = "" if table in ("spans_v2", "arrivals", "metric_numbers", "alert_changes") else "FINAL"
    return store.rows(f"SELECT count(), sum(cityHash64(formatRow('TSV', *))) FROM {table} {final} WHERE {condition}")


def test_interrupted_move_stores_each_row_once(store, old, tmp_path, monkeypatch):
    for days in (0, 1):
        insert_call(old, tmp_path, time.time_ns() - days * DAY)
    (tmp_path / "segment").write_bytes(metrics_segment([metrics_request({"web": [gauge("g", number(1))]})]))
    old.insert_segment(tmp_path / "segment", secrets.token_hex(), METRICS)
    for sql in (WINDOWS, *ALERTS.split(";")):
        old.command(sql)
    expected = {table: contents(old, table) for table in tables_with_rows(old) if table != "leases"}
    assert len(expected) > 10
    command = store.command

    def fail_after(fault):
        def run(sql, values=None):
            command(sql, values)
            if fault in f"{sql} {values}":
                raise StoreUnavailable("interrupted")

        return run

    for fault in ("alert_changes SELECT", "v2 REPLACE", "'table': 'spans_v2'", "v2 MOVE"):
        monkeypatch.setattr(store, "command", fail_after(fault))
        with pytest.raises(StoreUnavailable, match="interrupted"):
            move_database(store, "old")
    monkeypatch.setattr(store, "command", command)
    for _ in range(2):
        move_database(store, "old")
        assert {table: contents(store, table) for table in expected} == expected
    assert {table: contents(old, table) for table in expected} == expected
    assert store.rows("SELECT claim FROM leases WHERE name = 'alerting'") == [{"claim": 7}]
    store.command(WINDOWS)
    assert store.rows("SELECT count() AS rows FROM metric_numbers_5m FINAL") == [{"rows": 40}]

    insert_call(old, tmp_path, time.time_ns())
    with pytest.raises(StoreError, match=r"a process wrote to .*spans_v2"):
        move_database(store, "old")


@pytest.mark.parametrize("has_new_span", [False, True])
def test_partition_is_linked_again_if_its_links_were_lost(store, old, tmp_path, monkeypatch, has_new_span):
    start = time.time_ns()
    insert_call(old, tmp_path, start)
    command = store.command

    def lose_links(sql, values=None):
        if "v2 MOVE" in sql:
            command("DROP TABLE old.staged_spans_v2 SYNC")
            raise StoreUnavailable("interrupted")
        command(sql, values)

    monkeypatch.setattr(store, "command", lose_links)
    with pytest.raises(StoreUnavailable, match="interrupted"):
        move_database(store, "old")
    monkeypatch.setattr(store, "command", command)
    if has_new_span:
        store.command(NEW_SPAN, {"start": start})
    move_database(store, "old")
    assert contents(store, "spans_v2", "tenant != 'new'") == contents(old, "spans_v2")


@pytest.mark.parametrize("crash", ["loses the links", "keeps the staged parts"])
@pytest.mark.parametrize("table", ROWS)
def test_partition_with_new_data_is_moved_once_after_a_crash(store, old, monkeypatch, table, crash):
    insert, measure = ROWS[table]
    old.command(f"INSERT INTO {table} {insert} FROM numbers(5)")
    command, target = store.command, f"spanhouse_shard.{table}"

    def crash_at_move(sql, values=None):
        if f"{table} MOVE" not in sql:
            return command(sql, values)
        if crash == "loses the links":
            command(f"DROP TABLE old.staged_{table} SYNC")
        else:  # with other parts, as after a merge
            command(f"INSERT INTO {target} SELECT * FROM old.{table} LIMIT 2")
            command(f"INSERT INTO {target} SELECT * FROM old.{table} LIMIT 3 OFFSET 2")
        raise StoreUnavailable("interrupted")

    create_records(store, "old")
    move = TableMove(store, "old", table, before_step=lambda: None)
    monkeypatch.setattr(store, "command", crash_at_move)
    with pytest.raises(StoreUnavailable, match="interrupted"):
        move.link()
    monkeypatch.setattr(store, "command", command)
    store.command(f"INSERT INTO {target} {insert} FROM numbers(5, 2)")
    move.link()
    assert store.rows(f"SELECT {measure} AS total FROM {target}") == [{"total": 7}]


def test_old_retention_does_not_replace_forever(store, old, tmp_path):
    insert_call(old, tmp_path, time.time_ns())
    apply_retention(store, Retention(days=None))
    old.command("ALTER TABLE red_1d MODIFY TTL day + toIntervalDay(400)")
    try:
        move_database(store, "old")
    finally:
        old.command("ALTER TABLE red_1d REMOVE TTL")
    assert " TTL " not in store.rows("SHOW CREATE spanhouse_shard.red_1d")[0]["statement"].replace("\n", " ")


@pytest.mark.anyio
async def test_minute_with_spans_in_both_databases_is_computed_again(store, old, tmp_path):
    for each in (old, store):
        insert_call(each, tmp_path, minutes_ago(10))
        await create_rollup(each).step()
    store.command(LATER_PROGRESS)
    await anyio.to_thread.run_sync(move_database, store, "old")
    assert store.rows(CALLS) == [{"calls": 1}]
    await create_rollup(store).step()
    assert store.rows(CALLS) == [{"calls": 2}]


def test_unsafe_move_is_refused(shards, store, old):
    def error_of(database):
        result = invoke_command("promote", *shards.flags, f"--from-database={database}")
        assert result.returncode == 1
        return result.stderr

    assert "has no Spanhouse database 'missing'" in error_of("missing")
    assert "is already that of a cluster" in error_of("spanhouse")
    old.command("CREATE DATABASE IF NOT EXISTS older")
    old.command(SCHEMA_5)
    assert "update it first with `spanhouse migrate" in error_of("older")
    for sql in ALERTS.split(";"):
        old.command(sql)
    store.command("INSERT INTO leases (name, epoch, holder, claim) SELECT 'alerting', 1, 'query-1', 8")
    assert "query-1 has run alerting on the new database" in error_of("old")


def test_values_from_a_default_of_the_old_table_are_moved(store, old):
    old.command("ALTER TABLE spans_v2 DROP COLUMN request")
    old.command("INSERT INTO spans_v2 (tenant, ts, name) VALUES ('t', now(), 'GET')")
    old.command("ALTER TABLE spans_v2 ADD COLUMN request LowCardinality(String) DEFAULT concat(name, ' /cart')")

    move_database(store, "old")

    assert store.rows("SELECT request FROM spans_v2") == [{"request": "GET /cart"}]

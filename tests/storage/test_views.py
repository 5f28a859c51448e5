"""Materialized views on a single server. `tests/engines` has the engines on which they were disconnected."""

import secrets
import threading
import time
from contextlib import closing

import pytest
from spanhouse_storage import Migration, SchemaError, StoreConfig, StoreError, known_migrations, migrate, open_store
from spanhouse_storage.views.definitions import view_names

from tests.support.spans import CLIENT, SECOND, SERVER, request, segment, span

CREATION = Migration(
    1,
    "creation",
    "CREATE TABLE IF NOT EXISTS a (n UInt8) ENGINE = Null;\nCREATE TABLE IF NOT EXISTS b (n UInt8) ENGINE = Memory;\n"
    "-- why\nCREATE MATERIALIZED VIEW IF NOT EXISTS b_mv TO b AS\nSELECT n FROM a;\n",
)
CHANGE = Migration(2, "change", "-- why\nALTER TABLE b_mv MODIFY QUERY\nSELECT n + 1 AS n FROM a;\n")
LAST_CHANGE = Migration(3, "last_change", "ALTER TABLE b_mv MODIFY QUERY\nSELECT n + 2 AS n FROM a;\n")


@pytest.fixture
def database(clickhouse):
    config = StoreConfig(engine=clickhouse.config(f"test_{secrets.token_hex(6)}"))
    with closing(open_store(config, create_database=True)) as store:
        yield store
        store.command(f"DROP DATABASE {config.engine.database}")


def insert_call(store, path, start):
    client = span(kind=CLIENT, start=start)
    spans = {"web": [client], "cart": [span(parent=client, kind=SERVER, start=start)]}
    path.write_bytes(segment([request(spans).SerializeToString()]))
    store.insert_segment(path, secrets.token_hex(), use_views=True)


def count_rows(store):
    counts = [f"(SELECT sum(spans) FROM red_{tier})" for tier in ("1m", "1h", "1d")]
    return list(store.rows(f"SELECT [{', '.join(counts)}, count()] AS counts FROM call_halves")[0]["counts"])


@pytest.mark.slow
@pytest.mark.enumerates
def test_every_view_of_the_schema_is_checked(store):
    views = store.rows("SELECT name FROM system.tables WHERE database = currentDatabase() AND engine LIKE 'Material%'")

    assert {view["name"] for view in views} == view_names(migration.script for migration in known_migrations())


@pytest.mark.slow
@pytest.mark.parametrize("is_interrupted", [False, True])
def test_view_of_a_new_database_is_created_with_its_last_query(database, monkeypatch, is_interrupted):
    statements, command = [], database.command
    monkeypatch.setattr(database, "command", lambda sql, *values: statements.append(sql) or command(sql, *values))
    if is_interrupted:
        with pytest.raises(StoreError, match="no_such_column"):
            migrate(database, [CREATION, Migration(2, "change", f"SELECT no_such_column;\n{CHANGE.script}")])

    migrate(database, [CREATION, CHANGE, LAST_CHANGE])
    database.command("INSERT INTO a SELECT 1")

    assert database.rows("SELECT n FROM b") == [{"n": 3}]
    assert not any("MODIFY QUERY" in statement for statement in statements)


def test_view_of_an_existing_database_is_changed(database):
    migrate(database, [CREATION])
    migrate(database, [CREATION, CHANGE])
    database.command("INSERT INTO a SELECT 1")

    assert database.rows("SELECT n FROM b") == [{"n": 2}]


@pytest.mark.slow
def test_missed_rows_are_rebuilt_while_spans_arrive_and_a_dropped_view_is_refused(database, tmp_path, caplog):
    migrate(database)
    start = time.time_ns() - 600 * SECOND
    insert_call(database, tmp_path / "segment", start)
    for view in ("red_1d_mv", "callees_mv", "rejects_mv"):
        database.command(f"DETACH TABLE {view} SYNC")
    insert_call(database, tmp_path / "segment", start)
    assert count_rows(database) == [4, 4, 2, 3]
    is_done, calls = threading.Event(), [start, start]

    def insert_until_done():
        while not is_done.wait(0.5):
            insert_call(database, tmp_path / "segment", time.time_ns())
            calls.append(start)

    inserter = threading.Thread(target=insert_until_done)
    inserter.start()
    try:
        migrate(database)
    finally:
        is_done.set()
        inserter.join()

    assert count_rows(database) == [2 * len(calls)] * 4
    assert "the rows that the views rejects_mv have missed cannot be rebuilt" in caplog.messages
    database.command("DROP TABLE red_1h_mv SYNC")
    with pytest.raises(SchemaError, match="red_1h_mv are missing"):
        migrate(database)

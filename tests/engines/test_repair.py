"""Databases that the version with schema 18 created on an old engine, where it disconnected the views of rollups."""

import time

import pytest
from spanhouse_storage import StoreUnavailable, check_schema, migrate

from tests.engines.answers import red_totals
from tests.engines.engine_server import DATABASE, EngineServer
from tests.engines.traffic import HOUR, MINUTE, SPANS_PER_ORDER, orders
from tests.migrations.earlier_stores import write_earlier_store
from tests.support.earlier_version import SECOND_COMMIT, extract_earlier_source
from tests.support.spans import SECOND


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    return extract_earlier_source(tmp_path_factory.mktemp("earlier") / "source", SECOND_COMMIT)


def assert_complete_rollups(store, order_count):
    minutes = red_totals(store, "red_1m")
    assert sum(row["sum(spans)"] for row in minutes) == order_count * SPANS_PER_ORDER
    assert red_totals(store, "red_1h") == red_totals(store, "red_1d") == minutes
    check_schema(store)


def test_migration_rebuilds_the_rollups(tmp_path, source, caplog):
    now = time.time_ns()
    with EngineServer(tmp_path, "26.3") as engine, engine.open() as store:
        spans = orders(now - 5 * MINUTE, now - 2 * HOUR, now - 50 * HOUR)
        write_earlier_store(source, engine.url, spans, database=DATABASE)

        migrate(store)

        assert "receive no inserts" in caplog.text
        assert_complete_rollups(store, 3)


def test_interrupted_repair_closes_the_gap_before_a_restart_of_clickhouse(tmp_path, source, monkeypatch):
    now = time.time_ns()
    shared_minute, end_of_an_hour = (now - 5 * MINUTE) // MINUTE * MINUTE, (now // HOUR - 30) * HOUR - SECOND // 2
    with EngineServer(tmp_path, "26.3") as engine:
        write_earlier_store(source, engine.url, orders(shared_minute, end_of_an_hour), database=DATABASE)
        engine.restart()
        write_earlier_store(source, engine.url, orders(shared_minute + SECOND), database=DATABASE)

        with engine.open() as store:
            assert red_totals(store, "red_1h") != red_totals(store, "red_1m")
            command = store.command

            def lose_response(sql, *parameters):
                command(sql, *parameters)
                if sql.startswith("INSERT INTO red_1h "):
                    raise StoreUnavailable("the connection was reset")

            with monkeypatch.context() as patch, pytest.raises(StoreUnavailable, match="was reset"):  # noqa: PT012
                patch.setattr(store, "command", lose_response)
                migrate(store)
            migrate(store)

            assert_complete_rollups(store, 3)


def test_intact_database_is_compared_once(tmp_path, source, monkeypatch, caplog):
    now = time.time_ns()
    with EngineServer(tmp_path, "26.3") as engine:
        write_earlier_store(source, engine.url, database=DATABASE)
        engine.restart()
        write_earlier_store(source, engine.url, orders(now - HOUR, now - 30 * HOUR), database=DATABASE)

        with engine.open() as store:
            migrate(store)
            assert_complete_rollups(store, 2)
            assert caplog.messages == []

            queries, rows = [], store.rows
            monkeypatch.setattr(store, "rows", lambda sql, *values: queries.append(sql) or rows(sql, *values))
            migrate(store)
            assert [sql for sql in queries if "system.tables" not in sql and "schema_migrations" not in sql] == []

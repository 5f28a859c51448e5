"""The creation of a schema, and the record of its version."""

import secrets
from contextlib import closing

import pytest
from spanhouse_storage import Retention, SchemaError, StoreConfig, apply_retention, check_schema, migrate, open_store
from spanhouse_storage.migrations.history import record_version
from spanhouse_storage.migrations.runner import list_migrations
from spanhouse_storage.sql import identifier, literal, statements
from spanhouse_storage.versions import SCHEMA_VERSION

from tests.migrations.schemas import describe_schema
from tests.support.spans import request, segment, span
from tests.support.stores import EmbeddedStores

TTL_CLAUSES = (
    "SELECT name, extract(engine_full, ' TTL (.*) SETTINGS') AS ttl FROM system.tables WHERE ttl != '' ORDER BY name"
)


def test_migrations_lead_from_the_first_release_to_the_current_version():
    versions = [migration.version for migration in list_migrations()]
    assert (versions[0], versions[-1], len(versions)) == (6, SCHEMA_VERSION, len(set(versions)))


@pytest.mark.slow
def test_new_embedded_tables_get_their_retention_at_once(tmp_path):
    retention = Retention(spans=3600)
    with EmbeddedStores().reopen(tmp_path / "later") as store:
        migrate(store)
        apply_retention(store, retention)
        expected = store.rows(TTL_CLAUSES)

    with EmbeddedStores().reopen(tmp_path / "at_once") as store:
        migrate(store, retention=retention)

        assert "spans_v2" not in apply_retention(store, retention)
        assert store.rows(TTL_CLAUSES) == expected != []


@pytest.mark.slow
def test_interrupted_creation_is_completed(tmp_path, monkeypatch):
    with EmbeddedStores().reopen(tmp_path / "whole") as store:
        migrate(store)
        expected = describe_schema(store)

    for failing_sql in ("EXISTS resources", "EXISTS red_1d_mv", "INSERT INTO schema_migrations"):
        with EmbeddedStores().reopen(tmp_path / "interrupted") as store:

            def run_until_killed(sql, *values, command=store.command, failing_sql=failing_sql):
                if failing_sql in sql:
                    raise InterruptedError
                command(sql, *values)

            monkeypatch.setattr(store, "command", run_until_killed)
            with pytest.raises(InterruptedError):
                migrate(store)

    with EmbeddedStores().reopen(tmp_path / "interrupted") as store:
        assert migrate(store) == 0
        assert describe_schema(store) == expected


@pytest.mark.slow
def test_only_the_current_version_is_accepted(empty_store):
    with pytest.raises(SchemaError, match="spanhouse migrate"):
        check_schema(empty_store)
    assert (migrate(empty_store), migrate(empty_store)) == (0, SCHEMA_VERSION)
    check_schema(empty_store)

    record_version(empty_store, 9999, "begun", is_complete=False)
    for use in (check_schema, migrate):
        with pytest.raises(SchemaError, match=f"has version 9999, .* up to {SCHEMA_VERSION}"):
            use(empty_store)


@pytest.mark.slow
@pytest.mark.enumerates
def test_all_tables_sync_new_and_merged_parts(store):
    settings = ("fsync_after_insert", "fsync_part_directory", "min_compressed_bytes_to_fsync_after_merge")
    tables = store.rows(
        "SELECT name, engine_full FROM system.tables WHERE database = currentDatabase() AND engine LIKE '%MergeTree'"
    )
    missing = {
        (table["name"], setting)
        for table in tables
        for setting in settings
        if f"{setting} = 1" not in table["engine_full"]
    }
    assert len(tables) > 30
    assert missing == set(), "a power failure would lose data of tables without these settings"


def test_statements_end_with_a_semicolon_at_a_line_end():
    script = "-- why\nSELECT ';' AS a,\n2;\n\n-- only a comment\n;\nSELECT 3;\n"
    assert statements(script) == ["-- why\nSELECT ';' AS a,\n2", "SELECT 3"]


@pytest.mark.slow
def test_literals_and_identifiers_are_escaped(empty_store):
    name, text = "a `b` \\ c", "it's \\ `quoted`\n\t\0 end"
    assert empty_store.rows(f"SELECT {literal(text)} AS {identifier(name)}") == [{name: text}]


@pytest.mark.slow
def test_views_recognize_an_insert_of_the_process_that_migrated(tmp_path, embedded_stores):
    (tmp_path / "segment").write_bytes(segment([request({"web": [span()]}).SerializeToString()]))
    for _ in range(2):
        with embedded_stores.reopen(tmp_path / "engine") as store:
            migrate(store)
            store.insert_segment(tmp_path / "segment", "token")
            for table in ("red_1m", "red_1h", "red_1d"):
                assert store.rows(f"SELECT sum(spans) AS spans FROM {table}") == [{"spans": 1}], table


@pytest.mark.slow
def test_views_of_a_new_database_on_a_server_recognize_an_insert_after_its_restart(tmp_path, clickhouse):
    (tmp_path / "segment").write_bytes(segment([request({"web": [span()]}).SerializeToString()]))
    config = StoreConfig(engine=clickhouse.config(f"test_{secrets.token_hex(6)}"))
    with closing(open_store(config, create_database=True)) as store:
        migrate(store)
        store.insert_segment(tmp_path / "segment", "token")
        for view in ("red_1h_mv", "red_1d_mv"):  # as a restart does
            store.command(f"DETACH TABLE {view} SYNC")
            store.command(f"ATTACH TABLE {view}")
        store.insert_segment(tmp_path / "segment", "token")
        for table in ("red_1m", "red_1h", "red_1d"):
            assert store.rows(f"SELECT sum(spans) AS spans FROM {table}") == [{"spans": 1}], table

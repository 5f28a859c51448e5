import re
import secrets
from contextlib import closing

import pytest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValueList
from spanhouse_storage import (
    Migration,
    Retention,
    SchemaError,
    StoreConfig,
    apply_retention,
    check_schema,
    known_migrations,
    migrate,
    open_store,
)
from spanhouse_storage.sql import identifier, literal, statements

from tests.support.spans import request, segment, span
from tests.support.stores import EmbeddedStores

FIRST = Migration(1, "first", "CREATE TABLE IF NOT EXISTS a (n UInt8) ENGINE = Memory;\n")
SECOND = Migration(2, "second", "-- more\nCREATE TABLE IF NOT EXISTS b (n UInt8) ENGINE = Memory;\n\nSELECT 1;\n")


def read_schema(store):
    """Return the definitions of all tables and views, which views they feed, and the records of migrations."""
    tables = store.rows(
        "SELECT name, create_table_query AS definition, arraySort(dependencies_table) AS views FROM system.tables "
        "WHERE database = currentDatabase() ORDER BY name"
    )
    for table in tables:
        definition, _, settings = table["definition"].partition(" SETTINGS ")
        table["definition"] = definition, sorted(settings.split(", "))
    return tables, store.rows("SELECT version, name, checksum FROM schema_migrations FINAL ORDER BY version")


@pytest.fixture(scope="module")
def stepwise_schema(tmp_path_factory):
    with EmbeddedStores().reopen(tmp_path_factory.mktemp("stepwise") / "engine") as store:
        migrations = known_migrations()
        for count in range(1, len(migrations) + 1):
            migrate(store, migrations[:count])
        return read_schema(store)


def test_migrations_have_consecutive_numbers():
    versions = [migration.version for migration in known_migrations()]
    assert versions == list(range(1, len(versions) + 1))


@pytest.mark.slow
def test_migrations_are_applied_once_and_in_order(empty_store):
    assert migrate(empty_store, [FIRST]) == [FIRST]
    assert migrate(empty_store, [FIRST, SECOND]) == [SECOND]
    assert migrate(empty_store, [FIRST, SECOND]) == []


@pytest.mark.slow
def test_interrupted_migration_is_repeated(empty_store):
    failing_migration = Migration(1, "first", FIRST.script + "SELECT no_such_column;\n")
    with pytest.raises(Exception, match="no_such_column"):
        migrate(empty_store, [failing_migration])
    assert migrate(empty_store, [FIRST]) == [FIRST]


@pytest.mark.slow
@pytest.mark.enumerates
def test_new_embedded_database_gets_the_schema_of_all_migrations_in_one_step(stepwise_schema, tmp_path, monkeypatch):
    with EmbeddedStores().reopen(tmp_path / "engine") as store:
        commands, command = [], store.command
        monkeypatch.setattr(store, "command", lambda sql, *values: commands.append(sql) or command(sql, *values))

        assert migrate(store) == known_migrations()
        assert read_schema(store) == stepwise_schema
        assert not any(re.search("MODIFY QUERY|DETACH TABLE", sql) for sql in commands)


@pytest.mark.slow
def test_new_embedded_tables_get_their_retention_at_once(tmp_path):
    retention = Retention(spans=3600)
    with EmbeddedStores().reopen(tmp_path / "later") as store:
        migrate(store)
        apply_retention(store, retention)
        expected = read_schema(store)

    with EmbeddedStores().reopen(tmp_path / "at_once") as store:
        migrate(store, retention=retention)

        assert "spans_v2" not in apply_retention(store, retention)
        assert read_schema(store) == expected


@pytest.mark.slow
@pytest.mark.parametrize("failing_sql", ["EXISTS spans\n", "EXISTS resources\n", "INSERT INTO schema_migrations"])
def test_interrupted_creation_is_completed(stepwise_schema, tmp_path, monkeypatch, failing_sql):
    with EmbeddedStores().reopen(tmp_path / "engine") as store:
        command = store.command

        def run_until_killed(sql, *values):
            if failing_sql in sql:
                raise InterruptedError
            command(sql, *values)

        monkeypatch.setattr(store, "command", run_until_killed)
        with pytest.raises(InterruptedError):
            migrate(store)

    with EmbeddedStores().reopen(tmp_path / "engine") as store:
        assert migrate(store) == known_migrations()
        assert read_schema(store) == stepwise_schema


@pytest.mark.slow
def test_newer_schema_is_rejected(empty_store):
    migrate(empty_store, [FIRST, SECOND])
    with pytest.raises(SchemaError, match=r"has version 2, .* up to 1"):
        migrate(empty_store, [FIRST])


@pytest.mark.slow
def test_schema_from_a_different_script_is_rejected(empty_store):
    migrate(empty_store, [FIRST])
    with pytest.raises(SchemaError, match="different content"):
        migrate(empty_store, [Migration(1, "first", "SELECT 2;\n")])


@pytest.mark.slow
def test_schema_check_requires_the_current_version(empty_store):
    with pytest.raises(SchemaError, match="spanhouse migrate"):
        check_schema(empty_store)
    migrate(empty_store)
    check_schema(empty_store)
    migrate(empty_store, [*known_migrations(), Migration(9999, "later", "SELECT 1;\n")])
    with pytest.raises(SchemaError, match="has version 9999"):
        check_schema(empty_store)
    check_schema(empty_store, or_newer=True)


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


@pytest.mark.slow
def test_migration_adds_keys_of_existing_attributes(empty_store, tmp_path):
    migrations = known_migrations()
    position = next(index for index, migration in enumerate(migrations) if migration.name == "attribute_keys")
    migrate(empty_store, migrations[:position])
    spans = [span("with a list"), span("without", attributes={"plain": "text"})]
    spans[0].attributes.add(key="list", value=AnyValue(array_value=ArrayValue(values=[AnyValue(int_value=1)])))
    spans[0].events.add(name="event").attributes.add(key="map", value=AnyValue(kvlist_value=KeyValueList()))
    spans[1].events.add(name="event").attributes.add(key="id", value=AnyValue(string_value="7"))
    path = tmp_path / "segment"
    path.write_bytes(segment([request({"web": spans}).SerializeToString()]))
    empty_store.insert_segment(path, "segment", use_views=True)

    migrate(empty_store, migrations)

    rows = empty_store.rows("SELECT tenant, scope, key, is_nested FROM attribute_keys ORDER BY key")
    assert [tuple(row.values()) for row in rows] == [
        ("default", "event", "id", 0),
        ("default", "span", "list", 1),
        ("default", "event", "map", 1),
    ]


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

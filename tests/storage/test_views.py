"""Materialized views on a single server. `tests/engines` has the engines on which they were disconnected."""

import secrets
import threading
import time
from contextlib import closing

import pytest
from spanhouse_storage import SchemaError, StoreConfig, migrate, open_store
from spanhouse_storage.schema.definitions import materialized_views

from tests.support.spans import CLIENT, SECOND, SERVER, request, segment, span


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
    store.insert_segment(path, secrets.token_hex())


def count_rows(store):
    counts = [f"(SELECT sum(spans) FROM red_{tier})" for tier in ("1m", "1h", "1d")]
    return list(store.rows(f"SELECT [{', '.join(counts)}] AS counts")[0]["counts"])


@pytest.mark.slow
@pytest.mark.enumerates
def test_every_view_of_the_schema_is_checked(store):
    views = store.rows("SELECT name FROM system.tables WHERE database = currentDatabase() AND engine LIKE 'Material%'")

    assert {view["name"] for view in views} == set(materialized_views())


@pytest.mark.slow
def test_missed_rows_are_rebuilt_while_spans_arrive_and_a_dropped_view_is_refused(database, tmp_path, caplog):
    migrate(database)
    start = time.time_ns() - 600 * SECOND
    insert_call(database, tmp_path / "segment", start)
    for view in ("red_1d_mv", "database_names_mv"):
        database.command(f"DETACH TABLE {view} SYNC")
    insert_call(database, tmp_path / "segment", start)
    assert count_rows(database) == [4, 4, 2]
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

    assert count_rows(database) == [2 * len(calls)] * 3
    assert "the rows that the views database_names_mv have missed cannot be rebuilt" in caplog.messages
    database.command("DROP TABLE red_1h_mv SYNC")
    with pytest.raises(SchemaError, match="red_1h_mv are missing"):
        migrate(database)

import time
from dataclasses import replace

import pytest
from spanhouse_storage import Retention, apply_retention, migrate
from spanhouse_storage.retention.periods import read_periods, read_unfinished_changes
from spanhouse_storage.tables import TTLS

from tests.support.polling import eventually
from tests.support.spans import SECOND, SERVER, request, segment, span

DAY = 86_400
SHORT = Retention(spans=DAY, minutes=2 * DAY, hours=3 * DAY, days=5 * DAY, keeps_pins=False)


def insert_old_span(store, directory, days):
    start = time.time_ns() - int(days * DAY * SECOND)
    path = directory / f"{days}.frames"
    path.write_bytes(segment([request({"web": [span(kind=SERVER, start=start)]}).SerializeToString()]))
    store.insert_segment(path, path.name)


def count_rows(store):
    """Return the number of rows of tables with daily partitions, whose parts can expire as a whole."""
    tables = ("spans_v2", "trace_index", "arrivals")
    return {table: store.rows(f"SELECT count() AS n FROM {table}")[0]["n"] for table in tables}


@pytest.mark.slow
def test_expired_rows_are_deleted(empty_store, tmp_path):
    migrate(empty_store)
    apply_retention(empty_store, Retention(spans=30 * DAY))
    insert_old_span(empty_store, tmp_path, 0.1)
    insert_old_span(empty_store, tmp_path, 20)
    assert count_rows(empty_store) == dict.fromkeys(count_rows(empty_store), 2)

    assert "spans_v2" in apply_retention(empty_store, SHORT)

    eventually(lambda: count_rows(empty_store) == dict.fromkeys(count_rows(empty_store), 1))


@pytest.mark.slow
def test_period_that_ends_after_2106_deletes_nothing(empty_store, tmp_path):
    century = Retention(days=36_600 * DAY)
    migrate(empty_store)
    apply_retention(empty_store, century)
    insert_old_span(empty_store, tmp_path, 0.1)

    for table in ("resources", "red_1d"):
        empty_store.command(f"OPTIMIZE TABLE {table} FINAL")
        assert empty_store.rows(f"SELECT count() AS n FROM {table}") == [{"n": 1}]
    assert read_periods(empty_store)["days"] == century.days
    assert apply_retention(empty_store, century) == []


@pytest.mark.slow
@pytest.mark.enumerates
def test_only_changed_tables_are_altered(empty_store):
    migrate(empty_store)

    tables = apply_retention(empty_store, SHORT)

    assert set(tables) == set(TTLS)
    assert apply_retention(empty_store, SHORT) == []
    without_days = replace(SHORT, days=None)
    by_day = {table for table, ttl in TTLS.items() if ttl.period.startswith("days")}
    assert set(apply_retention(empty_store, without_days)) == by_day != set()


@pytest.mark.slow
def test_expired_parts_go_although_no_mutation_can_run(empty_store):
    migrate(empty_store)
    empty_store.command("SYSTEM STOP MERGES red_1m")
    for minutes in (90 * 1440, 2 * 1440 + 2, 2 * 1440 - 30):  # the last two usually share a partition
        empty_store.command(f"INSERT INTO red_1m (minute, spans) SELECT now() - INTERVAL {minutes} MINUTE, {minutes}")

    apply_retention(empty_store, SHORT)

    assert empty_store.rows("SELECT spans FROM red_1m") == [{"spans": 2 * 1440 - 30}]
    assert "red_1m" in read_unfinished_changes(empty_store)


@pytest.mark.slow
def test_unfinished_change_does_not_block_a_table_that_loses_its_limit(empty_store):
    migrate(empty_store)
    empty_store.command("SYSTEM STOP MERGES red_1d")
    empty_store.command("INSERT INTO red_1d (day) SELECT now()")
    apply_retention(empty_store, SHORT)
    apply_retention(empty_store, Retention())
    empty_store.command("SYSTEM START MERGES red_1d")

    empty_store.command("ALTER TABLE red_1d DELETE WHERE true SETTINGS mutations_sync = 1")

    assert empty_store.rows("SELECT day FROM red_1d") == []


@pytest.mark.not_on_cluster
@pytest.mark.slow
@pytest.mark.enumerates
def test_tables_with_partitions_by_time_expire_by_that_time(store):
    """Parts are dropped by the times that ClickHouse records for the column of their partition key."""
    columns = store.rows(
        "SELECT table, name FROM system.columns"
        " WHERE database = currentDatabase() AND is_in_partition_key AND type LIKE '%Date%'"
    )
    partition_columns = {row["table"]: row["name"] for row in columns if row["table"] in TTLS}
    assert partition_columns.pop("trace_index") == "day"  # that of `last`
    assert "spans_v2" in partition_columns
    for table, column in partition_columns.items():
        assert TTLS[table].time in (column, f"toDateTime({column})"), table

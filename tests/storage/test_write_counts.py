"""Counts of writes, by which callers know that the tables of the embedded engine have not changed."""

from contextlib import suppress
from types import SimpleNamespace

import pytest
from spanhouse_runtime.units import MINUTE_NS
from spanhouse_storage import StoreError
from spanhouse_storage.engine.write_counts import VIEW_TARGETS, BlockContents, WriteCounts, facts_of
from spanhouse_storage.table_watch import TableWatch

pytestmark = pytest.mark.not_on_cluster("servers have no counts")

_VIEWS = r"""
SELECT source.name AS source, extract(view.create_table_query, ' TO \\w+\\.(\\w+)') AS target
FROM (SELECT name, arrayJoin(dependencies_table) AS view FROM system.tables WHERE database = currentDatabase()) source
JOIN system.tables AS view ON view.name = source.view AND view.database = currentDatabase()
"""


@pytest.mark.slow
@pytest.mark.enumerates
def test_targets_are_those_of_the_schema(store):
    declared = {(source, target) for source, targets in VIEW_TARGETS.items() for target in targets}

    assert declared == {(row["source"], row["target"]) for row in store.rows(_VIEWS)}


@pytest.mark.slow
def test_only_the_embedded_engine_has_counts(store):
    assert (store.write_count("spans") is not None) == store.is_embedded


@pytest.mark.slow
@pytest.mark.parametrize(
    ("statement", "changed"),
    [
        ("SELECT count() FROM red_1m", set()),
        ("INSERT INTO arrivals (tenant) VALUES ('a')", {"arrivals"}),
        ("INSERT INTO red_1m (tenant) SELECT 'a'", {"red_1m", "red_1d"}),
        ("TRUNCATE TABLE arrivals", {"arrivals", "red_1m", "red_1d"}),
    ],
)
def test_statement_changes_the_counts_of_its_tables(open_shared_store, statement, changed):
    with open_shared_store() as store:
        before = {table: store.write_count(table) for table in ("arrivals", "red_1m", "red_1d")}

        store.command(statement)

        assert {table for table, count in before.items() if store.write_count(table) != count} == changed


@pytest.mark.slow
def test_failed_insert_counts_because_it_may_have_written_a_part(open_shared_store):
    with open_shared_store() as store:
        before = store.write_count("arrivals")

        with pytest.raises(StoreError):
            store.command("INSERT INTO arrivals (spans) SELECT throwIf(number = 0) FROM numbers(1)")

        assert store.write_count("arrivals") == before + 1


@pytest.mark.slow
def test_watch_reports_a_change_until_a_step_has_seen_all_writes(open_shared_store):
    with open_shared_store() as store:
        watch = TableWatch(store, "arrivals")
        assert watch.has_changed()

        watch.begin()
        store.command("INSERT INTO arrivals (tenant) VALUES ('during the step')")
        watch.confirm()
        assert watch.has_changed()

        watch.begin()
        assert watch.has_changed()  # the step may still fail
        watch.confirm()
        store.command("INSERT INTO red_1m (tenant) SELECT 'another table'")
        assert not watch.has_changed()


@pytest.mark.slow
def test_watch_always_reports_a_change_without_counts():
    watch = TableWatch(SimpleNamespace(write_count=lambda *_: None), "arrivals")

    watch.begin()
    watch.confirm()

    assert watch.has_changed()


@pytest.mark.parametrize("minute", [30_000_000, 458 * 65_536 - 1, 458 * 65_536])
def test_block_of_requests_changes_only_the_counts_of_its_minutes(minute):
    counts = WriteCounts()

    def count(first, end):
        return counts.count_red((minute + first) * MINUTE_NS, (minute + end) * MINUTE_NS)

    with counts.inserting("red_1m", BlockContents(minutes=[minute * 60])):
        counts.record("INSERT INTO red_1m FORMAT Native")
    assert [count(-60, 0), count(0, 1), count(1, 60), count(-60, 60)] == [0, 1, 0, 1]

    counts.record("INSERT INTO red_1m SELECT 1")
    assert [count(-60, 0), count(0, 1)] == [1, 2]


def test_facts_count_again_after_a_failed_insert_or_an_unknown_statement():
    counts, seen = WriteCounts(), []

    def insert(*facts, fails=False):
        before = counts.count([facts_of("red_1d")])
        with suppress(OSError), counts.inserting("red_1m", BlockContents(set(facts))):
            counts.record("INSERT INTO red_1m FORMAT Native")
            if fails:
                raise OSError
        seen.append(counts.count([facts_of("red_1d")]) > before)

    insert(1, 2, fails=True)
    insert(1, 2)
    insert(2)
    insert(2, 3)
    counts.record("ALTER TABLE red_1m DELETE WHERE 1")
    insert(2)

    assert seen == [True, True, False, True, True]

"""Settings profiles and constraints of the user on a ClickHouse server."""

import logging

import anyio
import pytest
from spanhouse_storage import TRACES, QueryLimits, StoreError, StoreUnavailable
from spanhouse_storage.cluster.shards import Shard
from spanhouse_storage.engine import client_settings
from spanhouse_storage.errors import QueryTooLarge

from tests.support.profile_server import ProfileServer, elements, fixed

pytestmark = pytest.mark.slow

MAXIMA = {"max_execution_time": 60, "max_memory_usage": 100_000_000, "max_threads": 1, "max_rows_to_read": 1_000_000}
CHANGED = {
    "compatibility": "24.3",
    "join_use_nulls": 1,
    "final": 1,
    "limit": 2,
    "offset": 1,
    "max_result_rows": 5,
    "async_insert": 1,
    "wait_for_async_insert": 0,
    "deduplicate_insert": "disable",
    "max_partitions_per_insert_block": 10,
    "timeout_overflow_mode": "break",
    "session_timezone": "Asia/Kolkata",
}
REFUSED = {
    "join_use_nulls": fixed(join_use_nulls=1),
    "limit": fixed(limit=5000),
    "max_result_rows": fixed(max_result_rows=100),
    "sort_overflow_mode": fixed(sort_overflow_mode="break", max_rows_to_sort=100),
    "log_comment": elements(readonly=1, use_query_condition_cache=0, use_skip_indexes_for_disjunctions=0),
    "additional_table_filters": elements(constraints=elements(additional_table_filters="<readonly/>")),
}
PROFILES = {
    "plain": "",
    "changed": elements(**CHANGED),
    "capped": elements(**MAXIMA, constraints=elements(**{name: elements(max=MAXIMA[name]) for name in MAXIMA})),
    "fixed_limits": fixed(**MAXIMA, max_query_size=1_000_000),
    "shortened": elements(max_rows_to_group_by=10, group_by_overflow_mode="any"),
    "hardened": fixed(group_by_overflow_mode="throw"),
    "harmless": fixed(join_use_nulls=0, final=1, timeout_overflow_mode="break"),
    "reader": elements(readonly=2, join_use_nulls=1),
    "queued": fixed(async_insert=1),
    **{f"refused_{name}": profile for name, profile in REFUSED.items()},
}
SETTINGS = "SELECT name, value FROM system.settings"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with ProfileServer(tmp_path_factory.mktemp("profiles"), **PROFILES) as server:
        yield server


def by_name(rows):
    return {row["name"]: row["value"] for row in rows}


def read_in_pool(pool, sql=SETTINGS, limits=None):
    return anyio.run(lambda: pool.rows(sql, tenant="shop", limits=limits)).rows


def read_settings_of_all_clients(store):
    pools = (store.queries, store.open_pool(1, QueryLimits()))
    with store._loader(TRACES, "test", Shard()) as loader:
        results = [store.rows(SETTINGS), loader.query(SETTINGS).named_results(), *map(read_in_pool, pools)]
    # The number of threads is shown as `2` or `auto(2)`.
    return [by_name(rows) | {"log_comment": "", "max_threads": ""} for rows in results]


def test_all_clients_have_the_settings_of_a_user_without_a_profile(server):
    with server.open("plain") as plain, server.open("changed") as changed:
        pairs = zip(read_settings_of_all_clients(changed), read_settings_of_all_clients(plain), strict=True)
        defaults = by_name(plain.rows("SELECT name, `default` AS value FROM system.settings"))

    for settings, expected in pairs:
        # Unlike a server, this engine changes a few defaults for all users, which a reset of `compatibility` undoes.
        assert settings.items() - expected.items() - defaults.items() == set()
        assert {name: settings[name] for name in CHANGED} == {name: expected[name] for name in CHANGED}
        assert settings["async_insert"] == settings["log_queries"] == "0"


def test_embedded_engine_has_the_settings_of_the_table(open_shared_store):
    expected = {**client_settings.REQUIRED_SETTINGS, **client_settings.PREFERRED_SETTINGS}
    with open_shared_store() as store:
        for settings in read_settings_of_all_clients(store):
            assert {name: int(settings[name]) for name in expected} == expected


@pytest.mark.parametrize("user", ["capped", "fixed_limits"])
def test_statements_stay_within_the_limits_of_the_user(server, user):
    with server.open(user) as store:
        store.require_collector_settings()
        settings = by_name(read_in_pool(store.queries, limits=QueryLimits(seconds=3600, threads=4)))
        anyio.run(store.queries.execute, "INSERT INTO leases (name) SELECT 'limited'")
        assert anyio.run(lambda: store.queries.raw("SELECT 1", output="CSV")) == b"1\n"

    assert {name: int(settings[name]) for name in MAXIMA} == MAXIMA
    assert int(settings["max_bytes_before_external_group_by"]) == MAXIMA["max_memory_usage"] // 2


def test_statement_keeps_a_lower_limit_of_its_own(server):
    with server.open("capped") as store:
        assert by_name(read_in_pool(store.queries, limits=QueryLimits(seconds=7)))["max_execution_time"] == "7"


def test_limit_of_the_profile_fails_a_query_instead_of_shortening_its_result(server):
    with server.open("shortened") as store, pytest.raises(QueryTooLarge):
        read_in_pool(store.queries, "SELECT number, count() FROM numbers(200000) GROUP BY number")


def test_statement_reads_all_groups_if_it_may_not_stop_early(server):
    sql = "SELECT number FROM numbers(9) GROUP BY number SETTINGS max_block_size = 1"
    settings = {"max_rows_to_group_by": 3, "group_by_overflow_mode": "any"}
    with server.open("hardened") as store:
        store.require_collector_settings()
        assert len(anyio.run(lambda: store.queries.rows(sql, settings=settings)).rows) == 9


@pytest.mark.parametrize("name", REFUSED)
def test_start_fails_and_names_a_needed_setting_that_is_forbidden(server, name):
    with pytest.raises(StoreError, match=rf"profile of the ClickHouse user.* {name}\b") as error:
        server.open(f"refused_{name}")

    assert not isinstance(error.value, StoreUnavailable)


def test_forbidden_setting_that_is_not_needed_causes_one_warning(server, caplog):
    with caplog.at_level(logging.WARNING), server.open("harmless") as store:
        store.require_collector_settings()
        assert read_in_pool(store.queries, "SELECT count() AS spans FROM all_spans") == [{"spans": 0}]

    (warning,) = caplog.messages
    assert "forbids final = '0', timeout_overflow_mode = 'throw';" in warning


def test_read_only_user_can_query(server):
    sql = "SELECT b.spans AS spans FROM numbers(1) AS a LEFT JOIN red_1m AS b ON a.number = b.spans"
    with server.open("reader") as store:
        assert read_in_pool(store.open_pool(1, QueryLimits()), sql) == [{"spans": 0}]


def test_only_a_collector_needs_synchronous_inserts(server):
    with server.open("queued") as store, pytest.raises(StoreError, match="forbids async_insert = 0"):
        store.require_collector_settings()


def test_each_request_has_the_required_settings_in_case_the_profile_changes(server):
    with server.open() as store:
        url = store._backend.engine._pool._add_settings("http://host/?query_id=1&limit=3")

    assert "&join_use_nulls=0" in url
    assert "limit=0" not in url
    assert len(url) < 1500


@pytest.mark.parametrize("kind", ["QUERY WHERE query_id", "MUTATION WHERE mutation_id"])
def test_kill_without_a_match_succeeds(store, kind):
    statement = f"KILL {kind} = 'none'"

    store.command(statement)
    anyio.run(store.queries.command, statement)
    with pytest.raises(StoreError):
        store.command(f"{statement} AND unknown_column")

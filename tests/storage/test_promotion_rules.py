"""Each table of the schema has an entry in `TABLES`, and its rule for `spanhouse promote` fits the table."""

import re

import pytest
from spanhouse_storage import QueryLimits
from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.promotion.blocks import BlockReader
from spanhouse_storage.promotion.plan import Step
from spanhouse_storage.promotion.tables import read_tables
from spanhouse_storage.tables import HISTORY, STATE, TABLES, TTLS

pytestmark = pytest.mark.slow

_TABLES = """
SELECT name, engine, engine_full, sorting_key, partition_key FROM system.tables
WHERE database = currentDatabase() AND engine NOT IN ('View', 'MaterializedView', 'Null', 'Merge')
"""


@pytest.fixture(scope="module")
def store(embedded_stores, tmp_path_factory):
    with embedded_stores.open(tmp_path_factory.mktemp("rules")) as store:
        yield store


@pytest.fixture(scope="module")
def tables(store):
    return {row["name"]: row for row in store.rows(_TABLES)}


@pytest.mark.enumerates
def test_every_table_and_view_has_an_entry(store):
    names = {row["name"] for row in store.rows("SELECT name FROM system.tables WHERE database = currentDatabase()")}
    unlisted = [name for name in names - TABLES.keys() if not name.endswith("_mv")]
    assert unlisted == [], "add an entry to spanhouse_storage/tables.py"
    assert TABLES.keys() - names == {"shards"}, "only clusters have this table"


@pytest.mark.enumerates
def test_history_expires(tables):
    unlimited = [name for name in HISTORY if name not in TTLS and " TTL " not in tables[name]["engine_full"]]
    assert unlimited == ["metric_limits", "recounts"]  # these do not grow with time


@pytest.mark.enumerates
def test_every_table_has_one_rule(tables):
    assert sorted(tables) == sorted(("schema_migrations", "edge_tasks", *STATE, *HISTORY))
    assert not any(map(is_sharded, STATE))


@pytest.mark.enumerates
def test_tables_in_which_a_repeated_block_would_count_remember_tokens(tables):
    for name, rule in HISTORY.items():
        if tables[name]["engine"] == "MergeTree" or rule.measure.startswith("sum"):
            assert re.search(r"non_replicated_deduplication_window = [1-9]", tables[name]["engine_full"]), name


@pytest.mark.enumerates
def test_merges_do_not_change_the_time_of_a_row(tables):
    for name, rule in HISTORY.items():
        table = tables[name]
        if rule.time and table["engine"] != "MergeTree":
            constant_columns = {*table["sorting_key"].split(", "), table["partition_key"]}
            assert constant_columns.intersection(re.findall(r"\w+", rule.time)), name


@pytest.mark.anyio
@pytest.mark.parametrize(("name", "metric"), [("spans_v2", []), ("metric_numbers", ["''"])])
async def test_range_of_keys_reads_only_its_rows(store, name, metric):
    """Otherwise each block would read its whole day."""
    table, start = (await read_tables(store.queries))[name], 1_800_000_000 // 86_400 * 86_400
    sql = f"INSERT INTO {name} (ts) SELECT toDateTime64({start} + number / 2, 9, 'UTC') FROM numbers(100000)"
    await store.queries.execute(sql)

    def key(hour):
        time = f"toDateTime({start + hour * 3600}, 'UTC')"
        return ["''", *metric, time, *(["1", time] if metric else ["toFixedString('z', 16)"])]

    result = await store.queries.rows(f"SELECT ts FROM {name} WHERE {table.after(key(5))} AND {table.up_to(key(6))}")
    assert len(result.rows) == 7200
    assert result.rows_read < 30_000


@pytest.mark.anyio
async def test_last_block_of_a_day_needs_no_memory_for_the_days_after_it(store):
    start, minutes = 1_810_000_000 // 86_400 * 86_400, 3 * 1440  # not the days of the test above
    store.command("SYSTEM STOP MERGES red_1m")
    for _ in range(2):
        store.command(
            f"INSERT INTO red_1m (minute, service, buckets) SELECT {start} + 60 * (number % {minutes}), "
            f"toString(intDiv(number, {minutes})), mapFromArrays(range(20), range(1, 21)) FROM numbers({minutes * 50})"
        )
    pool = store.open_pool(1, QueryLimits(memory=64 << 20, threads=1))
    table = (await read_tables(pool))["red_1m"]
    block = await BlockReader(pool, table, Step("red_1m", 3000, start, start + 3600), 1).read(None)
    assert block.last is None
    assert block.parts[0][1:3] == b"\xb8\x17"  # a single block of ClickHouse, with 3,000 rows

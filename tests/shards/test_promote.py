"""The move from the embedded engine to shards, with failures at random and rows in every table."""

import random
import secrets
import time
from contextlib import closing, nullcontext

import anyio
import pytest
from spanhouse_storage import (
    DataDirectory,
    EmbeddedConfig,
    QueryLimits,
    StoreConfig,
    StoreUnavailable,
    open_store,
)
from spanhouse_storage.cluster.placement import sharding_key
from spanhouse_storage.promotion import blocks, move, plan, switch
from spanhouse_storage.promotion.files import PromotionFiles
from spanhouse_storage.promotion.tables import read_tables
from spanhouse_storage.tables import HISTORY, PLACEMENTS, STATE, Placement

from tests.support.schema import copy_schema
from tests.support.shard_servers import SHARD_DATABASE
from tests.support.spans import CLIENT, SECOND, request, segment, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow, pytest.mark.timeout(600)]

ROWS = 20
DAY = 86_400
_COLUMNS = """
SELECT name, type FROM system.columns
WHERE database = currentDatabase() AND table = {table:String} AND default_kind != 'MATERIALIZED'
"""


@pytest.fixture
def data(tmp_path, shards, monkeypatch):
    """Return a data directory whose target are the shards. Blocks have few rows, and failures cause no pause."""
    directory = DataDirectory(tmp_path)
    copy_schema(directory.engine, retention=True)
    PromotionFiles(directory).write_target(shards.config)
    monkeypatch.setattr(blocks, "FIRST_ROWS", ROWS // 2)
    monkeypatch.setattr(move, "_FIRST_DELAY", 0)
    monkeypatch.setattr(move.Move, "_record_failure", raise_unless_simulated)
    return directory


def raise_unless_simulated(_move, error):
    if str(error) != "lost the connection":
        raise error


def open_engine(path):
    return closing(open_store(StoreConfig(engine=EmbeddedConfig(path=path))))


async def fill(store, table, ages=(DAY, 2 * DAY)):
    """Insert random rows, each twice. ages: seconds that the times in a row may be old."""
    columns = store.rows(_COLUMNS, {"table": table})
    moment = f"({int(time.time())} - {list(ages)}[1 + rowNumberInAllBlocks() % {len(ages)}])"

    def value(name, type_name):
        if "Date" in type_name and "Tuple" not in type_name:
            return f"toDateTime({moment}, 'UTC')"
        if name in ("at", "expires_at"):
            return f"{moment} * 1000"
        return f"{name} % 100" if name in ("batch", "spans", "points") else name

    values = ", ".join(f"{value(column['name'], column['type'])} AS {column['name']}" for column in columns)
    structure = ", ".join(f"{column['name']} {column['type']}" for column in columns)
    sql = f"SELECT {values} FROM generateRandom({{structure:String}}, 1, 4, 2) LIMIT {ROWS}"
    rows = await store.queries.raw(sql, {"structure": structure}, output="Native")
    for token in "ab":
        await store.queries.insert(table, (), rows, token=token, settings=blocks.without_views(store.layout, table))


async def read_contents(store):
    """Return a summary of each table that depends neither on merges nor on shards."""
    contents = {}
    for name, table in (await read_tables(store.queries)).items():
        if name not in ("schema_migrations", "shards"):
            measure = HISTORY[name].measure if name in HISTORY else ""
            summary = (
                f"sumDistinct(cityHash64({', '.join(table.key)})), {measure if measure.startswith('sum') else 0}"
                if table.is_merging
                else "count(), sum(cityHash64(formatRow('TSV', *)))"
            )
            if name == "arrivals":  # a new segment has a row on each shard
                summary = "sum(spans), sum(cityHash64(tenant, minute, arrived) * call_spans)"
            contents[name] = store.rows(f"SELECT [{summary}] AS summary FROM {name}")[0]["summary"]
    return contents


async def run_move(store, data):
    with closing(move.Move(store, StoreConfig(engine=EmbeddedConfig(path=data.engine)), data, 1 << 30)) as moving:
        await moving.run(nullcontext)
    return PromotionFiles(data).read_progress()


@pytest.mark.enumerates
async def test_interrupted_move_equals_direct_storage(data, shards, tmp_path, monkeypatch):
    chance, failures, late = random.Random(1), [], tmp_path / "late"
    late_spans = [span(kind=CLIENT, start=time.time_ns() - DAY * SECOND) for _ in range(ROWS)]
    late.write_bytes(segment([request({"shop": late_spans}).SerializeToString()]))
    read = blocks.BlockReader.read

    async def read_after_merge(reader, after):
        if after is not None and reader._table.name in HISTORY and chance.random() < 0.5:
            await reader._source.execute(f"OPTIMIZE TABLE {reader._table.name} FINAL")
        return await read(reader, after)

    async def insert_unreliably(target, block, token, target_shards):
        """Fail before the insert, after one shard, or after both."""
        stored = chance.choice((0, 1, 2)) if chance.random() < 0.2 else None
        await blocks.insert_block(target, block, token, target_shards[:stored])
        if stored is not None:
            failures.append(stored)
            store.insert_segment(late, "late")
            raise StoreUnavailable("lost the connection")

    async def interrupt_first_switch(source, target):
        await switch.copy_state(source, target)
        monkeypatch.setattr(move, "copy_state", switch.copy_state)
        store.command("ALTER TABLE alert_acts UPDATE body = 'changed' WHERE true SETTINGS mutations_sync = 1")
        raise StoreUnavailable("lost the connection")

    monkeypatch.setattr(blocks.BlockReader, "read", read_after_merge)
    monkeypatch.setattr(move, "insert_block", insert_unreliably)
    monkeypatch.setattr(move, "copy_state", interrupt_first_switch)
    with open_engine(data.engine) as store:
        for table in (*STATE, *HISTORY):
            await fill(store, table, (DAY, 2 * DAY))
        progress = await run_move(store, data)
        assert (progress.phase, progress.differences, set(failures)) == ("done", [], {0, 1, 2})
        assert (store.is_embedded, store.history_since, data.engine.exists()) == (False, 0, False)
        moved = await read_contents(store)
    with open_engine(data.promoted_engine) as direct:
        direct.insert_segment(late, "late")
        assert moved == await read_contents(direct)
    # Only the collectors of a cluster have tasks, so there are none to move.
    assert [name for name, summary in moved.items() if not summary[0]] == ["edge_tasks"]

    for number in shards.numbers:
        for table in HISTORY:
            if PLACEMENTS[table] in (Placement.TRACE, Placement.SERIES, Placement.WINDOW):
                keys = f"SELECT DISTINCT {sharding_key(table, 2)} FROM {SHARD_DATABASE}.{table}"
                assert shards.query(number, keys) == [[str(number)]], table
        resources = f"SELECT uniqExact(tenant, id) FROM {SHARD_DATABASE}.resources"
        assert shards.query(number, resources) == [[str(ROWS + 1)]]


@pytest.mark.parametrize(("copies", "difference"), [(2, "0 missing, 20 too many"), (0, "20 missing, 0 too many")])
async def test_comparison_keeps_engine_without_stable_tokens(data, monkeypatch, copies, difference):
    async def insert_with_new_tokens(target, block, _token, shards):
        for _ in range(copies if block.table == "spans_v2" else 1):
            await blocks.insert_block(target, block, secrets.token_hex(), shards)

    monkeypatch.setattr(move, "insert_block", insert_with_new_tokens)
    with open_engine(data.engine) as store:
        await fill(store, "spans_v2")
        progress = await run_move(store, data)
    assert progress.phase == "different"
    assert [text.partition(": ")[2] for text in progress.differences] == [difference] * 2
    assert data.engine.exists()


async def test_newest_history_comes_first_and_queries_wait_for_it(data, monkeypatch):
    copied = []

    async def record(target, block, *arguments):
        if block.last is None:
            age = time.time() - store.history_since
            copied.append((block.table, store.telemetry_gate.is_open, age > 3000, age > DAY))
        await blocks.insert_block(target, block, *arguments)

    monkeypatch.setattr(move, "insert_block", record)
    monkeypatch.setattr(plan, "_MIN_PERIOD_ROWS", 1)
    with open_engine(data.engine) as store:
        await fill(store, "spans_v2", ages=(-60, 1200, DAY, 3 * DAY))
        await fill(store, "metric_numbers", ages=(1200,))
        await run_move(store, data)
    assert copied == [
        ("spans_v2", False, False, False),
        ("metric_numbers", False, False, False),
        ("spans_v2", True, False, False),
        ("spans_v2", True, True, False),
        ("spans_v2", True, True, True),
    ]


async def test_writes_during_the_switch_reach_the_target_once(data, monkeypatch):
    async def save(document, writer):
        sql = f"SELECT '{document}' AS id, 1::UInt64 AS revision, '{writer}' AS writer"
        await pool.insert("documents", (), await pool.raw(sql, output="Native"), token=document)

    async def copy_during_writes(source, target):
        await switch.copy_state(source, target)
        tasks.start_soon(save, "old", "overtaken")
        tasks.start_soon(save, "new", "second")
        await anyio.wait_all_tasks_blocked()

    monkeypatch.setattr(move, "copy_state", copy_during_writes)
    with open_engine(data.engine) as store:
        pool = store.open_pool(1, QueryLimits())
        await save("old", "first")
        async with anyio.create_task_group() as tasks:
            await run_move(store, data)
        writers = [row["writer"] for row in store.rows("SELECT writer FROM documents FINAL ORDER BY writer")]
        assert writers == ["first", "second"]

"""The repair on a server. `tests/engines` has the parts of other versions, and shards."""

import itertools
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace

import anyio
import httpx2
import pytest
from spanhouse_storage import QueryPool, Retention, StoreUnavailable, apply_retention
from spanhouse_storage.frame import encode_frame
from spanhouse_storage.span_key import COPY, TABLE, has_stable_key, with_stable_key
from spanhouse_storage.span_repair import copying, exchange
from spanhouse_storage.span_repair.exchange import LIMITS, TableExchange, remove_copy
from spanhouse_storage.usage import read_partitions

from tests.support.command import invoke_command
from tests.support.former_key import read_definition, use_former_key
from tests.support.native import require_native
from tests.support.polling import eventually
from tests.support.profile_server import ProfileServer
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.slow

DAY = 86_400 * SECOND
_CONTENT = f"SELECT count() AS spans, sum(cityHash64(*)) AS checksum FROM {TABLE}"


class Killed(BaseException):
    pass


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    require_native()
    with ProfileServer(tmp_path_factory.mktemp("server")) as server:
        yield server


@pytest.fixture
def store(server):
    with server.open() as store:
        stable = read_definition(store)
        use_former_key(store)
        yield store
        store.command(f"DROP TABLE IF EXISTS {COPY}")
        store.command(stable.replace("CREATE TABLE", "CREATE OR REPLACE TABLE"))


@pytest.fixture
def insert(store, tmp_path):
    """Return a function that stores a segment with three spans for each age in days, and returns its file."""
    numbers = itertools.count()

    def run(*ages, service="cart"):
        now, path = time.time_ns(), tmp_path / f"{next(numbers)}.seg"
        spans = [span(start=now - age * DAY) for age in ages for _ in range(3)]
        path.write_bytes(encode_frame("default", now, request({service: spans}).SerializeToString()))
        store.insert_segment(path, str(path))
        return path

    return run


def repair(store):
    assert anyio.run(TableExchange(store).run)
    assert has_stable_key(read_definition(store))
    assert read_definition(store, COPY) is None


def count_spans(store):
    (row,) = store.rows(f"SELECT count() AS spans, uniqExact(span_id) AS ids FROM {TABLE}")
    assert row["spans"] == row["ids"]
    return row["spans"]


def around_changes(patch, before=lambda sql: None, after=lambda sql: None):
    """Call functions around each statement that changes one of the two tables."""

    def wrap(method):
        async def run(pool, sql, *arguments, **options):
            is_change = COPY in sql and not sql.startswith("CHECK")
            if is_change:
                before(sql)
            result = await method(pool, sql, *arguments, **options)
            if is_change:
                after(sql)
            return result

        return run

    for name in ("command", "execute"):
        patch.setattr(QueryPool, name, wrap(getattr(QueryPool, name)))


def interrupt_after(store, verb, before=lambda sql: None):
    def kill(sql):
        if sql.startswith(verb):
            raise Killed

    with pytest.MonkeyPatch.context() as patch:
        around_changes(patch, before, after=kill)
        with pytest.raises(Killed):
            anyio.run(TableExchange(store).run)


def test_spans_settings_and_ttl_rules_stay(store, insert):
    rules = "toDateTime(ts) + toIntervalDay(9), toDateTime(ts) + toIntervalDay(1) RECOMPRESS CODEC(ZSTD(9))"
    store.command(f"ALTER TABLE {TABLE} MODIFY TTL {rules}")
    store.command(f"ALTER TABLE {TABLE} MODIFY SETTING old_parts_lifetime = 7")
    insert(0, 1)
    insert(0, 3)
    content, definition = store.rows(_CONTENT), read_definition(store)

    repair(store)

    assert store.rows(_CONTENT) == content
    assert read_definition(store) == with_stable_key(definition) != definition


def test_spans_that_arrive_before_each_step_are_stored_once(store, insert, monkeypatch):
    monkeypatch.setattr(copying, "_BATCH_SPANS", 4)
    segments = [insert(0, 2), insert(0, 2)]
    steps = []

    def arrive(sql):
        steps.append(sql.split()[0])
        if len(segments) < 8 or sql.startswith("EXCHANGE"):
            segments.append(insert(0, 2))

    around_changes(monkeypatch, before=arrive)
    repair(store)

    assert count_spans(store) == 6 * len(segments)
    assert steps[steps.index("EXCHANGE") :] == ["EXCHANGE", "INSERT", "INSERT", "DROP"]


def test_batches_shrink_until_large_spans_fit_into_the_memory(store, monkeypatch):
    monkeypatch.setattr(exchange, "LIMITS", replace(LIMITS, memory=100 << 20))
    for _ in range(10):
        columns = "tenant, ts, arrived, span_id, attributes"
        values = "'default', now(), now64(9), randomFixedString(8), map('prompt', randomPrintableASCII(3000))"
        store.command(f"INSERT INTO {TABLE} ({columns}) SELECT {values} FROM numbers(3000)")

    repair(store)

    assert count_spans(store) == 30_000


def test_insert_that_began_before_the_exchange_is_awaited(server, store, insert):
    insert(0)
    slow_rows = f"SELECT * REPLACE (now64(9) AS arrived, randomFixedString(8) AS span_id) FROM {TABLE}"
    slow_insert = f"INSERT INTO {TABLE} {slow_rows} WHERE NOT sleepEachRow(1)"
    is_running = "SELECT 1 FROM system.processes WHERE query_kind = 'Insert'"
    with ThreadPoolExecutor() as threads, pytest.MonkeyPatch.context() as patch:

        def begin(sql):
            if sql.startswith("EXCHANGE"):
                threads.submit(httpx2.post, server.url, content=slow_insert, trust_env=False, timeout=None)
                eventually(lambda: store.rows(is_running))

        around_changes(patch, before=begin)
        repair(store)

    assert count_spans(store) == 6


@pytest.mark.parametrize("verb", ["CREATE", "INSERT", "EXCHANGE"])
def test_next_process_completes_an_interrupted_repair(store, insert, verb):
    segments = [insert(0, 1)]
    interrupt_after(store, verb, before=lambda _: segments.append(insert(0, 1)))
    segments.append(insert(0, 1))

    repair(store)

    assert count_spans(store) == 6 * len(segments)


def test_copy_follows_deletions_and_changes_of_the_retention(store, insert):
    insert(1, service="cart")
    insert(1, service="shop")
    interrupt_after(store, "INSERT")
    store.command(f"DELETE FROM {TABLE} WHERE service = 'shop'")
    interrupt_after(store, "INSERT")
    apply_retention(store, Retention(spans=11 * 86_400))

    repair(store)

    assert store.rows(f"SELECT DISTINCT service FROM {TABLE}") == [{"service": "cart"}]
    assert count_spans(store) == 3
    assert "toIntervalSecond(950400)" in read_definition(store)


@pytest.mark.parametrize("verb", ["INSERT", "EXCHANGE"])
def test_deletion_leaves_no_span_in_the_copy_and_none_returns(server, store, insert, tmp_path, verb):
    insert(0, service="secret")
    segments = []
    interrupt_after(store, verb, before=lambda _: segments.append(insert(0)))

    result = invoke_command("delete", "--service=secret", "--yes", f"--data-dir={tmp_path}/data", *server.flags())

    assert result.returncode == 0, result.stderr
    assert read_definition(store, COPY) is None
    repair(store)
    assert count_spans(store) == 3 * len(segments)


def test_insert_that_is_repeated_after_the_exchange_is_stored_once(store, insert):
    path = insert(0, 1)
    repair(store)

    store.insert_segment(path, str(path), age=60)

    assert count_spans(store) == 6


def test_copy_does_not_count_for_the_size_limit(store, insert):
    insert(0)
    interrupt_after(store, "INSERT")

    tables = {partition.table for partition in anyio.run(read_partitions, store.queries)}

    assert store.rows(f"SELECT count() AS spans FROM {COPY}") == [{"spans": 3}]
    assert TABLE in tables
    assert COPY not in tables


def test_copy_that_lacks_a_new_column_is_never_exchanged(store, insert, monkeypatch):
    insert(0)

    def add_column(sql):
        if sql.startswith("INSERT"):
            store.command(f"ALTER TABLE {TABLE} ADD COLUMN IF NOT EXISTS note String")

    around_changes(monkeypatch, after=add_column)
    with pytest.raises(StoreUnavailable, match="outdated"):
        anyio.run(TableExchange(store).run)
    with closing(store.open_pool(1, LIMITS)) as pool:
        anyio.run(remove_copy, pool, store.layout)

    assert not has_stable_key(read_definition(store))
    assert count_spans(store) == 3

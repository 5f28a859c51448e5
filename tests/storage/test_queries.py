import asyncio
from contextlib import closing, suppress
from functools import partial
from types import SimpleNamespace

import anyio
import pytest
from spanhouse_storage import (
    EmbeddedConfig,
    QueryCancelled,
    QueryLimits,
    QueryPool,
    QueryTimeout,
    QueryTooLarge,
    StoreConfig,
    StoreError,
    StoreUnavailable,
    open_store,
)
from spanhouse_storage.engine.embedded import fix_failed_queries, fix_row_counts
from spanhouse_storage.rows import native, native_text

ENDLESS = "SELECT sum(sipHash64(number)) AS s FROM numbers(1000000000000)"
RUNNING = "SELECT count() AS n FROM system.processes WHERE startsWith(query, 'SELECT sum(sipHash64')"


@pytest.mark.slow
def test_values_are_bound_as_parameters(empty_store):
    hostile = "'; DROP TABLE spans; -- \\' \n\t\0"
    result = anyio.run(empty_store.queries.rows, "SELECT {value:String} AS value", {"value": hostile})
    assert result.rows == [{"value": hostile}]


@pytest.mark.slow
def test_result_has_the_number_of_rows_read(empty_store):
    result = anyio.run(empty_store.queries.rows, "SELECT sum(number) AS n FROM numbers(5000)")
    assert (result.rows, result.rows_read) == ([{"n": 12497500}], 5000)


@pytest.mark.slow
def test_embedded_engine_uses_all_allowed_threads(tmp_path):
    explain = "EXPLAIN PIPELINE SELECT sum(number) FROM numbers_mt(100000000)"
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path)))) as store:
        result = anyio.run(partial(store.queries.rows, limits=QueryLimits(threads=2)), explain)
    assert any(row["explain"].endswith(" 2") for row in result.rows)


@pytest.mark.slow
def test_raw_result_has_the_selected_format(empty_store):
    async def query():
        return await empty_store.queries.raw(
            "SELECT number AS n FROM numbers(2)",
            output="JSONEachRow",
            settings={"output_format_json_quote_64bit_integers": 1},
        )

    assert anyio.run(query) == b'{"n":"0"}\n{"n":"1"}\n'


@pytest.mark.slow
def test_columns_are_inserted_in_native_format(empty_store):
    texts = ("it's", "\\n", "", "ü" * 200)
    columns = {
        "number": ("UInt32", b"".join(number.to_bytes(4, "little") for number in range(len(texts)))),
        "text": ("String", b"".join(map(native_text, texts))),
    }
    empty_store.command("CREATE TABLE pairs (number UInt32, text LowCardinality(String)) ENGINE = Memory")
    try:
        block = native(len(texts), columns)
        anyio.run(empty_store.queries.insert, "pairs", tuple(columns), block + block)
        result = empty_store.rows("SELECT text, count() AS n FROM pairs GROUP BY number, text ORDER BY number")
    finally:
        empty_store.command("DROP TABLE pairs")
    assert result == [{"text": text, "n": 2} for text in texts]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sql", "limits", "error"),
    [
        (ENDLESS, QueryLimits(seconds=0.3), QueryTimeout),
        ("SELECT groupArray(number) FROM numbers(100000000)", QueryLimits(memory=50_000_000), QueryTooLarge),
        ("SELECT sum(number) FROM numbers(1000000)", QueryLimits(rows=1000), QueryTooLarge),
        ("SELECT no_such_column", QueryLimits(), StoreError),
    ],
)
def test_exceeded_limits_raise_specific_errors(empty_store, sql, limits, error):
    async def query():
        await empty_store.queries.rows(sql, limits=limits)

    with pytest.raises(error):
        anyio.run(query)


@pytest.mark.slow
def test_partial_output_of_a_failed_query_is_not_in_later_results(empty_store):
    raw = empty_store.queries.raw
    slow_query = "SELECT number, sleepEachRow(0.01) FROM numbers(1000)"

    async def query():
        with pytest.raises(QueryTimeout):
            await raw(slow_query, output="CSV", settings={"max_block_size": 10}, limits=QueryLimits(seconds=0.5))
        return [await raw(f"SELECT {number}", output="CSV", settings={}) for number in range(3)]

    assert anyio.run(query) == [b"0\n", b"1\n", b"2\n"]


@pytest.mark.slow
def test_cancelled_query_is_stopped_in_the_engine(empty_store):
    async def cancel():
        with anyio.CancelScope() as scope:
            async with anyio.create_task_group() as tasks:
                tasks.start_soon(empty_store.queries.rows, ENDLESS)
                running_queries = 0
                while not running_queries:
                    running_queries = (await empty_store.queries.rows(RUNNING)).rows[0]["n"]
                scope.cancel()
        return running_queries, scope.cancelled_caught, (await empty_store.queries.rows(RUNNING)).rows[0]["n"]

    assert anyio.run(cancel) == (1, True, 0)


@pytest.mark.slow
def test_queries_wait_for_a_free_client(empty_store):
    async def query():
        values = []

        async def select(value):
            result = await empty_store.queries.rows("SELECT {value:UInt32} AS value", {"value": value})
            values.append(result.rows[0]["value"])

        async with anyio.create_task_group() as tasks:
            for value in range(20):
                tasks.start_soon(select, value)
        return sorted(values)

    assert anyio.run(query) == list(range(20))


@pytest.mark.slow
def test_close_cancels_running_queries(empty_store):
    async def close():
        errors = []

        async def endless():
            try:
                await empty_store.queries.rows(ENDLESS)
            except StoreError as error:
                errors.append(error)

        async with anyio.create_task_group() as tasks:
            tasks.start_soon(endless)
            while not (await empty_store.queries.rows(RUNNING)).rows[0]["n"]:
                pass
            await anyio.to_thread.run_sync(empty_store.queries.close)
        return errors

    assert [type(error) for error in anyio.run(close)] == [QueryCancelled]


@pytest.mark.slow
def test_cancellation_with_asyncio_stops_the_query(empty_store):
    async def cancel():
        task = asyncio.create_task(empty_store.queries.rows(ENDLESS))
        while not await asyncio.to_thread(count_running, empty_store):
            assert not task.done()
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        return await asyncio.to_thread(count_running, empty_store)

    assert asyncio.run(cancel()) == 0


class FailingClients:
    """Opens a limited number of clients, and then fails like a vanished server."""

    def __init__(self, store, clients):
        self._open = store.queries._open_client
        self._remaining = clients

    def __call__(self):
        self._remaining -= 1
        if self._remaining < 0:
            raise StoreUnavailable("cannot open the store")
        return self._open()


@pytest.mark.slow
def test_cancellation_works_if_the_engine_cannot_stop_the_query(empty_store):
    pool = QueryPool(FailingClients(empty_store, clients=1), size=1, limits=QueryLimits(seconds=1))

    async def cancel():
        with anyio.move_on_after(0.3) as scope:
            await pool.rows(ENDLESS)
        return scope.cancelled_caught

    with closing(pool):
        assert anyio.run(cancel)


@pytest.mark.slow
@pytest.mark.parametrize("store_config", ["embedded"], indirect=True)
def test_close_closes_all_clients_of_a_vanished_server(empty_store):
    pool = QueryPool(FailingClients(empty_store, clients=1), size=1, limits=QueryLimits(seconds=1))

    async def close_during_query():
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(query_ignoring_errors, pool)
            while not await anyio.to_thread.run_sync(count_running, empty_store):
                pass
            await anyio.to_thread.run_sync(pool.close)

    anyio.run(close_during_query)
    (client,) = pool._clients
    with pytest.raises(Exception, match="closed"):
        client.command("SELECT 1")


@pytest.mark.slow
def test_running_and_waiting_queries_are_counted(empty_store):
    pool = QueryPool(empty_store.queries._open_client, size=1, limits=QueryLimits(seconds=60))
    before = pool.busy, pool.waiting

    async def start_three_queries():
        async with anyio.create_task_group() as tasks:
            for _ in range(3):
                tasks.start_soon(query_ignoring_errors, pool)
            while (pool.busy, pool.waiting) != (1, 2):
                await anyio.sleep(0.01)
            tasks.cancel_scope.cancel()

    with closing(pool):
        anyio.run(start_three_queries)
        assert before == (pool.busy, pool.waiting) == (0, 0)


async def query_ignoring_errors(pool):
    with suppress(StoreError):
        await pool.rows(ENDLESS)


@pytest.mark.slow
def test_errors_are_not_wrapped_in_an_exception_group(empty_store):
    with pytest.raises(StoreUnavailable, match="cannot open"):
        anyio.run(QueryPool(FailingClients(empty_store, clients=0), size=1, limits=QueryLimits()).rows, "SELECT 1")
    with pytest.raises(ValueError, match="identifier"):
        anyio.run(query_with_invalid_setting, empty_store)


async def query_with_invalid_setting(store):
    return await store.queries.raw("SELECT 1", output="CSV", settings={"": 1})


def count_running(store):
    return int(store.rows(RUNNING)[0]["n"])


@pytest.mark.parametrize("fix", [fix_failed_queries, fix_row_counts])
def test_unsupported_driver_version_is_rejected(fix):
    with pytest.raises(StoreError, match=r"clickhouse-connect .* is not supported"):
        fix(SimpleNamespace(_backend=object()))


@pytest.mark.slow
def test_long_arrays_are_split_into_several_parameters(empty_store):
    names, numbers = [f"name {number}" for number in range(30_000)], list(range(10**18, 10**18 + 20_000))
    sql = """
SELECT length({names:Array(String)}) AS names, 'name 29999' IN {names:Array(String)} AS has_last,
    arraySum({numbers:Array(UInt64)}) % 1000 AS sum
"""
    result = anyio.run(empty_store.queries.rows, sql, {"names": names, "numbers": numbers})
    assert result.rows == [{"names": 30_000, "has_last": 1, "sum": sum(numbers) % 2**64 % 1000}]


@pytest.mark.slow
def test_earlier_query_with_two_filters_hides_no_rows(store):
    store.command("CREATE TABLE points (tenant String, metric String, id UInt64) ENGINE = MergeTree ORDER BY tenant")
    store.command("SYSTEM STOP MERGES points")
    for number, metric in enumerate("ab"):
        store.command(f"INSERT INTO points VALUES ('t', '{metric}', {number})")
    sql = """
    SELECT id FROM (SELECT * FROM points WHERE tenant = 't' LIMIT 1 BY id) AS p
    INNER JOIN (SELECT number AS id FROM numbers(2)) AS n USING id WHERE metric = {metric:String}
    """
    assert [store.rows(sql, {"metric": metric}) for metric in "ab"] == [[{"id": 0}], [{"id": 1}]]

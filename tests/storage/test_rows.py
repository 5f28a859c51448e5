from datetime import date

import pytest
from spanhouse_storage import QueryLimits, QueryTooLarge, Rows, StoreUnavailable
from spanhouse_storage.rows import insert_rows, select_row, select_rows

pytestmark = pytest.mark.anyio


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.mark.slow
async def test_rows_keep_their_values_and_order(empty_store):
    types = {"id": "UInt64", "size": "UInt32", "day": "Date", "time": "DateTime('UTC')", "flag": "Bool"}
    columns = ", ".join(map(" ".join, types.items()))
    empty_store.command(
        f"CREATE TABLE t ({columns}, name LowCardinality(String), body String, n Int64) ENGINE = Memory"
    )
    row = {"id": 2**64 - 1, "size": 2**32 - 1, "time": 2**31, "flag": True, "name": "é" * 100, "n": -1}
    sql = "SELECT * REPLACE (hex(body) AS body, toUnixTimestamp(time) AS time) FROM t ORDER BY day DESC"
    assert await select_rows(empty_store.queries, sql) == []

    await insert_rows(empty_store.queries, "t", [row | {"day": day, "body": b"\xff\0"} for day in (0, 1)], types)

    expected = [row | {"day": date(1970, 1, day), "body": "FF00"} for day in (2, 1)]
    assert await select_rows(empty_store.queries, sql) == expected


@pytest.mark.parametrize("select", [select_row, select_rows])
async def test_result_that_ends_early_is_an_outage(select):
    class StoppingServer:
        async def rows(self, *_):
            return Rows([], 0, 0)

    with pytest.raises(StoreUnavailable, match="incomplete result"):
        await select(StoppingServer(), "SELECT 1 AS one")


@pytest.mark.slow
async def test_result_beyond_the_memory_limit_is_read_only_on_request(empty_store):
    pool = empty_store.open_pool(1, QueryLimits(seconds=600, memory=24 << 20, threads=1))
    sql = "SELECT repeat(toString(number % 10), 100000) AS body FROM numbers(200) SETTINGS max_block_size = 5"
    with pytest.raises(QueryTooLarge):
        await select_rows(pool, sql)
    assert len(await select_rows(pool, sql, may_be_large=True)) == 200

import numpy as np
import pytest
from spanhouse_calls.regions import array_sql

pytestmark = pytest.mark.slow


@pytest.mark.anyio
@pytest.mark.parametrize("keys", [3, 140_000])
async def test_many_rows_are_compared_with_many_keys_within_the_limits_of_a_query(store, keys):
    in_keys = array_sql("UInt64", np.arange(keys, dtype=np.uint64) * 7)
    sql = f"SELECT count() AS matches FROM numbers(1000000) WHERE number IN ({in_keys})"

    result = await store.queries.rows(sql, settings={"max_block_size": 1000})

    assert result.rows == [{"matches": keys}]

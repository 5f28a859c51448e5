from functools import partial

import pytest

from tests.storage.tenant_queries import TABLES, assert_only_own_rows_are_read, insert_rows
from tests.support.shard_servers import DATABASE, SHARD_DATABASE

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.enumerates]


@pytest.mark.parametrize("shard", [0, 1], ids=["same server", "other server"])
async def test_queries_without_a_condition_see_only_their_tenant(shards, shard):
    with shards.open() as store:
        for database, number in ((DATABASE, 0), (SHARD_DATABASE, shard)):
            insert_rows(database, store.rows(TABLES, {"database": database}), partial(shards.query, number))

        for mode in ("global", "local"):
            await assert_only_own_rows_are_read(store, {"distributed_product_mode": mode})

import asyncio
from contextlib import closing

import pytest
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_runtime.turns import Rank


@pytest.mark.anyio
async def test_clients_of_the_store_go_to_tenants_in_turn_and_within_a_tenant_by_rank(service):
    store, order = service.store, []
    claims = [("a", Rank.SUBSCRIPTION), ("a", Rank.QUERY), ("a", Rank.RULE), ("b", Rank.SUBSCRIPTION)]

    async def query(pool, tenant, rank):
        with TenantQueries(store, tenant, pool=pool, rank=rank).context(0) as context:
            await context.reader.rows("SELECT 1")
            order.append((tenant, rank))

    with closing(store.open_pool(1, store.queries.limits)) as pool:
        async with asyncio.TaskGroup() as tasks, pool._turns.take("a"):
            for claim in claims:
                tasks.create_task(query(pool, *claim))
            while pool.waiting < len(claims):
                await asyncio.sleep(0)

    assert order == claims[::-1]

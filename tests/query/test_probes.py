from __future__ import annotations

import anyio
import httpx2
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app
from spanhouse_storage import QueryLimits, StoreError

from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.slow

SLOW_SQL = "SELECT sum(sipHash64(number)) AS s FROM numbers(1000000000000)"
RUNNING_SQL = "SELECT count() AS n FROM system.processes WHERE startsWith(query, 'SELECT sum(sipHash64')"


@pytest.fixture
def small_store(open_shared_store):
    """Open a store that runs one query at a time."""
    with open_shared_store(query_clients=1) as store:
        yield store


async def probe_readiness(store, state, tenant="default"):
    app = create_app(store, registry=CollectorRegistry(), ingest=lambda: {"state": state})
    transport = httpx2.ASGITransport(app=app)
    async with httpx2.AsyncClient(transport=transport, base_url="http://spanhouse") as client:
        return await client.get("/readyz", headers={"X-Scope-OrgID": tenant})


def test_service_is_ready_while_slow_queries_use_all_clients(small_store):
    async def run_slow_query():
        with pytest.raises(StoreError):
            await small_store.queries.rows(SLOW_SQL, limits=QueryLimits(seconds=MAX_SECONDS))

    async def probe_during_query():
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(run_slow_query)
            while not small_store.rows(RUNNING_SQL)[0]["n"]:
                await anyio.lowlevel.checkpoint()
            status = (await probe_readiness(small_store, "ready")).status_code
            running = small_store.rows(RUNNING_SQL)[0]["n"]
            tasks.cancel_scope.cancel()
        return status, running

    assert anyio.run(probe_during_query) == (200, 1)


@pytest.mark.parametrize("state", ["starting", "stopping", "full"])
def test_service_is_not_ready_while_receiver_rejects_data(small_store, state):
    response = anyio.run(probe_readiness, small_store, state)

    assert (response.status_code, response.json()["type"]) == (503, "not-receiving")
    assert state in response.json()["detail"]


@pytest.mark.parametrize("tenant", ["a b", "-", "_other", "x" * 65])
def test_invalid_tenant_is_rejected(small_store, tenant):
    response = anyio.run(probe_readiness, small_store, "ready", tenant)

    assert (response.status_code, response.json()["type"]) == (400, "invalid-tenant")
    assert "in X-Scope-OrgID: use 1 to 64 letters" in response.json()["detail"]

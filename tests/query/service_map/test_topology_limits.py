import threading
import time

import anyio
import pytest
from anyio import to_thread
from spanhouse_query.service_map.topology import peers
from spanhouse_query.store_access import compute_budget
from spanhouse_query.store_access.compute_budget import ComputationCancelled
from spanhouse_query.store_access.compute_budget import limit_computation as limit_computation

from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

START = (NOW // (60 * SECOND) - 10) * 60 * SECOND


def test_too_many_peers_are_rejected_with_the_limit(service, tenant, monkeypatch):
    monkeypatch.setattr(peers, "_COST", compute_budget.MAX_OPERATIONS // 2)
    service.feed([request({f"s{n}": [span(kind=SERVER, start=START)] for n in range(3)})], tenant=tenant)

    response = service.response("/api/v1/topology", {"from": START, "to": START + 60 * SECOND}, tenant=tenant)

    assert response.status_code == 422
    assert "the topology has 3 peers, and a query may analyse 2 peers and edges" in response.json()["detail"]
    assert "group_by" in response.json()["detail"]


def test_deadline_stops_the_request_and_its_threads():
    has_stopped = threading.Event()

    def work():
        try:
            while True:
                compute_budget.check_deadline()
                time.sleep(0.001)
        except (ComputationCancelled, TimeoutError):
            has_stopped.set()
            raise

    async def in_thread():
        await to_thread.run_sync(work)

    async def request_work():
        with limit_computation("tenant", 0.05):
            await compute_budget.within_deadline(in_thread())

    with pytest.raises(TimeoutError):
        anyio.run(request_work)
    has_stopped.wait()

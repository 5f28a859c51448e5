"""A replica may lack edges whose version another replica has. They are awaited, and never left out."""

import pytest

from tests.query.edge_rollup import roll_up
from tests.query.service_map.test_service_map_kept import get_uncached
from tests.support.clock import current_time
from tests.support.spans import SECOND, SERVER, request, span

MAP = "/api/v1/service-map"
CART = "service_edges_1m WHERE tenant = {tenant:String} AND server = 'cart'"


@pytest.mark.slow
def test_map_waits_for_announced_edges(service, tenant, monkeypatch):
    start, store, values = current_time() - 600 * SECOND, service.store, {"tenant": tenant}
    window = {"from": start, "to": start + SECOND}
    service.feed([request({name: [span(kind=SERVER, start=start)] for name in ("web", "cart")})], tenant=tenant)
    roll_up(service)
    store.command(f"CREATE TABLE lagging ENGINE = Memory AS SELECT * FROM {CART}", values)
    store.command(f"DELETE FROM {CART}", values)
    catches_up = False

    async def sleep(seconds):
        if seconds and catches_up:
            store.command("INSERT INTO service_edges_1m SELECT * FROM lagging")
            store.command("DROP TABLE lagging")

    monkeypatch.setattr("spanhouse_query.service_map.rollup.sleep", sleep)
    response = service.response(MAP, window, tenant=tenant)
    assert response.status_code == 503
    assert "replica" in response.json()["detail"]

    catches_up = True
    assert [edge["server"] for edge in service.get(MAP, window, tenant=tenant)["edges"]] == ["cart", "web"]

    store.command(f"DELETE FROM {CART}", values)
    store.command("ALTER TABLE service_edges_1m UPDATE announced = 0 WHERE stamp > 0 SETTINGS mutations_sync = 1")
    assert [edge["server"] for edge in get_uncached(service, window, tenant)["edges"]] == ["web"]

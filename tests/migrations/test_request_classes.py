"""Rows without a class get one that fits the rows which follow them."""

from contextlib import closing

import pytest
from spanhouse_storage import EmbeddedConfig, StoreConfig, migrate, open_store

from tests.migrations.earlier_stores import write_earlier_store
from tests.query.service import running_service
from tests.support.clock import NOW
from tests.support.request_kinds import proxy_span
from tests.support.spans import SECOND, SERVER, request

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


def create_traffic(start):
    gateway = proxy_span("gate", SERVER, start, role="router")
    return request({"cart.shop": [proxy_span("cart", SERVER, start)], "gate.shop": [gateway]})


def test_sidecar_stands_for_its_workload_before_and_after_the_migration(tmp_path, last_release):
    write_earlier_store(last_release, str(tmp_path / "engine"), create_traffic(NOW - 300 * SECOND))

    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path / "engine")))) as store:
        migrate(store)
        with running_service(store, tmp_path) as service:
            service.feed([create_traffic(NOW - 100 * SECOND)], tenant="default")
            services = service.get("/api/v1/services")["services"]

    assert {row["service"]: row["requests"] for row in services} == {"cart": 2, "gate.shop": 2}

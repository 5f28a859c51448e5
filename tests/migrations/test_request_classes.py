"""Rows without a class get one that fits the rows which follow them."""

from contextlib import closing

import pytest
from spanhouse_storage import EmbeddedConfig, StoreConfig, migrate, open_store

from tests.migrations.earlier_stores import write_earlier_store
from tests.query.service import running_service
from tests.support.clock import NOW
from tests.support.field_traces import Trace, agent, leaked_start, two_instrumentations
from tests.support.request_kinds import proxy_span
from tests.support.spans import INTERNAL, SECOND, SERVER, group_by_service, request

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


def test_spans_with_a_local_parent_keep_the_verdict_that_queries_gave_them(tmp_path, last_release):
    whole, outer, inner = [], [], []
    for start in (NOW - 300 * SECOND, NOW - 5 * 86_400 * SECOND):
        for _ in range(20):
            two_instrumentations(trace := Trace(start))
            whole += trace
        for shape in (two_instrumentations, agent, leaked_start):
            shape(trace := Trace(start))
            for pair in trace:
                (inner if pair[1].name in ("GET /cart", "queue.put", "GET /items") else outer).append(pair)
        trace = Trace(start)
        inner.append(("shop", trace.add("shop", "handle", SERVER, trace.add("shop", "main", INTERNAL), ms=9000)))
    exports = (request(group_by_service(spans)) for spans in (whole, inner, outer))
    write_earlier_store(last_release, str(tmp_path / "engine"), *exports)

    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path / "engine")))) as store:
        assert store.rows("SELECT 1 FROM red_1d WHERE entry_type = 'step'")
        migrate(store)
        with running_service(store, tmp_path) as service:
            for end in (NOW, NOW - 4 * 86_400 * SECOND):
                day = {"from": end - 2 * 86_400 * SECOND, "to": end}
                services = service.get("/api/v1/services", day)["services"]
                nodes = service.get("/api/v1/service-map", day | {"q": "duration > 0ns"})["nodes"]

                expected = {"web": 22, "shop": 22, "agent": 1, "leaky": 3}
                assert {row["service"]: row["requests"] for row in services} == expected
                assert {node["name"]: node["requests"] for node in nodes}.items() >= expected.items()
        for table in ("spans_v2", "red_1m", "red_1h", "red_1d"):
            assert not store.rows(f"SELECT 1 FROM {table} WHERE entry_type IN ('local', 'step')")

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

MINUTE = 60 * SECOND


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


# The name, the entry type, the number and the milliseconds of SERVER spans, as the module of 0.6.0 stored them.
STORED = {
    "shop": [("GET", "root", 21, 50), ("GET /cart", "nested", 20, 49), ("GET /cart", "local", 1, 49)],
    "agent": [("POST /", "root", 1, 120), ("queue.put", "step", 3, 1), ("handle", "step", 1, 9000)],
    "leaky": [("GET /items", "local", 2, 20)],
}


def store_undecided_spans(store, time):
    for service, rows in STORED.items():
        for name, entry_type, count, ms in rows:
            is_entry = entry_type != "nested"
            common = f"'default', fromUnixTimestamp64Nano({time}), '{service}', '{name}', 'server', '{entry_type}'"
            common += ", 'request'" if is_entry else ", 'none'"
            store.command(f"""
                INSERT INTO spans_v2 (tenant, ts, service, name, kind, entry_type, class, trace_id, span_id)
                SELECT {common}, randomFixedString(16), randomFixedString(8) FROM numbers({count})""")
            store.command(f"""
                INSERT INTO red_1m (tenant, minute, service, operation, kind, entry_type, class, entry, spans, requests,
                    duration_sum)
                SELECT {common}, {is_entry}, {count}, {count}, {count * ms}e6""")


def test_spans_with_a_local_parent_keep_the_verdict_that_queries_gave_them(tmp_path, last_release):
    write_earlier_store(last_release, str(tmp_path / "engine"))
    times = [NOW // MINUTE * MINUTE - days * 86_400 * SECOND for days in (0, 5)]

    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path / "engine")))) as store:
        for time in times:
            store_undecided_spans(store, time)
        migrate(store)
        with running_service(store, tmp_path) as service:
            for time in times:
                around = {"from": time - MINUTE, "to": time + MINUTE}
                services = service.get("/api/v1/services", around)["services"]

                assert {row["service"]: row["requests"] for row in services} == {"shop": 21, "agent": 2, "leaky": 2}
        is_request = "class = 'request' AND entry_type IN ('root', 'remote')"
        assert store.rows(f"SELECT count() AS requests FROM spans_v2 WHERE {is_request}") == [{"requests": 2 * 25}]
        for table in ("spans_v2", "red_1m", "red_1h", "red_1d"):
            assert not store.rows(f"SELECT 1 FROM {table} WHERE entry_type IN ('local', 'step')")

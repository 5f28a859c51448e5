"""A database user that row policies restrict to one tenant, as docs/reference/compatible-apis.md describes."""

import time
from contextlib import closing

import anyio
import httpx2
import pytest
from spanhouse_storage import METRICS, SchemaError, migrate
from spanhouse_storage.migrations.preconditions import require_privileges
from spanhouse_storage.migrations.upgrade import Upgrade

from tests.engines import engine_server
from tests.engines.engine_server import DATABASE, EngineServer
from tests.engines.traffic import MINUTE, SPANS_PER_ORDER, orders, shop_metrics
from tests.support.metrics import metrics_segment
from tests.support.spans import segment

POINTS = ("metric_numbers", "metric_histograms", "metric_exponential_histograms", "metric_summaries")
TABLES = ("spans_v2", "long_spans", "trace_index", "resources", "metric_series", *POINTS)
METRIC_VIEWS = tuple(f"otel_metrics_{kind}" for kind in ("gauge", "sum", "histogram", "exponential_histogram"))
INNER_VIEWS = ("all_spans", "otel_metrics_series")
VIEWS = (*INNER_VIEWS, "otel_traces", "otel_traces_trace_id_ts", *METRIC_VIEWS)
# The engine cannot run CREATE USER or CREATE ROW POLICY, so its configuration has both.
GRANTS = "".join(f"<query>GRANT SELECT ON {DATABASE}.{table}</query>" for table in (*TABLES, *VIEWS))
POLICIES = "".join(f"<{table}><filter>tenant = 'shop'</filter></{table}>" for table in TABLES)
USERS = {"grafana": f"<grants>{GRANTS}</grants><databases><{DATABASE}>{POLICIES}</{DATABASE}></databases>"}


def store_two_tenants(store, path):
    """Store an order and metrics."""
    now = time.time_ns()
    for tenant in ("shop", "other"):
        path.write_bytes(segment([orders(now).SerializeToString()], tenant=tenant))
        store.insert_segment(path, f"{tenant}-spans")
        path.write_bytes(metrics_segment([shop_metrics(now - MINUTE, now, now - 2 * MINUTE)], tenant=tenant))
        store.insert_segment(path, f"{tenant}-metrics", METRICS)


def test_user_reads_only_its_tenant(tmp_path):
    with EngineServer(tmp_path / "server", "newest", other_users=USERS) as engine, engine.open() as store:
        migrate(store)
        store_two_tenants(store, tmp_path / "segment")

        def query(sql):
            parameters = {"user": "grafana", "database": DATABASE}
            return httpx2.post(engine.url, params=parameters, content=sql, timeout=None, trust_env=False).text.strip()

        for view in VIEWS:
            sql = f"SELECT DISTINCT {'tenant' if view in INNER_VIEWS else 'Tenant'} FROM {view}"
            assert (len(store.rows(sql)), query(sql)) == (2, "shop"), view
        assert query("SELECT count() FROM otel_traces") == str(SPANS_PER_ORDER)
        assert "ACCESS_DENIED" in query("SELECT * FROM logs")


def test_migration_names_the_global_grant_that_an_old_engine_needs_to_list_policies(tmp_path, monkeypatch):
    grant = "<query>GRANT SHOW ROW POLICIES ON *.*</query>"
    monkeypatch.setattr(engine_server, "_GRANTS", engine_server._GRANTS.replace(grant, ""))
    with EngineServer(tmp_path, "26.3") as engine, engine.open() as store:
        upgrade = Upgrade(store, 18, print)
        with closing(upgrade.pool), pytest.raises(SchemaError, match=r": GRANT SHOW ROW POLICIES ON \*\.\*$"):
            anyio.run(require_privileges, upgrade, ["SHOW ROW POLICIES"], ["row_policies"])

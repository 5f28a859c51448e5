"""What users and operators see of a cluster, before and while a shard is down."""

from types import SimpleNamespace

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.alert import Alert
from spanhouse_cli.commands.status import _format_status
from spanhouse_query import create_app
from spanhouse_storage import ShardUnavailable
from starlette.testclient import TestClient

from tests.alerting.service.conftest import webhook  # noqa: F401
from tests.alerting.service.files import write_files
from tests.alerting.service.process import START, Process, messages
from tests.collector.own_metrics import GaugeReader

pytestmark = pytest.mark.slow

QUERIES = (
    "/api/v1/services",
    "/api/v1/traces",
    f"/api/v1/traces/{'ab' * 16}",
    "/api/v1/service-map",
    "/api/services",
    "/tempo/api/search",
    "/prometheus/api/v1/query?query=up",
)
DOWN = "the shard 02 is down"


def test_queries_name_the_shard_and_everything_else_works(shards, store):
    with TestClient(create_app(store, registry=CollectorRegistry()), "http://localhost", client=("::1", 1)) as client:

        def format_status():
            return " ".join(_format_status(SimpleNamespace(url=""), True, client.get("/api/v1/status").json()).split())

        assert client.get("/api/v1/status").json()["store"]["bytes_on_disk"] > 0
        assert "shard 02, replica 127.0.0.1 up" in format_status()

        shards.kill(1)

        for path in QUERIES:
            response = client.get(path)
            assert (response.status_code, DOWN in response.text) == (503, True), (path, response.text)
        assert [client.get(path).status_code for path in ("/healthz", "/readyz")] == [200, 200]
        assert "shard 01, replica 127.0.0.1 up shard 02, replica 127.0.0.1 down" in format_status()
        status = client.get("/api/v1/status").json()["store"]
        assert (status["spans"], DOWN in status["problem"]) == (None, True)
        dashboard = client.post("/api/v1/dashboards", json={"name": "Shop"}).json()
        assert client.get(f"/api/v1/dashboards/{dashboard['id']}").json()["revision"] == 1


@pytest.mark.anyio
async def test_gauges_add_up_the_shards_and_keep_their_values_without_one(shards, store, tmp_path):
    for number, rows in enumerate((2, 3)):
        values = f"SELECT number, today() FROM numbers({rows})"
        shards.query(number, f"INSERT INTO spanhouse_shard.trace_index (tenant, day) {values}")
    (migrations,) = store.rows("SELECT count() AS rows FROM schema_migrations")
    reader = GaugeReader(store, tmp_path)

    def replicas(name):
        return [reader.value(f"replica_{name}", shard=shard, replica="127.0.0.1") for shard in ("01", "02")]

    await reader.update()
    assert (replicas("up"), replicas("lag_seconds"), replicas("readonly_tables")) == ([1, 1], [0, 0], [0, 0])
    assert reader.value("table_rows", table="schema_migrations") == migrations["rows"]
    assert reader.value("table_rows", table="trace_index") == 5
    assert reader.value("engine_memory_bytes") > 0

    shards.kill(1)
    await reader.update()
    assert (replicas("up"), replicas("lag_seconds")) == ([1, 0], [0, None])
    assert reader.value("table_rows", table="trace_index") == 5


@pytest.mark.anyio
async def test_alerts_stay_and_fallback_is_told_while_notifications_go_on(shards, store, tmp_path, webhook):  # noqa: F811
    rule = {"alert": "Missing", "expr": "absent(up)"}
    process = Process(store, write_files(tmp_path, webhook.url, rules=[rule], fallback="backup"))
    await process.step_at(0)
    worker = process.alerting._term.workers["default"]

    shards.kill(1)
    alert = ExternalAlert(labels={"alertname": "Foreign"}, starts_at=START, ends_at=START + 10**6, received_at=START)
    await process.alerting.write("default", [alert])
    for second in (60, 200):
        with pytest.raises(ShardUnavailable):
            await process.step_at(second)
    with pytest.raises(ShardUnavailable):
        await worker._advance()

    assert DOWN in process.alerting.status().store_error
    assert messages(webhook, "/backup") == [("firing", "SpanhouseAlertingDown")]
    assert {alert.name: alert.state for alert in process.records(Alert)} == {"Missing": "firing", "Foreign": "firing"}

from contextlib import closing

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_collector import Collector, CollectorConfig
from spanhouse_monitors.primary.group import Group
from spanhouse_query import create_app
from spanhouse_server.damage_monitor import DamageMonitor
from spanhouse_server.internal_telemetry.process_metrics import ProcessMetrics
from spanhouse_storage import DataDirectory, EmbeddedConfig, StoreConfig, open_store

from docs.tables import (
    ACCESS_METRICS,
    ALERTING_METRICS,
    COLLECTOR_METRICS,
    DAMAGE_METRICS,
    GROUP_METRICS,
    PROCESS_METRICS,
    QUERY_METRICS,
)

DEFINITIONS = [*COLLECTOR_METRICS, *QUERY_METRICS, *ACCESS_METRICS, *ALERTING_METRICS, *GROUP_METRICS, *PROCESS_METRICS]
DEFINITIONS += DAMAGE_METRICS


@pytest.mark.anyio
@pytest.mark.parametrize("anyio_backend", ["asyncio"])
async def test_server_registers_exactly_the_documented_metrics(tmp_path):
    registry = CollectorRegistry()
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=tmp_path / "engine")))) as store:
        Collector(CollectorConfig(), store, DataDirectory(tmp_path / "data"), registry)
        create_app(store, registry=registry)
        Alerting(store, AlertingOptions(), registry)
        Group("a", {"a": "http://127.0.0.1:1"}, "key", tmp_path, registry)
        DamageMonitor(store, registry)
        ProcessMetrics(registry, service="spanhouse", version="1")

    families = [family for family in registry.collect() if family.name.startswith("spanhouse")]
    assert {
        (family.name + ("_total" if family.type == "counter" else ""), family.type, family.documentation)
        for family in families
    } == {(metric.name, metric.kind, metric.meaning) for metric in DEFINITIONS}


@pytest.mark.parametrize("metric", DEFINITIONS, ids=lambda metric: metric.name)
def test_names_follow_prometheus_conventions(metric):
    assert metric.name.startswith("spanhouse_")
    assert metric.name.endswith("_total") == (metric.kind == "counter")
    assert (metric.unit in ("seconds", "bytes")) == metric.name.removesuffix("_total").endswith(("_seconds", "_bytes"))
    assert bool(metric.buckets) == (metric.kind == "histogram")
    assert list(metric.buckets) == sorted(set(metric.buckets))
    assert metric.meaning.endswith(".")


def test_metric_names_are_unique():
    assert len({metric.name for metric in DEFINITIONS}) == len(DEFINITIONS)
